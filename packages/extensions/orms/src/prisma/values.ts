// Converts values as @prisma/adapter-better-sqlite3 does, so that an application computes, stores
// and reads the same on both.

import { isDate, isUint8Array } from 'node:util/types'
import {
  type ArgType,
  type ColumnType,
  ColumnTypeEnum,
  type SqlResultSet,
} from '@prisma/driver-adapter-utils'
import type { RunResult } from '@quorumlite/client/internal'
import type { SqlValue } from '@quorumlite/wire'

/**
 * How DateTime values are stored: as ISO 8601 text such as `2026-01-31T12:00:00.000+00:00`, or as
 * the number of milliseconds since the Unix epoch.
 */
export type TimestampFormat = 'iso8601' | 'unixepoch-ms'

/**
 * Converts an argument of Prisma to a parameter. Prisma passes several types as strings. Only a
 * bigint is bound as INTEGER.
 */
export function toParameter(
  value: unknown,
  type: ArgType | undefined,
  format: TimestampFormat,
): unknown {
  if (isDate(value)) return toTimestamp(value, format)
  if (typeof value === 'boolean') return Number(value)
  if (typeof value !== 'string') return value
  switch (type?.scalarType) {
    case 'int':
      return toLargeInteger(value) ?? Number.parseInt(value, 10)
    case 'bigint':
      return BigInt(value)
    case 'float':
      return Number.parseFloat(value)
    case 'decimal':
      return toLargeInteger(value) ?? Number.parseFloat(value)
    case 'datetime':
      return toTimestamp(new Date(value), format)
    case 'bytes':
      return Buffer.from(value, 'base64')
    default:
      return value
  }
}

/**
 * Converts a result for Prisma. The integers in the rows have to be bigints, because that
 * distinguishes them from REALs with a whole value.
 */
export function toResultSet(
  sql: string,
  { columns, columnTypes, rows }: RunResult<SqlValue[]>,
): SqlResultSet {
  const types = columns.map((_, i) => {
    const declared = DECLARED_TYPES.get(columnTypes?.[i]?.toUpperCase())
    const type = declared ?? typeOfValue(rows.find((row) => row[i] !== null)?.[i])
    // Prisma's `divide` stores a fraction in a BigInt field, and relies on reading it truncated.
    return declared === ColumnTypeEnum.Int64 && sql.includes(MODEL_TABLE_PREFIX)
      ? type
      : widened(type, rows, i)
  })
  return {
    columnNames: [...columns],
    columnTypes: types,
    rows: rows.map((row) => row.map((value, i) => toResultValue(value, types[i]!))),
  }
}

/** Prisma qualifies the tables of its models like this, which tells their queries from raw ones. */
export const MODEL_TABLE_PREFIX = '`main`.`'

const NAMES_OF_TYPES: readonly (readonly [ColumnType, ...string[]])[] = [
  [ColumnTypeEnum.Int32, 'INTEGER', 'INT', 'INT2', 'TINYINT', 'SMALLINT', 'MEDIUMINT', 'SERIAL'],
  [ColumnTypeEnum.Int64, 'BIGINT', 'INT8', 'UNSIGNED BIG INT'],
  [ColumnTypeEnum.Float, 'FLOAT'],
  [ColumnTypeEnum.Double, 'REAL', 'DOUBLE', 'DOUBLE PRECISION', 'NUMERIC'],
  [ColumnTypeEnum.Numeric, 'DECIMAL'],
  [ColumnTypeEnum.Boolean, 'BOOLEAN'],
  [ColumnTypeEnum.DateTime, 'DATETIME', 'TIMESTAMP'],
  [ColumnTypeEnum.Date, 'DATE'],
  [ColumnTypeEnum.Time, 'TIME'],
  [ColumnTypeEnum.Text, 'TEXT', 'CLOB', 'CHARACTER', 'VARCHAR', 'VARYING CHARACTER'],
  [ColumnTypeEnum.Text, 'NCHAR', 'NVARCHAR', 'NATIVE CHARACTER'],
  [ColumnTypeEnum.Bytes, 'BLOB'],
  [ColumnTypeEnum.Json, 'JSONB'],
]

const DECLARED_TYPES = new Map<string | undefined, ColumnType>(
  NAMES_OF_TYPES.flatMap(([type, ...names]) => names.map((name) => [name, type] as const)),
)

/**
 * Infers the type of a column without a known declared type from its first value that is not NULL.
 */
function typeOfValue(value: SqlValue | undefined): ColumnType {
  if (typeof value === 'string') return ColumnTypeEnum.Text
  if (typeof value === 'bigint') return ColumnTypeEnum.Int64
  if (typeof value === 'number') return ColumnTypeEnum.UnknownNumber
  return isUint8Array(value) ? ColumnTypeEnum.Bytes : ColumnTypeEnum.Int32
}

/**
 * A raw query converts values to the type of their column, so an integer type has to give way to one
 * that holds all values exactly.
 */
function widened(type: ColumnType, rows: readonly SqlValue[][], column: number): ColumnType {
  if (type !== ColumnTypeEnum.Int32 && type !== ColumnTypeEnum.Int64) return type
  for (const { [column]: value } of rows) {
    if (typeof value === 'number' && !Number.isInteger(value)) return ColumnTypeEnum.UnknownNumber
    if (typeof value === 'bigint' && !Number.isSafeInteger(Number(value)))
      type = ColumnTypeEnum.Int64
  }
  return type
}

function toResultValue(value: SqlValue, type: ColumnType): unknown {
  if (typeof value !== 'number' && typeof value !== 'bigint') return value
  const number = Number(value)
  if (type === ColumnTypeEnum.DateTime) return new Date(number).toISOString()
  if (typeof value === 'bigint') return Number.isSafeInteger(number) ? number : String(value)
  return type === ColumnTypeEnum.Int64 ? Math.trunc(value) : value
}

/** Returns the integer in `text` if SQLite can store it exactly, but a number cannot. */
function toLargeInteger(text: string): bigint | undefined {
  if (!/^-?\d{16,19}$/.test(text) || Number.isSafeInteger(Number(text))) return undefined
  const integer = BigInt(text)
  return BigInt.asIntN(64, integer) === integer ? integer : undefined
}

function toTimestamp(date: Date, format: TimestampFormat): string | number {
  return format === 'unixepoch-ms' ? date.getTime() : `${date.toISOString().slice(0, -1)}+00:00`
}
