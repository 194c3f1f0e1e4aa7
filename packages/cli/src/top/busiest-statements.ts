import type { Cluster, ClusterStatements, StatusOptions } from '@quorumlite/cluster'
import { LISTED_STATEMENTS_MAX, QuorumliteError } from '@quorumlite/wire'

/** What a statement has done in one interval. */
export interface BusyStatement {
  readonly database: string
  readonly sql: string
  readonly calls: number
  readonly totalMs: number
}

const SHOWN_MAX = 5

/** Resolves with undefined if no node answers, which the figures of the nodes already show. */
export async function sampleStatements(
  cluster: Cluster,
  request: StatusOptions,
): Promise<ClusterStatements | undefined> {
  try {
    return await cluster.statements({ ...request, limit: LISTED_STATEMENTS_MAX, plans: false })
  } catch (error) {
    if (error instanceof QuorumliteError) return undefined
    throw error
  }
}

/** Returns the statements that have taken the most time between two samples. */
export function busiestBetween(
  before: ClusterStatements | undefined,
  now: ClusterStatements | undefined,
): BusyStatement[] {
  // A node that is missing from one sample would seem to have run all its statements just now.
  if (!before || !now || missingNodes(before) !== missingNodes(now)) return []
  const earlier = new Map(before.statements.map((it) => [`${it.database} ${it.sql}`, it]))
  const isComplete = earlier.size < LISTED_STATEMENTS_MAX
  return now.statements
    .flatMap(({ database, sql, calls, totalMs }) => {
      const known = earlier.get(`${database} ${sql}`)
      if (!known) return isComplete ? { database, sql, calls, totalMs } : []
      return { database, sql, calls: calls - known.calls, totalMs: totalMs - known.totalMs }
    })
    .filter(({ calls, totalMs }) => calls > 0 && totalMs >= 0)
    .sort((a, b) => b.totalMs - a.totalMs)
    .slice(0, SHOWN_MAX)
}

function missingNodes({ unanswered }: ClusterStatements): string {
  return unanswered.map(({ nodeId }) => nodeId).join()
}
