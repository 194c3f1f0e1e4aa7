// Reads and writes the catalog of a database: the tables and columns that the ids of table grants
// stand for. The grants themselves are in the replicated state, so the catalog permits nothing.

import { createHash } from 'node:crypto'
import { CaptureBuffer, type Connection } from '@quorumlite/sqlite'
import {
  CATALOG_SQL,
  type CatalogEntry,
  encodeCells,
  ENTRY_COLUMNS_MAX,
  formatCatalog,
  GRANTABLE_TABLE,
  parseCatalog,
  QuorumliteError,
  quoteName,
  type StatementResult,
} from '@quorumlite/wire'
import { isOrdinarySqlError, isUnreadable } from './errors.ts'
import { EMPTY_RESULT } from './result-encoding.ts'
import { textsOf } from './table-guard/schema-queries.ts'

const GRANTABLE = `SELECT name FROM pragma_table_list(?1)
  WHERE schema = 'main' AND type <> 'shadow' AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'`
const COLUMNS = `SELECT name FROM pragma_table_xinfo(?1, 'main') WHERE hidden <> 1`
const DEFINITIONS = `SELECT name, sql FROM main.sqlite_schema WHERE type IN ('table', 'view')`

export function readCatalog(connection: Connection): CatalogEntry[] {
  return parseCatalog(textsOf(connection, CATALOG_SQL)[0] ?? '')
}

/** Replaces the catalog, within a transaction. It is a schema change, unless nothing differs. */
export function writeCatalog(connection: Connection, entries: readonly CatalogEntry[]): void {
  const [old] = textsOf(connection, CATALOG_SQL)
  const text = formatCatalog(entries)
  if (text === (old ?? '')) return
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
 * Gives ids to the columns of a table that have none yet. The result is the catalog.
 *
 * @throws QuorumliteError NOT_FOUND
 */
export function addToCatalog(connection: Connection, name: string): StatementResult {
  const [table] = textsOf(connection, GRANTABLE, name)
  if (table === undefined) {
    throw new QuorumliteError(
      'NOT_FOUND',
      `there is no table or view ${quoteName(name)} to grant`,
      {
        hint: "Check the name, and make sure that your migrations have run. SQLite's own tables and the shadow tables of an index cannot be granted.",
      },
    )
  }
  const entries = readCatalog(connection)
  const known = new Set(entries.flatMap((it) => (it.table === table ? it.columns : [])))
  const added = textsOf(connection, COLUMNS, table).filter((column) => !known.has(column))
  while (added.length > 0) {
    const entry = { table, columns: added.splice(0, ENTRY_COLUMNS_MAX) }
    // The cookie never repeats, except after a restore. The names then keep the ids apart.
    const hash = createHash('sha256').update(JSON.stringify([schemaCookie(connection), entry]))
    entries.push({ id: hash.digest('hex').slice(0, 12), ...entry })
  }
  writeCatalog(connection, entries)
  const cells = encodeCells([formatCatalog(entries.filter((it) => it.table === table))]).slice()
  return { ...EMPTY_RESULT, columns: ['text'], rowCount: 1, cells }
}

/**
 * Reads the catalog of a database that a load replaces. The returned function writes it to the new
 * file, for the tables and views that have the same definition there.
 */
export function carryCatalog(replaced: Connection): (file: Connection) => void {
  const definitionsOf = (connection: Connection): Map<unknown, unknown> =>
    new Map(
      connection
        .cached(DEFINITIONS)
        .all()
        .map(([name, sql]) => [name, sql]),
    )
  try {
    const entries = readCatalog(replaced)
    if (entries.length === 0) return () => undefined
    const before = definitionsOf(replaced)
    return (file) => {
      const after = definitionsOf(file)
      file.begin()
      const kept = entries.filter(({ table }) => after.get(table) === before.get(table))
      writeCatalog(file, kept)
      file.commit()
    }
  } catch (error) {
    // A load must be able to replace a corrupt database.
    if (isUnreadable(error) || (isOrdinarySqlError(error) && error.name === 'SQLITE_CORRUPT'))
      return () => undefined
    throw error
  }
}
