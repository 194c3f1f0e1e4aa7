// Encodes results in rqlite's format. The JSON text is written directly, so that integers keep all
// their digits. Empty fields are left out.

import type { SqlValue } from '@quorumlite/wire'
import type { SqlError } from '../exchange/http-error.ts'
import { encodeRows, type Pieces, type RowSyntax } from '../json/encode-rows.ts'
import { codeOf, messageOf, sqliteCodeOf } from '../sql/error-text.ts'
import { realToJson, textToJson } from '../json/encode-values.ts'
import type { SqlResult } from '../sql/request-scope.ts'

export interface ResultFormat {
  /** Whether rows are objects instead of arrays. */
  readonly associative: boolean
  /** Whether blobs are arrays of bytes instead of base64. */
  readonly blobArray: boolean
  /** `v1` leaves out `error_v2`, and `v2` leaves out `error`. As in rqlite, any other value keeps both. */
  readonly errors: string | undefined
}

/**
 * For columns of these types, rqlite returns times in the format of RFC 3339, and its clients
 * expect that.
 */
const TIME_TYPES: ReadonlySet<string> = new Set(['date', 'datetime', 'timestamp'])
const TIME = /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d)(:\d\d(?:\.\d+)?)?(Z|[+-]\d\d:\d\d)?)?$/
/**
 * As in go-sqlite3, an integer time up to this value is in seconds, and a larger one in
 * milliseconds.
 */
const SECONDS_MAX = 1e12
const BASE64 = {
  open: '"',
  close: '"',
  separator: '',
  encode: (bytes: Buffer) => bytes.toString('base64'),
}
const BYTE_ARRAY = {
  open: '[',
  close: ']',
  separator: ',',
  encode: (bytes: Buffer) => bytes.join(),
}

/** Encodes a result that has no columns. */
export function encodeChanges(
  { changes, lastInsertRowid }: SqlResult,
  format: ResultFormat,
): string {
  let fields = lastInsertRowid ? `"last_insert_id":${lastInsertRowid}` : ''
  if (changes) fields += `${fields && ','}"rows_affected":${changes}`
  if (format.associative) fields += `${fields && ','}"rows":null`
  return `{${fields}}`
}

/** Encodes a result that has columns. */
export function* encodeResult(
  { columns, columnTypes, rows }: SqlResult,
  format: ResultFormat,
): Pieces {
  const types = columns.map((_, i) => columnTypes?.[i]?.toLowerCase() ?? typeOf(rows[0]?.[i]))
  const syntax: RowSyntax = {
    open: '[',
    close: ']',
    separator: ',',
    encodeValue: (value, column) => encodeValue(value, types[column]!, format),
    text: { open: '', close: '' },
    blob: format.blobArray ? BYTE_ARRAY : BASE64,
  }
  if (format.associative) {
    const keys = columns.map((name) => `${JSON.stringify(name)}:`)
    const head = `{"types":{${types.map((type, i) => keys[i] + JSON.stringify(type)).join()}},"rows":[`
    if (rows.length === 0) return yield `${head}]}`
    yield head
    yield* encodeRows(rows, { ...syntax, open: '{', close: '}', keys })
  } else {
    const head = `{"columns":${JSON.stringify(columns)},"types":${JSON.stringify(types)}`
    if (rows.length === 0) return yield `${head}}`
    yield `${head},"values":[`
    yield* encodeRows(rows, syntax)
  }
  yield ']}'
}

/**
 * Returns the text of an error. rqlite has no field for an error code, so the text begins with the
 * code, unless the error is from SQLite.
 */
export function errorText(error: SqlError): string {
  return sqliteCodeOf(error) === undefined ? `${codeOf(error)}: ${messageOf(error)}` : error.message
}

/** Encodes the result of a statement that has failed. */
export function encodeError(error: SqlError, { errors }: Pick<ResultFormat, 'errors'>): string {
  const message = errorText(error)
  const extended = sqliteCodeOf(error)
  const sqlite = extended ? { code: extended & 0xff, extended_code: extended } : undefined
  return JSON.stringify({
    error: errors === 'v2' ? undefined : message,
    error_v2: errors === 'v1' ? undefined : { message, sqlite },
  })
}

function typeOf(value: SqlValue | undefined): string {
  if (value === null || value === undefined) return ''
  if (typeof value === 'object') return 'blob'
  return typeof value === 'bigint' ? 'integer' : typeof value === 'number' ? 'real' : 'text'
}

function encodeValue(value: SqlValue, type: string, { blobArray }: ResultFormat): string {
  if (value === null) return 'null'
  if (typeof value === 'number') return realToJson(value)
  if (typeof value === 'object')
    return blobArray ? `[${value.join()}]` : `"${Buffer.from(value).toString('base64')}"`
  const time = TIME_TYPES.has(type) && toTime(value)
  if (time) return `"${time}"`
  if (typeof value === 'string') return textToJson(value)
  return String(type === 'boolean' ? value > 0n : value)
}

function toTime(value: string | bigint): string | undefined {
  if (typeof value === 'string') {
    const [, day, minute = '00:00', second = ':00', zone = 'Z'] = TIME.exec(value) ?? []
    return day && `${day}T${minute}${second}${zone}`
  }
  const number = Number(value)
  const date = new Date(Math.abs(number) > SECONDS_MAX ? number : number * 1000)
  return Number.isNaN(date.getTime()) ? undefined : date.toISOString().replace('.000Z', 'Z')
}
