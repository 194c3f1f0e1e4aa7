import { Admission, type Clock } from '@quorumlite/runtime'
import { type ClientResponseBody, overloaded } from '@quorumlite/wire'

interface Responder {
  readonly count: number
  readonly stream: { readonly id: number; readonly principal: number }
  whenAnswered(then: (response?: ClientResponseBody) => void): void
}

/** The failures of requests whose clients have stopped waiting. */
const ABANDONED_CODES: ReadonlySet<string> = new Set(['ABORTED', 'NOT_EXECUTED', 'TIMEOUT'])

/**
 * Admission control for the requests of all clients, by database and principal. It detects the
 * overload by many clients, none of which has a long backlog of its own. Clients are served
 * round-robin, so one with few requests is admitted while another is refused.
 */
export class RequestAdmission {
  readonly #clock: Clock
  readonly #admission: Admission

  constructor(clock: Clock) {
    this.#clock = clock
    this.#admission = new Admission(clock)
  }

  /**
   * Counts a request until it is answered, or until the returned function is called. A request
   * without a timeout is never refused.
   *
   * @param shed fails a request that is already waiting
   * @throws QuorumliteError TOO_MANY_REQUESTS
   */
  admit(
    kind: 'query' | 'write' | 'begin' | 'concurrent',
    database: string,
    timeoutMs: number,
    responder: Responder,
    shed?: () => void,
  ): () => void {
    const { count, stream } = responder
    const request = { timeoutMs: timeoutMs || Infinity, count, path: [stream.id], shed }
    const call = this.#admission.enter(`${kind} ${stream.principal} ${database}`, request)
    if (!call) throw overloaded(database, false)
    const leave = (response?: ClientResponseBody): void => {
      const failure = response?.kind === 'failure' ? response.value : undefined
      const isWithdrawn = failure !== undefined && ABANDONED_CODES.has(failure.code)
      const isRefused = failure?.retryable || failure?.code === 'TOO_MANY_REQUESTS'
      const isLate = this.#clock.nowMs() - call.startMs >= call.timeoutMs
      this.#admission.leave(call, !isWithdrawn && !isRefused, isWithdrawn || isLate)
    }
    responder.whenAnswered(leave)
    return leave
  }
}
