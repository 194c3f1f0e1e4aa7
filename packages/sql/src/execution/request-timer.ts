import { type LimitName, limitExceeded, QuorumliteError } from '@quorumlite/wire'
import { cancelled } from './errors.ts'
import type { RunningRequest } from './running-request.ts'

export interface TimeLimit {
  readonly ms: number
  /** Undefined if it is no limit of the node. */
  readonly name?: LimitName
}

/** Limits the time of all statements of a request together. The engine limits each of them. */
export class RequestTimer {
  readonly #clock: { nowMs(): number }
  readonly #running: Pick<RunningRequest, 'isCancelled'>
  readonly #limit: TimeLimit
  readonly #startedMs: number

  constructor(
    clock: { nowMs(): number },
    running: Pick<RunningRequest, 'isCancelled'>,
    limit: TimeLimit,
  ) {
    this.#clock = clock
    this.#running = running
    this.#limit = limit
    this.#startedMs = clock.nowMs()
  }

  /** Called between statements, of which short ones do not poll for interrupts. @throws QuorumliteError INTERRUPTED, CANCELLED */
  check(): void {
    if (this.#running.isCancelled) throw cancelled()
    const { ms, name } = this.#limit
    if (this.#clock.nowMs() - this.#startedMs <= ms) return
    const message = `the statements of the request ran longer than ${ms} ms together`
    const options = { hint: 'Split the batch or script: other requests wait for it.' }
    if (name) throw limitExceeded('INTERRUPTED', name, message, options)
    throw new QuorumliteError('INTERRUPTED', message, options)
  }
}
