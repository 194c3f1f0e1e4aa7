// Converts between errors and `Failure` messages, the form in which errors travel between threads
// and processes, and in which the log records them.

import type { Failure } from '../generated/messages.js'
import { CONSTRAINT_CODES } from './browser/constraint-codes.ts'
import { type ErrorCode, isErrorCode } from './error-codes.ts'
import { type ErrorDetails, QuorumliteError } from './errors.ts'
import { FAILURE_MESSAGE_CHARS_MAX } from './limits.ts'

export type { Failure }

/**
 * Maps each code to the older codes that it replaced. The first code in each list is the one that
 * is sent and recorded: results in the log keep it, and all members must record the same code for a
 * failed request.
 */
const FORMER_CODES: Readonly<Partial<Record<ErrorCode, readonly string[]>>> = {
  CURSOR_INVALID: ['CURSOR_DIVERGED', 'CURSOR_TOO_OLD'],
  DELIVERY_DELAYED: ['WEBHOOK_FAILED'],
  INVALID_ARGUMENT: ['INVALID_ARGUMENT', 'INVALID_NAME'],
  INVALID_PARAMETER: ['PARAMETER_COUNT', 'PARAMETER_TYPE'],
  LIMIT_REACHED: ['TOO_MANY_DATABASES', 'TOO_MANY_ACCESS_RECORDS', 'TOO_MANY_MEMBERS'],
  NOT_FOUND: ['GRANT_NOT_FOUND', 'PRINCIPAL_NOT_FOUND', 'TOKEN_NOT_FOUND', 'ACTIVITY_NOT_FOUND'],
  PARTIALLY_APPLIED: ['PURGE_INCOMPLETE'],
  TOO_MANY_REQUESTS: ['TOO_MANY_REQUESTS', 'CONFIG_CHANGE_IN_PROGRESS'],
}
const MERGED_CODES = new Map(
  Object.entries(FORMER_CODES).flatMap(([code, former]) => former.map((it) => [it, code])),
)

/**
 * Converts any error to a failure. Errors of other classes get the code INTERNAL and keep only
 * their message.
 */
export function errorToFailure(error: unknown): Failure {
  const known =
    error instanceof QuorumliteError
      ? error
      : new QuorumliteError('INTERNAL', error instanceof Error ? error.message : String(error))
  const { details } = known
  return {
    code: FORMER_CODES[known.code]?.[0] ?? known.code,
    message: shortened(known.message),
    hint: known.hint,
    retryable: known.retryable,
    sqliteCode: details.sqliteCode ?? 0,
    sqlOffset: details.sqlOffset,
    leaderId: details.leaderId ?? 0,
    leaderAddresses: details.leaderAddresses ?? [],
    statementIndex: details.statementIndex,
    rowIndex: details.rowIndex,
    ...(details.cluster && { cluster: details.cluster }),
    ...(details.mayRejoin && { mayRejoin: true }),
    ...(details.conflicts && { conflicts: details.conflicts }),
  }
}

/**
 * Truncates a message. SQLite and RAISE() can produce messages of any size, but a failure has to
 * fit into a log entry.
 */
function shortened(message: string): string {
  if (message.length <= FAILURE_MESSAGE_CHARS_MAX) return message
  return `${message.slice(0, FAILURE_MESSAGE_CHARS_MAX - 1)}\u2026`
}

/** Maps a `Failure` code, which may have been replaced, to the code that users see. */
export function currentCode(code: string): string {
  return MERGED_CODES.get(code) ?? code
}

/** Converts a failure to an error. An unknown code becomes INTERNAL and is added to the message. */
export function failureToError(failure: Failure): QuorumliteError {
  const details: ErrorDetails = {
    ...constraintDetails(failure.code, failure.message),
    ...(failure.sqliteCode !== 0 && { sqliteCode: failure.sqliteCode }),
    ...(failure.sqlOffset !== undefined && { sqlOffset: failure.sqlOffset }),
    ...(failure.statementIndex !== undefined && { statementIndex: failure.statementIndex }),
    ...(failure.rowIndex !== undefined && { rowIndex: failure.rowIndex }),
    ...(failure.cluster && { cluster: failure.cluster }),
    ...(failure.mayRejoin && { mayRejoin: true }),
    ...(failure.conflicts?.length && { conflicts: failure.conflicts }),
    ...(failure.leaderId !== 0 && { leaderId: failure.leaderId }),
    ...(failure.leaderAddresses.length > 0 && { leaderAddresses: failure.leaderAddresses }),
  }
  const code = currentCode(failure.code)
  const known = isErrorCode(code)
  // The state machine records two limit errors without their full suffix. Clients
  // match these messages too, so they must not be reworded.
  const message = failure.message
    .replace(/(?<=\(limit accessRecordsMax)\)$/, ', fixed)')
    .replace(/^the cluster has \d+ databases$/, '$& (limit databasesMax, fixed)')
  return new QuorumliteError(
    known ? code : 'INTERNAL',
    known ? message : `${failure.code}: ${message}`,
    { hint: failure.hint, retryable: failure.retryable, details },
  )
}

/** The code of a violated constraint, from SQLite's result code and message. */
export function constraintCode(sqliteCode: number, message: string): ErrorCode {
  // SQLite implements RESTRICT as a trigger, and reports it as one.
  if (message === 'FOREIGN KEY constraint failed') return 'CONSTRAINT_FOREIGNKEY'
  return CONSTRAINT_CODES[sqliteCode] ?? 'CONSTRAINT'
}

const NAMED = /^CHECK constraint failed: (.*)$|^UNIQUE constraint failed: index '(.*)'$/s
const COLUMNS =
  /^(?:(?:UNIQUE|NOT NULL) constraint failed:|cannot store \w+ value in \w+ column) ([^.]*)\.(.*)$/s

/**
 * Parses the table, columns or constraint out of SQLite's message. SQLite does not quote names
 * there, so the name of a table is read up to its first dot.
 */
function constraintDetails(code: string, message: string): ErrorDetails {
  if (!code.startsWith('CONSTRAINT') || code === 'CONSTRAINT_TRIGGER') return {}
  const named = NAMED.exec(message)
  if (named) return { constraint: named[1] ?? named[2]! }
  const [, table, columns = ''] = COLUMNS.exec(message) ?? []
  return table === undefined ? {} : { table, columns: columns.split(`, ${table}.`) }
}
