import { type ColumnType, quoteText, toStoredValue } from '@quorumlite/wire/browser'

/** A value of SQLite. An INTEGER is a bigint and a REAL a number, so that both stay exact. */
export type Value = null | bigint | number | string | Uint8Array

export type ValueType = 'null' | 'integer' | 'real' | 'text' | 'blob'

/** The beginning of a text or blob that is too large to be loaded with its row. */
export class Excerpt {
  readonly start: string | Uint8Array
  readonly bytes: number

  constructor(start: string | Uint8Array, bytes: number) {
    this.start = start
    this.bytes = bytes
  }
}

export type Cell = Value | Excerpt

export function typeOf(cell: Cell): ValueType {
  if (cell instanceof Excerpt) return typeOf(cell.start)
  if (cell === null) return 'null'
  if (typeof cell === 'bigint') return 'integer'
  if (typeof cell === 'number') return 'real'
  return typeof cell === 'string' ? 'text' : 'blob'
}

/**
 * Returns the text form of a value, which `parseAs` reads back. It is empty for NULL, and hex
 * digits for a blob.
 */
export function toText(value: Value): string {
  if (value === null) return ''
  if (typeof value === 'number') return String(value).replace(/^-?\d+$/, '$&.0')
  return typeof value === 'object' ? toHex(value) : String(value)
}

export function toLiteral(value: Value): string {
  if (value === null) return 'NULL'
  if (value === Infinity || value === -Infinity) return value > 0 ? '9e999' : '-9e999'
  if (typeof value === 'string') return quoteText(value)
  return typeof value === 'object' ? `x'${toHex(value)}'` : toText(value)
}

export function isSame(a: Cell, b: Cell): boolean {
  if (a instanceof Excerpt || b instanceof Excerpt) return a === b
  return typeOf(a) === typeOf(b) && toText(a) === toText(b)
}

/** Parses text as a value of the given type. Returns undefined if it is not one. */
export function parseAs(type: ValueType, text: string): Value | undefined {
  const trimmed = text.trim()
  switch (type) {
    case 'null':
      return null
    case 'text':
      return text
    case 'integer': {
      const value = /^[-+]?\d+$/.test(trimmed) ? BigInt(trimmed) : undefined
      return value !== undefined && BigInt.asIntN(64, value) === value ? value : undefined
    }
    case 'real':
      return DECIMAL.test(trimmed) && Number.isFinite(Number(trimmed)) ? Number(trimmed) : undefined
    case 'blob': {
      const digits = text.replace(/\s/g, '')
      return digits.length % 2 === 0 && !/[^\da-f]/i.test(digits) ? fromHex(digits) : undefined
    }
  }
}

const DECIMAL = /^[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i

/** https://sqlite.org/datatype3.html#determination_of_column_affinity */
export function affinityOf(declaredType: string): 'integer' | 'text' | 'none' | 'real' | 'numeric' {
  if (/int/i.test(declaredType)) return 'integer'
  if (/char|clob|text/i.test(declaredType)) return 'text'
  if (/^(any)?$|blob/i.test(declaredType)) return 'none'
  return /real|floa|doub/i.test(declaredType) ? 'real' : 'numeric'
}

/**
 * Guesses the value that a user means by the text typed for a column. It is a number if it looks
 * like one. It stays text in a text column, and in a column without affinity if the previous value
 * was text or a leading zero or plus sign would be lost.
 */
export function parseFor(declaredType: string, text: string, before: Cell = null): Value {
  const affinity = affinityOf(declaredType)
  const staysText = typeOf(before) === 'text' || LOOKS_LIKE_CODE.test(text)
  if (affinity === 'text' || (affinity === 'none' && staysText)) return text
  return parseBlobLiteral(text) ?? parseAs('integer', text) ?? parseAs('real', text) ?? text
}

/** A phone number or a postal code, whose first character a number would lose. */
const LOOKS_LIKE_CODE = /^\+|^0\d/

export function parseBlobLiteral(text: string): Uint8Array | undefined {
  const digits = /^x'((?:[\da-f]{2})*)'$/i.exec(text.trim())?.[1]
  return digits === undefined ? undefined : fromHex(digits)
}

/**
 * Like `parseFor`, but for an edited cell. Outside of text, `NULL` and an empty cell mean NULL.
 * Returns undefined if the user has to be asked, because the text has several meanings or would not
 * be stored as typed.
 */
export function parseEdit(
  declaredType: string,
  text: string,
  before: Cell = null,
): Value | undefined {
  const affinity = affinityOf(declaredType)
  const wasText = typeOf(before) === 'text'
  if (affinity === 'text' || (wasText && (affinity === 'none' || text === ''))) return text
  if (/^(null)?$/i.test(text.trim())) return null
  const value = parseFor(declaredType, text, before)
  if (typeOf(value) === 'blob') return value
  if (/blob/i.test(declaredType) || /^\s*x'/i.test(text)) return undefined
  const isForNumbers = affinity === 'integer' || affinity === 'real' || NUMERIC.test(declaredType)
  if (typeof value === 'string') {
    const expectsNumber = isForNumbers || ['integer', 'real'].includes(typeOf(before))
    return (expectsNumber && !wasText) || conversionOf(declaredType, value) ? undefined : value
  }
  // Digits without a point or an exponent give a real only if they exceed 64 bits.
  const isRounded =
    typeof value === 'number' && (!/[.e]/i.test(text) || digitsOf(text) !== digitsOf(String(value)))
  const losesPrefix = !isForNumbers && LOOKS_LIKE_CODE.test(text)
  return isRounded || losesPrefix || conversionOf(declaredType, value) ? undefined : value
}

/**
 * Like `parseEdit`, for a column with a decimal or time type. Returns what the column would store, so
 * that the grid shows a rounded value before it is saved.
 */
export function parseTypedEdit(type: ColumnType, text: string): Value | undefined {
  if (/^(null)?$/i.test(text.trim())) return null
  try {
    const stored = toStoredValue(type, text)
    return type.storage === 'INTEGER' ? BigInt(stored) : stored
  } catch {
    return undefined
  }
}

/** Other types with numeric affinity, such as DATE and JSON, usually hold text. */
const NUMERIC = /num|dec|bool|money/i

/** Returns the significant digits of a decimal number. */
function digitsOf(text: string): string {
  return text.replace(/e.*|\D/gi, '').replace(/^0+|0+$/g, '')
}

/** Describes how the affinity of a column would alter a value. Undefined if it would not. */
export function conversionOf(declaredType: string, value: Value): string | undefined {
  const affinity = affinityOf(declaredType)
  if (affinity === 'none') return undefined
  if (affinity === 'text')
    return typeof value === 'number' ? 'This column would store the number as text.' : undefined
  if (typeof value === 'string' && DECIMAL.test(value.trim()))
    return 'This column would store the text as a number.'
  if (affinity === 'real' && typeof value === 'bigint' && BigInt(Number(value)) !== value)
    return 'This column would round the integer.'
  return undefined
}

const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => HEX[byte]).join('')
}

export function fromHex(digits: string): Uint8Array {
  const byteAt = (i: number): number => Number.parseInt(digits.slice(2 * i, 2 * i + 2), 16)
  return Uint8Array.from({ length: digits.length / 2 }, (_, i) => byteAt(i))
}

export function toBase64(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''))
}

export function fromBase64(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (char) => char.charCodeAt(0))
}
