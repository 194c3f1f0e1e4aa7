// Classifies errors from the SQLite engine and the page store, and converts them to client errors
// with codes and hints. Constraint violation messages must be identical across releases: see
// `digestOf` in wire/src/codecs/statement-log.ts.

import { DESCRIPTOR_HINT, isDescriptorShortage } from '@quorumlite/runtime'
import { ClosedError, PageStoreError, ParameterError, SqliteError } from '@quorumlite/sqlite'
import {
  QuorumliteError,
  ROW_BYTES_MAX,
  constraintCode,
  errorToFailure,
  type ErrorCode,
  type Failure,
  describeLimit,
  limitExceeded,
  postgresHint,
  sizeOf,
  withoutRestriction,
} from '@quorumlite/wire'
import { denialHint, READ_ONLY_HINT, refusalHint } from './refusal-hints.ts'

/** What is known about a statement that failed. */
export interface FailureSource {
  readonly sql?: string | undefined
  /** The index of the statement in its batch. */
  readonly statementIndex?: number
  /** True for queries and read-only transactions. */
  readonly readOnly?: boolean
  /** Explains SQLITE_FULL and SQLITE_NOMEM, each of which has several causes. */
  readonly capacity?: CapacityErrors
}

export interface CapacityErrors {
  /** Returns the error that names the size limit behind SQLITE_FULL. */
  fullError(limit: SqliteError['sizeLimit']): QuorumliteError
  /**
   * Returns the error for SQLITE_NOMEM if the node is low on memory. Returns undefined otherwise,
   * because the statement itself then asked for too much.
   */
  noMemoryError(): QuorumliteError | undefined
}

/** A statement with several rows of parameters failed for one of them. */
export class RowError extends Error {
  readonly rowIndex: number

  constructor(rowIndex: number, cause: unknown) {
    super(`row ${rowIndex} failed`, { cause })
    this.rowIndex = rowIndex
  }
}

const SQLITE_ABORT_ROLLBACK = 516
const SQLITE_ERROR_SNAPSHOT = 769
const SQLITE_IOERR_DATA = 8202
const SQLITE_PROTOCOL = 15
const SQLITE_NOMEM = 7
const SQLITE_READONLY = 8
const SQLITE_INTERRUPT = 9
const SQLITE_IOERR = 10
const SQLITE_FULL = 13
const SQLITE_TOOBIG = 18
const SQLITE_CONSTRAINT = 19
const ROWIDS_HINT =
  'The table has reached the maximum rowid, which AUTOINCREMENT cannot exceed. Renumber its rows, and lower its value in sqlite_sequence.'
const TEMPORARY_SIZE_HINT =
  'Store fewer rows in temporary tables, or use an ordinary table. SQLite also reports this error if an AUTOINCREMENT column has reached the maximum rowid.'
const NO_TABLE_HINT =
  'Check the name, and make sure that your migrations have run. Temporary tables and views are dropped at the end of the script, batch, transaction or migration that created them.'
/** The errors of column types end with a hint: QL_HINT in wasm/src/sql/column-types.h. */
const TYPE_ERROR = /^(.*)\. Hint: (.*)$/s
const SCHEMA_WRITE = 'table sqlite_master may not be modified'
const SCHEMA_WRITE_HINT =
  'quorumlite does not allow direct writes to the schema table, even with PRAGMA writable_schema. Use ALTER TABLE instead. To restore a dump that contains virtual tables, use `quorumlite load`.'
/** The start of the error after `Connection.refuseForeignKeyActions`. */
const REFUSED_ACTION = 'foreign key action on table '
const REFUSED_ACTION_HINT =
  'To run the action, send PRAGMA foreign_keys = ON first. To skip it, send PRAGMA foreign_keys = OFF in the same request or on the same stream as the statement, for example with client.migrate(), or db.Conn() in Go.'
/** QL_DENIED in wasm/src/sql/grants.h. */
const DENIED = 'permission denied '
const QUERY_MEMORY_HINT = `Sort or group fewer rows, add an index, run fewer large queries at a time, or give queries more memory (${describeLimit('readerMemoryBytesMax')}).`
const WRITE_MEMORY_HINT = `Process fewer or smaller values in one statement, or give writes more memory (${describeLimit('memoryBytesMax')}, and ${describeLimit('readerMemoryBytesMax')} for a long write).`
const ROW_SIZE_HINT = `The maximum row size is ${ROW_BYTES_MAX} bytes (${describeLimit('rowBytesMax')}).`
export const UNSAFE_FUNCTION: RegExp = /unsafe use of \S+\(\)/
const UNSAFE_FUNCTION_HINT =
  'This function cannot be used in a schema. Call it from the statements that read or write the table instead. If your `functions` module overrides a built-in function with this name, remove that export. See docs/guides/functions.md.'
const FAILED_FUNCTION = /^function \S+\(\) /
const FAILED_FUNCTION_HINT =
  'This is a user-defined function. Check its implementation in the module specified by the `functions` option.'
const UNKNOWN_FUNCTION_HINT =
  'Check the function name, or define the function on every node with the `functions` option. See docs/guides/functions.md.'
const DAMAGED_MESSAGE = "a page on this node's disk is corrupt or cannot be read"
const DAMAGED_HINT =
  'The node repairs the page automatically with a copy from a peer. If no peer has a copy, restore the database from a backup.'
const REJOIN_HINT =
  "Pages were lost or corrupted in this node's memory or on its disk. Move its data directory aside, and have the node rejoin the cluster."

/**
 * Converts an error that a statement can cause to a failure for the client. Any other error is
 * thrown again, and fails the node.
 */
export function toStatementFailure(error: unknown, source: FailureSource): Failure {
  if (error instanceof RowError) {
    return { ...toStatementFailure(error.cause, source), rowIndex: error.rowIndex }
  }
  const known = toQuorumliteError(error, source)
  return errorToFailure(withIndex(known, source.statementIndex))
}

/** Converts an error of a read in the host thread. Throws errors that no statement can cause. */
export function readError(error: unknown, sql?: string): QuorumliteError {
  const known = toQuorumliteError(error, { sql, readOnly: true })
  return sql === undefined ? known : known.copy().setStatement(sql)
}

/** Builds a failure that no statement caused. */
export function failure(code: ErrorCode, message: string): Failure {
  return errorToFailure(new QuorumliteError(code, message))
}

/** Converts an unexpected error to the failure with which the SQL worker stops. */
export function toNodeFailure(error: unknown): Failure {
  if (error instanceof QuorumliteError) return errorToFailure(error)
  const cause = error instanceof Error ? error : new Error(String(error))
  const message = `the SQL worker failed: ${cause.name}: ${cause.message}`
  const hint = isDescriptorShortage(cause) && { hint: DESCRIPTOR_HINT }
  return errorToFailure(new QuorumliteError('NODE_FAILED', message, { cause, ...hint }))
}

/** Builds the error for a database whose contents have diverged from the Raft log. */
export function diverged(database: number, why: string): QuorumliteError {
  return new QuorumliteError(
    'DIVERGED',
    `database ${database} has diverged from the Raft log: ${why}`,
    {
      hint: REJOIN_HINT,
    },
  )
}

/**
 * Whether the error means that pages differ from what the log says or from their checksums, or
 * cannot be read from disk.
 */
export function isCorruption(error: unknown): error is Error {
  if (error instanceof QuorumliteError) return error.code === 'DIVERGED'
  return error instanceof PageStoreError && CORRUPTION_CODES.has(error.code)
}

export function toCorruptionFailure(error: Error): Failure {
  return errorToFailure(new QuorumliteError('DIVERGED', error.message, { cause: error }))
}

const CORRUPTION_CODES: ReadonlySet<string> = new Set([
  'DIVERGED',
  'BASE_MISMATCH',
  'PAGE_DAMAGED',
  'UNREADABLE',
])

/** Whether the error means that the WebAssembly module has trapped. */
export function isTrap(error: unknown): error is ClosedError & { reason: 'failed' } {
  return error instanceof ClosedError && error.reason === 'failed'
}

/**
 * Whether SQLite has found an error by itself, and was not interrupted. The connection is then
 * still open, and another attempt is cheap.
 */
export function isOrdinarySqlError(error: unknown): error is SqliteError {
  return error instanceof SqliteError && error.interruptedBy === undefined && !isUnreadable(error)
}

/**
 * Whether the request has used up its time, was cancelled, or has crashed SQLite. Such a request
 * must not run again.
 */
export function wasStopped({ code }: Failure): boolean {
  return code === 'INTERRUPTED' || code === 'CANCELLED' || code === 'ENGINE_FAILED'
}

/**
 * Whether the changes of a private connection have outgrown its page cache. SQLite then spills pages to
 * the WAL, which only the holder of the write lock may write. Such a connection does no other I/O. If
 * its version is outdated, SQLite may fail earlier, with SQLITE_PROTOCOL, as it restarts the WAL.
 */
export function isCacheSpill({ code, sqliteCode }: Failure): boolean {
  const primaryCode = sqliteCode & 0xff
  return code === 'SQL_ERROR' && (primaryCode === SQLITE_IOERR || primaryCode === SQLITE_PROTOCOL)
}

/** Builds the error for a request that was cancelled through `ThreadSignals`. */
export function cancelled(): QuorumliteError {
  return new QuorumliteError('CANCELLED', 'the statement was canceled')
}

/** Builds the error for a statement that has ended the transaction that it was run in. */
export function endedTransaction(): QuorumliteError {
  const message = 'the statement ended its enclosing transaction'
  return new QuorumliteError('STATEMENT_REFUSED', message)
}

/** Whether the page store has run out of memory. The failed call has changed nothing. */
export function isOutOfMemory(error: unknown): error is PageStoreError {
  return error instanceof PageStoreError && error.code === 'NO_MEMORY'
}

/** Whether a statement, or opening its connection, has failed for lack of memory. */
export function lacksMemory(error: unknown): boolean {
  if (error instanceof SqliteError) return error.primaryCode === SQLITE_NOMEM
  return error instanceof QuorumliteError && error.code === 'MEMORY_LOW'
}

/**
 * Whether the error means that a page is not in memory, and that this thread could not read it from
 * disk.
 */
export function isUnreadable(error: unknown): error is Error {
  if (error instanceof SqliteError) return error.code === SQLITE_IOERR_DATA
  return error instanceof PageStoreError && error.code === 'UNREADABLE'
}

/**
 * Opens a connection by calling `connect`, and converts its errors for the client.
 * @throws QuorumliteError MEMORY_LOW, STORAGE_DAMAGED; nothing is left open
 */
export function connectOrRefuse<T>(connect: () => T): T {
  try {
    return connect()
  } catch (error) {
    if (isUnreadable(error)) throw readError(error)
    if (!isOutOfMemory(error)) throw error
    const message = 'could not open a database connection: out of memory'
    throw limitExceeded('MEMORY_LOW', 'memoryBytesMax', message, { cause: error })
  }
}

/** Builds the error for a request that needs a file or a thread while no descriptor is free. */
export function outOfDescriptors(message: string, cause: unknown): QuorumliteError {
  return new QuorumliteError('UNAVAILABLE', message, { cause, hint: DESCRIPTOR_HINT })
}

export function writesRefused(): QuorumliteError {
  const message = 'cannot execute a write statement in a read-only query'
  return new QuorumliteError('STATEMENT_REFUSED', message, { hint: READ_ONLY_HINT })
}

function toQuorumliteError(error: unknown, source: FailureSource): QuorumliteError {
  if (error instanceof QuorumliteError) return error
  if (error instanceof ParameterError) {
    return new QuorumliteError(error.code, error.message, { cause: error })
  }
  if (isUnreadable(error)) {
    if (isDescriptorShortage(error)) return outOfDescriptors(error.message, error)
    return new QuorumliteError('STORAGE_DAMAGED', DAMAGED_MESSAGE, {
      cause: error,
      hint: DAMAGED_HINT,
    })
  }
  if (error instanceof SqliteError) return fromSqlite(error, source)
  if (isTrap(error)) {
    const message = `SQLite crashed while executing the request: ${String(error.cause)}`
    return new QuorumliteError('ENGINE_FAILED', message, { cause: error })
  }
  if (!(error instanceof ClosedError)) throw error
  if (source.readOnly && error.reason !== 'disposed') {
    // The snapshot of the read was closed: for example, its database was replaced.
    return new QuorumliteError('SNAPSHOT_TOO_OLD', error.message, { cause: error })
  }
  if (error.reason !== 'abandoned') throw error
  return new QuorumliteError('TRANSACTION_LOST', error.message, { cause: error })
}

function fromSqlite(error: SqliteError, source: FailureSource): QuorumliteError {
  const details = {
    sqliteCode: error.code,
    ...(error.offset !== undefined &&
      source.sql !== undefined && {
        sqlOffset: Buffer.byteLength(withoutRestriction(source.sql.slice(0, error.offset))),
      }),
  }
  const because = (why: QuorumliteError | undefined): QuorumliteError | undefined =>
    why &&
    new QuorumliteError(why.code, why.message, {
      cause: error,
      details,
      hint: why.hint,
      retryable: why.retryable,
    })
  const refuse = (code: ErrorCode, hint?: string): QuorumliteError =>
    new QuorumliteError(code, error.message, { cause: error, details, ...(hint && { hint }) })

  if (error.interruptedBy === 'flag') return cancelled()
  if (error.primaryCode !== SQLITE_CONSTRAINT && error.message.startsWith(DENIED))
    return refuse(
      'PERMISSION_DENIED',
      denialHint(error.message, withoutRestriction(source.sql ?? '')),
    )
  if (error.deniedReason !== undefined) {
    return refuse('STATEMENT_REFUSED', refusalHint(error.deniedReason))
  }
  const isWrongType = constraintCode(error.code, error.message) === 'CONSTRAINT_DATATYPE'
  const [, problem, advice] = TYPE_ERROR.exec(error.message) ?? []
  if (advice && (isWrongType || error.primaryCode !== SQLITE_CONSTRAINT)) {
    const hint = `${advice}. See docs/reference/column-types.md.`
    const code = isWrongType ? 'CONSTRAINT_DATATYPE' : 'SQL_ERROR'
    return new QuorumliteError(code, `${problem}. ${advice}`, { cause: error, details, hint })
  }
  if (error.primaryCode === SQLITE_CONSTRAINT && error.message.startsWith(REFUSED_ACTION)) {
    const child = error.message.slice(REFUSED_ACTION.length)
    const message = `the statement would modify rows in table ${child} through a foreign key action: an earlier request turned foreign keys off, but only for itself`
    return new QuorumliteError('STATEMENT_REFUSED', message, { hint: REFUSED_ACTION_HINT })
  }
  if (source.readOnly) {
    // A reader thread gets these codes when its snapshot was evicted or its database dropped.
    if (error.code === SQLITE_ERROR_SNAPSHOT || error.code === SQLITE_ABORT_ROLLBACK) {
      return refuse('SNAPSHOT_TOO_OLD')
    }
    // SQLITE_PROTOCOL means that readers in other threads have pinned too many versions.
    if (error.code === SQLITE_PROTOCOL) return refuse('TOO_MANY_REQUESTS')
  }
  switch (error.primaryCode) {
    case SQLITE_READONLY:
      return source.readOnly ? refuse('STATEMENT_REFUSED', READ_ONLY_HINT) : refuse('SQL_ERROR')
    case SQLITE_INTERRUPT:
      return refuse('INTERRUPTED')
    case SQLITE_TOOBIG:
      return refuse('SQL_ERROR', ROW_SIZE_HINT)
    case SQLITE_CONSTRAINT:
      return refuse(constraintCode(error.code, error.message))
    case SQLITE_FULL:
      if (error.sizeLimit)
        return because(source.capacity?.fullError(error.sizeLimit)) ?? refuse('DATABASE_FULL')
      if (error.temporaryPagesMax) {
        const message = `temporary tables would exceed ${sizeOf(error.temporaryPagesMax)}`
        const options = { cause: error, details, hint: TEMPORARY_SIZE_HINT }
        return limitExceeded('TRANSACTION_TOO_LARGE', 'temporaryBytesMax', message, options)
      }
      return new QuorumliteError(
        'SQL_ERROR',
        'cannot insert a row: the table has run out of rowids',
        {
          cause: error,
          details,
          hint: ROWIDS_HINT,
        },
      )
    case SQLITE_NOMEM:
      if (source.readOnly) return refuse('SQL_ERROR', QUERY_MEMORY_HINT)
      return because(source.capacity?.noMemoryError()) ?? refuse('SQL_ERROR', WRITE_MEMORY_HINT)
    default: {
      const equivalent = postgresHint(error.message, source.sql, error.offset)
      if (equivalent) {
        // The message has it too, because ORMs and HTTP clients often show nothing else.
        const hint = `${equivalent}. See docs/reference/sql.md.`
        const message = `${error.message}. ${equivalent}`
        return new QuorumliteError('SQL_ERROR', message, { cause: error, details, hint })
      }
      if (error.message === SCHEMA_WRITE) return refuse('STATEMENT_REFUSED', SCHEMA_WRITE_HINT)
      if (FAILED_FUNCTION.test(error.message)) return refuse('SQL_ERROR', FAILED_FUNCTION_HINT)
      if (error.message.startsWith('no such function'))
        return refuse('SQL_ERROR', UNKNOWN_FUNCTION_HINT)
      if (UNSAFE_FUNCTION.test(error.message))
        return refuse('STATEMENT_REFUSED', UNSAFE_FUNCTION_HINT)
      if (/^no such (table|view)/.test(error.message)) return refuse('SQL_ERROR', NO_TABLE_HINT)
      return refuse('SQL_ERROR')
    }
  }
}

function withIndex(error: QuorumliteError, statementIndex: number | undefined): QuorumliteError {
  if (statementIndex === undefined) return error
  return new QuorumliteError(error.code, error.message, {
    cause: error.cause,
    hint: error.hint,
    retryable: error.retryable,
    details: { ...error.details, statementIndex },
  })
}
