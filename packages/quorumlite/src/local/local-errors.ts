import { ClosedError, SqliteError } from '@quorumlite/sqlite'
import { QuorumliteError } from '@quorumlite/wire'

/**
 * The extended error code with which SQLite reports that the pages which a connection read are
 * gone. The database may have new ones.
 */
const SQLITE_ABORT_ROLLBACK = 516

/**
 * Whether the error says that the node's copy was dropped or replaced since the connection was
 * opened. A new connection may then succeed.
 */
export function isGone(error: unknown): boolean {
  if (error instanceof ClosedError) return error.reason !== 'failed'
  return error instanceof SqliteError && error.code === SQLITE_ABORT_ROLLBACK
}

export function snapshotGone(cause: unknown): QuorumliteError {
  const message =
    'the snapshot is gone: the database was replaced, or a statement had to be stopped'
  return new QuorumliteError('SNAPSHOT_TOO_OLD', message, { cause })
}
