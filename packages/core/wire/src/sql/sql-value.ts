// The JavaScript types of the values that users bind and read. codecs/value-codec.ts encodes them.

import { QuorumliteError } from '../errors.ts'

/** A value of one of SQLite's five storage classes: NULL, INTEGER, REAL, TEXT or BLOB. */
export type SqlValue = null | number | bigint | string | Uint8Array

/**
 * A number that is bound as REAL: the result of {@link real}. At run time it is a Number object.
 */
export interface Real {
  valueOf(): number
  toFixed(digits?: number): string
}

/**
 * Binds a number as REAL, also a whole one. A plain whole number is bound as INTEGER, which SQLite
 * divides without a remainder.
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
    `real() takes a number, not ${describeType(value)}`,
  )
}

/**
 * A value that can be bound. Booleans are stored as 1 or 0. A Float32Array is stored as a blob of its
 * bytes, which the vector functions read.
 */
export type SqlParameter = SqlValue | boolean | Real | Float32Array

/** Parameters by position, or by name. A name may be given with or without its `:`, `@` or `$`. */
export type SqlParameters = readonly SqlParameter[] | Readonly<Record<string, SqlParameter>>

/**
 * How SQLite's 64-bit integers are returned.
 * - `number`: a number always; one beyond 2^53-1 throws INTEGER_OUT_OF_RANGE, naming the column.
 * - `bigint`: a bigint always.
 * - `mixed`: a number where it is exact, otherwise a bigint.
 */
export type IntegerMode = 'number' | 'bigint' | 'mixed'

/** Names the type of a value that cannot be bound, for an error message. */
export function describeType(value: unknown): string {
  if (value === null) return 'null'
  if (typeof value !== 'object') return typeof value
  return `an object (${value.constructor?.name ?? 'without a prototype'})`
}
