// Decides by their sizes which tables need new planner statistics, and estimates those.
// https://sqlite.org/fileformat2.html#the_sqlite_stat1_table

import { sampleBtree } from '@quorumlite/wire'
import type { TableStatistics } from '../protocol/planner-messages.ts'
import { type PlannedTable, type Query, readCollations, readPartialIndexes } from './read-tables.ts'

/** Work that pauses after each page that it reads. */
type Steps<T> = Generator<undefined, T, undefined>
type ReadPage = Parameters<typeof sampleBtree>[0]

/** A table is measured again when it has grown or shrunk by this factor. */
const CHANGE_FACTOR = 10
/** Without an indexed table of this size, a database needs no statistics. */
const LARGE_ROWS = 1_000
/**
 * A smaller table counts as having this many rows, and its indexes keep SQLite's defaults. With its
 * true size, SQLite would scan it, even in the transaction that makes it large.
 */
const SMALL_ROWS = 100
/** The pages of each level that are read to notice a change, and to measure a table or an index. */
const CHECK_PAGES = 16
const MEASURE_PAGES = 256
/** One commit replaces about this many rows at most, so that other writes do not wait long. */
const ROWS_MAX = 256

/** @throws DamagedFile, and the errors of `read` and `query` */
export function* measureTables(
  tables: readonly PlannedTable[],
  read: ReadPage,
  query: Query,
): Steps<TableStatistics[]> {
  const candidates: PlannedTable[] = []
  let isNeeded = false
  for (const table of tables) {
    const { entries, isTable } = yield* sampleBtree(read, table.root, [], CHECK_PAGES)
    const hasIndex = !isTable || table.indexes.length > 0
    isNeeded ||= hasIndex && Math.max(entries, table.statedRows ?? 0) >= LARGE_ROWS
    if (reasonFor(table, entries)) candidates.push(table)
  }
  // SQLite assumes a million rows without statistics, so all tables get them or none.
  if (!isNeeded) return []
  const measured: TableStatistics[] = []
  let rowCount = 0
  for (const table of candidates) {
    if (rowCount >= ROWS_MAX) break
    const { entries, isTable } = yield* sampleBtree(read, table.root, [], MEASURE_PAGES)
    const reason = reasonFor(table, entries)
    if (!reason) continue
    const rows =
      entries < SMALL_ROWS
        ? [{ index: null, figures: [SMALL_ROWS] }]
        : yield* measureIndexes(table, !isTable, entries, read, query)
    measured.push({ table: table.name, reason, statedRows: table.statedRows ?? 0, rows })
    rowCount += rows.length
  }
  return measured
}

export function lacksStatistics(tables: readonly PlannedTable[]): boolean {
  return tables.some(({ indexes, statedRows }) => indexes.length > 0 && statedRows === undefined)
}

function reasonFor(table: PlannedTable, rows: number): TableStatistics['reason'] | undefined {
  if (table.statedRows === undefined) return rows > 0 ? 'size' : undefined
  const ratio = Math.max(rows, SMALL_ROWS) / Math.max(table.statedRows, SMALL_ROWS)
  if (ratio >= CHANGE_FACTOR || ratio <= 1 / CHANGE_FACTOR) return 'size'
  return table.hasIndexWithoutStatistics && rows >= SMALL_ROWS ? 'index' : undefined
}

function* measureIndexes(
  table: PlannedTable,
  isWithoutRowid: boolean,
  tableRows: number,
  read: ReadPage,
  query: Query,
): Steps<TableStatistics['rows']> {
  const partial = readPartialIndexes(query, table.name)
  const indexes = isWithoutRowid ? [table, ...table.indexes] : table.indexes
  const rows: TableStatistics['rows'][number][] = []
  for (const { name, root } of indexes) {
    const collations = readCollations(query, name)
    const { entries, distinct } = yield* sampleBtree(read, root, collations, MEASURE_PAGES)
    const count = partial.has(name) ? Math.min(entries, tableRows) : tableRows
    const averages = distinct.map((values) => Math.min(count, rowsPerValue(entries, values)))
    rows.push({ index: name, figures: [count, ...averages] })
  }
  // SQLite takes the size of a table from an index that has all of its rows, or from a row of its own.
  if (indexes.every(({ name }) => partial.has(name)))
    rows.push({ index: null, figures: [tableRows] })
  return rows
}

/** Rounds as ANALYZE does: up, unless the values are nearly unique. */
function rowsPerValue(entries: number, values: number): number {
  return entries <= 1.1 * values ? 1 : Math.ceil(entries / values)
}
