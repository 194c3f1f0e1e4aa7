import { limitExceeded } from '@quorumlite/wire'

export type RequestTimeLimit = 'batchTimeLimitMs' | 'maintenanceTimeLimitMs' | 'readerTimeLimitMs'

/** Limits the time of all statements of a request together. The engine limits each of them. */
export class RequestTimer {
  readonly #clock: { nowMs(): number }
  readonly #limit: RequestTimeLimit
  readonly #limitMs: number
  readonly #startedMs: number

  constructor(clock: { nowMs(): number }, limit: RequestTimeLimit, limitMs: number) {
    this.#clock = clock
    this.#limit = limit
    this.#limitMs = limitMs
    this.#startedMs = clock.nowMs()
  }

  /** Called between statements. @throws QuorumliteError INTERRUPTED */
  check(): void {
    if (this.#clock.nowMs() - this.#startedMs <= this.#limitMs) return
    const message = `the statements of the request ran longer than ${this.#limitMs} ms together`
    const hint = 'Split the batch or script: other requests wait for it.'
    throw limitExceeded('INTERRUPTED', this.#limit, message, { hint })
  }
}
