// The queries that the rules of the table guard share. Each names its schema, because a temporary
// table could hide a table of the same name.

import type { Connection } from '@quorumlite/sqlite'
import { foldName, quoteName } from '@quorumlite/wire'

export interface TableName {
  readonly schema: 'main' | 'temp'
  readonly name: string
}

/** Returns the values of a query's only column. */
export function textsOf(connection: Connection, sql: string, ...parameters: string[]): string[] {
  return connection
    .cached(sql)
    .all(parameters)
    .map(([value]) => String(value))
}

export function hasTable(connection: Connection, name: string): boolean {
  const sql = "SELECT 1 FROM main.sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE"
  return textsOf(connection, sql, name).length > 0
}

/** Does not open the temporary database, which later requests on the connection would notice. */
function temporaryTables(connection: Connection): string[] {
  const databases = textsOf(connection, 'SELECT name FROM temp.pragma_database_list')
  if (!databases.includes('temp')) return []
  return textsOf(connection, "SELECT name FROM temp.sqlite_schema WHERE type = 'table'")
}

export function isTemporaryTable(connection: Connection, name: string): boolean {
  return temporaryTables(connection).map(foldName).includes(foldName(name))
}

/** Returns the names of a table's columns, in lower case. */
export function columnsOf(connection: Connection, { schema, name }: TableName): string[] {
  const sql = 'SELECT lower(name) FROM temp.pragma_table_xinfo(?, ?)'
  return textsOf(connection, sql, name, schema)
}

export function countRows(connection: Connection, { schema, name }: TableName): number {
  using count = connection.prepare(`SELECT count(*) FROM ${schema}.${quoteName(name)}`).statement!
  return Number(count.all()[0]![0])
}

export function hasRows(connection: Connection, select: string): boolean {
  using first = connection.prepare(`${select} LIMIT 1`).statement!
  return first.all().length > 0
}
