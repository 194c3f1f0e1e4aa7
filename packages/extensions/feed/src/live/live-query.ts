import { isUint8Array } from 'node:util/types'
import type {
  AttachOptions,
  Database,
  ReadFrom,
  Row,
  RowOptions,
  Rows,
  StatementInput,
} from '@quorumlite/client'
import { toRow, toRows } from '@quorumlite/client/internal'
import { onAbort } from '@quorumlite/runtime'
import { OneTimeStream, QuorumliteError, type SqlParameters, type SqlValue } from '@quorumlite/wire'
import { defineQuery, type QueryDefinition } from './query-definition.ts'
import { joinQuery, type QueryReader, type ValueRows } from './shared-query.ts'

export interface LiveQueryOptions extends RowOptions, AttachOptions {
  /** The node that runs the query. Default: as for {@link Database.query}. */
  readonly readFrom?: ReadFrom
  /** The time limit of each run, in milliseconds. Default: the client's. */
  readonly timeoutMs?: number
  /** The most bytes of rows in one result. Default: as in the options of `connect`. */
  readonly rowsBytesMax?: number
  /**
   * Ends the query with STALE if the cluster could not confirm its last result for this many
   * milliseconds. At least 3,000. Default: no limit, so the query waits through any outage.
   */
  readonly maxStalenessMs?: number
  /** Ends the query with ABORTED. */
  readonly signal?: AbortSignal
}

/**
 * The endless series of results of a live query. It can be iterated once; leaving the loop ends the
 * query.
 */
export interface LiveQuery<T = Row> extends AsyncIterable<Rows<T>, undefined>, AsyncDisposable {
  /**
   * Ends the query. A loop that waits for a result ends without an error. Closing again has no
   * further effect.
   *
   * @example
   * const results = liveQuery(db, 'select * from job')
   * process.once('SIGTERM', () => void results.close())
   * for await (const jobs of results) console.log(jobs)
   */
  close(): Promise<void>
}

/** With `values: true`, each row is an array in the order of the columns. */
export function liveQuery(
  db: Database,
  statement: StatementInput,
  params: SqlParameters | undefined,
  options: LiveQueryOptions & { readonly values: true },
): LiveQuery<SqlValue[]>
/**
 * Yields the rows of a query, and again whenever a commit of any process has changed them.
 *
 * Each result is complete, and was read linearizably. A loop that is slow gets the latest result,
 * and skips those before it. The query runs again only after a commit that may have written one of
 * its tables, and equal queries of a client share their runs. After its first result it outlasts
 * failovers and outages.
 *
 * @throws QuorumliteError at once for invalid arguments. In the loop: the errors of
 * {@link Database.query}, such as STATEMENT_REFUSED for a write; later SQL_ERROR if a table was
 * dropped, DATABASE_NOT_FOUND, PERMISSION_DENIED, TIMEOUT if the query has become too slow, CLOSED
 * @example
 * for await (const jobs of liveQuery(db, 'select * from job where state = ?', ['new'])) {
 *   console.log(jobs)
 * }
 */
export function liveQuery<T = Row>(
  db: Database,
  statement: StatementInput,
  params?: SqlParameters,
  options?: LiveQueryOptions,
): LiveQuery<T>
export function liveQuery(
  db: Database,
  statement: StatementInput,
  params?: SqlParameters,
  options: LiveQueryOptions = {},
): LiveQuery<unknown> {
  const definition = defineQuery(db, statement, params, options)
  const { values = false, signal } = options
  return new LiveResults(definition, signal, (rows) => copyRows(rows, values))
}

/**
 * Like `liveQuery`, but yields what `convert` returns. The HTTP gateway uses it. All readers that
 * share a run get the same `rows` object, so they can share its conversion, and must not change it.
 */
export function convertedLiveQuery<T>(
  db: Database,
  statement: StatementInput,
  params: SqlParameters | undefined,
  options: LiveQueryOptions,
  convert: (rows: Rows<SqlValue[]>) => T,
): AsyncIterable<T, undefined> {
  return new LiveResults(defineQuery(db, statement, params, options), options.signal, convert)
}

const DONE = { done: true, value: undefined } as const
const ignore = (): void => undefined

/**
 * The iterable that `liveQuery` returns. It is no async generator, because the `return` of a
 * generator would wait for the next result.
 */
class LiveResults<T> extends OneTimeStream<T> {
  readonly #definition: QueryDefinition
  readonly #convert: (rows: ValueRows) => T
  readonly #signal: AbortSignal | undefined
  #reader: QueryReader | undefined
  #signalListener: Disposable | undefined
  #isClosed = false
  /**
   * The latest call of `next`, after which the following call runs. This promise resolves without
   * the rows, so that it does not keep them in memory.
   */
  #lastCall: Promise<void> = Promise.resolve()

  constructor(
    definition: QueryDefinition,
    signal: AbortSignal | undefined,
    convert: (rows: ValueRows) => T,
  ) {
    super()
    this.#definition = definition
    this.#convert = convert
    this.#signal = signal
  }

  protected read(): AsyncIterator<T, undefined> {
    return {
      next: () => {
        const call = this.#lastCall.then(() => this.#next())
        this.#lastCall = call.then(ignore, ignore)
        return call
      },
      return: () => this.close().then(() => DONE),
    }
  }

  close(): Promise<void> {
    this.#isClosed = true
    this.#leave()
    return Promise.resolve()
  }

  async #next(): Promise<IteratorResult<T, undefined>> {
    if (this.#isClosed) return DONE
    try {
      const rows = this.#signal?.aborted ? undefined : await this.#join().next()
      if (this.#isClosed) return DONE
      if (rows) return { done: false, value: this.#convert(rows) }
      const cause: unknown = this.#signal?.reason
      throw new QuorumliteError('ABORTED', 'the live query was aborted', { cause })
    } catch (error) {
      void this.close()
      throw error
    }
  }

  #join(): QueryReader {
    this.#signalListener ??= onAbort(this.#signal, this.#leave)
    return (this.#reader ??= joinQuery(this.#definition))
  }

  readonly #leave = (): void => {
    this.#signalListener?.[Symbol.dispose]()
    this.#reader?.leave()
  }
}

/** Copies a shared result for one caller, which may then change it, for example by sorting. */
function copyRows(rows: ValueRows, asValues: boolean): Rows<unknown> {
  const { position, nodeId } = rows
  const columns = [...rows.columns]
  const copies = rows.map((row) => {
    const values = row.map((it) => (isUint8Array(it) ? new Uint8Array(it) : it))
    return asValues ? values : toRow(columns, values)
  })
  const columnTypes = rows.columnTypes?.map((type) => type ?? '')
  return toRows(copies, { columns, columnTypes, position, nodeId })
}
