import type { Connection } from '@quorumlite/sqlite'
import { findNewFault, hasFaults, type Queries, readForeignKeyFaults } from '@quorumlite/wire'
import type { RequestTimer } from '../execution/request-timer.ts'

const ANY_VIOLATION = "SELECT 1 FROM temp.pragma_foreign_key_check(NULL, 'main') LIMIT 1"

/**
 * Checks the foreign keys before the commit of a migration. The state before it is read only if
 * there are faults, on a second connection, which does not see the open transaction.
 *
 * @throws QuorumliteError for a violation that the migration has caused; SqliteError
 */
export function checkMigration(
  writer: Connection,
  connectReader: () => Connection,
  timer: RequestTimer,
): void {
  if (!mayHaveFaults(writer)) return
  const after = runQueries(writer, readForeignKeyFaults(), timer)
  if (!hasFaults(after)) return
  using reader = connectReader()
  const fault = findNewFault(runQueries(reader, readForeignKeyFaults(), timer), after)
  if (fault) throw fault
}

/** Checks all tables with one statement. Describing their faults takes one or more for each table. */
function mayHaveFaults(connection: Connection): boolean {
  try {
    using check = connection.prepare(ANY_VIOLATION).statement!
    return check.all().length > 0
  } catch (error) {
    if ((error as Error).message.startsWith('foreign key mismatch')) return true
    throw error
  }
}

function runQueries<T>(connection: Connection, queries: Queries<T>, timer: RequestTimer): T {
  let step = queries.next()
  while (!step.done) {
    timer.check()
    let rows: unknown[][]
    try {
      using statement = connection.prepare(step.value).statement!
      rows = statement.all()
    } catch (error) {
      step = queries.throw(error)
      continue
    }
    step = queries.next(rows)
  }
  return step.value
}
