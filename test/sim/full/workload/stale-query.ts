import type { Database, QueryOptions, Rows } from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'

/** As `query`; undefined if a read that may be stale sees a state from before the schema was created. */
export async function queryPossiblyStale(
  database: Database,
  sql: string,
  options: QueryOptions,
): Promise<Rows | undefined> {
  try {
    return await database.query(sql, [], options)
  } catch (error) {
    if (options.consistency === 'linearizable' || !isBeforeSchema(error)) throw error
    return undefined
  }
}

/**
 * A node that has just started applies its log only up to the commit index that it had stored; the rest, possibly the schema
 * too, follows when there is a leader. A session that has written nothing accepts such an old state.
 */
function isBeforeSchema(error: unknown): boolean {
  return (
    error instanceof QuorumliteError &&
    error.code === 'SQL_ERROR' &&
    error.message.includes('no such table')
  )
}
