// Recognizes the statement that first fills a new table or column with stored data, in a later
// transaction than the one that has created it. The catalog lists the columns that await data.

import type { Connection, Statement } from '@quorumlite/sqlite'
import { AWAITING_DATA_ID, foldName, withoutRestriction } from '@quorumlite/wire'
import { readCatalog } from './grant-catalog.ts'
import { copyTargetOf, readFlows } from './lineage/read-flows.ts'

interface Awaiting {
  readonly probe: Statement
  readonly compilations: number
  /** The columns of each table, in lower case. */
  readonly columns: ReadonlyMap<string, readonly string[]>
}

/** SQLite compiles this again whenever the schema, and so the catalog, has changed. */
const PROBE = "SELECT 'catalog'"

const awaitingByConnection = new WeakMap<Connection, Awaiting>()
/** For the statements that are no first copy, how often they had been compiled when that was found. */
const cleared = new WeakMap<Statement, number>()

/** Is called after every write, which has made SQLite compile it for the current schema. */
export function isFirstCopy(connection: Connection, statement: Statement): boolean {
  const { compilations } = statement
  if (cleared.get(statement) === compilations) return false
  if (connection.inspectSchema(() => fillsAwaitingColumn(connection, statement.sql))) return true
  cleared.set(statement, compilations)
  return false
}

function fillsAwaitingColumn(connection: Connection, sql: string): boolean {
  // A principal with table grants runs no migrations, and must not affect the access of others.
  if (withoutRestriction(sql) !== sql) return false
  const { columns } = awaitingOf(connection)
  const awaiting = columns.size > 0 && columns.get(copyTargetOf(sql) ?? '')
  if (!awaiting) return false
  return readFlows(connection, sql).some(
    ({ target, flows }) =>
      target.schema === 'main' && flows.some(({ column }) => awaiting.includes(column)),
  )
}

function awaitingOf(connection: Connection): Awaiting {
  const probe = connection.cached(PROBE)
  probe.run()
  const { compilations } = probe
  const known = awaitingByConnection.get(connection)
  if (known?.probe === probe && known.compilations === compilations) return known
  const entries = readCatalog(connection).filter(({ id }) => id === AWAITING_DATA_ID)
  const columns = new Map(
    entries.map((it) => [foldName(it.table), it.columns.map((name) => foldName(name ?? ''))]),
  )
  const awaiting = { probe, compilations, columns }
  awaitingByConnection.set(connection, awaiting)
  return awaiting
}
