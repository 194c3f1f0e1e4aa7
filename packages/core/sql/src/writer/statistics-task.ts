// The commit of new planner statistics, which must not disturb any other write.

import type { Connection } from '@quorumlite/sqlite'
import type { Failure } from '@quorumlite/wire'
import { failure, toStatementFailure } from '../execution/errors.ts'
import { schemaCookie } from '../execution/grant-catalog.ts'
import { encodeDone } from '../execution/result-encoding.ts'
import { storeStatistics } from '../planner/store-statistics.ts'
import type { StoreStatisticsCommand } from '../protocol/planner-messages.ts'
import type { TransactionHost } from './transactions/write-transaction.ts'
import { resetForNextRequest } from './writer-connection.ts'
import type { TurnTask } from './writer-queue.ts'

interface StatisticsHost extends TransactionHost {
  /** Defined while the database has a long write. */
  readonly long: object | undefined
  /** The concurrent transactions that run here, or have registered from a calling thread. */
  readonly concurrent: ReadonlySet<{ readonly openMs: number }>
}

/** An overdue update still yields to a concurrent transaction that has been open for this long. */
const OLD_TRANSACTION_MS = 1_000
const POSTPONED = failure(
  'UNAVAILABLE',
  'the statistics would disturb a transaction or a long write',
)
const OUTDATED = failure('TRANSACTION_CONFLICT', 'the schema has changed since it was measured')

/**
 * The task records no footprint. It commutes with every transaction, and leaves reserved keys valid.
 * Each of its failures is a refusal, which adds nothing to the log.
 */
export function statisticsTask(
  host: StatisticsHost,
  { requestId, update }: StoreStatisticsCommand,
): TurnTask {
  const refuse = (why: Failure): void =>
    host.services.report({ kind: 'refused', requestId, failure: why })
  const store = (writer: Connection): Failure | undefined => {
    if (mustYield(host, update.isOverdue)) return POSTPONED
    try {
      if (schemaCookie(writer) !== update.cookie) return OUTDATED
      storeStatistics(writer, update.tables)
      return undefined
    } catch (error) {
      const why = toStatementFailure(error, { capacity: host.growth })
      writer.rollback()
      return why
    }
  }
  const run = (writer: Connection): void => {
    const why = store(writer)
    if (why) refuse(why)
    else host.reportExecuted(requestId, { result: encodeDone(), failed: false })
    resetForNextRequest(writer)
  }
  return { kind: 'turn', requestId, speculates: true, isPatient: true, run, refuse }
}

/**
 * New statistics are a schema change for a long write. For a concurrent transaction, they can change
 * a plan, and so the order of the rows that its commit compares.
 */
function mustYield({ long, concurrent, keyOrder }: StatisticsHost, isOverdue: boolean): boolean {
  if (long) return true
  if (isOverdue) return concurrent.values().some(({ openMs }) => openMs >= OLD_TRANSACTION_MS)
  return concurrent.size > 0 || !keyOrder.reserved.isEmpty
}
