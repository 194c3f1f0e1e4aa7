import {
  beginsMigration,
  encodeStatement,
  QuorumliteError,
  type Statement,
  type StatementResult,
} from '@quorumlite/wire'
import assert from 'node:assert'
import { callError } from '../api/call-error.ts'
import type { TransactionAdmission } from '../connections/call-admission.ts'
import { Deadline } from '../timing/deadline.ts'
import { type CallSpan, traced } from '../tracing/open-telemetry-tracer.ts'
import { MovingTransaction } from './moving-transaction.ts'
import { closed } from './statement-queue.ts'
import {
  END_CODES,
  LOSS_CODES,
  lost,
  mayDependOnData,
  toQuorumliteError,
  toReason,
  unwrap,
} from './transaction-errors.ts'
import type { Guardable } from './transaction-guard.ts'
import { type LevelContext, type StatementLimits, TransactionLevel } from './transaction-level.ts'
import type { TransactionStart } from './transaction-sites.ts'
import type { Beginning, MovingContext } from './transaction-state.ts'
import type { WriteLockQueues } from './write-lock-queue.ts'
import type { WriteLockTicket } from './write-lock-ticket.ts'

export interface TransactionContext extends LevelContext, MovingContext {
  readonly database: string
  readonly queues: WriteLockQueues
  readonly admission: TransactionAdmission
  readonly begin: (deadline: Deadline) => Promise<Beginning>
}

/**
 * A transaction as its caller sees it: when it begins, which errors end it, and which end has to be
 * confirmed. `MovingTransaction` decides where its statements run.
 */
export class InteractiveTransaction extends TransactionLevel implements Guardable {
  readonly #context: TransactionContext
  #begun: MovingTransaction | undefined
  #beginError: QuorumliteError | undefined
  /**
   * The result of the rollback that `#confirm` has sent. It resolves with an error if the node
   * could not confirm that the transaction has read only current, committed data.
   */
  #confirmation: Promise<QuorumliteError | undefined> | undefined
  #isRolledBack = false
  #isCommitting = false

  constructor(context: TransactionContext) {
    super(context)
    this.#context = context
  }

  get ticket(): WriteLockTicket | undefined {
    return this.#begun?.state.ticket
  }

  get start(): TransactionStart | undefined {
    return this.#begun?.state.start
  }

  /**
   * Whether the reads of the transaction still have to be confirmed before the caller may rely on
   * them. Its leader may have been deposed.
   */
  get #isUnconfirmed(): boolean {
    return this.#begun?.state.isReadOnly === false && !this.#isCommitting
  }

  /** Why the transaction accepts no more statements; undefined while it is open. */
  get ended(): QuorumliteError | undefined {
    return this.queue.ended
  }

  protected get begun(): MovingTransaction {
    assert(this.#begun, 'the transaction has begun')
    return this.#begun
  }

  writesTo(queues: object, database: string): boolean {
    const context = this.#context
    return !context.readOnly && context.queues === queues && context.database === database
  }

  async begin(): Promise<void> {
    using deadline = this.#deadline()
    await this.#begin(deadline)
  }

  rollback(): Promise<void> {
    return this.enqueue(async () => {
      this.#isRolledBack = true
      this.queue.end(closed('it was rolled back'))
      await (this.#isUnconfirmed ? this.confirm() : this.#begun?.rollback())
    })
  }

  /**
   * Rolls back after the transaction's function has thrown `error`. Returns the error for the
   * caller.
   */
  async fail(error: unknown): Promise<unknown> {
    if (this.#beginError) return callError(this.#beginError, this.#context, 'BEGIN')
    if (this.ended?.code === 'TRANSACTION_CONFLICT') return this.ended
    const failure = this.#begun?.failure
    const isOwn = failure !== undefined && unwrap(error)?.code === failure.code
    if (this.#isUnconfirmed && mayDependOnData(error) && !isOwn) {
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
   * outdated
   */
  protected async confirm(): Promise<void> {
    const loss = this.#isUnconfirmed ? await this.#confirm() : undefined
    if (loss) throw loss
  }

  /** Sends, at most once, a rollback that asks the leader to confirm the reads. */
  #confirm(): Promise<QuorumliteError | undefined> {
    const toLoss = (cause: unknown): QuorumliteError => {
      const error = toQuorumliteError(cause)
      const { code } = error
      const isFinal =
        this.#context.scope.reason ??
        (code === 'TRANSACTION_LOST' || code === 'TRANSACTION_CONFLICT')
      return isFinal ? error : lost(error)
    }
    return (this.#confirmation ??= this.begun.end('rollback').then(() => undefined, toLoss))
  }

  /** If BEGIN fails, the transaction ends with the same error. */
  async #begin(until: Deadline): Promise<void> {
    assert(!this.#begun, 'a transaction begins once')
    let beginning: Beginning
    try {
      beginning = await this.#context.begin(until)
    } catch (error) {
      if (!this.ended) this.queue.end((this.#beginError = toQuorumliteError(error)))
      throw error
    }
    const begun = new MovingTransaction(this.#context, beginning)
    if (this.ended) {
      begun.abandon()
      throw this.ended
    }
    this.#begun = begun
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
    if (this.#begun?.state.isReadOnly) return this.abandon(COMMITTED)
    if (this.ended) throw await this.fail(this.ended)
    if (!this.#begun) return this.queue.end(COMMITTED)
    // The reads need no separate confirmation now, because the outcome of COMMIT follows everything
    // that the transaction has read in the log.
    this.#isCommitting = true
    try {
      const span = this.#context.tracer.startStatement('COMMIT')
      span?.setSlowPath(this.#begun.state.slowPath)
      await traced(span, this.#context.admission.during(this.#begun.end('commit')))
      this.queue.end(COMMITTED)
    } catch (error) {
      this.abandon(toQuorumliteError(error))
      throw callError(error, this.#context, 'COMMIT')
    }
  }

  /** Ends the transaction, and rolls it back without waiting for that. */
  abandon(reason: QuorumliteError): void {
    if (this.ended) return
    this.queue.end(reason)
    this.#begun?.abandon()
  }

  #deadline(): Deadline {
    const { clock, timeoutMs, scope } = this.#context
    return new Deadline({ clock, timeoutMs, parent: scope })
  }

  send(statement: Statement, span?: CallSpan, limits?: StatementLimits): Promise<StatementResult> {
    return limits ? this.#sendWithin(limits, statement, span) : this.#send(statement, span)
  }

  /** A statement that has started cannot be undone by itself, so its limits end the transaction. */
  async #sendWithin(
    limits: StatementLimits,
    statement: Statement,
    span?: CallSpan,
  ): Promise<StatementResult> {
    if (this.ended) throw this.ended
    const { clock, scope } = this.#context
    const { timeoutMs = this.#context.timeoutMs, signal } = limits
    using deadline = new Deadline({ clock, timeoutMs, signal, parent: scope })
    deadline.throwIfEnded()
    try {
      return await deadline.race(this.#send(statement, span, deadline))
    } catch (error) {
      if (deadline.reason) this.abandon(lost(deadline.reason))
      throw error
    }
  }

  async #send(statement: Statement, span?: CallSpan, until?: Deadline): Promise<StatementResult> {
    if (this.ended) throw this.ended
    const { queues, database } = this.#context
    if (!this.#begun) await (until ? this.#begin(until) : this.begin())
    this.#context.admission.onStatement()
    const attempt = this.begun.runLocally(statement)
    const local = attempt instanceof Promise ? await this.#awaitLocally(attempt, until) : attempt
    const result = local ?? (await this.#sendToNode(statement, span, until))
    if (result.columns.length > 0) queues.find(database)?.onRows(this.ticket)
    return result
  }

  /** A statement in the calling thread may wait for a time slice, keys or pages. */
  async #awaitLocally<T>(attempt: Promise<T>, until?: Deadline): Promise<T> {
    using own = until ? undefined : this.#deadline()
    const deadline = until ?? own!
    try {
      return await this.#context.admission.during(deadline.race(attempt))
    } catch (error) {
      if (this.ended) throw this.ended
      if (deadline.reason) this.abandon(lost(deadline.reason))
      throw error
    }
  }

  async #sendToNode(
    statement: Statement,
    span?: CallSpan,
    until?: Deadline,
  ): Promise<StatementResult> {
    if (this.ended) throw this.ended
    using own = until ? undefined : this.#deadline()
    const deadline = until ?? own!
    // The leader's limit may have been unknown before the transaction began.
    this.#context.checkBytes(statement.parameters.cells.length)
    const encoded = encodeStatement(statement)
    const { begun } = this
    span?.setSlowPath(begun.state.slowPath)
    // From now on, the leader decides which writes wait. A long transaction never runs again.
    const isLong = this.#context.options.long === true && !this.#context.keepsLog
    if (isLong && beginsMigration(statement.sql)) this.ticket?.become('ended')
    try {
      return await this.#context.admission.during(begun.send(statement, encoded, deadline))
    } catch (error) {
      throw this.#onFailure(begun, toQuorumliteError(error), deadline)
    }
  }

  /**
   * Ends the transaction if it cannot continue after this error. Returns the error for the caller.
   */
  #onFailure(
    begun: MovingTransaction,
    error: QuorumliteError,
    deadline: Deadline,
  ): QuorumliteError {
    if (error === begun.failure) {
      if (this.ended) return this.ended
      this.abandon(error)
    } else if (deadline.reason) {
      this.abandon(lost(error))
      if (this.#context.concurrent && error.code === 'TIMEOUT')
        return new QuorumliteError('TIMEOUT', error.message, {
          cause: error,
          hint: WRITE_LOCK_HINT,
        })
    } else if (END_CODES.has(error.code) || LOSS_CODES.has(error.code)) {
      const reason = END_CODES.has(error.code) ? error : lost(error)
      begun.onEnded()
      this.queue.end(reason)
      return reason
    }
    return error
  }
}

/** All transactions share this error, because making one takes as long as a short query. */
const COMMITTED = closed('it was committed')

const WRITE_LOCK_HINT =
  'The transaction was rolled back. The statement may have been waiting for the write lock. Run `quorumlite activity` to see who holds the lock.'
