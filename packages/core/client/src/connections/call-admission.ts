import { Admission, type Clock, sleep } from '@quorumlite/runtime'
import { isOverloaded, overloaded, QuorumliteError } from '@quorumlite/wire'
import { WriteError } from '../api/write-error.ts'
import type { Deadline } from '../timing/deadline.ts'

/** An internal option of a write that admission control must let through, such as a lease renewal. */
export const NEVER_SHED: unique symbol = Symbol.for('quorumlite.neverShed')

/** A refusal takes up to this long, so that a caller that retries at once cannot block the thread. */
const REFUSAL_DELAY_MS = 10

type CallKind = 'query' | 'write' | 'begin'

/**
 * Admission control for the calls of one client. A client limits its requests in flight, so under
 * overload most calls wait here, where no node can see them.
 */
export class CallAdmission {
  readonly #clock: Clock
  readonly #admission: Admission
  #refusalDelay: Promise<void> | undefined

  constructor(clock: Clock) {
    this.#clock = clock
    this.#admission = new Admission(clock)
  }

  /**
   * Runs `work` unless the database is overloaded. To shed a call that is already waiting, this ends
   * its deadline, which withdraws it from whichever queue it is in.
   *
   * @throws QuorumliteError TOO_MANY_REQUESTS; for a write, WriteError NOT_EXECUTED
   */
  async run<T>(
    kind: CallKind,
    database: string,
    deadline: Deadline,
    work: () => Promise<T>,
  ): Promise<T> {
    if (deadline.reason) return work()
    const shed = (): void => deadline.end(overloaded(database, true))
    const call = this.#admission.enter(`${kind} ${database}`, deadline.remainingMs, 1, shed)
    if (!call) {
      await (this.#refusalDelay ??= this.#delay())
      throw refusal(kind, database)
    }
    let isServed = true
    try {
      return await work()
    } catch (error) {
      const isRefused = isRefusalOfNode(error)
      isServed = !isRefused && !deadline.reason && !(error as QuorumliteError).retryable
      throw isRefused ? refusal(kind, database) : error
    } finally {
      this.#admission.leave(call, isServed, isAbandoned(deadline))
    }
  }

  async #delay(): Promise<void> {
    await sleep(this.#clock, REFUSAL_DELAY_MS)
    this.#refusalDelay = undefined
  }
}

function isAbandoned({ reason }: Deadline): boolean {
  return reason?.code === 'TIMEOUT' || reason?.code === 'ABORTED'
}

/** A write fails with the node's error only if no attempt can still run. */
function isRefusalOfNode(error: unknown): boolean {
  return error instanceof QuorumliteError && !error.retryable && isOverloaded(error)
}

function refusal(kind: CallKind, database: string): QuorumliteError {
  const cause = overloaded(database, true)
  if (kind !== 'write') return cause
  const message = `${cause.message} (the write was not executed, and never will be)`
  return new WriteError('NOT_EXECUTED', 'not-executed', message, { cause, hint: cause.hint })
}
