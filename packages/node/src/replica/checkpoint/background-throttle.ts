import type { Clock, Timer } from '@quorumlite/runtime'

/**
 * Pauses background work while clients write, so that it hardly slows them down. There are no
 * pauses when no client writes, when another component waits for the work, or when the log has
 * grown so much since the start of the work that it has to hurry.
 */
export class BackgroundThrottle {
  readonly #clock: Clock
  readonly #lateLog: number
  #isUrgent = false
  #log = 0
  #endPause: (() => void) | undefined

  /**
   * The work takes no more pauses once the log has grown by more than `lateLog` since `start`. The
   * unit is the one that the caller passes to `pause`.
   */
  constructor(clock: Clock, lateLog: number) {
    this.#clock = clock
    this.#lateLog = lateLog
  }

  get isUrgent(): boolean {
    return this.#isUrgent
  }

  start(): void {
    this.#isUrgent = false
    this.#log = 0
  }

  /** Ends the pauses of the work in progress, because another component waits for it. */
  skipPauses(): void {
    this.#isUrgent = true
    this.#endPause?.()
  }

  /**
   * Resolves when the work may continue. `log` is how much the log has grown since `start`, in
   * bytes or in entries.
   */
  async pause(pauseMs: number, log: number): Promise<void> {
    const isQuiet = log === this.#log
    this.#log = log
    if (this.#isUrgent || isQuiet || log > this.#lateLog) return
    await new Promise<void>((resolve) => {
      const timer: Timer = this.#clock.setTimer(pauseMs, resolve)
      this.#endPause = () => {
        timer.cancel()
        resolve()
      }
    })
    this.#endPause = undefined
  }
}
