// Reads the next rows that a consumer lacks, in one short read-only transaction.

import { real, type Row, type Transaction } from '@quorumlite/client'
import { toRow } from '@quorumlite/client/internal'
import { quoteName, type SqlValue } from '@quorumlite/wire'
import { readCapturedTables } from '../capture/captured-tables.ts'
import { keyOf } from '../capture/row-key.ts'
import type { InsertChange, ReloadChange, TableInfo } from '../change-types.ts'
import { mayBeInvalid, toLosslessText } from '../invalid-text.ts'
import { rowidName } from '../row-identity.ts'
import { compareNames, type CopyProgress, isUnread, withoutTable } from './copy-progress.ts'
import { readRowOrder } from './read-schema.ts'
import { type KeyValue, type OrderKey, type RowOrder, toKeyValue } from './row-order.ts'

/** One step in the copy of tables: a change, if any, and the consumer's progress after it. */
export interface CopyStep {
  readonly change: InsertChange | ReloadChange | undefined
  readonly progress: CopyProgress
}

export interface RowSelection {
  /** Whether the rows of a table are wanted. No cursor names another table. */
  has(table: string): boolean
  /** Returns a condition for the rows of a table that are copied. Changes are not filtered by it. */
  copies?(table: string): Condition | undefined
}

export interface RangeOptions {
  readonly integers: 'mixed' | 'bigint'
  readonly lossless: boolean | undefined
  readonly selection: RowSelection | undefined
  readonly rowsMax: number
  /** Whether the partial table is copied again from its start. */
  readonly restarts: boolean
}

const BYTES_MAX = 1 << 20
/**
 * The bytes that each table and each value are charged against `BYTES_MAX`, beyond their data. A
 * table is expensive because it takes several round trips.
 */
const TABLE_BYTES = 32 << 10
const VALUE_BYTES = 8

/** Reads the next rows to copy, up to `rowsMax` or about 1 MiB. Returns at least one step. */
export async function readRanges(
  tx: Transaction,
  start: CopyProgress,
  options: RangeOptions,
): Promise<CopyStep[]> {
  const { rowsMax, restarts, selection } = options
  const tables = (await readCapturedTables(tx)).tables.filter(
    (it) => selection?.has(it.name) ?? true,
  )
  const existing = new Map(tables.map((it) => [it.name, it]))
  const { partial, waiting } = start
  const unread = [...existing.keys()].filter((name) => isUnread(start, name)).toSorted(compareNames)
  const steps: CopyStep[] = []
  const budget = { bytes: BYTES_MAX, rows: rowsMax }
  let progress = start
  for (const table of [...(partial ? [partial.table] : []), ...waiting, ...unread]) {
    if (budget.bytes <= 0 || budget.rows <= 0) return [...steps, { change: undefined, progress }]
    // Appending a NUL gives the smallest name after this table's name.
    const unreadFrom = isUnread(progress, table) ? `${table}\0` : progress.unreadFrom
    progress = { ...withoutTable(progress, table), unreadFrom }
    const tableInfo = existing.get(table)
    if (!tableInfo) continue
    const after = table === partial?.table && !restarts ? partial.last : undefined
    if (!after) {
      const emptied = { ...progress, waiting: [table, ...progress.waiting] }
      steps.push({ change: { op: 'reload', table, tableInfo }, progress: emptied })
    }
    const order = await readRowOrder(tx, tableInfo)
    const { rows, isComplete } = await new TableRange(tx, tableInfo, order, options).read(
      after,
      budget,
    )
    for (const { change, last } of rows)
      steps.push({ change, progress: { ...progress, partial: { table, order, last } } })
    if (!isComplete) return steps
    budget.bytes -= TABLE_BYTES
  }
  return [...steps, { change: undefined, progress: { ...progress, unreadFrom: undefined } }]
}

interface Budget {
  bytes: number
  rows: number
}

interface CopiedRow {
  readonly change: InsertChange
  readonly last: OrderKey
}

interface Condition {
  readonly sql: string
  readonly params: readonly (SqlValue | ReturnType<typeof real>)[]
}

class TableRange {
  readonly #tx: Transaction
  readonly #info: TableInfo
  readonly #order: RowOrder
  readonly #options: RangeOptions
  readonly #columns: readonly string[]
  /** The expressions that the rows are ordered by. */
  readonly #terms: readonly string[]

  constructor(tx: Transaction, info: TableInfo, order: RowOrder, options: RangeOptions) {
    this.#tx = tx
    this.#info = info
    this.#order = order
    this.#options = options
    this.#columns = info.columns.filter((it) => it.generated !== 'virtual').map((it) => it.name)
    this.#terms = info.withoutRowid
      ? order.map((it) => `${quoteName(info.primaryKey[it.column]!)} collate ${it.collation}`)
      : [rowidName(info)]
  }

  /**
   * Reads the rows after a key until the budget is used up, but at least one row if there is any.
   */
  async read(
    after: OrderKey | undefined,
    budget: Budget,
  ): Promise<{ rows: CopiedRow[]; isComplete: boolean }> {
    const rows: CopiedRow[] = []
    const sizeSql = sum(this.#columns.map((it) => `ifnull(octet_length(${quoteName(it)}), 0)`))
    // The key is also read as bytes, because a JavaScript string cannot hold text that is not valid
    // UTF-8.
    const keySql = this.#terms.map((it) => (this.#info.withoutRowid ? `cast(${it} as blob)` : it))
    const rowSql = [...this.#columns.map(quoteName), ...keySql].join(', ')
    for (const condition of this.#conditionsAfter(after)) {
      // The sizes are read first, to decide how many rows fit. SQLite finds the length of a value
      // without reading it.
      const sizes = await this.#select(sizeSql, condition, budget.rows)
      let count = 0
      while (count < sizes.length && budget.bytes > 0)
        budget.bytes -= Number(sizes[count++]![0]) + this.#columns.length * VALUE_BYTES
      budget.rows -= count
      const selected = count > 0 ? await this.#select(rowSql, condition, count) : []
      if (this.#options.lossless) await this.#restoreInvalidText(selected, condition)
      for (const values of selected) rows.push(this.#toCopiedRow(values))
      if (budget.rows === 0 || budget.bytes <= 0) return { rows, isComplete: false }
    }
    return { rows, isComplete: true }
  }

  /**
   * The driver replaces bytes that are not valid UTF-8. This reads the columns in which it may have
   * done so again, as blobs.
   */
  async #restoreInvalidText(rows: SqlValue[][], condition: Condition): Promise<void> {
    for (const [i, column] of this.#columns.entries()) {
      if (!rows.some((row) => mayBeInvalid(row[i]))) continue
      const blobs = await this.#select(`cast(${quoteName(column)} as blob)`, condition, rows.length)
      for (const [at, row] of rows.entries()) {
        const text = row[i]
        if (mayBeInvalid(text)) row[i] = toLosslessText(text, blobs[at]![0] as Uint8Array)
      }
    }
  }

  /**
   * Returns conditions that together select the rows after a key, in order: one range of the index
   * for each column of the key. A single row-value comparison cannot mix ascending and descending
   * columns.
   */
  #conditionsAfter(key: OrderKey | undefined): Condition[] {
    if (!key) return [{ sql: '1', params: [] }]
    return this.#terms
      .map((_, end) => {
        const values = key.slice(0, end + 1)
        const beyond = this.#order[end]?.descending ? '<' : '>'
        const parts = values.map(
          (value, i) => `${this.#terms[i]} ${i < end ? '=' : beyond} ${placeholder(value)}`,
        )
        return { sql: parts.join(' and '), params: values.map(toParameter) }
      })
      .toReversed()
  }

  #select(what: string, { sql, params }: Condition, limit: number): Promise<SqlValue[][]> {
    const order = this.#terms.map((it, i) => (this.#order[i]?.descending ? `${it} desc` : it))
    const { name } = this.#info
    const wanted = this.#options.selection?.copies?.(name) ?? { sql: '1', params: [] }
    const query = `select ${what} from main.${quoteName(name)} where ${sql} and ${wanted.sql} order by ${order.join(', ')} limit ${limit}`
    return this.#tx.query(query, [...params, ...wanted.params], {
      values: true,
      integers: this.#options.integers,
    })
  }

  #toCopiedRow(values: readonly SqlValue[]): CopiedRow {
    const tableInfo = this.#info
    const after: Row = toRow(this.#columns, values)
    const extra = values.slice(this.#columns.length)
    const rowidAfter = tableInfo.withoutRowid ? undefined : (extra[0] as number | bigint)
    const key = keyOf(tableInfo, after, rowidAfter)
    const last =
      rowidAfter !== undefined
        ? [BigInt(rowidAfter)]
        : this.#order.map(({ column }, i): KeyValue => {
            const value = after[tableInfo.primaryKey[column]!] as SqlValue
            if (typeof value !== 'string') return toKeyValue(value)
            return { isText: true, bytes: Buffer.from(extra[i] as Uint8Array) }
          })
    const { name: table } = tableInfo
    return {
      change: { op: 'insert', table, tableInfo, key, after, rowidAfter, snapshot: true },
      last,
    }
  }
}

/**
 * Returns the placeholder for a key value. Text is bound as bytes, and the concatenation makes it
 * text again. A cast would also give it an affinity.
 */
function placeholder(value: KeyValue): string {
  return typeof value === 'object' && value.isText ? "(? || '')" : '?'
}

function toParameter(value: KeyValue): Uint8Array | bigint | ReturnType<typeof real> {
  if (typeof value === 'object') return value.bytes
  return typeof value === 'number' ? real(value) : value
}

/**
 * Returns SQL for the sum of the terms. It is a balanced tree, because SQLite limits the depth of
 * an expression.
 */
function sum(terms: readonly string[]): string {
  if (terms.length === 1) return terms[0]!
  const half = terms.length >> 1
  return `(${sum(terms.slice(0, half))} + ${sum(terms.slice(half))})`
}
