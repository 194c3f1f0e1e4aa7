import { ClosedError, SqliteError } from '@quorumlite/sqlite'
import { QuorumliteError } from '@quorumlite/wire'

/**
 * SQLite's extended error code when the snapshot of a connection is no longer available, for example
 * because the database was replaced. A new connection may succeed.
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
    'the snapshot is no longer available: the database was replaced, or a statement had to be terminated'
  return new QuorumliteError('SNAPSHOT_TOO_OLD', message, { cause })
}

/** The default of `maxStalenessMs`, for `db.local` and for read replicas. */
export const STALENESS_MS = 10_000

export function tooStale(maxStalenessMs: number): QuorumliteError {
  const message = `this node's copy may be missing writes from more than ${maxStalenessMs} ms ago`
  return new QuorumliteError('STALE', message, {
    hint: 'The node is stalled, or has no contact with a leader. Use db.query(), which can read from another node, or raise the option local.maxStalenessMs.',
  })
}
