import { freeBuffer } from '@quorumlite/runtime'
import { SqliteError, type CellParts, type Connection, type Statement } from '@quorumlite/sqlite'
import {
  type Failure,
  limitExceeded,
  rowChunkCount,
  rowsTooLarge,
  QuorumliteError,
  type Statement as StatementText,
  ROWS_CHUNK_BYTES,
  ROWS_CHUNK_BYTES_MAX,
  withoutIndexRows,
} from '@quorumlite/wire'
import { beginSnapshot } from './begin-snapshot.ts'
import type { ConnectionSource } from './connection-pool.ts'
import { describeStatement } from '../execution/describe-statement.ts'
import { areNamesShort, namesTooLong, transferable } from '../execution/result-encoding.ts'
import { failure, lacksMemory, toStatementFailure, writesRefused } from '../execution/errors.ts'
import { bindParameters, prepareOne } from '../execution/prepare-and-run.ts'
import type { RequestOwner, RowsReport, TransactionTime } from '../protocol/request-messages.ts'
import { answerFeedQuery, isFilteredFeedQuery } from './filtered-feed/answer-feed-query.ts'
import { dumpIndexes } from './index-dump.ts'
import { readerTimeLimit } from './read-time.ts'
import type { OpenSnapshot, ReadServices } from './snapshot-registry.ts'

/**
 * Runs queries, each on a snapshot of the committed version at its beginning. Most end within their
 * first time slice. The others continue in later slices, in turn, between the commands that arrive.
 */
export class QueryRunner {
  readonly #services: ReadServices
  readonly #running = new Map<number, RunningQuery>()
  /** Queries that have credit and wait for a time slice. */
  #ready: RunningQuery[] = []
  #isScheduled = false

  constructor(services: ReadServices) {
    this.#services = services
  }

  /**
   * Starts a query. `credit` is the number of chunks of rows that may be sent before `grantCredit`.
   */
  start(
    requestId: number,
    owner: RequestOwner,
    pool: ConnectionSource,
    text: StatementText,
    credit: number = Infinity,
    time?: TransactionTime,
  ): void {
    let connection: Connection | undefined
    try {
      this.#limitTime(time)
      this.#services.running.begin(requestId, owner.database, owner)
      const fresh = INTEGRITY_CHECK.test(text.sql)
      const snapshot = beginSnapshot(this.#services.versions, pool, { fresh })
      const { index } = snapshot
      connection = snapshot.connection
      if (text.describe) {
        this.#describe(requestId, index, connection, text)
        return pool.release(connection)
      }
      // A restriction precedes the mark of a dump, so its principal may read the whole database.
      const dump = withoutIndexRows(text.sql)
      const first = dump === undefined ? answerFeedQuery(connection, text) : { ...text, sql: dump }
      const statement = prepareQuery(connection, first)
      const rest = dump === undefined ? undefined : dumpIndexes(connection)
      if (isOfClient(owner)) statement.observeRun()
      const hasTypes = text.columnTypes === true
      const size = { bytes: 0, bytesMax: text.rowsBytesMax || Infinity }
      const stepped = { requestId, index, owner, connection, statement, rest, hasTypes, size }
      const { done, bytes } = this.#stepSlice(stepped)
      if (done) return pool.release(connection)
      credit -= rowChunkCount(bytes)
      this.#keepRunning({
        ...stepped,
        pool,
        credit,
        sliceBytes: bytes,
        sql: text.sql,
        time,
      })
    } catch (error) {
      this.#services.running.end()
      if (connection) pool.release(connection)
      this.#countFailure(owner, text, this.#refuse(requestId, error, text.sql))
    }
  }

  /**
   * Runs a query that ends within one slice and the engine's limits of time and memory. Otherwise
   * returns false, without any report. Only the SQL worker calls it, so no commit is published
   * meanwhile.
   */
  tryShort(
    requestId: number,
    pool: ConnectionSource,
    text: StatementText,
    owner: RequestOwner,
  ): boolean {
    if (isFilteredFeedQuery(text) || withoutIndexRows(text.sql) !== undefined) return false
    const { statements } = this.#services.running
    this.#services.running.beginShort(owner.database, owner)
    statements.beginAttempt()
    const isAnswered = this.#runShort(requestId, pool, text, owner)
    statements.endAttempt(isAnswered)
    return isAnswered
  }

  #runShort(
    requestId: number,
    pool: ConnectionSource,
    text: StatementText,
    owner: RequestOwner,
  ): boolean {
    const { sliceRowsMax } = this.#services.limits
    const { index } = this.#services.versions
    let connection: Connection | undefined
    try {
      connection = pool.acquire({ fresh: INTEGRITY_CHECK.test(text.sql) })
      if (text.describe) {
        this.#describe(requestId, index, connection, text)
        return true
      }
      const statement = prepareQuery(connection, text)
      if (isOfClient(owner)) statement.observeRun()
      const batch = stepChunk(statement, sliceRowsMax, ROWS_CHUNK_BYTES)
      if (!batch?.done) return false
      this.#reportRows(requestId, index, statement, batch, text.columnTypes === true)
      return true
    } catch (error) {
      if (error instanceof SqliteError && error.interruptedBy === 'time-limit') return false
      if (lacksMemory(error)) return false
      this.#countFailure(owner, text, this.#refuse(requestId, error, text.sql))
      return true
    } finally {
      if (connection) pool.release(connection)
    }
  }

  /** Allows a query to send `count` more chunks. */
  grantCredit(requestId: number, count: number): void {
    const query = this.#running.get(requestId)
    if (!query) return
    const wasBlocked = query.credit <= 0
    query.credit += count
    if (wasBlocked && query.credit > 0) this.#makeReady(query)
  }

  cancel(requestId: number): void {
    const query = this.#running.get(requestId)
    if (!query) return
    this.#end(query)
    query.pool.release(query.connection)
    this.#services.report({
      kind: 'refused',
      requestId,
      failure: failure('ABORTED', 'the query was canceled'),
    })
  }

  #keepRunning(query: Omit<RunningQuery, Exclude<keyof OpenSnapshot, 'time'>>): void {
    const running: RunningQuery = {
      ...query,
      openedAtMs: this.#services.scheduler.clock.nowMs(),
      ageLimit: 'snapshotAgeMaxMs',
      stores: query.pool.stores,
      evict: (why) => {
        this.#end(running)
        running.pool.discard(running.connection)
        this.#refuse(running.requestId, why, running.sql)
      },
    }
    this.#running.set(running.requestId, running)
    this.#services.snapshots.add(running)
    if (running.credit > 0) this.#makeReady(running)
  }

  #makeReady(query: RunningQuery): void {
    this.#ready.push(query)
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#services.scheduler.defer(() => this.#runNext())
  }

  #runNext(): void {
    this.#isScheduled = false
    const query = this.#ready.shift()
    if (query && this.#running.get(query.requestId) === query) this.#advance(query)
    const [next] = this.#ready
    if (next && !this.#isScheduled) {
      this.#isScheduled = true
      this.#services.scheduler.defer(() => this.#runNext())
    }
  }

  #limitTime(raised: TransactionTime | undefined): void {
    this.#services.setTimeLimit?.(readerTimeLimit(this.#services.limits, raised))
  }

  #advance(query: RunningQuery): void {
    try {
      this.#limitTime(query.time)
      const { done, bytes } = this.#stepSlice(query)
      query.credit -= rowChunkCount(bytes)
      query.sliceBytes = bytes
      if (!done) {
        if (query.credit > 0) this.#makeReady(query)
        return
      }
    } catch (error) {
      this.#services.running.end()
      this.#refuse(query.requestId, error, query.sql)
    }
    this.#end(query)
    query.pool.release(query.connection)
  }

  /** Reports the next rows, and returns their encoded size. */
  #stepSlice(query: SteppedQuery): { done: boolean; bytes: number } {
    const { requestId, index, owner, statement, rest, hasTypes, size } = query
    const { running, limits } = this.#services
    running.begin(requestId, owner.database, owner)
    const batch = stepChunk(statement, limits.sliceRowsMax, size.bytesMax - size.bytes)
    running.end()
    if (!batch) throw rowsTooLarge(size.bytesMax)
    const bytes = batch.parts.reduce((sum, part) => sum + part.length, 0)
    size.bytes += bytes
    if (isLarge(bytes) && !this.#running.has(requestId) && this.#holdsLargeRows(owner)) {
      batch.parts.forEach(freeBuffer)
      const message = "this client's other open queries are holding too many large rows in memory"
      throw limitExceeded('TOO_MANY_REQUESTS', 'unreadBytesPerStreamMax', message)
    }
    const continues = batch.done && rest !== undefined
    const rows = continues ? { ...batch, done: false } : batch
    this.#reportRows(requestId, index, statement, rows, hasTypes)
    if (continues) {
      const next = rest.next()
      query.statement = prepareQuery(query.connection, next.value)
      if (next.done) query.rest = undefined
    }
    return { done: rows.done, bytes }
  }

  /**
   * SQLite keeps the current row of each open query, and the memory of WebAssembly never shrinks.
   * So a client with several such rows cannot begin another large result. The driver retries it.
   */
  #holdsLargeRows({ stream }: RequestOwner): boolean {
    const sizes = [...this.#running.values()]
      .filter(({ owner, sliceBytes }) => owner.stream === stream && isLarge(sliceBytes))
      .map(({ sliceBytes }) => sliceBytes)
    const bytes = sizes.reduce((sum, size) => sum + size, 0)
    return (
      sizes.length >= LARGE_ROWS_MIN && bytes >= this.#services.limits.unreadBytesPerStreamMax / 2
    )
  }

  #describe(requestId: number, index: number, connection: Connection, text: StatementText): void {
    const cells = describeStatement(connection, text)
    this.#services.running.end()
    const columns = ['description']
    const report = { kind: 'rows', requestId, index, columns, rowCount: 1, last: true } as const
    const parts: Uint8Array[] = []
    for (let at = 0; at < cells.length; at += ROWS_CHUNK_BYTES_MAX)
      parts.push(new Uint8Array(cells.subarray(at, at + ROWS_CHUNK_BYTES_MAX)))
    this.#report({ ...report, cells: parts[0]! }, parts)
  }

  #reportRows(
    requestId: number,
    index: number,
    statement: Statement,
    { rowCount, parts, done: last }: CellParts,
    hasTypes: boolean,
  ): void {
    // The columns are read after stepping, because SQLite compiles the statement again if the
    // schema has changed. Drivers take the names from the first rows, and can have megabytes of them.
    const isFirst = !this.#running.has(requestId)
    const columns = isFirst ? statement.columns : []
    const columnTypes = hasTypes && (isFirst || last) ? statement.columnTypes : undefined
    if (!areNamesShort(columns, columnTypes)) throw namesTooLong()
    const cells = parts[0]!
    this.#report(
      { kind: 'rows', requestId, index, columns, columnTypes, rowCount, cells, last },
      parts,
    )
  }

  /**
   * A large row has several parts, each of which the replica frees when it has sent it. In the
   * replica's thread, dividing the row would delay the heartbeats of Raft.
   */
  #report(rows: RowsReport, parts: readonly Uint8Array[]): void {
    const report = parts.length > 1 ? { ...rows, moreCells: parts.slice(1) } : rows
    this.#services.report(report, transferable(...parts))
  }

  #end(query: RunningQuery): void {
    this.#running.delete(query.requestId)
    this.#services.snapshots.remove(query)
  }

  #refuse(requestId: number, error: unknown, sql: string): Failure {
    const failure = toStatementFailure(error, { sql, readOnly: true })
    this.#services.report({ kind: 'refused', requestId, failure })
    return failure
  }

  #countFailure(owner: RequestOwner, { sql }: StatementText, why: Failure): void {
    if (isOfClient(owner)) this.#services.running.statements.fail(sql, why)
  }
}

/** False for the node's own queries, which statistics leave out. */
function isOfClient({ stream }: RequestOwner): boolean {
  return stream !== undefined
}

/**
 * Matches integrity checks, which get a new connection. The check of an FTS5 index uses the cache
 * of its connection, and reports corruption if another connection has written since (a bug of
 * SQLite, seen in 3.53.2).
 */
export const INTEGRITY_CHECK: RegExp = /\b(pragma_)?(integrity|quick)_check\b/i

/** A client may always have this many queries open at rows of any size, as in nested loops. */
const LARGE_ROWS_MIN = 3

/** Whether a slice of this size ends with a row that alone takes more than a chunk. */
function isLarge(sliceBytes: number): boolean {
  return rowChunkCount(sliceBytes) > 1
}

interface SteppedQuery {
  readonly requestId: number
  /** The log index of the query's snapshot. */
  readonly index: number
  readonly owner: RequestOwner
  readonly connection: Connection
  statement: Statement
  /** The queries whose rows follow those of `statement`. */
  rest: Iterator<StatementText, StatementText> | undefined
  /** Whether the rows are reported with the declared types of their columns. */
  readonly hasTypes: boolean
  /** The encoded size of the rows so far, and the client's limit for it. */
  readonly size: { bytes: number; readonly bytesMax: number }
}

interface RunningQuery extends SteppedQuery, OpenSnapshot {
  readonly pool: ConnectionSource
  readonly sql: string
  /**
   * The number of chunks that may still be sent. It is negative after a large row, which is sent as
   * a whole.
   */
  credit: number
  /** The encoded size of the rows that were reported last. */
  sliceBytes: number
}

/** Returns the next rows, or undefined if they exceed `limitBytes`. */
function stepChunk(
  statement: Statement,
  rowsMax: number,
  limitBytes: number,
): CellParts | undefined {
  return statement.stepParts(rowsMax, ROWS_CHUNK_BYTES, limitBytes, ROWS_CHUNK_BYTES_MAX)
}

function prepareQuery(connection: Connection, text: StatementText): Statement {
  const statement = prepareOne(connection, text.sql)
  if (!statement) {
    const message = 'a query must contain exactly one statement'
    throw new QuorumliteError('INVALID_ARGUMENT', message)
  }
  if (!statement.readonly && !statement.isExplain) throw writesRefused()
  bindParameters(statement, text.parameters)
  return statement
}
