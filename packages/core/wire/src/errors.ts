// QuorumliteError, the class of all errors that quorumlite throws and sends to peers. Its codes
// are in error-codes.ts.

import { ERROR_CODES, type ErrorCode } from './error-codes.ts'

/** Machine-readable details of an error. */
export interface ErrorDetails {
  /** SQLite's extended result code. */
  readonly sqliteCode?: number
  /** Byte offset of the error in the statement's UTF-8 text. */
  readonly sqlOffset?: number
  /** Zero-based index of the failed statement in its batch. */
  readonly statementIndex?: number
  /** For `executeMany`, the zero-based index of the failed row. */
  readonly rowIndex?: number
  /**
   * For `executeMany` with `commit: 'chunk'`, the number of rows that earlier chunks have committed,
   * if any. The error's outcome is that of the next chunk alone.
   */
  readonly committedRows?: number
  /**
   * The table and columns of the violated constraint, taken from SQLite's error message. Set for
   * CONSTRAINT_UNIQUE, _PRIMARYKEY, _NOTNULL and _DATATYPE. SQLite does not report them for foreign
   * key violations.
   */
  readonly table?: string
  readonly columns?: readonly string[]
  /** The name or expression of a CHECK constraint, or the name of a unique index on expressions. */
  readonly constraint?: string
  /** For NOT_LEADER, the leader's node ID, if known. */
  readonly leaderId?: number
  readonly leaderAddresses?: readonly string[]
  /** For OUTCOME_UNKNOWN, identifies the write so that you can look up its outcome later. */
  readonly session?: number
  readonly sequenceNumber?: number
  /**
   * In a fleet, the cluster that the write was sent to (for OUTCOME_UNKNOWN), or the cluster to
   * send the request to instead (for DATABASE_MOVED).
   */
  readonly cluster?: string
  /**
   * For REMOVED, true if the node was removed because it was unreachable for too long. It rejoins
   * automatically the next time it starts.
   */
  readonly mayRejoin?: boolean
  /** @internal The transactions of a shared commit that have a conflict, by their indexes. */
  readonly conflicts?: readonly number[]
}

export interface QuorumliteErrorOptions {
  readonly cause?: unknown
  /** Overrides the error code's default hint. */
  readonly hint?: string
  /** Overrides the error code's default `retryable` value. */
  readonly retryable?: boolean
  readonly details?: ErrorDetails
}

/**
 * Thrown when an operation fails or is rejected. `code` identifies the error (see
 * docs/reference/errors.md), `retryable` indicates whether the same call might succeed later, and
 * `hint` suggests how to fix the problem. Bugs in quorumlite throw an AssertionError instead.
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
  /** The statement that failed, truncated to 10,000 characters. */
  declare readonly sql?: string
  /** The failed statement's parameters, if the client's `paramsInErrors` option is enabled. */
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
 * An error's `sql` is truncated to this length, because errors are logged and a script can be
 * several megabytes long.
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
    `${what} has format ${found}; this release supports format ${known}`,
    Number(found) > Number(known) ? { hint: NEWER_FORMAT_HINT } : {},
  )
}

export const NEWER_FORMAT_HINT =
  'The data is not corrupt, but was written by a newer version of quorumlite. Run that version, or a later one.'

/** Creates the error for received bytes that are invalid. */
export function malformed(message: string, cause?: unknown): QuorumliteError {
  return new QuorumliteError('MALFORMED', message, cause === undefined ? {} : { cause })
}

/** Creates the error for an aborted call, with the signal's reason as its cause. */
export function abortedBy(signal: AbortSignal): QuorumliteError {
  return new QuorumliteError('ABORTED', 'the operation was aborted', {
    cause: signal.reason,
  })
}

/** @throws QuorumliteError ABORTED if the signal has aborted */
export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw abortedBy(signal)
}
