import { StatementRecorder } from '@quorumlite/sql'
import { StatementStatistics } from '../../monitoring/statement-statistics.ts'
import type { ReplicaContext } from '../raft/replica-context.ts'
import type { ReplicaCore } from './replica-core.ts'

/** Creates the node's statement statistics, and the recorder for the queries of this thread. */
export function createStatistics(
  { clock, limits, onEvent }: ReplicaContext,
  { sql, state }: ReplicaCore,
): { statistics: StatementStatistics; statements: StatementRecorder } {
  const statistics = new StatementStatistics({
    sql,
    clock,
    limits,
    onEvent,
    databaseName: (id) => state.databases.get(id)?.name,
    principalName: (id) =>
      [...state.access.principals()].find((principal) => principal.id === id)?.name,
  })
  const statements = new StatementRecorder({ limits, report: (counts) => statistics.add(counts) })
  statistics.addSource(async () => statements.flush())
  return { statistics, statements }
}
