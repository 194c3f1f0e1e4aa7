// Maps SQLite column types to DuckDB types.

import type { ColumnInfo } from '@quorumlite/feed'
import { type ColumnType, type DecimalType, parseColumnType, type TimeType } from '@quorumlite/wire'

/** `bytes` holds the raw bytes of a text that is not valid UTF-8. */
export type PlainType = 'integer' | 'real' | 'text' | 'blob' | 'bytes'

/** A decimal or time type of quorumlite after its storage, such as `REAL decimal(12,2)`. */
export type RichType = `${ColumnType['storage']} ${string}`

export type FieldType = PlainType | RichType

/** The type of a column whose declaration DuckDB's decimals cannot hold. Its values decide. */
export const OPEN_DECIMAL: RichType = 'TEXT decimal'
export const DECIMAL_DIGITS_MAX = 38
/** The scale of an open decimal until its values need another. It leaves room for products. */
export const FIRST_SCALE = 9

const SQL_TYPES: Readonly<Record<PlainType, string>> = {
  integer: 'BIGINT',
  real: 'DOUBLE',
  text: 'VARCHAR',
  blob: 'BLOB',
  bytes: 'BLOB',
}

const parsed = new Map<RichType, DecimalType | TimeType>()

export function isRich(type: FieldType | null | undefined): type is RichType {
  return typeof type === 'string' && type.includes(' ')
}

export function isDecimal(type: ColumnType): type is DecimalType {
  return type.kind === 'decimal' || type.kind === 'money'
}

export function definitionOf(type: RichType): DecimalType | TimeType {
  let definition = parsed.get(type)
  if (definition) return definition
  const at = type.indexOf(' ')
  definition = parseColumnType(type.slice(at + 1), type.slice(0, at)) as DecimalType | TimeType
  parsed.set(type, definition)
  return definition
}

export function plainTypeOf(type: FieldType): PlainType {
  return isRich(type) ? (definitionOf(type).storage.toLowerCase() as PlainType) : type
}

export function widestDecimal(scale: number): RichType {
  return `TEXT decimal(${DECIMAL_DIGITS_MAX},${scale})`
}

export function sqlTypeOf(type: FieldType): string {
  if (!isRich(type)) return SQL_TYPES[type]
  const definition = definitionOf(type)
  if (!isDecimal(definition)) return definition.kind.toUpperCase()
  return `DECIMAL(${definition.precision},${definition.scale})`
}

/**
 * Maps a column to a field type: by its column type, or else much as SQLite determines its affinity:
 * https://sqlite.org/datatype3.html#determination_of_column_affinity
 */
export function declaredType({ type: declared, columnType }: ColumnInfo): FieldType | null {
  const type = columnType === undefined ? undefined : parseColumnType(columnType, declared)
  if (type && isDecimal(type)) {
    const { precision = Infinity, scale = 0 } = type
    // A negative scale rounds to tens or more, and a scale above the precision adds leading zeros.
    const digits = Math.max(precision - scale, 0) + Math.max(scale, 0)
    if (digits > DECIMAL_DIGITS_MAX) return OPEN_DECIMAL
    return `${type.storage} decimal(${digits},${Math.max(scale, 0)})`
  }
  if (type && type.kind !== 'boolean') return `${type.storage} ${columnType}`
  if (/INT/i.test(declared)) return 'integer'
  if (/CHAR|CLOB|TEXT/i.test(declared)) return 'text'
  // FLOAT32(n) is a vector of n elements: docs/guides/vector-search.md.
  if (/BLOB|^FLOAT32\s*\(/i.test(declared)) return 'blob'
  if (/REAL|FLOA|DOUB|NUM|DEC/i.test(declared)) return 'real'
  // Other types, such as DATETIME, stay open: some tools store text in them, and others numbers.
  return /BOOL/i.test(declared) ? 'integer' : null
}
