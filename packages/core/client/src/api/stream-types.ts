import { type ErrorDetails, type LogPosition, QuorumliteError } from '@quorumlite/wire'
import type { ColumnTypes } from './result.ts'
import type { Row } from './result.ts'

/** What a stream of rows reports with its first rows. */
export interface StreamHead {
  /** The column names in the order of the statement, including duplicates. */
  readonly columns: readonly string[]
  /** The declared types of the columns. Present only with the option `columnTypes`. */
  readonly columnTypes?: ColumnTypes
  /** All rows reflect exactly the commits up to this log position. */
  readonly position: LogPosition
  /** The node that answers. */
  readonly nodeId: number
}

/**
 * The rows of a query, read from one snapshot with bounded memory in client and node. The query is
 * sent when the first rows or the head are requested. The node pauses when the caller stops
 * reading, and ends a snapshot that has been open for a minute (SNAPSHOT_TOO_OLD).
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
  /**
   * Returns the columns and the log position. It waits for the first rows, but does not consume
   * them.
   *
   * @throws StreamError
   * @example
   * await using stream = db.stream('select * from event')
   * const { columns } = await stream.head()
   */
  head(): Promise<StreamHead>
  /**
   * Yields the rows in non-empty arrays of up to about a thousand, as they arrive. This is faster
   * than reading row by row.
   *
   * @throws QuorumliteError INVALID_ARGUMENT if the stream was read before; StreamError while it is
   * read
   * @example
   * for await (const rows of db.stream('select * from event').batches()) await send(rows)
   */
  batches(): AsyncIterable<T[], undefined>
  /**
   * Cancels the query, also on the node. Closing again has no further effect.
   *
   * @example
   * const stream = db.stream('select * from event')
   * const { columns } = await stream.head()
   * await stream.close()
   */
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
 * await fs.promises.writeFile('backup.db', db.export(), { flag: 'wx' })
 */
export interface ExportStream extends AsyncIterable<Uint8Array, undefined>, AsyncDisposable {
  /**
   * Returns the size and the log position of the file. It waits for the first bytes, but does not
   * consume them.
   *
   * @throws StreamError
   * @example
   * await using stream = db.export()
   * const { bytesTotal } = await stream.head()
   */
  head(): Promise<ExportHead>
  /**
   * Cancels the export, also on the node. Closing again has no further effect.
   *
   * @example
   * const stream = db.export()
   * if ((await stream.head()).bytesTotal > 2 ** 30) await stream.close()
   */
  close(): Promise<void>
}

export interface StreamErrorDetails extends ErrorDetails {
  /** How many rows of a query, or bytes of an export, the caller received before the error. */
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
 *   if (error instanceof StreamError) console.error(`failed after ${error.delivered} rows`)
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
