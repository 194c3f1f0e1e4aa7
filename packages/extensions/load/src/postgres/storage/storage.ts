// How the values of a PostgreSQL type are stored. docs/reference/postgres.md lists the choices.

import type { ColumnType, SqlValue } from '@quorumlite/wire'
import type { Collation } from '../source/collations.ts'
import type { PgType } from '../source/types.ts'

/** Builds an expression around the expression `x`. */
export type Template = (x: string) => string

export interface Storage {
  readonly type: PgType
  /** The type of the column in a STRICT table. ANY holds a REAL, or the text `NaN`. */
  readonly declared: 'INTEGER' | 'REAL' | 'TEXT' | 'BLOB' | 'ANY'
  readonly collation?: 'NOCASE' | 'RTRIM' | 'decimal'
  /** The collation of text in PostgreSQL, and whether a COLLATE clause in an expression chose it. */
  readonly sourceCollation?: { readonly collation: Collation; readonly isExplicit: boolean }
  /** The type that a column with this storage declares. */
  readonly columnType?: ColumnType | undefined
  /**
   * Whether the engine knows that the value is a decimal or a time, and so gives PostgreSQL's results
   * for it. That holds for such a column and what is computed from it, except in an index.
   */
  readonly isTyped?: boolean | undefined
  /** Values can be compared with each other if they have the same format. */
  readonly format: string
  /**
   * Which of SQLite's comparisons give the same results as PostgreSQL's. With `locale`, equality
   * does, and the order is that of code points instead of a language.
   */
  readonly compares: 'order' | 'locale' | 'equality' | 'none'
  /** For exact numbers: the number of digits after the decimal point, if that is fixed. */
  readonly scale?: number
  /** For dates and timestamps in ISO 8601: the digits of a second's fraction, or -1 for a date. */
  readonly digits?: number
  /** Converts a value, in PostgreSQL, to an integer, a float8, a text or a bytea. */
  readonly convert: Template
  readonly proof: Proof
  /** A condition, in PostgreSQL, for the values that `convert` changes. */
  readonly loses?: Template
  /** Another storage, for columns with values that this one cannot hold or sort. */
  readonly fallback?: { readonly when: Template; readonly storage: Storage }
  /** A condition, in SQLite, that the type imposes on its values. */
  readonly check?: Template
  /** Returns the time that the arguments of an SQLite date function denote, in this format. */
  readonly fromClock?: Template
  /** What the report says about columns with this storage. */
  readonly difference?: string
}

/**
 * Shows that a stored value is the source's value, without using `convert`: PostgreSQL computes a
 * canonical form from the original, and `restore` has to compute the same from the stored value.
 */
export interface Proof {
  /** Whether the canonical form is an int8, a text, or the MD5 digest of a bytea. */
  readonly form: 'integer' | 'text' | 'bytes'
  readonly original: Template
  /** It is absent if the stored value is itself the canonical form. */
  readonly restore?: (stored: NonNullable<SqlValue>) => bigint | string
  /** Computes the same from the bytes of a stored text. A result that is no safe integer is ignored. */
  readonly restoreQuickly?: (bytes: Uint8Array, at: number, length: number) => number
}

/** Returns the 64 or 32 bits of a value's binary representation as an int8. */
export function bitsOf(bytes: string, width: 32 | 64 = 64): string {
  return `('x' || encode(${bytes}, 'hex'))::bit(${width})::int${width / 8}::int8`
}

export function isNumber({ format }: Storage): boolean {
  return ['integer', 'fixed', 'float', 'decimal'].includes(format)
}

/** Whether the type is a date or a timestamp, however it is stored. */
export function isInstant({ name }: PgType): boolean {
  return name === 'date' || name === 'timestamp' || name === 'timestamptz'
}
