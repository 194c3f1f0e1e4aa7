import type { Clock, Timer } from '@quorumlite/runtime'

/**
 * Pauses background work while clients write, so that it hardly slows them down. There are no
 * pauses when no client writes, when another component waits for the work, or when so much log
 * accumulates that the work is late.
 */
export class BackgroundThrottle {
  readonly #clock: Clock
  readonly #lateLog: number
  #isUrgent = false
  #log = 0
  #endPause: (() => void) | undefined

  /** `lateLog`: the amount of log, since `start`, after which the work is late. In the unit that `pause` uses. */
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

  /** Another component waits: the work that is in progress takes no more pauses. */
  skipPauses(): void {
    this.#isUrgent = true
    this.#endPause?.()
  }

  /** Resolves when the work may continue. `log`: log that was written since `start`, in bytes or entries. */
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
