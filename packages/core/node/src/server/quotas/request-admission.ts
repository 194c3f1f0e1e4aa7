import { Admission, type Clock } from '@quorumlite/runtime'
import { type ClientResponseBody, overloaded } from '@quorumlite/wire'

interface Responder {
  readonly count: number
  readonly stream: { readonly principal: number }
  whenAnswered(then: (response?: ClientResponseBody) => void): void
}

/** The failures of requests whose clients have withdrawn them. */
const ABANDONED_CODES: ReadonlySet<string> = new Set(['ABORTED', 'NOT_EXECUTED'])

/**
 * Admission control for the queries and writes of all clients, by database and principal. It detects
 * the overload by many clients, none of which has a long backlog of its own.
 */
export class RequestAdmission {
  readonly #clock: Clock
  readonly #admission: Admission

  constructor(clock: Clock) {
    this.#clock = clock
    this.#admission = new Admission(clock)
  }

  /**
   * Counts a request until it is answered. A request without a timeout is never refused.
   *
   * @throws QuorumliteError TOO_MANY_REQUESTS
   */
  admit(kind: 'query' | 'write', database: string, timeoutMs: number, responder: Responder): void {
    const key = `${kind} ${responder.stream.principal} ${database}`
    const call = this.#admission.enter(key, timeoutMs || Infinity, responder.count)
    if (!call) throw overloaded(database, false)
    responder.whenAnswered((response) => {
      const failure = response?.kind === 'failure' ? response.value : undefined
      const isWithdrawn = failure !== undefined && ABANDONED_CODES.has(failure.code)
      const isLate = this.#clock.nowMs() - call.startMs >= call.timeoutMs
      this.#admission.leave(call, !isWithdrawn && !failure?.retryable, isWithdrawn || isLate)
    })
  }
}
