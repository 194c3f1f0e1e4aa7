import { isDate } from 'node:util/types'
import {
  type ArgType,
  type ColumnType,
  ColumnTypeEnum,
  type SqlResultSet,
} from '@prisma/driver-adapter-utils'
import type { RunResult } from '@quorumlite/client'
import type { SqlValue } from '@quorumlite/wire'

export type TimestampFormat = 'iso8601' | 'unixepoch-ms'

/** Prisma passes several types as strings. They are stored as by its own SQLite adapters, so that files can be imported. */
export function toParameter(
  value: unknown,
  type: ArgType | undefined,
  format: TimestampFormat,
): unknown {
  if (isDate(value)) return toTimestamp(value, format)
  if (typeof value !== 'string') return value
  switch (type?.scalarType) {
    case 'int':
    case 'bigint':
      return BigInt(value)
    case 'float':
    case 'decimal':
      return Number(value)
    case 'datetime':
      return toTimestamp(new Date(value), format)
    case 'bytes':
      return Buffer.from(value, 'base64')
    default:
      return value
  }
}

/** Prisma converts the fields of models by its schema. It uses the types of columns only for raw queries. */
export function toResultSet({ columns, rows }: RunResult<SqlValue[]>): SqlResultSet {
  return {
    columnNames: [...columns],
    columnTypes: columns.map((_, i) => typeOfColumn(rows.map((row) => row[i]!))),
    rows: rows.map((row) =>
      row.map((value) => (typeof value === 'bigint' ? String(value) : value)),
    ),
  }
}

/** SQLite allows several types in a column. Prisma leaves values of the type UnknownNumber as they are. */
function typeOfColumn(column: readonly SqlValue[]): ColumnType {
  const values = column.filter((value) => value !== null)
  if (values.every((value) => typeof value === 'string')) return ColumnTypeEnum.Text
  if (values.every((value) => typeof value === 'object')) return ColumnTypeEnum.Bytes
  const areIntegers = values.every((value) => typeof value === 'bigint' || Number.isInteger(value))
  const hasLarge = values.some((value) => typeof value === 'bigint')
  return areIntegers && hasLarge ? ColumnTypeEnum.Int64 : ColumnTypeEnum.UnknownNumber
}

function toTimestamp(date: Date, format: TimestampFormat): string | number {
  return format === 'unixepoch-ms' ? date.getTime() : `${date.toISOString().slice(0, -1)}+00:00`
}
