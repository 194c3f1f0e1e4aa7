import type { Connection } from '@quorumlite/sqlite'
import type { VersionHistory } from '../execution/version-history.ts'
import type { ConnectionSource } from './connection-pool.ts'

/** A connection in a read transaction. */
export interface BegunSnapshot {
  readonly connection: Connection
  /** The snapshot has exactly the commits up to this log index. */
  readonly index: number
}

/**
 * Opens a read transaction on the committed version, and determines its log index. That is done
 * before the query runs, because its first rows may take so long that `versions` no longer covers
 * that moment. The caller releases the connection. Throws errors that `toStatementFailure`
 * converts.
 */
export function beginSnapshot(
  versions: VersionHistory,
  pool: ConnectionSource,
  options?: { fresh?: boolean },
): BegunSnapshot {
  for (;;) {
    const mark = versions.mark()
    const connection = pool.acquire(options)
    try {
      connection.begin('deferred')
      connection.refresh()
      const seen = pool.stores.map((store) => ({
        id: store.address.id,
        version: store.committedVersion,
      }))
      const index = versions.indexOf(mark, seen)
      if (index !== undefined) return { connection, index }
    } catch (error) {
      pool.release(connection)
      throw error
    }
    pool.release(connection)
  }
}
