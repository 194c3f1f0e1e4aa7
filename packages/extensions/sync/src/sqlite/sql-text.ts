// The little that a device needs to know of SQL text and of values.

import { firstTokens } from '@quorumlite/wire/browser'
import type { Row, SqlParameters, SqlValue } from '../api/mutations.ts'
import type { StatementResult } from '../api/storage.ts'
import { SyncError } from '../api/sync-error.ts'

/**
 * Returns the first word after blanks and comments, in lower case. It is empty if nothing follows.
 *
 * @throws SyncError INVALID_ARGUMENT, for example for a result of the driver's tag `sql`
 */
export function firstKeyword(sql: string): string {
  if (typeof sql !== 'string')
    throw new SyncError(
      'INVALID_ARGUMENT',
      'an SQL statement must be a string, with ? placeholders for values',
    )
  return firstTokens(sql, 1)[0]?.text.toLowerCase() ?? ''
}

/** Whether a value is a Uint8Array, also one of another context, for which `instanceof` fails. */
export function isBytes(value: unknown): value is Uint8Array {
  return Object.prototype.toString.call(value) === '[object Uint8Array]'
}

/**
 * Checks the parameters of a statement, which may come from the arguments of a mutation.
 *
 * @throws SyncError INVALID_ARGUMENT
 */
export function toSqlValues(params: SqlParameters): SqlValue[] {
  if (!Array.isArray(params))
    throw new SyncError('INVALID_ARGUMENT', 'SQL parameters must be an array')
  return Array.from(params, (value: unknown, i) => {
    if (typeof value === 'boolean') return Number(value)
    if (value === null || typeof value === 'string' || isBytes(value)) return value
    if (typeof value === 'number' && !Number.isNaN(value)) return value
    if (typeof value === 'bigint' && BigInt.asIntN(64, value) === value) return value
    throw new SyncError('INVALID_ARGUMENT', `parameter ${i + 1} is not a valid SQLite value`)
  })
}

export function toRows({ columns, rows }: StatementResult): Row[] {
  return rows.map((values) => Object.fromEntries(columns.map((name, i) => [name, values[i]!])))
}
