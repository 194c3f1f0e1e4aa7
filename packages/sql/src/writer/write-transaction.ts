import type { Connection } from '@quorumlite/sqlite'
import { type Failure, QuorumliteError, type Statement } from '@quorumlite/wire'
import { failure, toStatementFailure, wasStopped } from '../execution/errors.ts'
import type { OpenTransaction } from '../execution/open-transactions.ts'
import { RequestTimer } from '../execution/request-timer.ts'
import {
  encodeDone,
  encodeFailed,
  encodeStepped,
  transferable,
} from '../execution/result-encoding.ts'
import { prepareOrNot } from '../execution/statement-execution.ts'
import { StatementRunner } from '../execution/statement-runner.ts'
import { type Contention, TransactionDeadline } from '../execution/transaction-deadline.ts'
import type { FromStream } from '../protocol/request-messages.ts'
import type { WriteOutcome } from './batch-execution.ts'
import type { GrowthLimits } from './growth-limits.ts'
import type { BeginTask } from './writer-queue.ts'
import type { WriterServices } from './writer-services.ts'

/** The errors of `ResultBudget`. */
const RESULT_REFUSALS: ReadonlySet<string> = new Set(['RESULT_TOO_LARGE', 'TOO_MANY_REQUESTS'])

/** The database writer that a transaction holds. */
export interface TransactionHost {
  readonly services: WriterServices
  readonly database: number
  readonly growth: GrowthLimits
  readonly contention: Contention
  /** Refuses a request that waits for the writer. Returns false if it does not. */
  cancel(requestId: number, why: Failure): boolean
  /** The transaction has ended: the next request may use the writer. */
  onTransactionEnd(): void
  reportExecuted(requestId: number, outcome: WriteOutcome): void
}

/** An interactive transaction. It holds the writer of its database until it ends. */
export class WriteTransaction implements OpenTransaction {
  readonly transaction: number
  readonly #host: TransactionHost
  readonly #owner: FromStream
  readonly #writer: Connection
  readonly #runner: StatementRunner
  readonly #deadline: TransactionDeadline

  constructor(
    host: TransactionHost,
    { transaction, stream, principal, time }: BeginTask,
    writer: Connection,
  ) {
    this.#owner = { stream, principal }
    this.transaction = transaction
    this.#host = host
    this.#writer = writer
    this.#runner = new StatementRunner(writer, 'interactive')
    writer.begin()
    writer.allowTemporaryObjects(host.services.limits.temporaryBytesMax)
    const { scheduler, limits, transactions } = host.services
    this.#deadline = new TransactionDeadline(
      scheduler,
      limits,
      time ?? { durationMs: limits.transactionTotalMs, limit: 'transactionTotalMs' },
      () => host.contention,
      (error) => transactions.end(this, error),
    )
    transactions.add(this)
  }

  /** As in SQLite, a failed statement leaves the transaction open, unless the error has ended it. */
  step(requestId: number, statement: Statement): void {
    const { services, growth } = this.#host
    const { batchTimeLimitMs } = services.limits
    const { scheduler, running, unsentResults } = services
    const startedMs = scheduler.clock.nowMs()
    growth.refresh()
    running.begin(requestId, this.#host.database, this.#owner.principal)
    try {
      const budget = unsentResults.budgetFor(this.#owner, statement)
      const timer = new RequestTimer(scheduler.clock, running, 'batchTimeLimitMs', batchTimeLimitMs)
      const rows = this.#runner.step(statement, budget, timer)
      const result = encodeStepped(rows, budget)
      if (this.#writer.autocommit) throw endedByStatement()
      unsentResults.add(requestId, this.#owner, result)
      services.report({ kind: 'stepped', requestId, result }, transferable(result))
    } catch (error) {
      running.protect()
      const failure = toStatementFailure(error, { sql: statement.sql, capacity: growth })
      const isIncomplete = RESULT_REFUSALS.has(failure.code) && !this.#readsOnly(statement.sql)
      const isDamaged = failure.code === 'STORAGE_DAMAGED'
      if (
        isIncomplete ||
        isDamaged ||
        wasStopped(failure) ||
        this.#writer.closed ||
        this.#writer.autocommit
      )
        this.#endRolledBack(failure)
      // After the end, so that the node knows its reason when the next request arrives.
      services.report({ kind: 'refused', requestId, failure })
    }
    running.end()
    services.pausedPrincipals.charge(this.#owner.principal, startedMs)
    this.touch(false)
  }

  touch(isKeepAlive: boolean): void {
    this.#deadline.touch(isKeepAlive)
  }

  withdrawBlocked(requestId: number): boolean {
    const message = `it waited for a transaction that has held the writer of the database for ${Math.round(this.#deadline.openMs)} ms; \`quorumlite activity\` shows it`
    return this.#host.cancel(requestId, failure('NOT_EXECUTED', message))
  }

  commit(requestId: number): void {
    const { services, growth } = this.#host
    let outcome: WriteOutcome
    services.running.begin(requestId, this.#host.database, this.#owner.principal)
    services.running.protect()
    try {
      const result = encodeDone()
      this.#writer.commit()
      outcome = { result, failed: false }
    } catch (error) {
      // For example a deferred constraint is violated.
      this.#writer.rollback()
      const why = toStatementFailure(error, { capacity: growth })
      const isLost = why.code === 'STORAGE_DAMAGED'
      outcome = {
        result: encodeFailed(isLost ? failure('TRANSACTION_LOST', why.message) : why),
        failed: true,
      }
    }
    this.#unregister()
    this.#host.reportExecuted(requestId, outcome)
    services.running.end()
    this.#host.onTransactionEnd()
  }

  rollback(): void {
    this.#writer.rollback()
    this.#unregister()
    this.#host.onTransactionEnd()
  }

  /** If a writing statement returns too many rows, SQLite keeps its changes until a rollback. */
  #readsOnly(sql: string): boolean {
    return prepareOrNot(this.#writer, sql)?.readonly ?? false
  }

  #endRolledBack(cause: Failure): void {
    const message = `a statement that failed has rolled the transaction back: ${cause.message}`
    // With the first code, the driver may run the transaction again.
    const mayRunAgain = cause.code === 'TOO_MANY_REQUESTS' || cause.code === 'STORAGE_DAMAGED'
    const code = mayRunAgain ? 'TRANSACTION_LOST' : 'TRANSACTION_ROLLED_BACK'
    this.#host.services.transactions.end(this, failure(code, message))
  }

  #unregister(): void {
    this.#deadline.cancel()
    this.#host.services.transactions.remove(this)
  }
}

function endedByStatement(): QuorumliteError {
  return new QuorumliteError('STATEMENT_REFUSED', 'the statement ended the transaction it was in')
}
