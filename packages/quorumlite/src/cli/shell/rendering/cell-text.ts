import type { SqlValue } from '@quorumlite/wire'
import { toJson } from '../../output.ts'
import { printable } from './display-width.ts'

const BLOB_BYTES_SHOWN = 32
/** No terminal has more columns. */
const TEXT_CHARACTERS_SHOWN = 4_096

/** The text 'NULL' is quoted, to distinguish it from NULL. Control characters are escaped. */
export function formatForTable(value: SqlValue): string {
  if (value === null) return 'NULL'
  if (value instanceof Uint8Array) {
    const shown = Buffer.from(value.subarray(0, BLOB_BYTES_SHOWN)).toString('hex')
    const more = value.length - BLOB_BYTES_SHOWN
    return more > 0 ? `x'${shown}…' (${value.length} bytes)` : `x'${shown}'`
  }
  if (typeof value !== 'string') return String(value)
  if (value === 'NULL') return "'NULL'"
  return printable(value.slice(0, TEXT_CHARACTERS_SHOWN))
}

/** A field as in RFC 4180. NULL is empty; an empty text is quoted. */
export function formatForCsv(value: SqlValue): string {
  if (value === null) return ''
  if (value instanceof Uint8Array) return `x'${Buffer.from(value).toString('hex')}'`
  const text = String(value)
  const isPlain = text !== '' && !/[",\r\n]/.test(text)
  return isPlain ? text : `"${text.replaceAll('"', '""')}"`
}

/** The complete value on one line. */
export function formatForLine(value: SqlValue): string {
  if (typeof value === 'string') return value === 'NULL' ? "'NULL'" : printable(value)
  if (value instanceof Uint8Array) return `x'${Buffer.from(value).toString('hex')}'`
  return value === null ? 'NULL' : String(value)
}

export function rowAsJson(names: readonly string[], row: readonly SqlValue[]): string {
  return toJson(Object.fromEntries(names.map((name, i) => [name, row[i]])))
}

/** Makes duplicate names unique: the second `name` becomes `name:2`. */
export function distinctNames(columns: readonly string[]): string[] {
  const seen = new Map<string, number>()
  return columns.map((column) => {
    const count = (seen.get(column) ?? 0) + 1
    seen.set(column, count)
    return count === 1 ? column : `${column}:${count}`
  })
}
