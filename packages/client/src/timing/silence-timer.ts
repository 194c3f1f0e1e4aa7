import type { Clock, Timer } from '@quorumlite/runtime'

export interface SilenceStep {
  /** Counted from the step before, so that a pause of this process never runs two steps at once. */
  readonly afterMs: number
  readonly run: () => void
}

/** Runs steps one after the other for as long as an answer is expected and nothing arrives. */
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

  /** Something has arrived. Usually sets no timer, because this runs for every frame. */
  reset(): void {
    this.#sinceMs = this.#clock.nowMs()
    if (!this.isSilent) return
    this.#next = 0
    this.stop()
    this.#schedule()
  }

  /** An answer is expected, after a time in which none was. A silence that has begun continues. */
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
