import type { Connection, PageStore } from '@quorumlite/sqlite'
import type { Failure, Statement } from '@quorumlite/wire'
import { failure } from '../execution/errors.ts'
import type { OpenTransaction } from '../execution/open-transactions.ts'
import { RequestTimer } from '../execution/request-timer.ts'
import { transferable } from '../execution/result-encoding.ts'
import { type Contention, TransactionDeadline } from '../execution/transaction-deadline.ts'
import type { FromStream } from '../protocol/request-messages.ts'
import { needsThread, type WriteOutcome } from './batch-execution.ts'
import type { GrowthLimits } from './growth-limits.ts'
import { type StepOutcome, TransactionStatements } from './transaction-statements.ts'
import type { BeginTask } from './writer-queue.ts'
import type { WriterServices } from './writer-services.ts'

const LONG_HINT =
  'Begin the transaction with `long: true` and the `timeoutMs` that it needs (in the shell: `--timeout-ms` above 10000), or send the statement outside a transaction: it then runs in a write thread, for as long as you wait.'

/** The database writer that a transaction holds. */
export interface TransactionHost {
  readonly services: WriterServices
  readonly database: number
  readonly store: PageStore
  readonly growth: GrowthLimits
  readonly contention: Contention
  /** Refuses a request that waits for the writer. Returns false if it does not. */
  cancel(requestId: number, why: Failure): boolean
  /** The transaction has ended: the next request may use the writer. */
  onTransactionEnd(): void
  reportExecuted(requestId: number, outcome: WriteOutcome): void
}

/** Where the statements of a transaction run. After `rollback`, it calls `done` no more. */
export interface TransactionSession {
  step(requestId: number, statement: Statement, done: (outcome: StepOutcome) => void): void
  commit(requestId: number, done: (outcome: WriteOutcome) => void): void
  rollback(): void
}

/** An interactive transaction. It holds the writer of its database until it ends. */
export class WriteTransaction implements OpenTransaction {
  readonly transaction: number
  readonly #host: TransactionHost
  readonly #owner: FromStream
  readonly #session: TransactionSession
  readonly #deadline: TransactionDeadline

  constructor(
    host: TransactionHost,
    { transaction, stream, principal, time }: BeginTask,
    session: TransactionSession,
  ) {
    this.#owner = { stream, principal }
    this.transaction = transaction
    this.#host = host
    this.#session = session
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

  step(requestId: number, statement: Statement): void {
    const { unsentResults, report } = this.#host.services
    this.#session.step(requestId, statement, (outcome) => {
      this.touch(false)
      if ('result' in outcome) {
        const { result } = outcome
        unsentResults.add(requestId, this.#owner, result)
        return report({ kind: 'stepped', requestId, result }, transferable(result))
      }
      if (outcome.endsTransaction) this.#endRolledBack(outcome.failure)
      // After the end, so that the node knows its reason when the next request arrives.
      report({ kind: 'refused', requestId, failure: outcome.failure })
    })
  }

  touch(isKeepAlive: boolean): void {
    this.#deadline.touch(isKeepAlive)
  }

  withdrawBlocked(requestId: number): boolean {
    const message = `it waited for a transaction that has held the writer of the database for ${Math.round(this.#deadline.openMs)} ms; \`quorumlite activity\` shows it`
    return this.#host.cancel(requestId, failure('NOT_EXECUTED', message))
  }

  commit(requestId: number): void {
    this.#unregister()
    this.#session.commit(requestId, (outcome) => {
      this.#host.reportExecuted(requestId, outcome)
      this.#host.onTransactionEnd()
    })
  }

  rollback(): void {
    this.#session.rollback()
    this.#unregister()
    this.#host.onTransactionEnd()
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

/** Begins a transaction whose statements run in the SQL worker. */
export function beginShortSession(
  { services, database, growth }: TransactionHost,
  owner: FromStream,
  writer: Connection,
): TransactionSession {
  const { scheduler, running, limits, unsentResults, deficits } = services
  const rules = { temporaryBytesMax: limits.temporaryBytesMax, capacity: growth }
  const statements = new TransactionStatements(writer, running, rules)
  const timeLimit = { ms: limits.batchTimeLimitMs, name: 'batchTimeLimitMs' } as const
  return {
    step(requestId, statement, done) {
      const startedMs = scheduler.clock.nowMs()
      growth.refresh()
      running.begin(requestId, database, owner.principal)
      const budget = unsentResults.budgetFor(owner, statement)
      const timer = new RequestTimer(scheduler.clock, running, timeLimit)
      const outcome = statements.step(statement, budget, timer)
      const isLong =
        'failure' in outcome &&
        (needsThread(outcome.failure) || outcome.failure.code === 'MEMORY_LOW')
      done(isLong ? { ...outcome, failure: { ...outcome.failure, hint: LONG_HINT } } : outcome)
      running.end()
      const hasTrapped = 'failure' in outcome && outcome.failure.code === 'ENGINE_FAILED'
      deficits.chargeWrite(owner, startedMs, hasTrapped)
    },
    commit(requestId, done) {
      running.begin(requestId, database, owner.principal)
      running.protect()
      done(statements.commit())
      running.end()
    },
    rollback: () => writer.rollback(),
  }
}
