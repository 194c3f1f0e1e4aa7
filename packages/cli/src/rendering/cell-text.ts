import type { SqlValue } from '@quorumlite/wire'
import { printable, toJson } from '../output.ts'

const BLOB_BYTES_SHOWN = 32
/**
 * A text in a table is cut to this length before it is measured, since no terminal has more
 * columns.
 */
const TEXT_CHARACTERS_SHOWN = 4_096

/** The complete value on one line. Control characters are escaped. */
export function formatValue(value: SqlValue): string {
  if (typeof value === 'string') return printable(value)
  if (typeof value !== 'object') return `${value}`
  return value === null ? 'NULL' : `x'${Buffer.from(value).toString('hex')}'`
}

/** Formats a value for the mode `line`. The text 'NULL' is quoted, to distinguish it from NULL. */
export function formatForLine(value: SqlValue): string {
  return value === 'NULL' ? "'NULL'" : formatValue(value)
}

/** Formats a value for a table in a terminal, which shortens long values. */
export function formatForTable(value: SqlValue): string {
  if (value instanceof Uint8Array && value.length > BLOB_BYTES_SHOWN) {
    const shown = Buffer.from(value.subarray(0, BLOB_BYTES_SHOWN)).toString('hex')
    return `x'${shown}…' (${value.length} bytes)`
  }
  return formatForLine(typeof value === 'string' ? value.slice(0, TEXT_CHARACTERS_SHOWN) : value)
}

/** JSON has no infinite numbers, so they become text, like large integers. */
export function toJsonValue(value: SqlValue): SqlValue {
  return typeof value === 'number' && !Number.isFinite(value) ? String(value) : value
}

export function rowAsJson(names: readonly string[], row: readonly SqlValue[]): string {
  return toJson(Object.fromEntries(names.map((name, i) => [name, toJsonValue(row[i] ?? null)])))
}

/** Makes duplicate names unique: the second `name` becomes `name:2`. */
export function distinctNames(columns: readonly string[]): string[] {
  const taken = new Set(columns)
  const counts = new Map<string, number>()
  return columns.map((column) => {
    let count = (counts.get(column) ?? 0) + 1
    while (count > 1 && taken.has(`${column}:${count}`)) count++
    counts.set(column, count)
    return count === 1 ? column : `${column}:${count}`
  })
}
