// SQL conditions that find a loaded row again, and compare it with what the user has seen.

import { quoteName } from '@quorumlite/wire/browser'
import type { Statement } from '../api/sql-client.ts'
import { Excerpt, toLiteral, toText, type Value } from '../values.ts'
import type { Table } from './schema.ts'
import { EXCERPT_BYTES, EXCERPT_CHARS, type TableRow } from './table-row.ts'

/** Returns the SQL that stands for a value. */
export type Bind = (value: Value) => string

export function withArgs(build: (bind: Bind) => string): Statement {
  const args: Value[] = []
  // JSON has no infinity.
  const bind: Bind = (value) =>
    value === Infinity || value === -Infinity ? toLiteral(value) : `?${args.push(value)}`
  return { sql: build(bind), args }
}

/**
 * Returns the column name qualified with the table's alias `t`, because SQLite would read an unknown
 * unqualified name in double quotes as a string.
 */
export function columnOf(name: string): string {
  return `t.${quoteName(name)}`
}

export function collate(collation: string | undefined): string {
  return collation ? ` collate ${quoteName(collation)}` : ''
}

/** Matches at most one row. The table may have got another key since the row was loaded. */
export function isRow({ key }: Table, row: TableRow, bind: Bind): string {
  const terms = key.map(
    ({ name, collation }, i) =>
      `${quoteName(name)} = ${bind(row.key[i] ?? null)}${collate(collation)}`,
  )
  return terms.join(' and ') || '0'
}

export function isExactly(name: string, value: Value, bind: Bind): string {
  return `${quoteName(name)} is ${bind(value)} collate binary`
}

/** Holds if a column still has what the grid shows, which is only the start of a large value. */
export function isAsShown(name: string, row: TableRow, column: number, bind: Bind): string {
  const [term, cell] = [quoteName(name), row.cells[column]!]
  const matches = (start: string, shown: Value): string =>
    typeof shown === 'string' && shown.includes('\ufffd')
      ? `typeof(${term}) = 'text' and hex(${start}) glob ${bind(toBytePattern(shown))}`
      : `${start} is ${bind(shown)} collate binary`
  if (!(cell instanceof Excerpt)) return matches(term, cell)
  const length = typeof cell.start === 'string' ? EXCERPT_CHARS : EXCERPT_BYTES
  const start = matches(`substr(${term}, 1, ${length})`, cell.start)
  return `octet_length(${term}) = ${cell.bytes} and ${start}`
}

/**
 * Returns a GLOB pattern for the hex digits of a text. A replacement character stands for one to
 * three bytes, which cannot be sent back as they are stored.
 */
function toBytePattern(text: string): string {
  const toDigits = (part: string): string => toText(new TextEncoder().encode(part)).toUpperCase()
  return text.split('\ufffd').map(toDigits).join('[89A-F]?*')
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
  return `(select count(*) from ${quoteName(name)} where ${allOf(conditions)})`
}

/** A table can have 2,000 columns, but SQLite limits the depth of an expression to 1,000. */
function allOf(conditions: readonly string[]): string {
  if (conditions.length <= 16) return conditions.join(' and ') || '1'
  const half = conditions.length >> 1
  return `(${allOf(conditions.slice(0, half))}) and (${allOf(conditions.slice(half))})`
}
