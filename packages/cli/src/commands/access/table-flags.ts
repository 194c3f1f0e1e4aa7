// The flags with which `principals grant` and `principals revoke` name tables and columns.

import type { GrantOptions } from '@quorumlite/cluster'
import { QuorumliteError, unquoteName } from '@quorumlite/wire'

interface TableFlags {
  readonly table?: readonly string[]
  readonly columns?: readonly string[]
  readonly allTables?: boolean
}

/** One name of a list. A name in double quotes may contain commas. */
const NAME = /\s*"(?:[^"]|"")*"\s*(?=,|$)|[^,]+/g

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

/** Returns no options if the flags stand for the whole database. */
export function toScope({ table, columns, allTables }: TableFlags): GrantOptions {
  if (allTables && table) throw invalid('--all-tables cannot be combined with --table')
  if (columns && table?.length !== 1) throw invalid('--columns requires exactly one --table')
  if (allTables) return { allTables }
  return table ? { table, ...(columns && { columns }) } : {}
}

export function describeScope(database: string, { table, columns, allTables }: TableFlags): string {
  if (allTables) return `all tables of ${database}`
  const tables = table?.map((it) => `${database}.${it}`).join(', ') ?? database
  return columns ? `${tables} (${columns.join(', ')})` : tables
}

/** Returns the named tables for JSON output. */
export function listTables({ table, columns }: TableFlags): object[] | undefined {
  return table?.map((it) => ({ table: it, columns }))
}

function invalid(message: string): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', message)
}
