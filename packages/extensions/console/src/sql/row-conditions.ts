// SQL conditions that find a loaded row again, and compare it with what the user has seen.

import { quoteName } from '@quorumlite/wire/browser'
import type { Statement } from '../api/sql-client.ts'
import { Excerpt, toLiteral, type Value } from '../values.ts'
import type { Table } from './schema.ts'
import type { TableRow } from './table-row.ts'

/** Returns the SQL that stands for a value. */
export type Bind = (value: Value) => string

export function withArgs(build: (bind: Bind) => string): Statement {
  const args: Value[] = []
  // JSON has no infinity.
  const bind: Bind = (value) =>
    value === Infinity || value === -Infinity ? toLiteral(value) : `?${args.push(value)}`
  return { sql: build(bind), args }
}

export function collate(collation: string | undefined): string {
  return collation ? ` collate ${quoteName(collation)}` : ''
}

/** Matches at most one row. */
export function isRow({ key }: Table, row: TableRow, bind: Bind): string {
  return key
    .map(
      ({ name, collation }, i) => `${quoteName(name)} = ${bind(row.key[i]!)}${collate(collation)}`,
    )
    .join(' and ')
}

export function isExactly(name: string, value: Value, bind: Bind): string {
  return `${quoteName(name)} is ${bind(value)} collate binary`
}

/** Holds if a column still has what the grid shows, which is only the start of a large value. */
export function isAsShown(name: string, row: TableRow, column: number, bind: Bind): string {
  const [term, cell] = [quoteName(name), row.cells[column]!]
  const shown = cell instanceof Excerpt ? cell.start : cell
  const size = cell instanceof Excerpt ? `octet_length(${term}) = ${cell.bytes}` : '1'
  // Text with replacement characters cannot be sent back as it is stored.
  if (typeof shown === 'string' && shown.includes('\ufffd')) return size
  if (!(cell instanceof Excerpt)) return isExactly(name, cell, bind)
  const start = bind(cell.start)
  return `${size} and substr(${term}, 1, length(${start})) = ${start}`
}

/** Holds if a column still has the value that was loaded, byte for byte. */
export function isAsLoaded(name: string, row: TableRow, column: number, bind: Bind): string {
  const whole = row.wholes.get(column)
  if (!whole) return isAsShown(name, row, column, bind)
  return isExactly(name, whole.value, (value) =>
    whole.isInvalidText ? `cast(${bind(value)} as text)` : bind(value),
  )
}

export function countOf({ name }: Table, conditions: readonly string[]): string {
  return `(select count(*) from ${quoteName(name)} where ${conditions.join(' and ') || '1'})`
}
