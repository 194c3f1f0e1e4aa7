import type { Connection } from '@quorumlite/sqlite'
import {
  findNewFault,
  hasFaults,
  type MigrationWrites,
  readForeignKeyFaults,
  runQueries,
} from '@quorumlite/wire'
import type { RequestTimer } from '../execution/request-timer.ts'

/**
 * Checks the foreign keys that a migration can have violated, before its commit. The state before it
 * is read only if there are faults, on a second connection, which does not see the open transaction.
 *
 * @throws QuorumliteError for a violation that the migration has caused; SqliteError
 */
export function checkMigration(
  writer: Connection,
  writes: MigrationWrites,
  connectReader: () => Connection,
  timer: RequestTimer,
): void {
  const tables = runQueries(writer, writes.affectedTables(), timer)
  const after = runQueries(writer, readForeignKeyFaults(tables), timer)
  if (!hasFaults(after)) return
  using reader = connectReader()
  const fault = findNewFault(runQueries(reader, readForeignKeyFaults(tables), timer), after)
  if (fault) throw fault
}
