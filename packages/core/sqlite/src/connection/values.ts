// SQL values as JavaScript values. @quorumlite/wire declares the same types; this package does not
// depend on it.

/** One type for each storage class of SQLite. */
export type SqlValue = null | number | bigint | string | Uint8Array

/** A Number object (`new Number(1)`), which is bound as REAL even if its value is an integer. */
export interface Real {
  valueOf(): number
  toFixed(digits?: number): string
}

/** SQLite has no boolean type: booleans are stored as 1 or 0. A Float32Array is a blob. */
export type SqlParameter = SqlValue | boolean | Real | Float32Array

/** Parameters by position, or by name with or without the prefix `:`, `@` or `$`. */
export type SqlParameters = readonly SqlParameter[] | Readonly<Record<string, SqlParameter>>

/**
 * How 64-bit integers are decoded.
 * - `number`: as number. Beyond 2^53-1, throws INTEGER_OUT_OF_RANGE.
 * - `bigint`: as bigint.
 * - `mixed`: as number if it is exact, otherwise as bigint.
 */
export type IntegerMode = 'number' | 'bigint' | 'mixed'
