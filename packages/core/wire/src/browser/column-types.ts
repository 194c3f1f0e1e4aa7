// The column types that SQLite lacks: exact decimals, dates and times. The engine gives them
// PostgreSQL's meaning (wasm/src/types). docs/reference/column-types.md describes them for users.
//
// A type is the name of a constraint, which other builds of SQLite accept and ignore:
//
//   total REAL CONSTRAINT "type decimal(12,2)" NOT NULL
//   at INTEGER CONSTRAINT "type timestamptz epoch-ms"
//
// An existing column gets one from a table constraint, whose name may have a prefix that ends in a
// space: ALTER TABLE t ADD CONSTRAINT "total type decimal(12,2)" CHECK (total IS total).
// A TEXT column with COLLATE decimal and no type counts as `decimal`, but may hold any text.
//
//   type                        column    stored value
//   decimal                     TEXT      '12.5', with the digits that were assigned; also 'NaN',
//                                         'Infinity' and '-Infinity'
//   decimal(p,s), money(p,s)    TEXT      '12.50', always with s digits after the point; also 'NaN'
//     with 0 <= s <= p <= 15    REAL      12.5, the nearest double
//     with s = 0, p <= 18       INTEGER   12
//   timestamptz, timestamptz(p) TEXT      '2027-01-31T12:00:00.123456Z' in UTC, with three fractional
//                                         digits if p <= 3; also 'infinity' and '-infinity'
//   timestamp, timestamp(p)     TEXT      the same without 'Z'
//   date                        TEXT      '2027-01-31', or an infinity
//   time, time(p)               TEXT      '12:00:00' or '12:00:00.5', without trailing zeros
//   a date or time + epoch-ms   INTEGER   milliseconds or seconds since 1970 in UTC, rounded down. A
//     or epoch-s                          time counts from midnight. An infinity is the limit of Date
//   boolean                     INTEGER   0 or 1. It is only a label, which the engine does not act on
//
// The engine converts every assigned or compared value, so a program only has to keep its digits: it
// binds a decimal as a string, and a time as ISO 8601 text, or as an integer in an epoch column's unit.
// Other builds of SQLite convert nothing, so values for them go through `toStoredValue`.
//
// A TEXT decimal needs no collation in quorumlite. Only its keys and indexes have COLLATE decimal,
// which most other builds lack.

import { splitDefinition } from './grouped-tokens.ts'
import { foldName, quoteName, unquoteName } from './quoting.ts'
import { type SqlToken, tokenize } from './tokenizer.ts'

export type ColumnType =
  | DecimalType
  | TimeType
  | { readonly kind: 'boolean'; readonly storage: 'INTEGER' }

export interface DecimalType {
  /** Money differs in that it cannot be divided, or multiplied by a fraction. */
  readonly kind: 'decimal' | 'money'
  readonly storage: 'TEXT' | 'REAL' | 'INTEGER'
  /** The number of digits, from 1 to 1000. It is absent if there is no limit, and so is the scale. */
  readonly precision?: number
  /** The number of digits after the point, from -1000 to 1000. */
  readonly scale?: number
}

export interface TimeType {
  readonly kind: 'timestamptz' | 'timestamp' | 'date' | 'time'
  readonly storage: 'TEXT' | 'INTEGER'
  /** It is present exactly if the storage is INTEGER. */
  readonly unit?: 'epoch-ms' | 'epoch-s'
  /** The digits of a second's fraction that are kept, from 0 to 6. The default is 6. */
  readonly precision?: number
}

/** A decimal with at most this many digits survives the conversion to a REAL and back. */
export const REAL_DIGITS = 15
/** Every number with at most this many digits fits an INTEGER. */
export const INTEGER_DIGITS = 18

const TYPE =
  /^(decimal|money|timestamptz|timestamp|date|time|boolean)(?:\((\d{1,4})(?:, ?(-?\d{1,4}))?\))?(?: (epoch-m?s))?$/
const TABLE_CONSTRAINT = /^(constraint|primary|unique|check|foreign)$/

/** Returns the type as it is written after `type`, such as `decimal(12,2)` or `date epoch-ms`. */
export function printColumnType(type: ColumnType): string {
  const { precision, scale, unit } = type as Partial<
    Omit<DecimalType, 'kind'> & Omit<TimeType, 'kind' | 'storage'>
  >
  const modifiers =
    precision === undefined ? '' : `(${precision}${scale === undefined ? '' : `,${scale}`})`
  return `${type.kind}${modifiers}${unit ? ` ${unit}` : ''}`
}

/** Returns what follows the name of a column, such as `REAL CONSTRAINT "type decimal(12,2)"`. */
export function declareColumnType(type: ColumnType): string {
  return `${type.storage} CONSTRAINT ${quoteName(`type ${printColumnType(type)}`)}`
}

/**
 * The inverse of `printColumnType`. Returns undefined if the text is no type, or if a column with
 * this declared SQLite type cannot store it.
 */
export function parseColumnType(text: string, declared: string): ColumnType | undefined {
  const [, kind, first, second, unit] = TYPE.exec(foldName(text)) ?? []
  const storage = storageOf(declared)
  if (kind === undefined || storage === undefined) return undefined
  const [precision, scale] = [Number(first), Number(second ?? 0)]
  if (kind === 'decimal' || kind === 'money') {
    if (unit) return undefined
    if (first === undefined)
      return storage === 'TEXT' && kind === 'decimal' ? { kind, storage } : undefined
    const fits = {
      TEXT: precision <= 1000 && Math.abs(scale) <= 1000,
      REAL: precision <= REAL_DIGITS && scale >= 0 && scale <= precision,
      INTEGER: precision <= INTEGER_DIGITS && scale === 0,
    }
    return precision > 0 && fits[storage] ? { kind, storage, precision, scale } : undefined
  }
  if (kind === 'boolean')
    return storage === 'INTEGER' && !first && !unit ? { kind, storage } : undefined
  if (storage !== (unit ? 'INTEGER' : 'TEXT') || second !== undefined) return undefined
  if (first !== undefined && (kind === 'date' || precision > 6)) return undefined
  return {
    kind,
    storage,
    ...(unit && { unit }),
    ...(first !== undefined && { precision }),
  } as TimeType
}

/**
 * Returns the types of a table's columns, from its text in `sqlite_schema`. The keys are the names as
 * that text spells them, without quotes. Ordinary columns have no entry.
 */
export function readColumnTypes(createTable: string): Map<string, ColumnType> {
  const types = new Map<string, ColumnType>()
  if (!/type |decimal/i.test(createTable)) return types
  const { head, items } = splitDefinition(createTable)
  if (wordOf(head[1]) === 'virtual') return types
  const columns = new Map<string, { name: string; declared: string }>()
  for (const item of items) {
    const isColumn = !TABLE_CONSTRAINT.test(wordOf(item[0]))
    const own = { name: unquoteName(item[0]?.text ?? ''), declared: declaredTypeOf(item) }
    if (isColumn) columns.set(foldName(own.name), own)
    for (const [i, token] of item.entries()) {
      const name = foldName(unquoteName(item[i + 1]?.text ?? ''))
      const isCollated = isColumn && wordOf(token) === 'collate' && name === 'decimal'
      if (isCollated && storageOf(own.declared) === 'TEXT' && !types.has(own.name))
        types.set(own.name, { kind: 'decimal', storage: 'TEXT' })
      if (wordOf(token) !== 'constraint') continue
      const checked = wordOf(item[i + 2]) === 'check' ? identityCheck(item[i + 3]!) : undefined
      const column = checked === undefined ? isColumn && own : columns.get(checked)
      const [, text] =
        (checked === undefined ? /^type (.*)$/ : /^(?:.* )?type (.*)$/s).exec(name) ?? []
      const type = column && text !== undefined && parseColumnType(text, column.declared)
      if (type) types.set(column.name, type)
    }
  }
  return types
}

/** Follows the rules of https://sqlite.org/datatype3.html#determination_of_column_affinity. */
function storageOf(declared: string): DecimalType['storage'] | undefined {
  if (/int/i.test(declared)) return 'INTEGER'
  if (/char|clob|text/i.test(declared)) return 'TEXT'
  return /real|floa|doub/i.test(declared) && !/blob/i.test(declared) ? 'REAL' : undefined
}

function declaredTypeOf([, ...tokens]: readonly SqlToken[]): string {
  const end = tokens.findIndex((it) =>
    /^(constraint|primary|not|null|unique|check|default|collate|references|generated|as)$/.test(
      wordOf(it),
    ),
  )
  return tokens
    .slice(0, end < 0 ? undefined : end)
    .map(({ text }) => text)
    .join(' ')
}

/** Returns the folded name in `(name IS name)`. */
function identityCheck({ text }: SqlToken): string | undefined {
  const tokens = [...tokenize(text.slice(1, -1))].filter(({ kind }) => kind !== 'blank')
  if (tokens.length !== 3 || wordOf(tokens[1]) !== 'is') return undefined
  const [left, , right] = tokens.map((it) => foldName(unquoteName(it.text)))
  return left === right ? left : undefined
}

function wordOf(token: SqlToken | undefined): string {
  return token?.kind === 'word' ? foldName(token.text) : ''
}
