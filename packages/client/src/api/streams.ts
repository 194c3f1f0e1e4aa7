import { type ErrorDetails, type LogPosition, QuorumliteError } from '@quorumlite/wire'
import type { ColumnTypes } from './result.ts'
import type { Row } from './result.ts'

/** What a stream of rows reports with its first rows. */
export interface StreamHead {
  /** In the order of the statement, including duplicates. */
  readonly columns: readonly string[]
  /** With the option `columnTypes`. */
  readonly columnTypes?: ColumnTypes
  /** All rows reflect exactly the commits up to this log position. */
  readonly position: LogPosition
  /** The node that answers. */
  readonly nodeId: number
}

/**
 * The rows of a query, of one snapshot, in bounded memory on both sides. The query is sent when the
 * first rows or the head are requested. The node stops reading when the caller does, and ends a
 * snapshot that is open for a minute (SNAPSHOT_TOO_OLD).
 *
 * A stream can be read once, either row by row or in batches. Leaving the loop cancels the query on
 * the node.
 *
 * @throws StreamError while it is read
 * @example
 * for await (const row of db.stream('select * from event order by id')) {
 *   if (!(await send(row))) break
 * }
 */
export interface RowStream<T = Row> extends AsyncIterable<T, undefined>, AsyncDisposable {
  /** Waits for the first rows, without consuming them. */
  head(): Promise<StreamHead>
  /** Rows in arrays of up to about a thousand, as they are received. It takes less time than row by row. No array is empty. */
  batches(): AsyncIterable<T[], undefined>
  /** Cancels the query, also on the node. Idempotent. */
  close(): Promise<void>
}

/** What an export reports with its first bytes. */
export interface ExportHead {
  readonly bytesTotal: number
  /** The file has exactly the commits up to this log position. */
  readonly position: LogPosition
  /** The node that answers. */
  readonly nodeId: number
}

/**
 * A snapshot of a database as the bytes of an SQLite file, in consecutive chunks. Writers are not
 * blocked. The file is complete only if the loop ends without an error.
 *
 * @throws StreamError while it is read
 * @example
 * const file = await open('backup.db', 'wx')
 * for await (const chunk of db.export()) await file.writeFile(chunk)
 */
export interface ExportStream extends AsyncIterable<Uint8Array, undefined>, AsyncDisposable {
  /** Waits for the first bytes, without consuming them. */
  head(): Promise<ExportHead>
  /** Cancels the export, also on the node. Idempotent. */
  close(): Promise<void>
}

export interface StreamErrorDetails extends ErrorDetails {
  /** Rows of a query, or bytes of an export, that the caller has received before. */
  readonly delivered: number
}

/**
 * A stream ended early. `code` is the code of its cause: UNAVAILABLE if the node was lost, TIMEOUT,
 * ABORTED, SNAPSHOT_TOO_OLD, SQL_ERROR and others. The driver does not restart a stream that has
 * delivered anything, so `retryable` is false unless `delivered` is 0.
 *
 * @example
 * try {
 *   for await (const row of db.stream('select * from event')) await send(row)
 * } catch (error) {
 *   if (error instanceof StreamError) console.error(`failed after ${error.delivered} rows`, error.cause)
 *   throw error
 * }
 */
export class StreamError extends QuorumliteError {
  override readonly name: string = 'StreamError'
  declare readonly details: StreamErrorDetails

  constructor(cause: QuorumliteError, delivered: number, unit: 'rows' | 'bytes') {
    const { code, message, hint, details, retryable } = cause
    const isPartial = delivered > 0
    super(code, isPartial ? `${message} (after ${delivered} ${unit} were delivered)` : message, {
      cause,
      retryable: retryable && !isPartial,
      hint: isPartial
        ? `${hint} Start again only if you can process the same ${unit} twice.`
        : hint,
      details: { ...details, delivered } as ErrorDetails,
    })
  }

  get delivered(): number {
    return this.details.delivered
  }
}
