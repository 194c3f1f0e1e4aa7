import { type Clock, Wakeup } from '@quorumlite/runtime'

/**
 * Pauses background work while clients write, so that it hardly slows them down. There are no
 * pauses when no client writes, when another component waits for the work, or when the log has
 * grown so much since the start of the work that it has to hurry.
 */
export class BackgroundThrottle {
  readonly #urgency: Wakeup
  readonly #lateLog: number
  #isUrgent = false
  #log = 0

  /**
   * The work takes no more pauses once the log has grown by more than `lateLog` since `start`. The
   * unit is the one that the caller passes to `pause`.
   */
  constructor(clock: Clock, lateLog: number) {
    this.#urgency = new Wakeup(clock)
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
    this.#urgency.wake()
  }

  /**
   * Resolves when the work may continue. `log` is how much the log has grown since `start`, in
   * bytes or in entries.
   */
  async pause(pauseMs: number, log: number): Promise<void> {
    const isQuiet = log === this.#log
    this.#log = log
    if (this.#isUrgent || isQuiet || log > this.#lateLog) return
    await this.#urgency.wait(pauseMs)
  }
}
