// The row changes for one table of DuckDB that are not written yet, merged by key.

import { hash } from 'node:crypto'
import { isUint8Array } from 'node:util/types'
import type { Row } from '@quorumlite/client'
import { identityOf, type RowChange, type TableInfo } from '@quorumlite/feed'
import { foldName, type SqlValue } from '@quorumlite/wire'
import type { DuckDBAppenderLike } from './duckdb-connection.ts'
import { type FieldType, isRich } from './column-types.ts'
import { toRichText } from './rich-values.ts'
import { type Field, fieldTypeOf, type TableLayout, withTypes } from './table-layout.ts'

interface PendingRow {
  readonly database: string
  readonly key: bigint
  /** Whether DuckDB has a row with this key. */
  readonly isStored: boolean
  table: TableInfo
  /** The row's new values, or undefined if it is deleted. */
  values: Row | undefined
}

export class PendingRows {
  readonly #rows: PendingRow[] = []
  readonly #byKey = new Map<string, Map<bigint, PendingRow>>()
  readonly #hasTenant: boolean
  #hasStored = false

  constructor(hasTenant: boolean) {
    this.#hasTenant = hasTenant
  }

  /** Whether any pending change replaces or deletes a row that DuckDB has. */
  get hasStored(): boolean {
    return this.#hasStored
  }

  has(database: string): boolean {
    return this.#byKey.has(database)
  }

  add(database: string, { tableInfo, before, after, rowidBefore, rowidAfter }: RowChange): void {
    let rows = this.#byKey.get(database)
    if (!rows) this.#byKey.set(database, (rows = new Map()))
    const set = (key: bigint, isStored: boolean, values: Row | undefined): void => {
      const known = rows.get(key)
      if (known) return void Object.assign(known, { table: tableInfo, values })
      const row = { database, key, isStored, table: tableInfo, values }
      rows.set(key, row)
      this.#rows.push(row)
      this.#hasStored ||= isStored
    }
    if (before) set(keyOf(tableInfo, before, rowidBefore), true, undefined)
    if (after) set(keyOf(tableInfo, after, rowidAfter), false, after)
  }

  /** Returns the layout, extended so that every pending value has a field of its type. */
  widen(layout: TableLayout): TableLayout {
    const namesIn = columnNames(layout.columns.map(({ name }) => name))
    const columns = layout.columns.map((column, i) => {
      // If a pass changes the column's type, numbers may belong in other fields, so it is repeated.
      for (let type: FieldType | null | undefined; type !== column.type;) {
        type = column.type
        const types = new Set<FieldType>()
        for (const { table, values } of this.#rows) {
          const value = valueOf(values, namesIn(table)[i])
          if (value !== null) types.add(fieldTypeOf(value, type))
        }
        const widened = withTypes(column, [...types])
        column = widened.type === type ? widened : { ...column, type: widened.type }
      }
      return column
    })
    return { ...layout, columns }
  }

  /** Appends tenant and key of the rows that have to be deleted. */
  appendStoredKeys(appender: DuckDBAppenderLike): void {
    for (const { database, key, isStored } of this.#rows) {
      if (!isStored) continue
      appender.appendVarchar(database)
      appender.appendHugeInt(key)
      appender.endRow()
    }
  }

  appendRows(appender: DuckDBAppenderLike, fields: readonly Field[]): void {
    const namesIn = columnNames(fields.map(({ column }) => column.name))
    for (const { database, key, table, values } of this.#rows) {
      if (!values) continue
      const names = namesIn(table)
      if (this.#hasTenant) appender.appendVarchar(database)
      for (let i = 0; i < fields.length; i++)
        appendValue(appender, fields[i]!, valueOf(values, names[i]))
      appender.appendHugeInt(key)
      appender.endRow()
    }
  }
}

/** The bytes that a change takes in memory, roughly. */
export function sizeOf({ before, after }: RowChange): number {
  let bytes = 200
  for (const row of [before, after]) {
    for (const name in row) {
      const value = row[name]
      bytes += 24 + (typeof value === 'string' || isUint8Array(value) ? value.length : 0)
    }
  }
  return bytes
}

/**
 * Returns the value of the key column in DuckDB. An integer key or a rowid is used as it is, so
 * that DuckDB can skip row groups when it looks for it. Any other key becomes 126 bits of its
 * SHA-256, above the range of SQLite's integers.
 */
function keyOf(table: TableInfo, row: Row, rowid: number | bigint | undefined): bigint {
  const { primaryKey } = table
  if (primaryKey.length === 0) return BigInt(rowid!)
  const first = row[primaryKey[0]!]
  if (primaryKey.length === 1 && typeof first === 'bigint') return first
  const digest = hash('sha256', identityOf(table, row, rowid))
  return (BigInt(`0x${digest.slice(0, 32)}`) >> 2n) | (1n << 126n)
}

/**
 * Returns a function that gives a table's own spelling of each of these column names, or undefined
 * for a column that the table lacks.
 */
function columnNames(names: readonly string[]): (table: TableInfo) => (string | undefined)[] {
  const folded = names.map(foldName)
  const known = new Map<TableInfo, (string | undefined)[]>()
  return (table) => {
    let spelled = known.get(table)
    if (spelled) return spelled
    const stored = table.columns.filter(({ generated }) => generated !== 'virtual')
    const own = new Map(stored.map(({ name }) => [foldName(name), name]))
    known.set(table, (spelled = folded.map((name) => own.get(name))))
    return spelled
  }
}

function valueOf(row: Row | undefined, name: string | undefined): SqlValue {
  return row === undefined || name === undefined ? null : row[name]!
}

function appendValue(appender: DuckDBAppenderLike, field: Field, value: SqlValue): void {
  if (isRich(field.type)) {
    const text = value === null ? undefined : toRichText(value, field.type)
    return text === undefined ? appender.appendNull() : appender.appendVarchar(text)
  }
  const type = value === null ? undefined : fieldTypeOf(value, field.column.type)
  if (type === 'bytes' && field.type === 'text')
    appender.appendVarchar(Buffer.from(value as Uint8Array).toString())
  else if (type !== field.type) appender.appendNull()
  else if (type === 'text') appender.appendVarchar(value as string)
  else if (type === 'integer') appender.appendBigInt(BigInt(value as number | bigint))
  else if (type === 'real') appender.appendDouble(Number(value))
  else appender.appendBlob(value as Uint8Array)
}
