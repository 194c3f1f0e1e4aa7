import type { Clock } from '@quorumlite/runtime'
import { type ErrorCode, QuorumliteError, type RequestKey } from '@quorumlite/wire'
import { OUTCOME } from '../api/calls.ts'
import type { OperationOptions } from '../api/options.ts'
import type { WriteHandle, WriteOutcome } from '../api/result.ts'
import { OutcomeUnknownError, WriteError } from '../api/write-error.ts'
import type { ClusterTopology } from '../connections/cluster-topology.ts'
import type { RecordedOutcome } from '../connections/node-connection.ts'
import type { PositionTracker } from '../connections/position-tracker.ts'
import type { Router } from '../connections/request-router.ts'
import { toWriteOutcome } from '../encoding/decode-result.ts'
import { CLOSE_OUTCOMES_MS, OUTCOME_ATTEMPT_MS } from '../limits.ts'
import { Deadline, withCause } from '../timing/deadline.ts'
import type { SequenceNumber, WriteSessions } from './write-sessions.ts'

export interface OutcomeResolverOptions {
  readonly router: Router
  readonly topology: ClusterTopology
  readonly sessions: WriteSessions
  readonly positions: PositionTracker
  readonly clock: Clock
  /** Ends when the client is closed. */
  readonly lifetime: Deadline
  /** How long to wait for an outcome after the caller's deadline. */
  readonly graceMs: number
}

/**
 * Finds out what happened to writes whose answer was lost. The leader looks the sequence number up
 * in the session table. If it has no result, it records that the write was not executed, so that a
 * delayed copy of the request has no effect.
 */
export class OutcomeResolver {
  readonly #router: Router
  readonly #topology: ClusterTopology
  readonly #sessions: WriteSessions
  readonly #positions: PositionTracker
  readonly #clock: Clock
  readonly #lifetime: Deadline
  readonly #graceMs: number
  /**
   * The pending or completed lookups of outcomes. Completed ones are kept, because the cluster may
   * forget an outcome once the client has received it.
   */
  readonly #outcomes = new WeakMap<SequenceNumber, Promise<RecordedOutcome>>()

  constructor(options: OutcomeResolverOptions) {
    this.#router = options.router
    this.#topology = options.topology
    this.#sessions = options.sessions
    this.#positions = options.positions
    this.#clock = options.clock
    this.#lifetime = options.lifetime
    this.#graceMs = options.graceMs
  }

  /**
   * Looks up the outcome of a write. It waits until the deadline, and then for the grace period.
   *
   * @throws OutcomeUnknownError
   */
  async resolve(
    sequenceNumber: SequenceNumber,
    deadline: Deadline,
    cause: QuorumliteError,
  ): Promise<RecordedOutcome> {
    try {
      return await deadline.race(this.#request(sequenceNumber))
    } catch (error) {
      if (deadline.reason) return this.#resolveInGrace(sequenceNumber, deadline.reason, cause)
      throw this.unknown(sequenceNumber, 'OUTCOME_UNKNOWN', error)
    }
  }

  /**
   * Looks up the outcome of a write whose deadline has ended for `reason`. After a timeout, a late
   * result is returned as if it had been in time.
   *
   * @throws WriteError with the outcome; OutcomeUnknownError
   */
  async resolveEnded(
    sequenceNumber: SequenceNumber,
    reason: QuorumliteError,
    cause: QuorumliteError | undefined,
  ): Promise<RecordedOutcome> {
    const outcome = await this.#resolveInGrace(sequenceNumber, reason, cause)
    const { kind } = outcome.result
    if (kind === 'notExecuted') throw endedWrite(reason, 'not-executed', outcome.refusal ?? cause)
    if (TIME_LIMIT_CODES.has(reason.code)) return outcome
    throw endedWrite(reason, kind === 'failure' ? 'not-executed' : 'executed', cause)
  }

  /** The outcome of a write of any session, which may be another client's. */
  async outcomeOf(handle: WriteHandle, deadline: Deadline): Promise<RecordedOutcome> {
    const { session, sequenceNumber, fingerprint } = handle
    const fingerprints = fingerprint === undefined ? undefined : [fingerprint]
    const key = { session, sequenceNumber, lowWatermark: 0, fingerprints }
    return this.#observe(await this.#ask(() => key, deadline))
  }

  /**
   * Creates the error for a write whose outcome could not be found out. Its `ask` method repeats
   * the lookup.
   */
  unknown(sequenceNumber: SequenceNumber, code: UnknownCode, cause: unknown): OutcomeUnknownError {
    const { session, number, fingerprint } = sequenceNumber
    const cluster = this.#topology.clusterName
    const handle = {
      session,
      sequenceNumber: number,
      ...(fingerprint && { fingerprint }),
      ...(cluster && { cluster }),
    }
    sequenceNumber.keepOutcome()
    const why = cause instanceof Error ? `: ${cause.message}` : ''
    const message = `could not determine whether the write (request ${number} in session ${session}) was executed${why}`
    const isForgotten = isSessionLost(cause)
    const ask = async (options?: OperationOptions): Promise<WriteOutcome> => {
      const { timeoutMs, signal } = OUTCOME.pick('ask()', options)
      if (isForgotten) throw cause
      using deadline = new Deadline({
        clock: this.#clock,
        timeoutMs,
        signal,
        parent: this.#lifetime,
      })
      const { result, position } = await deadline.race(this.#request(sequenceNumber))
      return toWriteOutcome(result, position)
    }
    return new OutcomeUnknownError(code, message, handle, ask, { cause })
  }

  async #resolveInGrace(
    sequenceNumber: SequenceNumber,
    reason: QuorumliteError,
    cause: QuorumliteError | undefined,
  ): Promise<RecordedOutcome> {
    const graceMs = Math.min(this.#graceMs, GRACE_MS_MAX[reason.code] ?? Infinity)
    using grace = new Deadline({ clock: this.#clock, timeoutMs: graceMs, parent: this.#lifetime })
    try {
      return await grace.race(this.#request(sequenceNumber))
    } catch (error) {
      const code = TIME_LIMIT_CODES.has(reason.code) ? 'OUTCOME_UNKNOWN' : reason.code
      const late = reason.code === 'NO_LEADER' ? reason : (cause ?? this.#router.connectionErrors)
      const why = error === grace.reason ? late : error
      throw this.unknown(sequenceNumber, code as UnknownCode, why)
    }
  }

  /**
   * Asks until the outcome is known or the client is closed, also after all callers have stopped
   * waiting.
   */
  #request(sequenceNumber: SequenceNumber): Promise<RecordedOutcome> {
    let outcome = this.#outcomes.get(sequenceNumber)
    if (!outcome) {
      outcome = this.#requestOnce(sequenceNumber)
      // Callers handle the rejection. If none is waiting, it must not end the process.
      outcome.catch(() => undefined)
      this.#outcomes.set(sequenceNumber, outcome)
    }
    return outcome
  }

  async #requestOnce(sequenceNumber: SequenceNumber): Promise<RecordedOutcome> {
    try {
      const outcome = await this.#ask(() => sequenceNumber.key(), this.#lifetime)
      if (isNumberReused(outcome)) this.#sessions.abandon(sequenceNumber.session)
      sequenceNumber.release()
      return this.#observe(outcome)
    } catch (error) {
      if (isSessionLost(error)) {
        this.#sessions.abandon(sequenceNumber.session)
        sequenceNumber.release()
      }
      this.#outcomes.delete(sequenceNumber)
      throw error
    }
  }

  async #ask(key: () => RequestKey, deadline: Deadline): Promise<RecordedOutcome> {
    let refusal: QuorumliteError | undefined
    for (let attempt = 1; ; attempt++) {
      const connection = await this.#router.leader(deadline)
      using attemptDeadline = new Deadline({
        clock: this.#clock,
        timeoutMs: OUTCOME_ATTEMPT_MS,
        parent: deadline,
      })
      try {
        const body = { kind: 'outcome' as const, value: { request: key() } }
        return { ...(await connection.requestOutcome(body, attemptDeadline)), refusal }
      } catch (error) {
        deadline.throwIfEnded(error)
        // Only a deleted outcome is final. Any other error ends the copy of the write that was
        // still running, so the next attempt records an outcome.
        if (isSessionLost(error)) throw error
        if ((error as QuorumliteError).code === 'NOT_EXECUTED') refusal = error as QuorumliteError
        this.#router.noteFailure(connection, error)
        await this.#router.pause(attempt, deadline, error)
      }
    }
  }

  #observe(outcome: RecordedOutcome): RecordedOutcome {
    return { ...outcome, position: this.#positions.observe(outcome.position) }
  }
}

type UnknownCode = 'OUTCOME_UNKNOWN' | 'ABORTED' | 'CLOSED'

/**
 * The codes with which a deadline ends if neither the caller nor the closing client ends it.
 * NO_LEADER comes from `MajorityWatch`, and TOO_MANY_REQUESTS from `CallAdmission`.
 */
const TIME_LIMIT_CODES: ReadonlySet<ErrorCode> = new Set([
  'TIMEOUT',
  'NO_LEADER',
  'TOO_MANY_REQUESTS',
])

/**
 * Shorter grace periods, by the reason why the deadline ended. NO_LEADER gets none, because without
 * a majority no node can report the outcome.
 */
const GRACE_MS_MAX: Partial<Record<ErrorCode, number>> = { CLOSED: CLOSE_OUTCOMES_MS, NO_LEADER: 0 }

/**
 * Whether the session has expired, or has moved past the sequence number because a copy of this
 * process has used it. The refused attempt did not run, and any earlier result is deleted.
 */
export function isSessionLost(error: unknown): boolean {
  if (!(error instanceof QuorumliteError)) return false
  return error.code === 'SESSION_EXPIRED' || error.code === 'NUMBER_TOO_OLD'
}

/** Whether a different write has taken the sequence number, so that no attempt ran or can run. */
export function isNumberReused({ result }: RecordedOutcome): boolean {
  return result.kind === 'notExecuted' && result.isNumberReused === true
}

const TOO_SLOW_HINT =
  'The write had no effect, so it is safe to retry. Increase `timeoutMs` if it needs more time.'

/** The error of a write whose deadline ended for `reason`, and whose outcome is known. */
export function endedWrite(
  reason: QuorumliteError,
  outcome: 'executed' | 'not-executed',
  error: unknown,
): WriteError {
  const { message, cause } = withCause(reason, error)
  const explanation =
    outcome === 'executed'
      ? 'the write was executed'
      : 'the write was not executed, and never will be'
  const code = TIME_LIMIT_CODES.has(reason.code) ? 'NOT_EXECUTED' : reason.code
  const hint = reason.code === 'TIMEOUT' && { hint: TOO_SLOW_HINT }
  const shed = reason.code === 'TOO_MANY_REQUESTS' && { cause: reason, hint: reason.hint }
  return new WriteError(code, outcome, `${message} (${explanation})`, { cause, ...hint, ...shed })
}
