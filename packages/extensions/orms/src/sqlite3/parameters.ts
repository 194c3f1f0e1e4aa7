// Binds the arguments of a call as node-sqlite3 does: https://github.com/TryGhost/node-sqlite3/wiki/API

import { isDate, isNumberObject, isRegExp } from 'node:util/types'
import { inSqliteOrder, type SqlParameter, type SqlParameters, tokenize } from '@quorumlite/wire'
import { sqlite3Error } from '../native-errors.ts'
import { toDriverParameters } from '../shared/adapter-values.ts'

/** Values by position, or with their names and positions as keys. Undefined values are not bound. */
export type Bound = readonly (SqlParameter | undefined)[] | ReadonlyMap<string, SqlParameter>

interface FoundParameters {
  readonly count: number
  /** The index of each named parameter. */
  readonly indexes: ReadonlyMap<string, number>
}

const SQLITE_RANGE = 25
const NUMBERED_OR_NAMED = /\?\d|[:@$]/

export function toBound(args: readonly unknown[]): Bound {
  const [first] = args
  if (Array.isArray(first)) return Array.from(first, toParameter)
  const isValue = ArrayBuffer.isView(first) || isDate(first) || isRegExp(first)
  if (typeof first !== 'object' || first === null || isValue) return args.map(toParameter)
  const defined = Object.entries(first).filter(([, value]) => value !== undefined)
  return new Map(defined.map(([key, value]) => [key, toParameter(value) as SqlParameter]))
}

/**
 * Returns the parameters of a program that is written for node-sqlite3, where an array binds names
 * in the order of their appearance, and NaN is NULL.
 *
 * @throws an error with the code SQLITE_RANGE for a value without a parameter
 */
export function toSqlite3Parameters(sql: string, bound: Bound): SqlParameters {
  const isNaN = (value: SqlParameter): boolean => isNumberObject(value) && Number.isNaN(+value)
  return inSqliteOrder(toPositional(sql, bound).map((value) => (isNaN(value) ? null : value)))
}

/**
 * Returns the parameters of Knex or Sequelize. The driver's rules apply to NaN, to an array for
 * named or `$N` parameters, and to a statement that mixes those with `?`.
 *
 * @throws an error with the code SQLITE_RANGE for a value without a parameter
 */
export function toOrmParameters(sql: string, bound: Bound): SqlParameters {
  // Sequelize passes the array of its `bind` option as an object with the keys `$1`, `$2` and so on.
  if (bound instanceof Map && bound.size > 0 && bound.keys().every((key, i) => key === `$${i + 1}`))
    return [...bound.values()] as SqlParameter[]
  const found = NUMBERED_OR_NAMED.test(sql) ? findParameters(sql) : undefined
  if (found?.indexes.size) {
    if (Array.isArray(bound)) return bound.map((value?: SqlParameter) => value ?? null)
    if (found.count > found.indexes.size) return Object.fromEntries(bound as Map<string, never>)
  }
  return inSqliteOrder(toPositional(sql, bound, found))
}

/** Returns one value for each parameter of a statement. Those that are missing become NULL. */
function toPositional(sql: string, bound: Bound, found?: FoundParameters): SqlParameter[] {
  const values = Array.isArray(bound) ? (bound as (SqlParameter | undefined)[]) : undefined
  if (values && !NUMBERED_OR_NAMED.test(sql) && sql.split('?').length === values.length + 1)
    return values.map((value) => value ?? null)
  const { count, indexes } = found ?? findParameters(sql)
  const result = Array.from<SqlParameter>({ length: count }).fill(null)
  for (const [key, value] of bound.entries()) {
    if (value === undefined) continue
    const index = typeof key === 'number' ? key : (indexes.get(key) ?? Number(key) - 1)
    if (!(index in result)) throw sqlite3Error(SQLITE_RANGE, 'column index out of range')
    result[index] = value
  }
  return result
}

/** Numbers the parameters from 0, in the order of https://sqlite.org/lang_expr.html#varparam */
function findParameters(sql: string): FoundParameters {
  const indexes = new Map<string, number>()
  let count = 0
  for (const { kind, text } of tokenize(sql)) {
    if (kind !== 'other' || !/^(\?|[:@$].)/.test(text) || indexes.has(text)) continue
    if (text === '?') count++
    else if (text.startsWith('?')) count = Math.max(count, Math.min(Number(text.slice(1)), 2 ** 15))
    else indexes.set(text, count++)
  }
  return { count, indexes }
}

/** A number is an INTEGER if it fits into 32 bits. A date is a REAL. */
function toParameter(value: unknown): SqlParameter | undefined {
  if (typeof value === 'number' && (value | 0) === value) return value | 0
  if (value === undefined || typeof value === 'string') return value
  if (isRegExp(value)) return String(value)
  // The caller may change its buffer while the statement waits in the queue.
  if (ArrayBuffer.isView(value)) return new Uint8Array(toDriverParameters([value])[0] as Uint8Array)
  if (isDate(value)) return toDriverParameters([value.getTime()])[0]
  return Object(value) === value ? '[object Object]' : toDriverParameters([value])[0]
}
