import type { Clock, Timer } from '@quorumlite/runtime'

export interface SilenceStep {
  /**
   * The delay after the previous step has run. Counting from there ensures that two steps never run
   * at once after this process was paused.
   */
  readonly afterMs: number
  readonly run: () => void
}

/**
 * Escalates when a connection is silent: it runs a list of steps, each after its delay, for as long
 * as an answer is expected and nothing arrives.
 */
export class SilenceTimer {
  readonly #clock: Clock
  readonly #isExpecting: () => boolean
  readonly #steps: readonly SilenceStep[]
  #timer: Timer | undefined
  #next = 0
  #sinceMs = 0

  constructor(clock: Clock, isExpecting: () => boolean, steps: readonly SilenceStep[]) {
    this.#clock = clock
    this.#isExpecting = isExpecting
    this.#steps = steps
  }

  /** Whether a step has run since the last `reset`. */
  get isSilent(): boolean {
    return this.#next > 0
  }

  /**
   * Starts again at the first step, because something has arrived. This runs for every frame, so it
   * usually sets no timer.
   */
  reset(): void {
    this.#sinceMs = this.#clock.nowMs()
    if (!this.isSilent) return
    this.#next = 0
    this.stop()
    this.#schedule()
  }

  /**
   * Starts the timer when an answer is expected after an idle time. If a step has run and nothing
   * has arrived since, the sequence continues instead of starting again.
   */
  start(): void {
    if (!this.isSilent) this.#sinceMs = this.#clock.nowMs()
    this.#schedule()
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #schedule(): void {
    const step = this.#steps[this.#next]
    if (this.#timer || !step) return
    this.#timer = this.#clock.setTimer(this.#remainingMs(step), () => {
      this.#timer = undefined
      if (!this.#isExpecting()) return
      if (this.#remainingMs(step) === 0) {
        this.#next++
        this.#sinceMs = this.#clock.nowMs()
        step.run()
      }
      this.#schedule()
    })
  }

  #remainingMs({ afterMs }: SilenceStep): number {
    return Math.max(0, this.#sinceMs + afterMs - this.#clock.nowMs())
  }
}
