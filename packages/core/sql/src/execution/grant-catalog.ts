// Reads and writes the catalog of a database: the tables and columns that the ids of table grants
// stand for. The grants themselves are in the replicated state, so the catalog permits nothing.

import { createHash } from 'node:crypto'
import { CaptureBuffer, type Connection } from '@quorumlite/sqlite'
import {
  ADD_ALL_TO_CATALOG_SQL,
  CATALOG_SQL,
  type CatalogEntry,
  ENTRY_COLUMNS_MAX,
  formatCatalog,
  GRANTABLE_TABLE,
  isGrantable,
  parseCatalog,
  QuorumliteError,
  quoteName,
  tableToCatalog,
} from '@quorumlite/wire'
import { isOrdinarySqlError } from './errors.ts'
import { textsOf } from './table-guard/schema-queries.ts'

const GRANTABLE = `SELECT name FROM pragma_table_list(?1)
  WHERE schema = 'main' AND type <> 'shadow' AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'`
const COLUMNS = `SELECT name FROM pragma_table_xinfo(?1, 'main') WHERE hidden <> 1`
const TABLES = `SELECT name FROM pragma_table_list
  WHERE schema = 'main' AND type = 'table' AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' ORDER BY name`

const ID_COUNT = 2 ** 48

export function readCatalog(connection: Connection): CatalogEntry[] {
  return parseCatalog(connection.inspectSchema(() => textsOf(connection, CATALOG_SQL))[0] ?? '')
}

/** Replaces the catalog, within a transaction. It is a schema change, unless nothing differs. */
export function writeCatalog(connection: Connection, entries: readonly CatalogEntry[]): void {
  const [old] = textsOf(connection, CATALOG_SQL)
  const text = formatCatalog(entries)
  if (text === old) return
  const definition = `CREATE TABLE ${GRANTABLE_TABLE}(catalog DEFAULT '${text}')`
  const cookie = schemaCookie(connection)
  new CaptureBuffer(connection).trusting('schema', () => {
    if (old === undefined) return connection.exec(definition)
    // SQLite neither drops nor alters a table with this prefix.
    const sql = `UPDATE main.sqlite_schema SET sql = ? WHERE name = '${GRANTABLE_TABLE}'`
    using update = connection.prepare(sql).statement!
    update.run([definition])
    connection.exec(`PRAGMA main.schema_version = ${(cookie + 1) | 0}`)
  })
}

export function schemaCookie(connection: Connection): number {
  return Number(connection.cached('PRAGMA main.schema_version').all()[0]![0])
}

/** The columns of a table or view. Empty if there is no such object, or if the view is broken. */
export function grantableColumns(connection: Connection, table: string): string[] {
  try {
    return textsOf(connection, COLUMNS, table)
  } catch (error) {
    if (isOrdinarySqlError(error) && error.name === 'SQLITE_ERROR') return []
    throw error
  }
}

/**
 * Runs a statement that adds tables to the catalog, and returns whether `sql` is one.
 *
 * @throws QuorumliteError NOT_FOUND
 */
export function runCatalogStatement(connection: Connection, sql: string): boolean {
  const name = tableToCatalog(sql)
  if (name !== undefined) addToCatalog(connection, [grantableName(connection, name)])
  else if (sql === ADD_ALL_TO_CATALOG_SQL) addToCatalog(connection, textsOf(connection, TABLES))
  else return false
  return true
}

function grantableName(connection: Connection, name: string): string {
  const [table] = textsOf(connection, GRANTABLE, name)
  if (table !== undefined) return table
  throw new QuorumliteError('NOT_FOUND', `there is no table or view ${quoteName(name)}`, {
    hint: "Check the name, and make sure that your migrations have run. SQLite's own tables and the shadow tables of an index cannot be granted.",
  })
}

/** An entry's id is this hash of its first names, plus the schema cookie of that time. */
export function hashNames({ table, columns }: Omit<CatalogEntry, 'id'>): number {
  return createHash('sha256')
    .update(JSON.stringify([table, columns]))
    .digest()
    .readUIntBE(0, 6)
}

/** Whether the entry was made for the names that have this hash. `cookie` is the current one. */
export function hadNames({ id }: CatalogEntry, hash: number, cookie: number): boolean {
  return (Number.parseInt(id, 16) - hash + ID_COUNT) % ID_COUNT <= cookie >>> 0
}

/** Gives ids to the columns that have none yet. */
function addToCatalog(connection: Connection, tables: readonly string[]): void {
  const entries = readCatalog(connection)
  const byTable = Map.groupBy(entries.filter(isGrantable), ({ table }) => table)
  const [cookie, count] = [schemaCookie(connection), entries.length]
  for (const table of tables) {
    const known = new Set(byTable.get(table)?.flatMap(({ columns }) => columns))
    const added = textsOf(connection, COLUMNS, table).filter((column) => !known.has(column))
    while (added.length > 0) {
      const entry = { table, columns: added.splice(0, ENTRY_COLUMNS_MAX) }
      // The cookie never repeats, except after a restore. The names then keep the ids apart.
      const id = (hashNames(entry) + (cookie >>> 0)) % ID_COUNT
      entries.push({ id: id.toString(16).padStart(12, '0'), ...entry })
    }
  }
  if (entries.length > count) writeCatalog(connection, entries)
}
