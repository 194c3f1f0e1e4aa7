// Reads the tables and indexes of a database, and what its planner statistics say about them.

import type { Connection, SqlValue } from '@quorumlite/sqlite'
import { foldName, quoteText } from '@quorumlite/wire'

export interface Btree {
  readonly name: string
  readonly root: number
}

export interface PlannedTable extends Btree {
  /** The indexes that have a row in sqlite_schema, which the key of a WITHOUT ROWID table has not. */
  readonly indexes: readonly Btree[]
  /** The number of rows that the statistics state. Undefined if there are none. */
  readonly statedRows: number | undefined
  readonly hasIndexWithoutStatistics: boolean
}

/** Runs a query of the schema. */
export type Query = (sql: string) => SqlValue[][]

const OBJECTS = `SELECT lower(type), CAST(name AS TEXT), CAST(tbl_name AS TEXT), CAST(rootpage AS INT)
  FROM main.sqlite_schema WHERE lower(type) IN ('table', 'index')`
const STATISTICS = `SELECT CAST(tbl AS TEXT), CAST(idx AS TEXT), CAST(stat AS TEXT)
  FROM main.sqlite_stat1 WHERE tbl NOT NULL AND stat NOT NULL`
/** The names that FTS and R*Tree reserve for a virtual table. They read those tables by fixed plans. */
const SHADOW_NAME =
  /^(.*)_(config|content|data|docsize|idx|segdir|segments|stat|node|parent|rowid)$/s
/** ANALYZE writes only numbers, so a row with anything else was written by hand. */
const COMPUTED = /^[\d ]*$/

export function queryOn(connection: Connection): Query {
  return (sql) => {
    using statement = connection.prepare(sql).statement!
    return statement.all(undefined, { integers: 'mixed' })
  }
}

/** Returns the tables whose statistics the node maintains. */
export function readTables(query: Query): PlannedTable[] {
  const objects = query(OBJECTS).map(([type, name, table, root]) => ({
    type,
    name: String(name),
    table: foldName(String(table)),
    root: Number(root),
  }))
  const tables = objects.filter(({ type }) => type === 'table')
  const virtual = new Set(tables.filter(({ root }) => root === 0).map(({ table }) => table))
  const indexes = Map.groupBy(
    objects.filter(({ type }) => type === 'index'),
    ({ table }) => table,
  )
  const rows = tables.some(({ table }) => table === 'sqlite_stat1') ? query(STATISTICS) : []
  const statistics = Map.groupBy(rows, ([table]) => foldName(String(table)))
  return tables.flatMap(({ name, table, root }) => {
    const owner = SHADOW_NAME.exec(table)?.[1]
    if (root === 0 || table.startsWith('sqlite_') || (owner && virtual.has(owner))) return []
    const own = statistics.get(table) ?? []
    if (!own.every(([, , stat]) => COMPUTED.test(String(stat)))) return []
    const covered = new Set(own.map(([, index]) => index !== null && foldName(String(index))))
    const ownIndexes = indexes.get(table) ?? []
    // A partial index states fewer rows than its table has.
    const counts = own.map(([, , stat]) => Number.parseInt(String(stat)) || 0)
    return {
      name,
      root,
      indexes: ownIndexes,
      statedRows: own.length > 0 ? counts.reduce((a, b) => Math.max(a, b)) : undefined,
      hasIndexWithoutStatistics: ownIndexes.some((it) => !covered.has(foldName(it.name))),
    }
  })
}

/** Returns the collations of the key columns, in lower case. It also takes a WITHOUT ROWID table. */
export function readCollations(query: Query, index: string): string[] {
  return query(`PRAGMA main.index_xinfo(${quoteText(index)})`).flatMap(
    ([, , , , collation, isKey]) => (isKey ? [foldName(String(collation))] : []),
  )
}

export function readPartialIndexes(query: Query, table: string): Set<SqlValue | undefined> {
  const indexes = query(`PRAGMA main.index_list(${quoteText(table)})`)
  return new Set(indexes.filter(([, , , , isPartial]) => isPartial).map(([, name]) => name))
}
