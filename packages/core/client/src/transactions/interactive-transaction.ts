import {
  encodeStatement,
  encodeStatementResult,
  hasSameOutcome,
  type LoggedStatement,
  QuorumliteError,
  type Statement,
  type StatementLog,
  type StatementResult,
} from '@quorumlite/wire'
import { callError } from '../api/call-error.ts'
import { INLINE_BATCH_BYTES } from '../limits.ts'
import { Deadline } from '../timing/deadline.ts'
import { traced } from '../tracing/open-telemetry-tracer.ts'
import { type MovingContext, MovingTransaction } from './moving-transaction.ts'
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
import type { Guardable, TransactionGuard } from './transaction-guard.ts'
import { type LevelContext, TransactionLevel } from './transaction-level.ts'
import {
  type LocalTransaction,
  type NodeTransaction,
  rollBack,
  type TransactionStart,
} from './transaction-sites.ts'

export interface TransactionContext extends LevelContext, MovingContext {
  /**
   * Begins the transaction. If it begins on a node that supports it, the encoded statement that
   * `first` returns follows without waiting for the answer.
   */
  readonly begin: (
    deadline: Deadline,
    first?: () => Uint8Array | undefined,
  ) => Promise<LocalTransaction | NodeTransaction>
  /** For how long the transaction may stay open. The node may have granted less. */
  readonly durationMs: number
  readonly addGuard: Guardable['addGuard']
}

/**
 * A transaction as its caller sees it: when it begins, which errors end it, and which end has to be
 * confirmed. `MovingTransaction` decides where its statements run.
 */
export class InteractiveTransaction extends TransactionLevel implements Guardable {
  protected readonly guards: TransactionGuard[] = []
  readonly #context: TransactionContext
  start: TransactionStart | undefined
  #begun: MovingTransaction | undefined
  #beginError: QuorumliteError | undefined
  /**
   * The result of the rollback that `#confirm` has sent. It resolves with an error if the node
   * could not confirm that the transaction has read only current, committed data.
   */
  #confirmation: Promise<QuorumliteError | undefined> | undefined
  #isRolledBack = false
  /**
   * Whether the reads of the transaction still have to be confirmed before the caller may rely on
   * them. Its leader may have been deposed, and it may have seen commits that are not replicated yet.
   */
  #isUnconfirmed = false

  constructor(context: TransactionContext) {
    super(context)
    this.#context = context
  }

  get holdsWriter(): boolean {
    return this.#begun !== undefined && !this.#context.concurrent
  }

  /** Why the transaction accepts no more statements; undefined while it is open. */
  get ended(): QuorumliteError | undefined {
    return this.queue.ended
  }

  /** The statements so far. Only for a transaction that has begun. */
  get log(): StatementLog {
    return this.#begun!.log
  }

  /** Makes a read-only transaction stand for an earlier one, which has read the same state. */
  set log(log: StatementLog) {
    this.#begun!.log = log
  }

  addGuard(guard: TransactionGuard): () => void {
    this.guards.push(guard)
    return this.#context.addGuard(guard)
  }

  /** Begins the transaction unless that was done. */
  async begin(): Promise<void> {
    if (this.#begun) return
    using deadline = this.#deadline()
    await this.#begin(deadline)
  }

  /** Runs the statements of another transaction. Returns whether each has the same outcome here. */
  repeat(statements: readonly LoggedStatement[]): Promise<boolean> {
    return this.enqueue(async () => {
      for (const logged of statements) {
        const again = await this.send(logged.statement).then(
          encodeStatementResult,
          toQuorumliteError,
        )
        if (this.ended) throw this.ended
        if (!hasSameOutcome(logged, again)) return false
      }
      return true
    })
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
   * outdated or not committed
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
    return (this.#confirmation ??= this.#begun!.end('rollback').then(() => undefined, toLoss))
  }

  /** If BEGIN fails, the transaction ends with the same error. */
  async #begin(until: Deadline, first?: () => Uint8Array | undefined): Promise<MovingTransaction> {
    let site: LocalTransaction | NodeTransaction
    try {
      site = await this.#context.begin(until, first)
    } catch (error) {
      if (!this.ended) this.queue.end((this.#beginError = toQuorumliteError(error)))
      throw error
    }
    if (this.ended) {
      if ('connection' in site) rollBack(site)
      else site.abandon()
      throw this.ended
    }
    this.start = site
    this.#isUnconfirmed = !this.#context.readOnly
    return (this.#begun = new MovingTransaction(this.#context, site))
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
    if (this.#context.readOnly) return this.abandon(COMMITTED)
    if (this.ended) throw await this.fail(this.ended)
    if (!this.#begun) return this.queue.end(COMMITTED)
    // The reads need no separate confirmation now, because the outcome of COMMIT follows everything
    // that the transaction has read in the log.
    this.#isUnconfirmed = false
    try {
      await traced(this.#context.tracer.startStatement('COMMIT'), this.#begun.end('commit'))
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

  async send(statement: Statement): Promise<StatementResult> {
    if (this.ended) throw this.ended
    let deadline: Deadline | undefined
    let encoded: Uint8Array | undefined
    const first = (): Uint8Array | undefined =>
      (encoded ??= encodeStatement(statement)).length <= INLINE_BATCH_BYTES ? encoded : undefined
    try {
      const begun = this.#begun ?? (await this.#begin((deadline = this.#deadline()), first))
      const attempt = begun.runLocally(statement)
      const result = attempt instanceof Promise ? await attempt : attempt
      if (result) return result
      if (this.ended) throw this.ended
      const until = (deadline ??= this.#deadline())
      return await begun
        .send(statement, encoded ?? encodeStatement(statement), until)
        .catch((error: QuorumliteError) => Promise.reject(this.#onFailure(begun, error, until)))
    } finally {
      deadline?.[Symbol.dispose]()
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
      this.queue.end(error)
    } else if (deadline.reason) {
      this.abandon(lost(error))
      if (this.#context.concurrent && error.code === 'TIMEOUT')
        return new QuorumliteError('TIMEOUT', error.message, { cause: error, hint: WRITER_HINT })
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

const WRITER_HINT =
  'The transaction was rolled back. Its statement may have waited for the writer: `quorumlite activity` shows who holds it.'
