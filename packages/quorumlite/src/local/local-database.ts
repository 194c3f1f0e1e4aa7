import type { OperationOptions, Row, StatementInput } from '@quorumlite/client'
import { COPY_WAIT_FOR, LOCAL_READ, parametersOf, toRow } from '@quorumlite/client/internal'
import { readError, type LocalDatabases } from '@quorumlite/node'
import type { Connection, Statement } from '@quorumlite/sqlite'
import {
  orderParameters,
  QuorumliteError,
  type IntegerMode,
  type LogPosition,
  type SqlParameters,
  type SqlValue,
} from '@quorumlite/wire'
import { LocalCursors, type LocalCursor } from './local-cursors.ts'
import { isGone, snapshotGone } from './local-errors.ts'
import { openWaSqlite, type WaSqlite } from './wa-sqlite.ts'

/**
 * This node's copy of a database, which is read synchronously in the calling thread. Reads see the
 * node's current state, which may lag behind the leader. After `await local.waitFor(position)`,
 * they see at least that log position. Reads and writes never block each other. A read does block
 * the calling thread, so use `db.query()` for long-running queries.
 *
 * Every method can throw QuorumliteError: SQL_ERROR, STATEMENT_REFUSED (if the statement writes),
 * INVALID_PARAMETER, INTEGER_OUT_OF_RANGE, INTERRUPTED (after `timeLimitMs`), SNAPSHOT_TOO_OLD,
 * STALE (after `maxStalenessMs`), DATABASE_NOT_FOUND, UNAVAILABLE, CLOSED, ENGINE_FAILED.
 *
 * @example
 * const { position } = await ql.db.execute('insert into job (state) values (?)', ['new'])
 * await ql.db.local.waitFor(position)
 * const job = ql.db.local.get('select * from job where state = ?', ['new'])
 */
export interface LocalDatabase {
  /**
   * Runs one read-only statement and returns all its rows.
   *
   * @throws QuorumliteError any of the errors listed in {@link LocalDatabase}
   * @example
   * const jobs = ql.db.local.query('select * from job where state = ?', ['new'])
   */
  query<T = Row>(statement: StatementInput, params?: SqlParameters): T[]
  /**
   * Runs one read-only statement and returns its first row, or undefined if it has none.
   *
   * @throws QuorumliteError any of the errors listed in {@link LocalDatabase}
   * @example
   * const job = ql.db.local.get('select * from job where id = ?', [1])
   */
  get<T = Row>(statement: StatementInput, params?: SqlParameters): T | undefined
  /**
   * Returns a reusable prepared statement, which remains valid for as long as the node is open. The
   * statement is compiled on first execution, so SQL errors are thrown at that point rather than by
   * this call.
   *
   * @example
   * const jobById = ql.db.local.prepare('select * from job where id = ?')
   * const job = jobById.get([1])
   */
  prepare<T = Row>(sql: string): LocalStatement<T>
  /**
   * Runs `work` and returns its result. All local reads within `work` see the same version of the
   * database.
   *
   * @throws any error thrown by `work`; QuorumliteError INVALID_ARGUMENT if `work` returns a
   * promise or starts another snapshot, and any of the errors listed in {@link LocalDatabase}
   * @example
   * const { local } = ql.db
   * const [jobs, workers] = local.snapshot(() => [
   *   local.query('select * from job'),
   *   local.query('select * from worker'),
   * ])
   */
  snapshot<T>(work: () => T): T
  /**
   * Opens a connection that implements the API of the wa-sqlite npm package, with prepared
   * statements, read-only transactions, and SQL functions written in JavaScript.
   *
   * - Each statement reads one version of the database: the node's state when the statement starts.
   *   Overlapping statements read the same version, as do statements between BEGIN and COMMIT.
   * - The connection can stay open for the lifetime of the node. If the database is dropped or
   *   replaced, open statements fail with SNAPSHOT_TOO_OLD, and the next statement reads the new
   *   copy.
   * - The connection throws the same errors as the other methods.
   *
   * @throws QuorumliteError any of the errors listed in {@link LocalDatabase}
   * @example
   * using local = await ql.db.local.waSqlite()
   * const { SQLite, sqlite3, db } = local
   * sqlite3.create_function(db, 'score', 1, SQLite.SQLITE_UTF8, 0, (context, [title]) => {
   *   sqlite3.result(context, String(sqlite3.value(title)).length)
   * })
   * await sqlite3.exec(db, 'select * from job order by score(title)', (row) => console.log(row))
   */
  waSqlite(): Promise<WaSqlite>
  /**
   * Resolves when this log position is visible to local reads. It defaults to the latest position
   * that this process's client has received, so subsequent reads see all of that client's writes.
   *
   * @throws QuorumliteError TIMEOUT, ABORTED, CLOSED; TIMELINE_CHANGED if the position predates a
   * cluster recovery
   * @example
   * await ql.db.execute('delete from job')
   * await ql.db.local.waitFor()
   */
  waitFor(position?: LogPosition, options?: OperationOptions): Promise<void>
}

/**
 * A prepared statement returned by `LocalDatabase.prepare`. It is compiled once and can be run many
 * times.
 */
export interface LocalStatement<T = Row> {
  readonly sql: string
  /**
   * Runs the statement and returns all its rows.
   *
   * @throws QuorumliteError any of the errors listed in {@link LocalDatabase}
   * @example
   * const jobs = ql.db.local.prepare('select * from job where state = ?').all(['new'])
   */
  all(params?: SqlParameters): T[]
  /**
   * Runs the statement and returns its first row, or undefined if it has none.
   *
   * @throws QuorumliteError any of the errors listed in {@link LocalDatabase}
   * @example
   * const job = ql.db.local.prepare('select * from job where id = ?').get([1])
   */
  get(params?: SqlParameters): T | undefined
  /**
   * Reads rows on demand, all from the same version of the database. Either read to the end or
   * break out of the loop, because an open iterator keeps old pages in memory. If it retains too
   * many pages, or retains them for too long, it fails with SNAPSHOT_TOO_OLD.
   *
   * @throws QuorumliteError any of the errors listed in {@link LocalDatabase}, during iteration
   * @example
   * for (const job of ql.db.local.prepare('select * from job').iterate()) console.log(job)
   */
  iterate(params?: SqlParameters): IterableIterator<T>
}

export interface LocalDatabaseOptions {
  readonly name: string
  readonly databases: LocalDatabases
  readonly integers?: IntegerMode | undefined
  readonly waitFor: LocalDatabase['waitFor']
  /** Called before each read. It throws if the local copy must not be read. */
  readonly assertReadable?: () => void
}

export interface ConnectedLocalDatabase extends LocalDatabase {
  /**
   * Closes the idle connections and drops all references to them, since even a closed connection
   * keeps the memory of its engine alive.
   */
  disconnect(): void
}

export function createLocalDatabase(options: LocalDatabaseOptions): ConnectedLocalDatabase {
  return new NodeLocalDatabase(options)
}

class NodeLocalDatabase implements ConnectedLocalDatabase {
  readonly waitFor: LocalDatabase['waitFor']
  readonly integers: { readonly integers: IntegerMode }
  readonly #name: string
  readonly #databases: LocalDatabases
  readonly #cursors: LocalCursors
  readonly #assertReadable: () => void
  #connection: Connection | undefined
  #isInSnapshot = false
  /** The number of running reads. One may begin another, from an SQL function or from a getter. */
  #reads = 0

  constructor(options: LocalDatabaseOptions) {
    const { name, databases, integers = 'number', waitFor } = options
    this.#assertReadable = options.assertReadable ?? (() => undefined)
    this.#name = name
    this.#databases = databases
    this.integers = { integers }
    this.waitFor = async (position, given) =>
      await waitFor(position, COPY_WAIT_FOR.pick('waitFor()', given, { position }))
    this.#cursors = new LocalCursors(() => this.#databases.connect(name))
  }

  query<T>(input: StatementInput, params?: SqlParameters, surplus?: unknown): T[] {
    checkNoOptions(surplus)
    const { sql, parameters } = toStatement(input, params)
    return this.read(sql, (connection) => allRows<T>(connection.cached(sql), parameters, this))
  }

  get<T>(input: StatementInput, params?: SqlParameters, surplus?: unknown): T | undefined {
    checkNoOptions(surplus)
    const { sql, parameters } = toStatement(input, params)
    return this.read(sql, (connection) => firstRow<T>(connection.cached(sql), parameters, this))
  }

  prepare<T>(sql: string, surplus?: unknown): LocalStatement<T> {
    checkNoOptions(surplus)
    return new NodeLocalStatement<T>(this, sql)
  }

  snapshot<T>(work: () => T, surplus?: unknown): T {
    checkNoOptions(surplus)
    if (this.#isInSnapshot) {
      throw new QuorumliteError('INVALID_ARGUMENT', 'snapshots cannot be nested')
    }
    const connection = this.read('BEGIN', (fresh) => {
      fresh.begin('deferred')
      fresh.refresh()
      return fresh
    })
    this.#isInSnapshot = true
    try {
      const result = work()
      if (isThenable(result)) {
        throw new QuorumliteError('INVALID_ARGUMENT', 'the snapshot callback must be synchronous')
      }
      return result
    } finally {
      this.#isInSnapshot = false
      this.#cursors.endSnapshot()
      if (!connection.closed) connection.resetRequestState()
    }
  }

  async waSqlite(surplus?: unknown): Promise<WaSqlite> {
    checkNoOptions(surplus)
    return await openWaSqlite(this.#databases, this.#name, this.#assertReadable)
  }

  disconnect(): void {
    this.#connection?.[Symbol.dispose]()
    this.#connection = undefined
    this.#cursors.closeIdle()
  }

  disconnectIfIdle(): boolean {
    if (this.#isInSnapshot || this.#reads > 0) return false
    this.disconnect()
    return true
  }

  /**
   * Begins an iteration. It reads from the open snapshot, or without one from a snapshot of its
   * own.
   */
  openCursor(sql: string, params: SqlParameters): LocalCursor {
    const { integers } = this.integers
    const inSnapshot = this.#isInSnapshot ? this.#connection : undefined
    return this.#run(sql, () =>
      this.#cursors.open({ sql, params: orderParameters(sql, params), integers, inSnapshot }),
    )
  }

  read<T>(sql: string, work: (connection: Connection) => T): T {
    return this.#run(sql, () => {
      if (this.#connection?.closed && !this.#isInSnapshot) this.#connection = undefined
      return work((this.#connection ??= this.#databases.connect(this.#name)))
    })
  }

  #run<T>(sql: string, attempt: () => T): T {
    this.#assertReadable()
    // This closes the connections to a dropped database, which is readable while a checkpoint pins it.
    if (this.#reads === 0 && !this.#isInSnapshot) this.#databases.idOf?.(this.#name)
    this.#reads++
    try {
      return this.#retryReplaced(sql, attempt)
    } catch (error) {
      if (error instanceof QuorumliteError && typeof sql === 'string')
        this.#databases.countFailure?.(this.#name, sql, error)
      throw error
    } finally {
      this.#databases.touch?.(this.#name, this)
      this.#reads--
    }
  }

  /** Tries again with a new connection if the database was replaced since the last read. */
  #retryReplaced<T>(sql: string, attempt: () => T): T {
    try {
      return attempt()
    } catch (error) {
      if (!isGone(error)) throw readError(error, sql)
      if (this.#isInSnapshot) throw snapshotGone(error)
    }
    this.disconnect()
    try {
      return attempt()
    } catch (error) {
      if (!isGone(error)) throw readError(error, sql)
      const message = `database ${this.#name} is not currently available on this node`
      throw new QuorumliteError('UNAVAILABLE', message, { cause: error })
    }
  }
}

class NodeLocalStatement<T> implements LocalStatement<T> {
  readonly sql: string
  readonly #database: NodeLocalDatabase
  /**
   * The compiled statement for each connection. The map is weak, so that a statement which is not
   * used again keeps no engine in memory.
   */
  readonly #compiled = new WeakMap<Connection, Statement>()

  constructor(database: NodeLocalDatabase, sql: string) {
    this.#database = database
    this.sql = sql
  }

  all(params: SqlParameters = NO_PARAMETERS, surplus?: unknown): T[] {
    checkNoOptions(surplus)
    const database = this.#database
    return database.read(this.sql, (connection) =>
      allRows<T>(this.#on(connection), params, database),
    )
  }

  get(params: SqlParameters = NO_PARAMETERS, surplus?: unknown): T | undefined {
    checkNoOptions(surplus)
    const database = this.#database
    return database.read(this.sql, (connection) =>
      firstRow<T>(this.#on(connection), params, database),
    )
  }

  *iterate(params: SqlParameters = NO_PARAMETERS, surplus?: unknown): IterableIterator<T> {
    checkNoOptions(surplus)
    using cursor = this.#database.openCursor(this.sql, params)
    for (;;) {
      const { rows, columns, done } = cursor.batch
      for (const values of rows) yield toRow(columns, values) as T
      if (done) return
      this.#advance(cursor)
    }
  }

  #advance(cursor: LocalCursor): void {
    try {
      cursor.advance()
    } catch (error) {
      throw isGone(error) ? snapshotGone(error) : readError(error, this.sql)
    }
  }

  #on(connection: Connection): Statement {
    const known = this.#compiled.get(connection)
    if (known && known.kind !== 'describes-schema') return known
    known?.[Symbol.dispose]()
    const { statement } = connection.prepare(this.sql)
    if (!statement)
      throw new QuorumliteError('INVALID_ARGUMENT', 'the SQL string contains no statement')
    this.#compiled.set(connection, statement)
    return statement
  }
}

const NO_PARAMETERS: SqlParameters = []

function checkNoOptions(surplus: unknown): void {
  LOCAL_READ.checkSurplus('a local read', surplus)
}

function allRows<T>(
  statement: Statement,
  params: SqlParameters,
  { integers }: NodeLocalDatabase,
): T[] {
  statement.observeRun()
  const values = statement.all(orderParameters(statement.sql, params), integers)
  return toRows(values, statement)
}

function firstRow<T>(
  statement: Statement,
  params: SqlParameters,
  { integers }: NodeLocalDatabase,
): T | undefined {
  statement.observeRun()
  const values = statement.get(orderParameters(statement.sql, params), integers)
  return values && (toRow(statement.columns, values) as T)
}

function toRows<T>(values: readonly SqlValue[][], statement: Statement): T[] {
  const { columns } = statement
  const rows: T[] = []
  for (const row of values) rows.push(toRow(columns, row) as T)
  return rows
}

function toStatement(
  input: StatementInput,
  params: SqlParameters | undefined,
): { sql: string; parameters: SqlParameters } {
  const sql = typeof input === 'string' ? input : input.sql
  return { sql, parameters: parametersOf(input, params) ?? NO_PARAMETERS }
}

function isThenable(value: unknown): boolean {
  return typeof value === 'object' && value !== null && 'then' in value
}
