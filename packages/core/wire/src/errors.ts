// QuorumliteError, the class of all errors that quorumlite throws and sends to peers. Its codes
// are in error-codes.ts.

import { ERROR_CODES, type ErrorCode } from './error-codes.ts'

/** Machine-readable details of an error. */
export interface ErrorDetails {
  /** SQLite's extended result code. */
  readonly sqliteCode?: number
  /** Byte offset of the error in the statement's UTF-8 text. */
  readonly sqlOffset?: number
  /** Index of the failed statement in its batch, from 0. */
  readonly statementIndex?: number
  /** `executeMany`: index of the failed row, from 0. */
  readonly rowIndex?: number
  /**
   * The table and the columns of a violated constraint, as SQLite's message names them. Set for
   * CONSTRAINT_UNIQUE, _PRIMARYKEY, _NOTNULL and _DATATYPE. SQLite names none for a foreign key.
   */
  readonly table?: string
  readonly columns?: readonly string[]
  /** The name or expression of a CHECK constraint, or the name of a unique index on expressions. */
  readonly constraint?: string
  /** NOT_LEADER: the leader, if it is known. */
  readonly leaderId?: number
  readonly leaderAddresses?: readonly string[]
  /** OUTCOME_UNKNOWN: identifies the write, to ask for its outcome later. */
  readonly session?: number
  readonly sequenceNumber?: number
  /** In a fleet: for OUTCOME_UNKNOWN the cluster of the write, for DATABASE_MOVED the one to ask. */
  readonly cluster?: string
  /** REMOVED: the node was away for too long. At its next start it joins again by itself. */
  readonly mayRejoin?: boolean
}

export interface QuorumliteErrorOptions {
  readonly cause?: unknown
  /** Replaces the default hint of the error code. */
  readonly hint?: string
  /** Replaces the default `retryable` of the error code. */
  readonly retryable?: boolean
  readonly details?: ErrorDetails
}

/**
 * The error of every refused or failed operation. `code` says what has happened (see
 * docs/reference/errors.md), `retryable` whether the same call may succeed later, and `hint` what a person
 * can do. Bugs in quorumlite throw AssertionErrors instead.
 *
 * @example
 * try {
 *   await db.execute('insert into account values (1)')
 * } catch (error) {
 *   if (!(error instanceof QuorumliteError) || error.code !== 'CONSTRAINT_UNIQUE') throw error
 *   console.error('duplicate values in', error.details.columns)
 * }
 */
export class QuorumliteError extends Error {
  override readonly name: string = 'QuorumliteError'
  readonly code: ErrorCode
  readonly retryable: boolean
  readonly hint: string
  readonly details: ErrorDetails
  /** The statement that failed, up to 10,000 characters. */
  declare readonly sql?: string
  /** The parameters of the failed statement, if the client has the option `paramsInErrors`. */
  declare readonly params?: object

  constructor(code: ErrorCode, message: string, options: QuorumliteErrorOptions = {}) {
    super(message, 'cause' in options ? { cause: options.cause } : undefined)
    this.code = code
    this.retryable = options.retryable ?? ERROR_CODES[code].retryable
    this.hint = options.hint ?? ERROR_CODES[code].hint
    this.details = options.details ?? NO_DETAILS
  }

  /**
   * Returns an equal error of the same class, with a new stack trace. It cannot copy `#private`
   * fields, so subclasses must not have any.
   *
   * @internal
   */
  copy(): this {
    const options = 'cause' in this ? { cause: this.cause } : undefined
    return Object.assign(
      Reflect.construct(Error, [this.message, options], this.constructor) as this,
      this,
    )
  }

  /**
   * Sets `sql` and `params`.
   *
   * @internal
   */
  setStatement(sql: string, params?: object): this {
    return Object.assign(this, { sql: sql.slice(0, SQL_CHARS_MAX) }, params && { params })
  }
}

/**
 * The `sql` of an error is cut to this length, because errors are logged and a script can have
 * megabytes.
 */
const SQL_CHARS_MAX = 10_000
const NO_DETAILS: ErrorDetails = Object.freeze({})

/** Creates the error for stored data in a format that this version cannot read. */
export function unknownFormat(
  what: string,
  found: number | string,
  known: number | string,
): QuorumliteError {
  return new QuorumliteError(
    'FORMAT_VERSION',
    `${what} has format ${found}; this version reads format ${known}`,
  )
}

/** Creates the error for received bytes that are invalid. */
export function malformed(message: string, cause?: unknown): QuorumliteError {
  return new QuorumliteError('MALFORMED', message, cause === undefined ? {} : { cause })
}

/** The error of a call whose signal has aborted. Its cause is the reason of the signal. */
export function abortedBy(signal: AbortSignal): QuorumliteError {
  return new QuorumliteError('ABORTED', 'the call was aborted by its signal', {
    cause: signal.reason,
  })
}

/** @throws QuorumliteError ABORTED if the signal has aborted */
export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw abortedBy(signal)
}
