import type { Connection } from '@quorumlite/sqlite'
import {
  findNewFault,
  hasFaults,
  type MigrationWrites,
  readForeignKeyFaults,
  runQueries,
} from '@quorumlite/wire'
import type { RequestTimer } from '../execution/request-timer.ts'

/** Calls `read` with a connection that sees the state before the running request. */
export type ReadBefore = <T>(read: (reader: Connection) => T) => T

/**
 * Checks the foreign keys that a migration can have violated, before its commit. The state before it
 * is read only if there are faults, on a second connection, which does not see the open transaction.
 *
 * @throws QuorumliteError for a violation that the migration has caused; SqliteError
 */
export function checkMigration(
  writer: Connection,
  writes: MigrationWrites,
  readBefore: ReadBefore,
  timer: RequestTimer,
): void {
  const tables = runQueries(writer, writes.affectedTables(), timer)
  const after = runQueries(writer, readForeignKeyFaults(tables), timer)
  if (!hasFaults(after)) return
  const before = readBefore((reader) => runQueries(reader, readForeignKeyFaults(tables), timer))
  const fault = findNewFault(before, after)
  if (fault) throw fault
}
