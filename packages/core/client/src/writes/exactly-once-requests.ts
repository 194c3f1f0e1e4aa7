import {
  type BatchResult,
  type ErrorCode,
  failureToError,
  type LogPosition,
  QuorumliteError,
  type WriteOperation,
  describeLimit,
} from '@quorumlite/wire'
import { WriteError } from '../api/write-error.ts'
import type { NodeConnection, RecordedOutcome } from '../connections/node-connection.ts'
import type { PositionTracker } from '../connections/position-tracker.ts'
import type { Router } from '../connections/request-router.ts'
import type { Deadline } from '../timing/deadline.ts'
import {
  endedWrite,
  isNumberReused,
  isSessionLost,
  type OutcomeResolver,
} from './outcome-resolver.ts'
import type { SequenceNumber, WriteSessions } from './write-sessions.ts'

export interface ExecutedWrite extends BatchResult {
  readonly position: LogPosition
}

/** Sends a write once. Calls `onSent` as soon as it may be executed. */
export type SendWrite = (
  connection: NodeConnection,
  number: SequenceNumber,
  deadline: Deadline,
  onSent: () => void,
) => Promise<RecordedOutcome>

/** A request that only one connection can carry, and that is not sent again. */
export interface SentOnce {
  readonly connection: NodeConnection
  readonly number: SequenceNumber
  readonly answer: Promise<RecordedOutcome>
}

export interface ExactlyOnceRequestsOptions {
  readonly router: Router
  readonly sessions: WriteSessions
  readonly outcomes: OutcomeResolver
  readonly positions: PositionTracker
}

/**
 * Executes writes exactly once or not at all. A write is sent again with the same sequence number
 * until it is answered, and the cluster executes only one of the copies. After its deadline the
 * outcome is looked up.
 */
export class ExactlyOnceRequests {
  readonly #router: Router
  readonly #sessions: WriteSessions
  readonly #outcomes: OutcomeResolver
  readonly #positions: PositionTracker
  #running = 0
  readonly #idleListeners: (() => void)[] = []

  constructor({ router, sessions, outcomes, positions }: ExactlyOnceRequestsOptions) {
    this.#router = router
    this.#sessions = sessions
    this.#outcomes = outcomes
    this.#positions = positions
  }

  /** Executes an operation on the leader exactly once. It throws the same errors as `run`. */
  write(operation: WriteOperation, deadline: Deadline, database?: string): Promise<ExecutedWrite> {
    return this.run(
      (connection, number, until, onSent) => {
        const value = { request: number.keyToSend(connection), operation }
        return connection.requestOutcome({ kind: 'write', value }, until, onSent)
      },
      deadline,
      database,
      !BACKGROUND_KINDS.has(operation.kind),
    )
  }

  /**
   * Executes a write exactly once, and calls `send` for each attempt. `database` names the database
   * whose write lock the write needs. With `reportsTimelineChange`, the write may fail with the
   * client's pending TIMELINE_CHANGED error before it is sent.
   *
   * @throws the error of the write itself; WriteError if the deadline ended
   */
  async run(
    send: SendWrite,
    deadline: Deadline,
    database: string = '',
    reportsTimelineChange: boolean = true,
  ): Promise<ExecutedWrite> {
    this.#running++
    try {
      for (;;) {
        const number =
          this.#sessions.acquireNow(deadline, database) ?? (await this.#acquire(deadline, database))
        const outcome = await this.#sendUntilAnswered(number, send, deadline, reportsTimelineChange)
        if (outcome && !isNumberReused(outcome)) return toExecuted(outcome)
      }
    } finally {
      this.#onEnd()
    }
  }

  /**
   * Sends a request that only one connection can carry, such as a COMMIT, without retries. If that
   * connection is lost, the outcome is looked up.
   *
   * @throws WriteError NOT_EXECUTED if it certainly was not executed; otherwise as `run`
   */
  runOnce(connection: NodeConnection, send: SendWrite, deadline: Deadline): Promise<ExecutedWrite> {
    return this.#whileRunning(async () => {
      const number = await this.#acquire(deadline)
      let isSent = false
      const answer = send(connection, number, deadline, () => (isSent = true))
      return this.#awaitOnce({ connection, number, answer }, deadline, () => isSent)
    })
  }

  /**
   * Sends a COMMIT for several callers, each of which passes the result to `awaitShared`. Returns
   * undefined if it would have to wait for a sequence number.
   */
  sendShared(
    connection: NodeConnection,
    send: SendWrite,
    lifetime: Deadline,
  ): SentOnce | undefined {
    const number = this.#sessions.acquireNow(lifetime)
    return (
      number && {
        connection,
        number,
        answer: send(connection, number, lifetime, () => undefined),
      }
    )
  }

  /** Waits for the outcome within the deadline of one caller. It throws as `runOnce` does. */
  awaitShared(sent: SentOnce, deadline: Deadline): Promise<ExecutedWrite> {
    // The request counts as sent, because it may still leave after this caller has stopped waiting.
    const answer = deadline.race(sent.answer)
    return this.#whileRunning(() => this.#awaitOnce({ ...sent, answer }, deadline, () => true))
  }

  async #whileRunning(run: () => Promise<RecordedOutcome>): Promise<ExecutedWrite> {
    this.#running++
    try {
      return toExecuted(await run())
    } finally {
      this.#onEnd()
    }
  }

  /** Resolves when no request is running. */
  whenIdle(): Promise<void> {
    if (this.#running === 0) return Promise.resolve()
    return new Promise((resolve) => this.#idleListeners.push(resolve))
  }

  #onEnd(): void {
    if (--this.#running > 0) return
    for (const listener of this.#idleListeners.splice(0)) listener()
  }

  async #acquire(deadline: Deadline, database?: string): Promise<SequenceNumber> {
    try {
      return await this.#sessions.acquire(deadline, database)
    } catch (error) {
      if (deadline.reason) throw endedWrite(deadline.reason, 'not-executed', (error as Error).cause)
      throw error
    }
  }

  /**
   * Sends a write until its outcome is known. Returns undefined if the session was lost before
   * any attempt could be executed; the write then needs a sequence number of another session.
   */
  async #sendUntilAnswered(
    number: SequenceNumber,
    send: SendWrite,
    deadline: Deadline,
    reportsTimelineChange: boolean,
  ): Promise<RecordedOutcome | undefined> {
    /** Whether an earlier attempt may have been executed, or may still be. */
    let mayExecute = false
    let lastError: QuorumliteError | undefined
    for (let attempt = 0; ; attempt++) {
      const open = attempt === 0 ? this.#router.openLeader(deadline) : undefined
      const connection = open ?? (await this.#nextLeader(attempt, deadline, lastError))
      if (connection instanceof QuorumliteError) {
        const cause = lastError ?? causeOf(connection)
        return this.#stop(number, deadline, mayExecute, cause, connection)
      }
      // A write that may have been executed has to report its own outcome, so it must not fail with
      // the client's pending TIMELINE_CHANGED error.
      const timelineError =
        mayExecute || !reportsTimelineChange ? undefined : this.#positions.takeTimelineError()
      if (timelineError) {
        number.release()
        throw timelineError
      }
      // A recovery ends all sessions. If the answer that says so were lost, the outcome of this write
      // would stay unknown, so it takes a new session before it is sent.
      if (!mayExecute && number.timeline !== this.#router.timeline) {
        this.#sessions.abandon(number.session)
        number.release()
        return undefined
      }
      let isSent = false
      let error: QuorumliteError
      try {
        const outcome = await send(connection, number, deadline, () => {
          isSent = true
        })
        return this.#complete(number, outcome)
      } catch (cause) {
        error = mayExecute ? toResendError(cause) : toSendError(cause, number)
      }
      const mightHaveExecuted = mayExecute
      // When the driver sheds a write that it has sent, the error is no rejection by the leader.
      const isShed = deadline.reason?.code === 'TOO_MANY_REQUESTS'
      mayExecute ||= isSent && (isShed || !isRejected(error))
      if (deadline.reason) {
        return this.#stop(number, deadline, mayExecute, lastError, deadline.reason)
      }
      if (isSessionLost(error)) {
        this.#sessions.abandon(number.session)
        number.release()
        if (!mightHaveExecuted) return undefined
        throw this.#outcomes.unknown(number, 'OUTCOME_UNKNOWN', error)
      }
      if (!this.#router.noteFailure(connection, error)) {
        return this.#stop(number, deadline, mayExecute, error, error)
      }
      lastError = error
    }
  }

  async #nextLeader(
    attempt: number,
    deadline: Deadline,
    lastError: QuorumliteError | undefined,
  ): Promise<NodeConnection | QuorumliteError> {
    try {
      // The first retry is not delayed: usually another node leads already.
      if (attempt > 1) await this.#router.pause(attempt - 1, deadline, lastError)
      return await this.#router.leader(deadline)
    } catch (error) {
      if (error instanceof QuorumliteError) return error
      throw error
    }
  }

  /** Ends the attempts: returns the outcome of the write, or throws an error that states it. */
  async #stop(
    number: SequenceNumber,
    deadline: Deadline,
    mayExecute: boolean,
    cause: QuorumliteError | undefined,
    error: QuorumliteError,
  ): Promise<RecordedOutcome> {
    const { reason } = deadline
    if (!mayExecute) {
      number.release()
      throw reason ? endedWrite(reason, 'not-executed', cause) : error
    }
    if (reason) return this.#outcomes.resolveEnded(number, reason, cause)
    const outcome = await this.#outcomes.resolve(number, deadline, error)
    if (outcome.result.kind === 'notExecuted') throw error
    return outcome
  }

  async #awaitOnce(
    { connection, number, answer }: SentOnce,
    deadline: Deadline,
    isSent: () => boolean,
  ): Promise<RecordedOutcome> {
    let error: QuorumliteError
    try {
      const outcome = this.#complete(number, await answer)
      if (!isNumberReused(outcome)) return outcome
      error = sessionCopied(number)
    } catch (cause) {
      error = toSendError(cause, number)
    }
    if (!isSent() || isRejected(error)) {
      number.release()
      if (isSessionLost(error)) this.#sessions.abandon(number.session)
      throw deadline.reason
        ? endedWrite(deadline.reason, 'not-executed', error)
        : notExecuted(error)
    }
    this.#router.noteFailure(connection, error)
    if (deadline.reason) return this.#outcomes.resolveEnded(number, deadline.reason, error)
    const outcome = await this.#outcomes.resolve(number, deadline, error)
    if (outcome.result.kind !== 'notExecuted') return outcome
    // ENGINE_FAILED is passed on unchanged. As NOT_EXECUTED it would make the transaction run
    // again, and could crash the SQL engine again.
    throw error.code === 'ENGINE_FAILED' ? error : notExecuted(error)
  }

  #complete(number: SequenceNumber, outcome: RecordedOutcome): RecordedOutcome {
    const { position, result } = outcome
    if (isNumberReused(outcome)) this.#sessions.abandon(number.session)
    number.release()
    return { position: this.#positions.observe(position), result }
  }
}

/**
 * Whether this error means that the attempt was not executed and will not be. NOT_LEADER does not
 * mean that: a leader that loses its role also returns it for requests whose log entries may still
 * be committed.
 */
function isRejected(error: QuorumliteError): boolean {
  if (REJECTION_CODES.has(error.code)) return true
  return !error.retryable && !UNCERTAIN_CODES.has(error.code)
}

/** The application does not await these, so it would miss a TIMELINE_CHANGED error that they got. */
const BACKGROUND_KINDS: ReadonlySet<WriteOperation['kind']> = new Set([
  'storeCursor',
  'changeFleet',
  'putCommit',
])

const REJECTION_CODES: ReadonlySet<ErrorCode> = new Set([
  'DISK_LOW',
  'TOO_MANY_REQUESTS',
  'TRANSACTION_CONFLICT',
  'TRANSACTION_LOST',
  'TRANSACTION_TIMEOUT',
])

const UNCERTAIN_CODES: ReadonlySet<ErrorCode> = new Set([
  'ABORTED',
  'CLOSED',
  'REMOVED',
  'INTERNAL',
  // ENGINE_FAILED counts as uncertain so that the client asks for the outcome. That records the
  // write as not executed, so no delayed copy of it reaches the SQL engine of the next leader.
  'ENGINE_FAILED',
  'DISK_FULL',
  'STORAGE_DAMAGED',
  'STORAGE_LOST',
  'FORMAT_VERSION',
])

function toExecuted({ position, result }: RecordedOutcome): ExecutedWrite {
  switch (result.kind) {
    case 'ok':
      return { position, results: result.value.results, hasChanged: result.value.hasChanged }
    case 'failure':
      throw failureToError(result.value)
    case 'resultNotKept': {
      const why = result.limit === 'purge' ? 'erased by a purge' : describeLimit(result.limit)
      const message = `the write was committed, but the response was lost and the result was not retained (${why})`
      throw new WriteError('RESULT_NOT_KEPT', 'executed', message)
    }
    case 'notExecuted': {
      const message = 'the cluster has recorded that the request was not executed'
      throw new WriteError('NOT_EXECUTED', 'not-executed', message)
    }
  }
}

function causeOf(error: QuorumliteError): QuorumliteError {
  return error.cause instanceof QuorumliteError ? error.cause : error
}

/**
 * Returns the error of an attempt if it is a QuorumliteError. Any other error comes from the
 * caller's data source, before the write was sent, so this releases the sequence number and
 * rethrows it.
 */
function toSendError(error: unknown, number: SequenceNumber): QuorumliteError {
  if (error instanceof QuorumliteError) return error
  number.release()
  throw error
}

/**
 * Like `toSendError`, but when an earlier attempt may have been executed. An error of the caller's
 * data source is wrapped instead of thrown, so that the outcome is still looked up.
 */
function toResendError(error: unknown): QuorumliteError {
  if (error instanceof QuorumliteError) return error
  const why = error instanceof Error ? error.message : String(error)
  const message = `could not resend the request: ${why}`
  return new QuorumliteError('INVALID_ARGUMENT', message, { cause: error })
}

function sessionCopied({ session }: SequenceNumber): QuorumliteError {
  const message = `session ${session} was also used by a copy of this process, such as one resumed from a VM snapshot`
  return new QuorumliteError('SESSION_EXPIRED', message)
}

function notExecuted(cause: QuorumliteError): WriteError {
  return new WriteError('NOT_EXECUTED', 'not-executed', cause.message, { cause })
}
