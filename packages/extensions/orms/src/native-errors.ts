// Tools and applications recognize errors by the codes and messages of the native drivers. So an
// error of SQLite gets that form, with the QuorumliteError as its cause. Most errors of the cluster
// have no such form, and stay a QuorumliteError. A transaction that has to run again is reported as
// SQLITE_BUSY, because applications retry that.

import { QuorumliteError } from '@quorumlite/wire'

const SQLITE_BUSY = 5
export const SQLITE_READONLY = 8

/** The names of https://sqlite.org/rescode.html for the errors that a statement itself can cause. */
const RESULT_CODES: Readonly<Record<number, string>> = {
  1: 'SQLITE_ERROR',
  5: 'SQLITE_BUSY',
  8: 'SQLITE_READONLY',
  14: 'SQLITE_CANTOPEN',
  18: 'SQLITE_TOOBIG',
  19: 'SQLITE_CONSTRAINT',
  20: 'SQLITE_MISMATCH',
  21: 'SQLITE_MISUSE',
  25: 'SQLITE_RANGE',
  275: 'SQLITE_CONSTRAINT_CHECK',
  787: 'SQLITE_CONSTRAINT_FOREIGNKEY',
  1299: 'SQLITE_CONSTRAINT_NOTNULL',
  1555: 'SQLITE_CONSTRAINT_PRIMARYKEY',
  1811: 'SQLITE_CONSTRAINT_TRIGGER',
  2067: 'SQLITE_CONSTRAINT_UNIQUE',
  2579: 'SQLITE_CONSTRAINT_ROWID',
  3091: 'SQLITE_CONSTRAINT_DATATYPE',
}

/** node-sqlite3 reports the primary result code, and puts it in front of the message. */
export function toSqlite3Error(cause: Error): Error {
  const errno = sqliteCodeOf(cause) & 0xff
  return RESULT_CODES[errno] ? sqlite3Error(errno, cause.message, { cause }) : toWritableCopy(cause)
}

export function sqlite3Error(errno: number, message: string, options?: ErrorOptions): Error {
  const code = RESULT_CODES[errno]
  return Object.assign(new Error(`${code}: ${message}`, options), { errno, code })
}

/** better-sqlite3 reports the extended result code. */
export function toBetterSqlite3Error(cause: Error): Error {
  const extended = sqliteCodeOf(cause)
  const code = RESULT_CODES[extended] ?? RESULT_CODES[extended & 0xff]
  if (!code) return cause
  return Object.assign(new Error(cause.message, { cause }), { name: 'SqliteError', code })
}

function sqliteCodeOf(error: Error): number {
  if (!(error instanceof QuorumliteError)) return 0
  const mayRunAgain = error.code === 'TRANSACTION_LOST' || error.code === 'TRANSACTION_CONFLICT'
  return mayRunAgain ? SQLITE_BUSY : (error.details.sqliteCode ?? 0)
}

/** Knex and Sequelize write to `message` and `sql`, and a session throws one error many times. */
function toWritableCopy(error: Error): Error {
  if (!(error instanceof QuorumliteError)) return error
  const properties = Object.getOwnPropertyDescriptors(error) as PropertyDescriptorMap
  for (const [name, { enumerable = false }] of Object.entries(properties))
    properties[name] = {
      value: Reflect.get(error, name),
      enumerable,
      writable: true,
      configurable: true,
    }
  const copy = Reflect.construct(Error, [], error.constructor) as Error
  return Object.defineProperties(copy, properties)
}
