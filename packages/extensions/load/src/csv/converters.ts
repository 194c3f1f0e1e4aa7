// Converts the fields of a column. A converter alone decides whether a field fits its column.

import {
  type ColumnType,
  type DecimalType,
  looksLikeNull,
  real,
  removeApostrophes,
  type SqlParameter,
  toStoredValue,
} from '@quorumlite/wire'
import { readDate, toIsoClock } from './date-text.ts'
import { readNumber, smallInteger, storageOf } from './number-text.ts'
import type { DateOrder, DecimalMark } from './options.ts'
import { type Declaration, kindOf } from './target-table.ts'

/** Why a field does not fit its column. */
export class Misfit {
  readonly problem: string
  /** The type of column that would take the field. */
  readonly remedy: string | undefined

  constructor(problem: string, remedy?: string) {
    this.problem = problem
    this.remedy = remedy
  }
}

export type Converter = (cell: string, isQuoted: boolean) => SqlParameter | Misfit

export interface TextRules {
  readonly nulls: ReadonlySet<string>
  readonly removesApostrophes: boolean
  /** Set if the file has quotes around every field, so that it has no other way to write NULL. */
  readonly isAllQuoted: boolean
  /** Set if the column cannot be NULL, so that an empty field must be empty text. */
  readonly isNotNull: boolean
}

const SHORT_REAL = /^-?(?:0|[1-9]\d{0,7})\.\d{1,7}$/
const NO_NUMBER = new Misfit('is not a number')
const NO_DATE = new Misfit('is not a date or time')
const CHANGED = new Misfit('would become another value', 'TEXT')
const ROUNDED = new Misfit('would lose digits', 'TEXT CONSTRAINT "type decimal"')

export function textConverter(rules: TextRules, declared: Declaration): Converter {
  const { nulls, removesApostrophes, isAllQuoted, isNotNull } = rules
  const kind = kindOf(declared)
  const keepsText = kind === 'text' || kind === 'any' || kind === 'blob' || declared.columnType
  return (cell, isQuoted) => {
    const mayBeNull = !isQuoted || isAllQuoted
    if (nulls.size > 0 && mayBeNull && nulls.has(cell)) return null
    if (cell === '') return mayBeNull && !isNotNull ? null : ''
    const text = removesApostrophes ? removeApostrophes(cell) : cell
    // In other columns, SQLite itself converts text that it can read as a number.
    const number = keepsText || Number.isNaN(Number(text)) ? undefined : readNumber(text.trim())
    if (number?.style === 'code' || (number?.style === 'power' && kind === 'other')) return CHANGED
    return number && kind !== 'real' && storageOf(number.point!) === 'TEXT' ? ROUNDED : text
  }
}

/** Whether the text is a blob as `CsvWriter` writes it. */
export function isBlob(text: string): boolean {
  return text[0] === 'x' && text.length % 2 === 1 && /^x'[\da-fA-F]*'$/.test(text)
}

/** Also reads the hexadecimal format of PostgreSQL. */
export function blobConverter(otherwise: Converter): Converter {
  return (cell, isQuoted) => {
    const isHex = cell.length % 2 === 0 && /^\\x[\da-f]*$/.test(cell)
    if (!isHex && (isQuoted || !isBlob(cell))) return otherwise(cell, isQuoted)
    return Buffer.from(cell.slice(2, isHex ? undefined : -1), 'hex')
  }
}

/** In the exact format, a field is text if it has quotes, and otherwise the value that it spells. */
export function exactValue(
  cell: string,
  isQuoted: boolean,
): { type: string; value?: SqlParameter } {
  if (isQuoted) return { type: 'TEXT' }
  if (cell === '') return { type: '' }
  if (isBlob(cell)) return { type: 'BLOB', value: Buffer.from(cell.slice(2, -1), 'hex') }
  const number = readNumber(cell)
  const storage = number?.style === 'plain' && number.point === cell ? storageOf(cell) : 'TEXT'
  if (storage === 'TEXT') return { type: 'TEXT' }
  return { type: storage === 'REAL' ? storage : 'INTEGER', value: toNumber(cell, storage) }
}

/** @param isNamed whether the user has named the type, which makes `007` a number */
export function numberConverter(
  mark: DecimalMark,
  declared: Declaration,
  nulls: ReadonlySet<string>,
  isNamed: boolean,
): Converter {
  const { columnType } = declared
  const kind = kindOf(declared)
  const convert = skippingNulls(nulls, columnType?.storage === 'TEXT', (text) => {
    const number = readNumber(text)
    const plain = number?.[mark]
    if (!number || !plain) {
      if (kind === 'decimal') return toDeclared(columnType!, text, NO_NUMBER)
      // PostgreSQL writes booleans as t and f.
      if (
        /^(?:true|false)$/i.test(text) ||
        (kind === 'integer' && /^[tf]$/.test(text)) ||
        (/^bool/i.test(columnType?.kind ?? declared.type) && /^[TF]$/.test(text))
      )
        return Number(/^t/i.test(text))
      return /^-?Infinity$/.test(text) && kind === 'real' ? Number(text) : NO_NUMBER
    }
    const isPower = /e/i.test(plain)
    if (number.style === 'code' && !isNamed && (!isPower || kind === 'integer')) return CHANGED
    if (kind === 'decimal') {
      // The type would round what does not fit its scale.
      const stored = toDeclared(columnType!, plain, new Misfit('is out of range'))
      if (stored instanceof Misfit) return stored
      const exact = toDeclared({ kind: 'decimal', storage: 'TEXT' }, plain, ROUNDED) as string
      const fraction = /\.(\d*[1-9])/.exec(exact)?.[1] ?? ''
      return fraction.length > Math.max((columnType as DecimalType).scale ?? Infinity, 0)
        ? ROUNDED
        : stored
    }
    const digits = kind === 'real' || kind === 'any' ? plain : plain.replace(/\.0+$/, '')
    const storage = storageOf(digits)
    if (storage === 'TEXT') return ROUNDED
    if (storage === 'BIGINT' && kind === 'real' && storageOf(`${plain}.0`) === 'TEXT')
      return ROUNDED
    if (kind === 'integer' && storage === 'REAL' && !Number.isSafeInteger(Number(plain)))
      return new Misfit('is not a whole number', 'REAL')
    return toNumber(digits, storage)
  })
  if (nulls.size > 0 || kind === 'decimal') return convert
  // The most common fields take a shorter path.
  const takesReals = kind === 'real' && mark === 'point'
  return (cell, isQuoted) => {
    const small = smallInteger(cell)
    if (small >= 0) return small
    return takesReals && SHORT_REAL.test(cell) ? Number(cell) : convert(cell, isQuoted)
  }
}

export function dateConverter(
  order: DateOrder,
  { columnType }: Declaration,
  nulls: ReadonlySet<string>,
): Converter {
  return skippingNulls(nulls, false, (text) => {
    const iso = readDate(text)?.[order]
    if (columnType) {
      const { kind } = columnType
      const time = iso?.slice(10) ?? ''
      if (kind === 'date' && /[1-9]/.test(time)) return new Misfit('would lose its time')
      if (kind === 'timestamp' && /[-+].*[1-9]/.test(time))
        return new Misfit('would lose its offset')
      if (kind === 'time' && iso) return new Misfit('would lose its date')
      if (!DAY_NUMBER.test(text)) return toDeclared(columnType, iso ?? toIsoClock(text), NO_DATE)
    }
    if (iso) return iso
    if (DAY_NUMBER.test(text))
      return new Misfit("looks like a spreadsheet's day number, so format the cells as dates")
    // Times are also stored as numbers.
    return exactValue(text, false).value ?? NO_DATE
  })
}

const DAY_NUMBER = /^\d{5}(?:\.\d+)?$/

/** @param hasNaN whether NaN is a value of the column */
function skippingNulls(
  nulls: ReadonlySet<string>,
  hasNaN: boolean,
  convert: (text: string) => SqlParameter | Misfit,
): Converter {
  return (cell) => {
    const text = cell.trim()
    if (text === '' || (nulls.size > 0 && nulls.has(text))) return null
    return looksLikeNull(text) && !(hasNaN && text === 'NaN') ? null : convert(text)
  }
}

function toDeclared(type: ColumnType, text: string, misfit: Misfit): SqlParameter | Misfit {
  try {
    return toStoredValue(type, text)
  } catch (error) {
    if (error instanceof RangeError) return misfit
    throw error
  }
}

function toNumber(plain: string, storage: 'INTEGER' | 'BIGINT' | 'REAL'): SqlParameter {
  if (storage === 'BIGINT') return BigInt(plain)
  const number = Number(plain)
  return storage === 'INTEGER' ? number + 0 : Number.isInteger(number) ? real(number) : number
}
