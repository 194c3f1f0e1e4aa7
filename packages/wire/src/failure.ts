import { constraintDetails } from './constraint-errors.ts'
import { type ErrorDetails, isErrorCode, QuorumliteError } from './errors.ts'
import { FAILURE_MESSAGE_CHARS_MAX } from './limits.ts'

/** An error as it is sent between processes and threads. */
export interface Failure {
  /** One of `ERROR_CODES`, or a code of a newer version. */
  readonly code: string
  readonly message: string
  /** Empty: none. */
  readonly hint: string
  readonly retryable: boolean
  /** SQLite's extended result code; 0: no SQL error. */
  readonly sqliteCode: number
  readonly sqlOffset?: number | undefined
  /** 0 if it is not known. */
  readonly leaderId: number
  readonly leaderAddresses: readonly string[]
  readonly statementIndex?: number | undefined
  readonly rowIndex?: number | undefined
}

/** Converts any error to a failure. Errors of other classes get the code INTERNAL and keep only their message. */
export function errorToFailure(error: unknown): Failure {
  const known =
    error instanceof QuorumliteError
      ? error
      : new QuorumliteError('INTERNAL', error instanceof Error ? error.message : String(error))
  const { details } = known
  return {
    code: known.code,
    message: shortened(known.message),
    hint: known.hint,
    retryable: known.retryable,
    sqliteCode: details.sqliteCode ?? 0,
    sqlOffset: details.sqlOffset,
    leaderId: details.leaderId ?? 0,
    leaderAddresses: details.leaderAddresses ?? [],
    statementIndex: details.statementIndex,
    rowIndex: details.rowIndex,
  }
}

/** SQLite and RAISE() can produce messages of any size, but a failure has to fit into a log entry. */
function shortened(message: string): string {
  if (message.length <= FAILURE_MESSAGE_CHARS_MAX) return message
  return `${message.slice(0, FAILURE_MESSAGE_CHARS_MAX - 1)}\u2026`
}

/** Converts a failure to an error. An unknown code becomes INTERNAL and is added to the message. */
export function failureToError(failure: Failure): QuorumliteError {
  const details: ErrorDetails = {
    ...constraintDetails(failure.code, failure.message),
    ...(failure.sqliteCode !== 0 && { sqliteCode: failure.sqliteCode }),
    ...(failure.sqlOffset !== undefined && { sqlOffset: failure.sqlOffset }),
    ...(failure.statementIndex !== undefined && { statementIndex: failure.statementIndex }),
    ...(failure.rowIndex !== undefined && { rowIndex: failure.rowIndex }),
    ...(failure.leaderId !== 0 && { leaderId: failure.leaderId }),
    ...(failure.leaderAddresses.length > 0 && { leaderAddresses: failure.leaderAddresses }),
  }
  const known = isErrorCode(failure.code)
  return new QuorumliteError(
    known ? failure.code : 'INTERNAL',
    known ? failure.message : `${failure.code}: ${failure.message}`,
    { hint: failure.hint, retryable: failure.retryable, details },
  )
}
