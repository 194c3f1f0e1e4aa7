import type { PageStore } from '@quorumlite/sqlite'
import {
  decodeRecordedFailure,
  type Failure,
  KEY_CONFLICT_MESSAGE,
  type Statement,
} from '@quorumlite/wire'
import { failure } from '../../execution/errors.ts'
import type { OpenTransaction } from '../../execution/open-transactions.ts'
import { transferable } from '../../execution/result-encoding.ts'
import type { SeenTables } from '../../execution/table-guard/rebuild-guard.ts'
import { NO_REQUEST } from '../../execution/thread-signals.ts'
import { type Contention, TransactionDeadline } from '../../execution/transaction-deadline.ts'
import type { FromStream, GrantLogs, ReplayAheadCommand } from '../../protocol/request-messages.ts'
import type { WriteOutcome } from '../batch-execution.ts'
import type { GrowthLimits } from '../growth-limits.ts'
import type { StepOutcome } from '../step-outcome.ts'
import type { BeginTask } from '../writer-queue.ts'
import type { WriterServices } from '../writer-services.ts'
import type { KeyOrder } from './key-order.ts'
import { LogsAhead } from './logs-ahead.ts'
import { WriteLockTime } from './write-lock-time.ts'

export type TransactionOwner = FromStream & Pick<BeginTask, 'cache'>

/**
 * A token's grant ends when its logs have run for this long. The logs bypass the writer's queue, so
 * a client that sends many at once could otherwise keep the thread from other databases.
 */
const TOKEN_GRANT_MS_MAX = 250

/** The database writer that a transaction holds. */
export interface TransactionHost {
  readonly services: WriterServices
  readonly database: number
  readonly store: PageStore
  readonly growth: GrowthLimits
  readonly keyOrder: KeyOrder
  readonly seenTables: SeenTables | undefined
  /** Who waits for this transaction. Undefined unless it holds the write lock, or is a long write. */
  contentionFor(transaction: WriteTransaction): Contention | undefined
  /** Refuses a request that waits for the write lock. Returns false if there is no such request. */
  cancel(requestId: number, why: Failure): boolean
  /** Called when a transaction has ended. If it held the write lock, the next request may use it. */
  onTransactionEnd(transaction: WriteTransaction): void
  reportExecuted(requestId: number, outcome: WriteOutcome): void
  /** Begins the next transaction for the holder of the write lock, or returns why that has failed. */
  beginAgain(owner: TransactionOwner): TransactionExecutor | Failure
}

/**
 * Runs the statements of a transaction, in the SQL worker or in a write thread. After `rollback`,
 * it no longer calls `done`.
 */
export interface TransactionExecutor {
  /** True while the transaction runs without the write lock. Default: false. */
  readonly isUnlocked?: boolean
  step(requestId: number, statement: Statement, done: (outcome: StepOutcome) => void): void
  /** See replay-logs.ts. Only an executor that keeps the write lock in the SQL worker has this. */
  runLogs?(requestId: number, logs: Uint8Array): Failure | undefined
  /** Returns the indexes of the logs that were left out because of a conflict, and forgets them. */
  takeConflicts?(): number[]
  commit(requestId: number, done: (outcome: WriteOutcome) => void): void
  rollback(): void
}

const GRANT_EXHAUSTED = failure('TRANSACTION_LOST', 'the write lock grant has used up its time')
const OTHER_LOGS = failure(
  'TRANSACTION_LOST',
  'the statement logs that were sent ahead were not committed',
)
const KEY_CONFLICTS = failure('TRANSACTION_CONFLICT', KEY_CONFLICT_MESSAGE)
const NOT_GRANTABLE = failure(
  'INVALID_ARGUMENT',
  'the write lock cannot be granted to a client in this kind of transaction',
)

/**
 * An interactive transaction. Once it has the write lock of its database, it holds that until it
 * ends. A client that has acquired the write lock commits several times with one such object.
 */
export class WriteTransaction implements OpenTransaction {
  readonly transaction: number
  readonly #host: TransactionHost
  readonly #owner: TransactionOwner
  readonly #deadline: TransactionDeadline
  readonly #lockTime: WriteLockTime
  #executor: TransactionExecutor
  /** The time spent running the logs of the grant. */
  #logsMs = 0
  /** The number of commits of the grant. */
  #commitCount = 0
  #ahead: LogsAhead | undefined

  constructor(
    host: TransactionHost,
    { transaction, stream, principal, time, cache }: BeginTask,
    executor: TransactionExecutor,
  ) {
    this.#owner = { stream, principal, cache }
    this.transaction = transaction
    this.#host = host
    this.#executor = executor
    const { scheduler, limits, transactions, running } = host.services
    const isLocked = !executor.isUnlocked
    this.#lockTime = new WriteLockTime(running.statements, scheduler.clock, host.database, isLocked)
    this.#deadline = new TransactionDeadline(
      scheduler,
      limits,
      time ?? { durationMs: limits.transactionTotalMs, limit: 'transactionTotalMs' },
      () => host.contentionFor(this) ?? 'nobody',
      (error) => transactions.end(this, error),
    )
    transactions.add(this)
  }

  get openMs(): number {
    return this.#deadline.openMs
  }

  step(requestId: number, given: Statement): void {
    const { unsentResults, report } = this.#host.services
    if (this.#ahead) return this.#refuseAfterLogs(requestId)
    // The holder of a token must not hide its statements from the statistics.
    const statement =
      given.isCounted && this.#owner.principal ? { ...given, isCounted: false } : given
    this.#lockTime.endIdle()
    this.#executor.step(requestId, statement, (outcome) => {
      this.touch(false)
      const error = 'failure' in outcome ? outcome.failure.message : undefined
      if (!this.#executor.isUnlocked) this.#lockTime.afterStatement(statement.sql, error)
      if ('result' in outcome) {
        const { result } = outcome
        unsentResults.add(requestId, this.#owner, result)
        const unlocked = this.#executor.isUnlocked && { isUnlocked: true }
        return report({ kind: 'stepped', requestId, result, ...unlocked }, transferable(result))
      }
      if (outcome.endsTransaction) this.#endRolledBack(outcome.failure)
      // The refusal is reported after the end of the transaction, so that the node knows why it
      // ended when the next request arrives.
      report({ kind: 'refused', requestId, failure: outcome.failure })
    })
  }

  touch(isKeepAlive: boolean): void {
    this.#deadline.touch(isKeepAlive)
  }

  withdrawBlocked(requestId: number): boolean {
    if (this.#host.contentionFor(this) === undefined) return false
    const message = `the request was blocked by a transaction that has held the write lock for ${Math.round(this.#deadline.openMs)} ms; run \`quorumlite activity\` to see it`
    return this.#host.cancel(requestId, failure('NOT_EXECUTED', message))
  }

  commit(requestId: number, grant?: GrantLogs): void {
    if (grant) return this.#commitLogs(requestId, grant)
    if (this.#ahead) return this.#refuseAfterLogs(requestId)
    this.#unregister()
    this.#executor.commit(requestId, (outcome) => {
      this.#lockTime.endIdle()
      this.#host.reportExecuted(requestId, outcome)
      this.#host.onTransactionEnd(this)
    })
  }

  replayAhead({ predecessors, offset, logs }: ReplayAheadCommand): void {
    const { transactions, scheduler, running } = this.#host.services
    const isNext = predecessors === this.#commitCount && offset === (this.#ahead?.bytes ?? 0)
    if (!isNext || this.#ahead?.mismatch || this.#isExhausted || !this.#executor.runLogs) return
    const ahead = (this.#ahead ??= new LogsAhead())
    const startedMs = scheduler.clock.nowMs()
    running.statements.beginAttempt()
    const why = this.#executor.runLogs(NO_REQUEST, logs)
    ahead.add(logs, running.statements.suspendAttempt())
    this.#logsMs += scheduler.clock.nowMs() - startedMs
    if (why?.code === 'TRANSACTION_CONFLICT') ahead.mismatch = why
    else if (why) transactions.end(this, failure('TRANSACTION_LOST', why.message))
  }

  rollback(): void {
    this.#executor.rollback()
    this.#lockTime.endIdle()
    this.#unregister()
    this.#host.onTransactionEnd(this)
  }

  /**
   * A failure is not recorded in the log: it ends the grant, so no copy of the request can run. The
   * driver then runs each transaction by itself, and so learns which one fails, and why.
   *
   * A commit has one outcome for all its transactions. So if some are left out, the driver is told
   * first, and sends the request again to commit the others.
   */
  #commitLogs(requestId: number, { logs, keepsWriteLock, mayConflict }: GrantLogs): void {
    const { transactions, report, scheduler, running } = this.#host.services
    running.statements.beginAttempt()
    const refuse = (why: Failure): void => {
      this.#lockTime.afterLogs(false)
      const lost = failure('TRANSACTION_LOST', why.message)
      transactions.end(this, lost)
      const refusal = why.code === 'TRANSACTION_CONFLICT' ? why : lost
      report({ kind: 'refused', requestId, failure: refusal })
    }
    if (this.#isExhausted) return refuse(GRANT_EXHAUSTED)
    const ahead = this.#ahead
    const rest = ahead ? ahead.restOf(logs) : logs
    if (!rest || ahead?.mismatch) return refuse(ahead?.mismatch ?? OTHER_LOGS)
    this.#ahead = undefined
    const startedMs = scheduler.clock.nowMs()
    const executor = this.#executor
    const why = executor.runLogs ? executor.runLogs(requestId, rest) : NOT_GRANTABLE
    if (why) return refuse(why)
    const conflicts = executor.takeConflicts?.() ?? []
    if (conflicts.length > 0) {
      if (!mayConflict) return refuse(KEY_CONFLICTS)
      this.#ahead = new LogsAhead()
      this.#ahead.add(logs, running.statements.suspendAttempt())
      this.#logsMs += scheduler.clock.nowMs() - startedMs
      return report({ kind: 'refused', requestId, failure: { ...KEY_CONFLICTS, conflicts } })
    }
    executor.commit(requestId, (outcome) => {
      if (outcome.failed) return refuse(decodeRecordedFailure(outcome.result)!)
      this.#lockTime.afterLogs(true)
      this.#host.reportExecuted(requestId, outcome)
      if (!keepsWriteLock) {
        this.#unregister()
        return this.#host.onTransactionEnd(this)
      }
      const next = this.#host.beginAgain(this.#owner)
      if ('code' in next) return transactions.end(this, failure('TRANSACTION_LOST', next.message))
      this.#executor = next
      this.#commitCount++
      this.#logsMs += scheduler.clock.nowMs() - startedMs
      this.#deadline.restart()
    })
  }

  get #isExhausted(): boolean {
    return Boolean(this.#owner.principal) && this.#logsMs > TOKEN_GRANT_MS_MAX
  }

  /** Only their own commit may follow logs that were replayed ahead. */
  #refuseAfterLogs(requestId: number): void {
    const { transactions, report } = this.#host.services
    transactions.end(this, OTHER_LOGS)
    report({ kind: 'refused', requestId, failure: OTHER_LOGS })
  }

  #endRolledBack(cause: Failure): void {
    const { transactions } = this.#host.services
    if (cause.code === 'TRANSACTION_CONFLICT') return transactions.end(this, cause)
    const message = `the transaction was rolled back because a statement failed: ${cause.message}`
    // The driver may run the transaction again after TRANSACTION_LOST, but not after
    // TRANSACTION_ROLLED_BACK.
    const mayRunAgain = cause.code === 'TOO_MANY_REQUESTS' || cause.code === 'STORAGE_DAMAGED'
    const code = mayRunAgain ? 'TRANSACTION_LOST' : 'TRANSACTION_ROLLED_BACK'
    transactions.end(this, failure(code, message))
  }

  #unregister(): void {
    this.#deadline.cancel()
    this.#host.services.transactions.remove(this)
  }
}
