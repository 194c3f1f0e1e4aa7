import type { Clock } from '@quorumlite/runtime'
import {
  decodeStatementResult as decodeFromWire,
  type ErrorCode,
  INLINE_PARAMETERS_BYTES_MAX,
  QuorumliteError,
  type LogPosition,
  type StatementResult,
  type StepRequest,
} from '@quorumlite/wire'
import assert from 'node:assert'
import { callError } from '../api/call-error.ts'
import { WriteError } from '../api/write-error.ts'
import type { MajorityWatch } from '../connections/majority-watch.ts'
import { ConnectionLostError } from '../connections/node-connection.ts'
import { INLINE_BATCH_BYTES, STEP_RETRY_MS } from '../limits.ts'
import { Deadline } from '../timing/deadline.ts'
import { traced } from '../tracing/open-telemetry-tracer.ts'
import type { ExactlyOnceRequests, SendWrite } from '../writes/exactly-once-requests.ts'
import { toRereadable, withUpload } from '../writes/chunked-upload.ts'
import { closed } from './statement-queue.ts'
import type { Guardable, TransactionGuard } from './transaction-guard.ts'
import { type NodeTransaction, type LevelContext, TransactionLevel } from './transaction-level.ts'

export interface BeginOutcome extends NodeTransaction {
  /** The pending result of the first statement, if that was sent together with BEGIN. */
  readonly first: Promise<Uint8Array> | undefined
  /** The last three belong to the cluster that has begun the transaction. */
  readonly commits: ExactlyOnceRequests
  readonly majority: MajorityWatch
  readonly observe: (position: LogPosition | undefined) => void
}

export interface TransactionContext extends LevelContext {
  /**
   * Sends BEGIN. If the node supports it, the statement `first` follows without waiting for the
   * answer.
   */
  readonly begin: (deadline: Deadline, first?: Uint8Array) => Promise<BeginOutcome>
  readonly readOnly: boolean
  readonly concurrent: boolean
  /** The time limit for BEGIN, for each statement, and for COMMIT. */
  readonly timeoutMs: number
  /** For how long the transaction may stay open. The node may have granted less. */
  readonly durationMs: number
  readonly clock: Clock
  readonly addGuard: Guardable['addGuard']
}

/**
 * An open transaction on one connection. It is lost with that connection. Only COMMIT has a
 * sequence number, by which its outcome can be looked up on another node.
 */
export class InteractiveTransaction extends TransactionLevel implements Guardable {
  protected readonly guards: TransactionGuard[] = []
  readonly #context: TransactionContext
  nodeTransaction: BeginOutcome | undefined
  #beginError: QuorumliteError | undefined
  /**
   * The result of the rollback that `#confirm` has sent. It resolves with an error if the node
   * could not confirm that the transaction has read only current, committed data.
   */
  #confirmation: Promise<QuorumliteError | undefined> | undefined
  #isRolledBack = false
  /**
   * Whether the reads of the transaction still have to be confirmed before the caller may rely on
   * them. Its leader may have been deposed, and a concurrent transaction may also have seen commits
   * that are not replicated yet.
   */
  #isUnconfirmed = false

  constructor(context: TransactionContext) {
    super(context)
    this.#context = context
  }

  get holdsWriter(): boolean {
    return this.nodeTransaction !== undefined && !this.#context.concurrent
  }

  /** Why the transaction accepts no more statements; undefined while it is open. */
  get ended(): QuorumliteError | undefined {
    return this.queue.ended
  }

  addGuard(guard: TransactionGuard): () => void {
    this.guards.push(guard)
    return this.#context.addGuard(guard)
  }

  /** Sends BEGIN unless that was done. */
  async begin(): Promise<NodeTransaction> {
    using deadline = this.#deadline()
    return this.nodeTransaction ?? (await this.#begin(deadline))
  }

  rollback(): Promise<void> {
    return this.enqueue(async () => {
      this.#isRolledBack = true
      this.queue.end(closed('it was rolled back'))
      if (this.#isUnconfirmed) return this.confirm()
      // A lost connection is not an error here, because the node rolls back its transactions.
      await this.#sendRollback(false).catch((error: unknown) => {
        if (!(error instanceof ConnectionLostError)) throw error
      })
    })
  }

  /**
   * Rolls back after the transaction's function has thrown `error`. Returns the error for the
   * caller.
   */
  async fail(error: unknown): Promise<unknown> {
    if (this.#beginError) return callError(this.#beginError, this.#context, 'BEGIN')
    if (this.ended?.code === 'TRANSACTION_CONFLICT') return this.ended
    if (this.#isUnconfirmed && mayDependOnData(error)) {
      if (!this.ended) this.queue.end(toReason(error))
      return (await this.#confirm()) ?? error
    }
    this.abandon(toReason(error))
    return error
  }

  /**
   * Has the leader confirm the reads of a transaction that ended without a commit.
   *
   * @throws QuorumliteError TRANSACTION_LOST or TRANSACTION_CONFLICT if what it has read may be
   * outdated or not committed
   */
  protected async confirm(): Promise<void> {
    const loss = this.#isUnconfirmed ? await this.#confirm() : undefined
    if (loss) throw loss
  }

  /**
   * Sends, at most once, a rollback that asks the leader to confirm the reads. If the transaction
   * was abandoned before, the node has forgotten it and answers that it is lost.
   */
  #confirm(): Promise<QuorumliteError | undefined> {
    const toLoss = (error: unknown): QuorumliteError => {
      const { code } = toQuorumliteError(error)
      const isFinal =
        this.#context.scope.reason ??
        (code === 'TRANSACTION_LOST' || code === 'TRANSACTION_CONFLICT')
      return isFinal ? toQuorumliteError(error) : lost(error)
    }
    return (this.#confirmation ??= this.#sendRollback(true).then(() => undefined, toLoss))
  }

  async #sendRollback(confirms: boolean): Promise<void> {
    if (!this.nodeTransaction) return
    const { connection, begun } = this.nodeTransaction
    using deadline = this.#deadline()
    const value = { transaction: begun.transaction, ...(confirms && { confirms }) }
    const { position } = await connection.request({ kind: 'rollback', value }, 'done', deadline)
    this.nodeTransaction.observe(position)
  }

  /** Sends BEGIN. If that fails, the transaction ends with the same error. */
  async #begin(until: Deadline, first?: Uint8Array): Promise<BeginOutcome> {
    const { begin, readOnly } = this.#context
    let outcome: BeginOutcome
    try {
      outcome = await begin(until, first)
    } catch (error) {
      if (!this.ended) this.queue.end((this.#beginError = toQuorumliteError(error)))
      throw error
    }
    const { connection, begun } = outcome
    if (this.ended) {
      connection.send({ kind: 'rollback', value: { transaction: begun.transaction } })
      throw this.ended
    }
    this.nodeTransaction = outcome
    this.#isUnconfirmed = !readOnly
    const keptAlive = !readOnly && connection.keepAlive()
    if (keptAlive) this.queue.onEnd(() => keptAlive[Symbol.dispose]())
    return outcome
  }

  /**
   * Commits after all statements have completed. Fails if one of them failed and was not awaited.
   *
   * @throws TRANSACTION_LOST if nothing was committed for reasons of the cluster
   */
  async commit(): Promise<void> {
    const ignored = await this.queue.close()
    if (this.#isRolledBack) return this.confirm()
    if (ignored) throw await this.fail(ignored.error)
    if (this.#context.readOnly) return this.abandon(closed('it was committed'))
    if (this.ended) throw await this.fail(this.ended)
    if (!this.nodeTransaction) return this.queue.end(closed('it was committed'))
    // The reads need no separate confirmation now, because the outcome of COMMIT follows everything
    // that the transaction has read in the log.
    this.#isUnconfirmed = false
    using deadline = this.#deadline()
    deadline.endWith(this.nodeTransaction.majority.calls)
    try {
      await traced(this.#context.tracer.startStatement('COMMIT'), this.#sendCommit(deadline))
      this.queue.end(closed('it was committed'))
    } catch (error) {
      this.abandon(toQuorumliteError(error))
      throw callError(error, this.#context, 'COMMIT')
    }
  }

  async #sendCommit(deadline: Deadline): Promise<void> {
    const { connection, begun, commits } = this.nodeTransaction!
    const { transaction } = begun
    const send: SendWrite = (to, request, until, onSent) =>
      to.requestOutcome({ kind: 'commit', value: { transaction, request } }, until, onSent)
    try {
      await commits.runOnce(connection, send, deadline)
    } catch (error) {
      const { code, cause } = toQuorumliteError(error)
      // Only a NOT_EXECUTED with a cause is translated below. After a timeout, the error is already
      // the right one for the caller.
      if (code !== 'NOT_EXECUTED' || deadline.reason || !(cause instanceof QuorumliteError)) {
        throw error
      }
      if (cause.code === 'TRANSACTION_TIMEOUT' || cause.code === 'TRANSACTION_CONFLICT') throw cause
      throw cause.retryable || cause.code === 'SESSION_EXPIRED' ? lost(cause) : cause
    }
  }

  /**
   * Ends the transaction and sends a rollback without waiting for it. That is safe because the
   * rollback arrives before any later request on the same connection.
   */
  abandon(reason: QuorumliteError): void {
    if (this.ended) return
    this.queue.end(reason)
    if (!this.nodeTransaction) return
    const { connection, begun } = this.nodeTransaction
    connection.send({ kind: 'rollback', value: { transaction: begun.transaction } })
  }

  #deadline(): Deadline {
    const { clock, timeoutMs, scope } = this.#context
    return new Deadline({ clock, timeoutMs, parent: scope })
  }

  async send(statement: Uint8Array): Promise<StatementResult> {
    if (this.ended) throw this.ended
    using deadline = this.#deadline()
    const isSmall = statement.length <= INLINE_BATCH_BYTES
    const begun = this.nodeTransaction
      ? undefined
      : await this.#begin(deadline, isSmall ? statement : undefined)
    try {
      return decodeFromWire(await this.#step(statement, deadline, begun?.first))
    } catch (error) {
      throw this.#onFailure(toQuorumliteError(error), deadline)
    }
  }

  /**
   * Sends one statement, or awaits `first` if it was sent with BEGIN. The statement is sent again
   * after TOO_MANY_REQUESTS, which is safe: it has either changed nothing or ended the transaction.
   */
  async #step(
    statement: Uint8Array,
    deadline: Deadline,
    first: Promise<Uint8Array> | undefined,
  ): Promise<Uint8Array> {
    const { connection, begun } = this.nodeTransaction!
    try {
      if (first) return await first
    } catch (error) {
      // NOT_EXECUTED means that the statement arrived before the node had accepted BEGIN, so it is
      // sent again below.
      const { code } = toQuorumliteError(error)
      if (code !== 'NOT_EXECUTED' && code !== 'TOO_MANY_REQUESTS') throw error
    }
    for (;;) {
      try {
        return await this.#uploadIfLarge(statement, deadline, (sent) => {
          const value = { transaction: begun.transaction, statement: sent }
          return connection.request({ kind: 'step', value }, 'stepResult', deadline)
        })
      } catch (error) {
        if (toQuorumliteError(error).code !== 'TOO_MANY_REQUESTS') throw error
        await deadline.sleep(STEP_RETRY_MS).catch(() => deadline.throwIfEnded(error))
      }
    }
  }

  #uploadIfLarge(
    statement: Uint8Array,
    deadline: Deadline,
    execute: (sent: StepRequest['statement']) => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const { readOnly } = this.#context
    const { connection } = this.nodeTransaction!
    // A read-only transaction may not upload, so it sends as much inline as a query can.
    const inlineBytes = readOnly ? INLINE_PARAMETERS_BYTES_MAX : INLINE_BATCH_BYTES
    if (statement.length <= inlineBytes) return execute(statement)
    const source = toRereadable(statement)
    return withUpload({ connection, purpose: 'steps', source, deadline }, (upload) =>
      execute({ upload }),
    )
  }

  /**
   * Ends the transaction if it cannot continue after this error. Returns the error for the caller.
   */
  #onFailure(error: QuorumliteError, deadline: Deadline): QuorumliteError {
    if (deadline.reason) {
      this.abandon(lost(error))
      if (this.#context.concurrent && error.code === 'TIMEOUT')
        return new QuorumliteError('TIMEOUT', error.message, { cause: error, hint: WRITER_HINT })
    } else if (END_CODES.has(error.code)) {
      this.queue.end(error)
    } else if (error instanceof ConnectionLostError || LOSS_CODES.has(error.code)) {
      const reason = lost(error)
      this.queue.end(reason)
      return reason
    }
    return error
  }
}

const WRITER_HINT =
  'The transaction was rolled back. Its statement may have waited for the writer: `quorumlite activity` shows who holds it.'

/** These codes mean that the node has ended this transaction. */
const END_CODES: ReadonlySet<ErrorCode> = new Set([
  'CANCELLED',
  'TRANSACTION_CONFLICT',
  'TRANSACTION_LOST',
  'TRANSACTION_ROLLED_BACK',
  'TRANSACTION_TIMEOUT',
])

/** With these errors a node ends all of its transactions. */
const LOSS_CODES: ReadonlySet<ErrorCode> = new Set([
  'NOT_LEADER',
  'NO_LEADER',
  'NODE_FAILED',
  'DIVERGED',
  'CLOSED',
  'UNAVAILABLE',
])

function lost(cause: unknown): WriteError {
  const why = cause instanceof Error ? `: ${cause.message}` : ''
  const message = `the transaction was lost and nothing was committed${why}`
  return new WriteError('TRANSACTION_LOST', 'not-executed', message, { cause })
}

/**
 * Whether the error of a transaction's function may result from the data that it has read. False
 * for errors of the driver and the cluster, even if a tool has wrapped them.
 */
function mayDependOnData(error: unknown): boolean {
  const own = error instanceof QuorumliteError ? error : error instanceof Error && error.cause
  if (!(own instanceof QuorumliteError)) return true
  return own.details.sqliteCode !== undefined || own.code === 'TRANSACTION_ROLLED_BACK'
}

export function toReason(error: unknown): QuorumliteError {
  if (error instanceof QuorumliteError) return error
  return new QuorumliteError('CLOSED', 'the transaction has ended: its function failed', {
    cause: error,
  })
}

function toQuorumliteError(error: unknown): QuorumliteError {
  assert(error instanceof QuorumliteError, error instanceof Error ? error : String(error))
  return error
}
