import { SqliteError, type Connection, type Statement } from '@quorumlite/sqlite'
import {
  rowChunkCount,
  QuorumliteError,
  type Statement as StatementText,
  ROWS_CHUNK_BYTES,
  limitExceeded,
} from '@quorumlite/wire'
import type { ConnectionPool } from './connection-pool.ts'
import { areNamesShort, transferable } from '../execution/result-encoding.ts'
import { failure, toStatementFailure, writesRefused } from '../execution/errors.ts'
import { bindParameters, prepareOne } from '../execution/statement-execution.ts'
import type { OpenSnapshot, ReadServices } from './snapshot-registry.ts'

/**
 * Runs queries, each on a snapshot of the committed version at its beginning. Most end within their
 * first time slice. The others continue in later slices, in turn, between the commands that arrive.
 */
export class QueryRunner {
  readonly #services: ReadServices
  readonly #onRun: (requestId: number) => void
  readonly #running = new Map<number, RunningQuery>()
  /** Queries that have credit and wait for a time slice. */
  #ready: RunningQuery[] = []
  #isScheduled = false

  /** `onRun` receives the request whose statement runs next, so that it can be interrupted. */
  constructor(services: ReadServices, onRun: (requestId: number) => void = () => undefined) {
    this.#services = services
    this.#onRun = onRun
  }

  /** `credit`: chunks of rows that may be sent before `grantCredit`. */
  start(
    requestId: number,
    pool: ConnectionPool,
    text: StatementText,
    credit: number = Infinity,
  ): void {
    let connection: Connection | undefined
    try {
      connection = pool.acquire({ fresh: INTEGRITY_CHECK.test(text.sql) })
      this.#onRun(requestId)
      const statement = prepareQuery(connection, text)
      const { done, chunks } = this.#stepSlice(requestId, statement)
      if (done) return pool.release(connection)
      const creditLeft = credit - chunks
      this.#keepRunning({
        requestId,
        pool,
        connection,
        statement,
        credit: creditLeft,
        sql: text.sql,
      })
    } catch (error) {
      if (connection) pool.release(connection)
      this.#refuse(requestId, error, text.sql)
    }
  }

  /** Runs a query that ends within one slice and the engine's time limit. Otherwise returns false, without any report. */
  tryShort(requestId: number, pool: ConnectionPool, text: StatementText): boolean {
    const { sliceRowsMax } = this.#services.limits
    let connection: Connection | undefined
    try {
      connection = pool.acquire({ fresh: INTEGRITY_CHECK.test(text.sql) })
      const statement = prepareQuery(connection, text)
      const { rowCount, cells, done } = statement.stepCells(sliceRowsMax, ROWS_CHUNK_BYTES)
      if (done) this.#reportRows(requestId, statement, rowCount, cells, true)
      return done
    } catch (error) {
      if (error instanceof SqliteError && error.interruptedBy === 'time-limit') return false
      this.#refuse(requestId, error, text.sql)
      return true
    } finally {
      if (connection) pool.release(connection)
    }
  }

  /** The reader accepts `count` more chunks. */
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
      failure: failure('ABORTED', 'the query was cancelled'),
    })
  }

  #keepRunning(query: Omit<RunningQuery, keyof OpenSnapshot>): void {
    const running: RunningQuery = {
      ...query,
      openedAtMs: this.#services.scheduler.clock.nowMs(),
      ageLimit: 'snapshotAgeMaxMs',
      store: query.pool.store,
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

  #advance(query: RunningQuery): void {
    try {
      const { done, chunks } = this.#stepSlice(query.requestId, query.statement)
      query.credit -= chunks
      if (!done) {
        if (query.credit > 0) this.#makeReady(query)
        return
      }
    } catch (error) {
      this.#refuse(query.requestId, error, query.sql)
    }
    this.#end(query)
    query.pool.release(query.connection)
  }

  /** Reports the next rows, and returns how many chunks they take on the wire. */
  #stepSlice(requestId: number, statement: Statement): { done: boolean; chunks: number } {
    this.#onRun(requestId)
    const { sliceRowsMax } = this.#services.limits
    const { rowCount, cells, done } = statement.stepCells(sliceRowsMax, ROWS_CHUNK_BYTES)
    this.#reportRows(requestId, statement, rowCount, cells, done)
    return { done, chunks: rowChunkCount(cells.length) }
  }

  #reportRows(
    requestId: number,
    statement: Statement,
    rowCount: number,
    cells: Uint8Array,
    last: boolean,
  ): void {
    // Read after stepping: SQLite compiles the statement again if the schema has changed.
    const { columns } = statement
    if (!areNamesShort(columns)) {
      throw limitExceeded(
        'RESULT_TOO_LARGE',
        'columnNamesBytesMax',
        'the names of the columns are too long together',
      )
    }
    this.#services.report(
      { kind: 'rows', requestId, columns, rowCount, cells, last },
      transferable(cells),
    )
  }

  #end(query: RunningQuery): void {
    this.#running.delete(query.requestId)
    this.#services.snapshots.remove(query)
  }

  #refuse(requestId: number, error: unknown, sql: string): void {
    const failure = toStatementFailure(error, { sql, readOnly: true })
    this.#services.report({ kind: 'refused', requestId, failure })
  }
}

/**
 * The integrity check of an FTS5 index uses the cache of its connection, and reports corruption if
 * another connection has written since (a bug of SQLite, seen in 3.53.2). It needs a new
 * connection.
 */
const INTEGRITY_CHECK = /\b(integrity|quick)_check\b/i

interface RunningQuery extends OpenSnapshot {
  readonly requestId: number
  readonly pool: ConnectionPool
  readonly connection: Connection
  readonly statement: Statement
  readonly sql: string
  /** Chunks that may still be sent. Negative after a large row, which is sent as a whole. */
  credit: number
}

function prepareQuery(connection: Connection, text: StatementText): Statement {
  const statement = prepareOne(connection, text.sql)
  if (!statement) {
    const message = 'a query is exactly one statement'
    throw new QuorumliteError('INVALID_ARGUMENT', message)
  }
  if (!statement.readonly && !statement.isExplain) throw writesRefused()
  bindParameters(statement, text.parameters)
  return statement
}
