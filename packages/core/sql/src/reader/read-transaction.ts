import type { Connection } from '@quorumlite/sqlite'
import type { QuorumliteError, Statement } from '@quorumlite/wire'
import { failure, toStatementFailure } from '../execution/errors.ts'
import type { OpenTransaction } from '../execution/open-transactions.ts'
import { encodeStepped, ResultBudget, transferable } from '../execution/result-encoding.ts'
import { RequestTimer } from '../execution/request-timer.ts'
import { StatementRunner } from '../execution/statement-runner.ts'
import type { SharedSnapshot } from '../protocol/messages.ts'
import type { BeginCommand, RequestOwner, TransactionTime } from '../protocol/request-messages.ts'
import { beginSnapshot } from './begin-snapshot.ts'
import type { ConnectionSource } from './connection-pool.ts'
import { answerFeedQuery } from './filtered-feed/answer-feed-query.ts'
import { raisedTimeOf, readerTimeLimit } from './read-time.ts'
import type { OpenSnapshot, ReadableStore, ReadServices } from './snapshot-registry.ts'

/** Begins a read-only transaction: several reads on one snapshot. */
export function beginReadTransaction(
  services: ReadServices,
  { requestId, transaction, time }: Pick<BeginCommand, 'requestId' | 'transaction' | 'time'>,
  owner: RequestOwner,
  pool: ConnectionSource,
  shared?: SharedSnapshot,
): void {
  const { transactions, snapshots, report } = services
  try {
    const begun = new ReadTransaction(services, owner, transaction, time, pool, shared)
    transactions.add(begun)
    snapshots.add(begun)
    report({ kind: 'begun', requestId, transaction, index: begun.index })
  } catch (error) {
    report({ kind: 'refused', requestId, failure: toStatementFailure(error, { readOnly: true }) })
  }
}

/**
 * A read-only transaction. It blocks no other request, so the age of its snapshot is its only time
 * limit.
 */
class ReadTransaction implements OpenTransaction, OpenSnapshot {
  readonly transaction: number
  /** The log index of the transaction's snapshot. */
  readonly index: number
  readonly openedAtMs: number
  readonly ageLimit = 'snapshotAgeMaxMs'
  readonly time: TransactionTime | undefined
  readonly #services: ReadServices
  readonly #owner: RequestOwner
  readonly #pool: ConnectionSource
  readonly #connection: Connection
  readonly #runner: StatementRunner

  /** Pins the committed version. Throws errors that `toStatementFailure` converts. */
  constructor(
    services: ReadServices,
    owner: RequestOwner,
    transaction: number,
    time: TransactionTime | undefined,
    pool: ConnectionSource,
    shared: SharedSnapshot | undefined,
  ) {
    this.transaction = transaction
    this.time = time
    this.openedAtMs = services.scheduler.clock.nowMs()
    this.#services = services
    this.#owner = owner
    this.#pool = pool
    const { connection, index } = beginSnapshot(services.versions, pool, { shared })
    this.index = index
    this.#connection = connection
    this.#runner = new StatementRunner(this.#connection, 'interactive')
    try {
      this.#connection.allowTemporaryObjects(services.limits.temporaryBytesMax)
    } catch (error) {
      pool.release(this.#connection)
      throw error
    }
  }

  get stores(): readonly ReadableStore[] {
    return this.#pool.stores
  }

  step(requestId: number, statement: Statement): void {
    const { report, transactions, scheduler, running, limits } = this.#services
    running.begin(requestId, this.#owner.database, this.#owner)
    try {
      const budget = new ResultBudget(limits.resultBytesMax, statement.rowsBytesMax)
      const raised = this.time && raisedTimeOf(this.#owner, this.time.durationMs)
      const limit = readerTimeLimit(limits, raised)
      this.#services.setTimeLimit?.(limit)
      const timer = new RequestTimer(scheduler.clock, running, limit)
      const rows = this.#runner.step(answerFeedQuery(this.#connection, statement), budget, timer)
      const result = encodeStepped(rows, budget)
      running.end()
      report({ kind: 'stepped', requestId, result }, transferable(result))
    } catch (error) {
      running.end()
      const refusal = toStatementFailure(error, { sql: statement.sql, readOnly: true })
      running.statements.fail(statement.sql, refusal)
      report({ kind: 'refused', requestId, failure: refusal })
      if (!this.#connection.closed && !this.#connection.autocommit) return
      transactions.end(
        this,
        failure(
          'SNAPSHOT_TOO_OLD',
          "the transaction's snapshot was lost because the database was replaced or a statement was interrupted",
        ),
      )
    }
  }

  /**
   * Ends the transaction. It is reported as a rollback, because no result has to be recorded in the
   * log.
   */
  commit(requestId: number): void {
    this.rollback()
    this.#services.report({ kind: 'rolledBack', requestId })
  }

  rollback(): void {
    this.#services.transactions.remove(this)
    this.#services.snapshots.remove(this)
    const connection = this.#connection
    if (connection.closed || connection.isResettable) this.#pool.release(connection)
    else this.#pool.discard(connection)
  }

  evict(why: QuorumliteError): void {
    this.#connection[Symbol.dispose]()
    this.#services.transactions.end(this, why)
  }
}
