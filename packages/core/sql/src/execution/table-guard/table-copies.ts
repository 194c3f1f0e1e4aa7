// Finds the tables that may hold a copy of a table's rows, as every rebuild makes one.

import type { Connection } from '@quorumlite/sqlite'
import { foldName } from '@quorumlite/wire'
import { columnsOf, countRows, type TableName, temporaryTables, textsOf } from './schema-queries.ts'

export interface TableCopy {
  readonly name: string
  /** Whether its name or its number of rows also marks it as a copy, and not only its columns. */
  readonly isLikely: boolean
}

/**
 * The ordinary tables that were created after the first trigger of table ?1. New objects get the
 * highest rowids in the schema table. A virtual table has no root page.
 */
const NEWER_TABLES = `SELECT name FROM main.sqlite_schema WHERE type = 'table' AND rootpage > 0 AND rowid >
  (SELECT min(rowid) FROM main.sqlite_schema WHERE type = 'trigger' AND tbl_name = ?1 COLLATE NOCASE)`
/** What tools and people add to a table's name to name its copy, or its former version. */
const COPY_AFFIX = /new|old|te?mp|bac?k|copy|next|\d/

/** Returns the tables that are newer than the triggers of `name`, and share most columns with it. */
export function findCopies(connection: Connection, name: string): TableCopy[] {
  const original: TableName = { schema: 'main', name }
  const candidates = [
    ...textsOf(connection, NEWER_TABLES, name).map((it) => ({ schema: 'main', name: it }) as const),
    ...temporaryTables(connection).map((it) => ({ schema: 'temp', name: it }) as const),
  ]
  const columns = new Set(columnsOf(connection, original))
  const sharesColumns = (table: TableName): boolean => {
    const own = columnsOf(connection, table)
    const shared = own.filter((column) => columns.has(column))
    return 2 * shared.length > Math.min(own.length, columns.size)
  }
  let rows: number | undefined
  const hasSameRows = (table: TableName): boolean =>
    (rows ??= countRows(connection, original)) > 0 && countRows(connection, table) === rows
  return candidates.filter(sharesColumns).map((table) => ({
    name: table.name,
    isLikely: table.schema === 'main' && (differByAffix(table.name, name) || hasSameRows(table)),
  }))
}

function differByAffix(a: string, b: string): boolean {
  const [shorter, longer] = a.length < b.length ? [a, b] : [b, a]
  const rest = foldName(longer).replace(foldName(shorter), '')
  return rest.length < longer.length && COPY_AFFIX.test(rest)
}
