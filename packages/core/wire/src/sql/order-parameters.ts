// Applies the array binder to the parameters of a call, with the errors of the driver.

import {
  findParameterNumbers,
  orderByNumbers,
  type ParameterNumbers,
} from '../browser/array-binder.ts'
import { QuorumliteError } from '../errors.ts'
import type { SqlParameters } from './sql-value.ts'

const IN_SQLITE_ORDER = Symbol('inSqliteOrder')

/**
 * Marks an array whose values are in SQLite's order, so that the binder leaves it alone. That is
 * how node-sqlite3, rqlite and libSQL bind arrays. Returns its argument.
 */
export function inSqliteOrder<T extends SqlParameters>(params: T): T {
  if (Array.isArray(params)) (params as { [IN_SQLITE_ORDER]?: true })[IN_SQLITE_ORDER] = true
  return params
}

/**
 * Returns undefined if SQLite can take the parameters as they are.
 *
 * @throws QuorumliteError INVALID_PARAMETER
 */
export function numbersToBind(sql: string, params: SqlParameters): ParameterNumbers | undefined {
  if (!Array.isArray(params) || params.length === 0 || IN_SQLITE_ORDER in params) return undefined
  return findParameterNumbers(sql, invalidParameters)
}

/**
 * Returns the parameters as SQLite takes them.
 *
 * @throws QuorumliteError INVALID_PARAMETER
 */
export function orderParameters(sql: string, params: SqlParameters): SqlParameters {
  const numbers = numbersToBind(sql, params)
  return numbers && Array.isArray(params)
    ? orderByNumbers(numbers, params, invalidParameters)
    : params
}

export function invalidParameters(message: string): QuorumliteError {
  return new QuorumliteError('INVALID_PARAMETER', message)
}
