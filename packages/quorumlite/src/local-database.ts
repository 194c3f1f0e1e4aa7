import { type OperationOptions, type Row, type StatementInput, toRow } from '@quorumlite/client'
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
 * Every method throws QuorumliteError: SQL_ERROR, STATEMENT_REFUSED (it writes), PARAMETER_COUNT,
 * PARAMETER_TYPE, INTEGER_OUT_OF_RANGE, INTERRUPTED (after `timeLimitMs`), SNAPSHOT_TOO_OLD,
 * DATABASE_NOT_FOUND, UNAVAILABLE, CLOSED, ENGINE_FAILED.
 *
 * @example
 * const { position } = await db.execute('insert into job (state) values (?)', ['new'])
 * await db.local.waitFor(position)
 * const job = db.local.get('select * from job where state = ?', ['new'])
 */
export interface LocalDatabase {
  /** All rows of one statement. */
  query<T = Row>(statement: StatementInput, params?: SqlParameters): T[]
  /** The first row; undefined if there is none. */
  get<T = Row>(statement: StatementInput, params?: SqlParameters): T | undefined
  /**
   * A statement for repeated use. It is compiled at its first execution, and stays valid as long as
   * the node is open.
   */
  prepare<T = Row>(sql: string): LocalStatement<T>
  /** All reads of `work` see the same version. `work` must be synchronous. */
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
   * @example
   * using local = await db.local.waSqlite() const { SQLite, sqlite3 } = local
   * sqlite3.create_function(local.db, 'score', 1, SQLite.SQLITE_UTF8, 0, (context, [title]) => {
   * sqlite3.result(context, scoreOf(sqlite3.value(title))) }) await sqlite3.exec(local.db, 'select
   * * from job order by score(title)', (row) => console.log(row))
   */
  waSqlite(): Promise<WaSqlite>
  /**
   * Resolves when local reads see this position. Default: the latest that the client of this
   * process has received.
   */
  waitFor(position?: LogPosition, options?: OperationOptions): Promise<void>
}

export interface LocalStatement<T = Row> {
  readonly sql: string
  all(params?: SqlParameters): T[]
  get(params?: SqlParameters): T | undefined
  /**
   * Reads rows on demand, all from the same version. Read to the end or leave the loop: an open
   * iterator keeps old pages in memory, until they are too many or too old (SNAPSHOT_TOO_OLD).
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
    const pin = 'SELECT 1 FROM sqlite_schema LIMIT 1'
    const connection = this.read(pin, (fresh) => {
      fresh.begin('deferred')
      // A deferred transaction opens its snapshot at its first read.
      fresh.cached(pin).get()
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

  /**
   * Begins an iteration. It reads from the open snapshot, or without one from a snapshot of its
   * own.
   */
  openCursor(sql: string, params: SqlParameters): LocalCursor {
    const { integers } = this.integers
    const inSnapshot = this.#isInSnapshot ? this.#connection : undefined
    return this.#retryReplaced(sql, () => this.#cursors.open({ sql, params, integers, inSnapshot }))
  }

  read<T>(sql: string, work: (connection: Connection) => T): T {
    if (this.#connection?.closed && !this.#isInSnapshot) this.#connection = undefined
    return this.#retryReplaced(sql, () =>
      work((this.#connection ??= this.#databases.connect(this.#name))),
    )
  }

  /** Tries again with a new connection if the database was replaced since the last read. */
  #retryReplaced<T>(sql: string, attempt: () => T): T {
    this.#assertReadable()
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
