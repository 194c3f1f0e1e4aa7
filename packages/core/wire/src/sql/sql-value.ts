// The JavaScript types of the values that users bind and read. codecs/value-codec.ts encodes them.

import { QuorumliteError } from '../errors.ts'

/** A value of one of SQLite's five storage classes: NULL, INTEGER, REAL, TEXT or BLOB. */
export type SqlValue = null | number | bigint | string | Uint8Array

/**
 * A number that is bound as REAL, as returned by {@link real}. At runtime, it is a Number object.
 */
export interface Real {
  valueOf(): number
  toFixed(digits?: number): string
}

/**
 * Binds a number as REAL, even if it is a whole number. By default, whole numbers are bound as
 * INTEGER, so SQLite uses integer division on them.
 *
 * @throws QuorumliteError INVALID_PARAMETER if `value` is not a number
 * @example
 * await db.query('select 7 / ? as half', [2]) // 3
 * await db.query('select 7 / ? as half', [real(2)]) // 3.5
 */
export function real(value: number): Real {
  if (typeof value === 'number') return Object(value) as Real
  throw new QuorumliteError(
    'INVALID_PARAMETER',
    `real() expects a number, got ${describeType(value)}`,
  )
}

/**
 * A value that can be bound to a parameter. Booleans are stored as 1 or 0. A Float32Array is stored
 * as a blob of its raw bytes, which is the format that the vector functions expect. NaN is
 * refused.
 */
export type SqlParameter = SqlValue | boolean | Real | Float32Array

/**
 * An array for `?` or for `$1`, `$2` and so on, or an object for named parameters. The `:`, `@` or
 * `$` prefix of a name is optional.
 */
export type SqlParameters = readonly SqlParameter[] | Readonly<Record<string, SqlParameter>>

/**
 * How SQLite's 64-bit integers are returned.
 * - `number`: always as a number. A value beyond 2^53-1 throws an INTEGER_OUT_OF_RANGE error that
 *   identifies the column.
 * - `bigint`: always as a bigint.
 * - `mixed`: as a number if the value is a safe integer, and as a bigint otherwise.
 */
export type IntegerMode = 'number' | 'bigint' | 'mixed'

/** Names the type of a value that cannot be bound, for an error message. */
export function describeType(value: unknown): string {
  if (value === null) return 'null'
  if (typeof value !== 'object') return typeof value
  return `an object (${value.constructor?.name ?? 'without a prototype'})`
}
