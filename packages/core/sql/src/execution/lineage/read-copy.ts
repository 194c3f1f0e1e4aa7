// Tells where the rows and columns that a statement stores come from. SQLite resolves all names, so
// the answer holds through views, joins, subqueries and common table expressions.

import type { Connection } from '@quorumlite/sqlite'
import { foldName } from '@quorumlite/wire'
import { type CopyStatement, parseCopy } from './copy-statement.ts'
import {
  isCompound,
  readColumns,
  rowidOf,
  type StoredColumn,
  type StoredTable,
  unlessInvalid,
} from './read-columns.ts'

/** What one INSERT … SELECT or CREATE TABLE … AS SELECT does. All names are in lower case. */
export interface Copy {
  readonly target: StoredTable
  /** The columns that the statement fills. The others get their defaults. */
  readonly columns: readonly CopiedColumn[]
}

export interface CopiedColumn {
  readonly name: string
  /** True if the column receives the values of its only source as they are. */
  readonly isUnchanged: boolean
  /**
   * Otherwise, the stored columns that SQLite reads to compute it, which can include those that
   * filter, join, group or sort the rows. Empty for a constant.
   */
  readonly sources: readonly StoredColumn[]
}

const ROWID_NAMES: ReadonlySet<string> = new Set(['rowid', '_rowid_', 'oid'])
const COLUMNS = 'SELECT lower(name), hidden FROM temp.pragma_table_xinfo(?, ?)'
/** Lists the temporary database only if it is open. */
const SCHEMAS_WITH = "SELECT schema FROM temp.pragma_table_list(?) WHERE type <> 'view'"

/**
 * Analyzes a statement that SQLite has compiled, without running it. Call it before a CREATE TABLE
 * runs, whose new table could hide its source. Returns undefined unless the statement stores the
 * rows of a query in a table.
 */
export function readCopy(connection: Connection, sql: string): Copy | undefined {
  const statement = parseCopy(sql)
  return (
    statement && connection.inspectSchema(() => unlessInvalid(() => analyze(connection, statement)))
  )
}

function analyze(connection: Connection, statement: CopyStatement): Copy | undefined {
  const target = targetOf(connection, statement)
  if (!target) return undefined
  const whole = statement.inContext(statement.query)
  using query = connection.prepare(whole).statement!
  const names = statement.createsTable
    ? query.columns.map(foldName)
    : insertedColumns(connection, target, statement.columns)
  // SQLite reports the origins of only one part of a compound query.
  const origins = isCompound(connection, whole) ? [] : query.columnOrigins
  const { tables } = readColumns(connection, whole)
  const numbered = `WITH quorumlite_copy (${names.map((_, i) => `c${i}`).join()})
    AS NOT MATERIALIZED (${statement.query})`
  const columns = names.map((name, i): CopiedColumn => {
    const [table, column] = [foldName(origins[i]?.table ?? ''), foldName(origins[i]?.column ?? '')]
    const [origin, namesake] = tables.filter((it) => it.table === table)
    if (origin && !namesake) return { name, isUnchanged: true, sources: [{ ...origin, column }] }
    if (tables.length === 0) return { name, isUnchanged: false, sources: [] }
    const alone = statement.inContext(`${numbered} SELECT c${i} FROM quorumlite_copy`)
    return { name, isUnchanged: false, sources: readColumns(connection, alone).columns }
  })
  return { target, columns }
}

function targetOf(connection: Connection, statement: CopyStatement): StoredTable | undefined {
  const { createsTable, schema, table } = statement
  if (createsTable) return { schema: schema === 'temp' ? schema : 'main', table }
  const schemas = connection.cached(SCHEMAS_WITH).all([table]).flat()
  const found = (['temp', 'main'] as const).find(
    (it) => (schema ?? it) === it && schemas.includes(it),
  )
  return found && { schema: found, table }
}

function insertedColumns(
  connection: Connection,
  target: StoredTable,
  listed: readonly string[] | undefined,
): string[] {
  const columns = connection.cached(COLUMNS).all([target.table, target.schema])
  if (!listed) return columns.filter(([, hidden]) => !hidden).map(([name]) => String(name))
  const isRowid = (name: string): boolean =>
    ROWID_NAMES.has(name) && !columns.some(([other]) => other === name)
  return listed.map((name) => (isRowid(name) ? rowidOf(connection, target) : name))
}
