import type { OperationOptions, Row, StatementInput } from '@quorumlite/client'
import { toRow } from '@quorumlite/client/internal'
import { readError, type LocalDatabases } from '@quorumlite/node'
import type { Connection, Statement } from '@quorumlite/sqlite'
import {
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
 * This node's copy of a database, read synchronously in the calling thread. A read sees the current
 * state of the node, which may be behind the leader; after `await local.waitFor(position)` it sees
 * at least that position. Reads and writers do not wait for each other. A long read blocks the
 * calling thread: use `query()` of the database for it.
 *
 * Every method throws QuorumliteError: SQL_ERROR, STATEMENT_REFUSED (it writes), INVALID_PARAMETER, INTEGER_OUT_OF_RANGE, INTERRUPTED (after `timeLimitMs`), SNAPSHOT_TOO_OLD,
 * DATABASE_NOT_FOUND, UNAVAILABLE, CLOSED, ENGINE_FAILED.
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
   * @throws QuorumliteError the errors of any local read, which {@link LocalDatabase} lists
   * @example
   * const jobs = ql.db.local.query('select * from job where state = ?', ['new'])
   */
  query<T = Row>(statement: StatementInput, params?: SqlParameters): T[]
  /**
   * Runs one read-only statement and returns its first row, or undefined if it has none.
   *
   * @throws QuorumliteError the errors of any local read, which {@link LocalDatabase} lists
   * @example
   * const job = ql.db.local.get('select * from job where id = ?', [1])
   */
  get<T = Row>(statement: StatementInput, params?: SqlParameters): T | undefined
  /**
   * Returns a statement for repeated use, which stays valid as long as the node is open. It is
   * compiled at its first execution, so an error in the SQL is thrown then, and not by this call.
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
   * @throws whatever `work` throws; QuorumliteError INVALID_ARGUMENT if `work` returns a promise or
   * begins another snapshot, and the errors of any local read
   * @example
   * const { local } = ql.db
   * const [jobs, workers] = local.snapshot(() => [
   *   local.query('select * from job'),
   *   local.query('select * from worker'),
   * ])
   */
  snapshot<T>(work: () => T): T
  /**
   * A connection with the API of npm wa-sqlite: prepared statements, transactions that read, and
   * SQL functions in JavaScript.
   *
   * - Each statement reads one version: the current state of the node when it starts. Statements
   *   that overlap, or are between BEGIN and COMMIT, read the same version.
   * - It can stay open as long as the node. If the database was dropped or replaced, the
   *   next statement reads the new copy. Open statements fail with SNAPSHOT_TOO_OLD.
   * - It throws the same errors as the other methods.
   *
   * @throws QuorumliteError the errors of any local read, which {@link LocalDatabase} lists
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
   * Resolves when local reads see this log position. The default is the latest position that the
   * client of this process has received, so the reads then see all its writes.
   *
   * @throws QuorumliteError TIMEOUT, ABORTED, CLOSED; TIMELINE_CHANGED if the position is from
   * before a recovery of the cluster
   * @example
   * await ql.db.execute('delete from job')
   * await ql.db.local.waitFor()
   */
  waitFor(position?: LogPosition, options?: OperationOptions): Promise<void>
}

/** A statement that is compiled once, and run many times: the result of `LocalDatabase.prepare`. */
export interface LocalStatement<T = Row> {
  readonly sql: string
  /**
   * Runs the statement and returns all its rows.
   *
   * @throws QuorumliteError the errors of any local read, which {@link LocalDatabase} lists
   * @example
   * const jobs = ql.db.local.prepare('select * from job where state = ?').all(['new'])
   */
  all(params?: SqlParameters): T[]
  /**
   * Runs the statement and returns its first row, or undefined if it has none.
   *
   * @throws QuorumliteError the errors of any local read, which {@link LocalDatabase} lists
   * @example
   * const job = ql.db.local.prepare('select * from job where id = ?').get([1])
   */
  get(params?: SqlParameters): T | undefined
  /**
   * Reads rows on demand, all from the same version. Read to the end or leave the loop: an open
   * iterator keeps old pages in memory, until they are too many or too old (SNAPSHOT_TOO_OLD).
   *
   * @throws QuorumliteError the errors of any local read, which {@link LocalDatabase} lists. They
   * are thrown while the rows are read.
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
    this.waitFor = waitFor
    this.#cursors = new LocalCursors(() => this.#databases.connect(name))
  }

  query<T>(input: StatementInput, params?: SqlParameters): T[] {
    const { sql, parameters } = toStatement(input, params)
    return this.read(sql, (connection) => allRows<T>(connection.cached(sql), parameters, this))
  }

  get<T>(input: StatementInput, params?: SqlParameters): T | undefined {
    const { sql, parameters } = toStatement(input, params)
    return this.read(sql, (connection) => firstRow<T>(connection.cached(sql), parameters, this))
  }

  prepare<T>(sql: string): LocalStatement<T> {
    return new NodeLocalStatement<T>(this, sql)
  }

  snapshot<T>(work: () => T): T {
    if (this.#isInSnapshot) {
      throw new QuorumliteError('INVALID_ARGUMENT', 'a snapshot cannot begin within a snapshot')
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
        throw new QuorumliteError(
          'INVALID_ARGUMENT',
          'the function of a snapshot must be synchronous',
        )
      }
      return result
    } finally {
      this.#isInSnapshot = false
      this.#cursors.endSnapshot()
      if (!connection.closed) connection.resetRequestState()
    }
  }

  waSqlite(): Promise<WaSqlite> {
    return openWaSqlite(this.#databases, this.#name, this.#assertReadable)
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
    return this.#run(sql, () => this.#cursors.open({ sql, params, integers, inSnapshot }))
  }

  read<T>(sql: string, work: (connection: Connection) => T): T {
    if (this.#connection?.closed && !this.#isInSnapshot) this.#connection = undefined
    return this.#run(sql, () => work((this.#connection ??= this.#databases.connect(this.#name))))
  }

  #run<T>(sql: string, attempt: () => T): T {
    this.#assertReadable()
    this.#reads++
    try {
      return this.#retryReplaced(sql, attempt)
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
      const message = `this node has no database ${this.#name} at the moment`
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

  all(params: SqlParameters = NO_PARAMETERS): T[] {
    const database = this.#database
    return database.read(this.sql, (connection) =>
      allRows<T>(this.#on(connection), params, database),
    )
  }

  get(params: SqlParameters = NO_PARAMETERS): T | undefined {
    const database = this.#database
    return database.read(this.sql, (connection) =>
      firstRow<T>(this.#on(connection), params, database),
    )
  }

  *iterate(params: SqlParameters = NO_PARAMETERS): IterableIterator<T> {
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
    if (!statement) throw new QuorumliteError('INVALID_ARGUMENT', 'the text has no statement')
    this.#compiled.set(connection, statement)
    return statement
  }
}

const NO_PARAMETERS: SqlParameters = []

function allRows<T>(
  statement: Statement,
  params: SqlParameters,
  { integers }: NodeLocalDatabase,
): T[] {
  const values = statement.all(params, integers)
  return toRows(values, statement)
}

function firstRow<T>(
  statement: Statement,
  params: SqlParameters,
  { integers }: NodeLocalDatabase,
): T | undefined {
  const values = statement.get(params, integers)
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
  if (typeof input === 'string') return { sql: input, parameters: params ?? NO_PARAMETERS }
  return { sql: input.sql, parameters: params ?? input.params ?? NO_PARAMETERS }
}

function isThenable(value: unknown): boolean {
  return typeof value === 'object' && value !== null && 'then' in value
}
