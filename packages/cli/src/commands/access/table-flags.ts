// The flags with which `principals grant` and `principals revoke` name tables and columns.

import type { Client } from '@quorumlite/client'
import type { GrantOptions } from '@quorumlite/cluster'
import { QuorumliteError, READABLE_COLUMNS_SQL, unquoteName } from '@quorumlite/wire'

interface TableFlags {
  readonly table?: readonly string[]
  readonly columns?: readonly string[]
  readonly allTables?: boolean
}

/** One name of a list. A name in double quotes may contain commas. */
const NAME = /\s*"(?:[^"]|"")*"\s*(?=,|$)|[^,]+/g
const TABLES = `SELECT DISTINCT "table" FROM (${READABLE_COLUMNS_SQL})
  WHERE type = 'table' AND "table" NOT GLOB 'quorumlite_*'`

type Flag<Usage> = readonly [Usage, string, (text: string, names?: string[]) => string[]]

export const TABLE_FLAG: Flag<'--table <NAME>'> = [
  '--table <NAME>',
  'only this table or view (repeatable)',
  (name, names = []) => [...names, name],
]

export const COLUMNS_FLAG: Flag<'--columns <NAMES>'> = [
  '--columns <NAMES>',
  'only these columns of the table, separated by commas',
  (text, names = []) => [...names, ...(text.match(NAME) ?? []).map((it) => unquoteName(it.trim()))],
]

/** Returns the tables that the flags name, or undefined if they stand for the whole database. */
export async function tablesOf(
  client: Client,
  database: string,
  { table: tables, columns, allTables }: TableFlags,
): Promise<(GrantOptions & { table: string })[] | undefined> {
  if (allTables && tables) throw invalid('--all-tables cannot be combined with --table')
  if (columns && tables?.length !== 1) throw invalid('--columns requires exactly one --table')
  if (!allTables) return tables?.map((table) => ({ table, ...(columns && { columns }) }))
  if (database === '*') throw invalid("a table grant must name one database, not '*'")
  const rows = await client.database(database).query<{ table: string }>(TABLES)
  if (rows.length === 0)
    throw new QuorumliteError('NOT_FOUND', `database '${database}' has no tables`)
  return rows.map(({ table }) => ({ table }))
}

export function describeTable({ table, columns }: GrantOptions & { table: string }): string {
  return columns ? `${table} (${columns.join(', ')})` : table
}

function invalid(message: string): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', message)
}
