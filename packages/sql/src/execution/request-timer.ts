import { limitExceeded } from '@quorumlite/wire'
import { cancelled } from './errors.ts'
import type { RunningRequest } from './running-request.ts'

export type RequestTimeLimit = 'batchTimeLimitMs' | 'maintenanceTimeLimitMs' | 'readerTimeLimitMs'

/** Limits the time of all statements of a request together. The engine limits each of them. */
export class RequestTimer {
  readonly #clock: { nowMs(): number }
  readonly #running: Pick<RunningRequest, 'isCancelled'>
  readonly #limit: RequestTimeLimit
  readonly #limitMs: number
  readonly #startedMs: number

  constructor(
    clock: { nowMs(): number },
    running: Pick<RunningRequest, 'isCancelled'>,
    limit: RequestTimeLimit,
    limitMs: number,
  ) {
    this.#clock = clock
    this.#running = running
    this.#limit = limit
    this.#limitMs = limitMs
    this.#startedMs = clock.nowMs()
  }

  /** Called between statements, of which short ones do not poll for interrupts. @throws QuorumliteError INTERRUPTED, CANCELLED */
  check(): void {
    if (this.#running.isCancelled) throw cancelled()
    if (this.#clock.nowMs() - this.#startedMs <= this.#limitMs) return
    const message = `the statements of the request ran longer than ${this.#limitMs} ms together`
    const hint = 'Split the batch or script: other requests wait for it.'
    throw limitExceeded('INTERRUPTED', this.#limit, message, { hint })
  }
}
