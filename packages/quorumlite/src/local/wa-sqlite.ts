import { readError, type LocalDatabases } from '@quorumlite/node'
import { createWaSqliteModule, type Connection, type WaSqliteModule } from '@quorumlite/sqlite'
import { numbersToBind, QuorumliteError, type SqlValue } from '@quorumlite/wire'
import { isGone, snapshotGone } from './local-errors.ts'

/**
 * Provides access to this node's copy of a database through the wa-sqlite API. SQLite runs in the
 * calling thread. See `LocalDatabase.waSqlite`.
 */
export interface WaSqlite extends Disposable {
  readonly sqlite3: WaSqliteApi
  /** The database handle to pass to the `sqlite3` functions. */
  readonly db: number
  /** The constants that wa-sqlite exports. */
  readonly SQLite: WaSqliteConstants
  /**
   * Closes the connection and releases its statements and functions. Closing again has no further
   * effect.
   *
   * @example
   * const local = await ql.db.local.waSqlite()
   * local.close()
   */
  close(): void
}

/**
 * The subset of wa-sqlite's `SQLiteAPI` that a read-only connection needs. The object has
 * additional methods at runtime. See
 * https://rhashimoto.github.io/wa-sqlite/docs/interfaces/SQLiteAPI.html
 */
export interface WaSqliteApi {
  /**
   * Runs all statements in an SQL string, and calls `onRow` for each result row.
   *
   * @throws QuorumliteError any local read error, such as SQL_ERROR or STATEMENT_REFUSED
   * @example
   * const { sqlite3, db } = waSqlite
   * await sqlite3.exec(db, 'select * from job', (row, columns) => console.log(columns, row))
   */
  exec(
    db: number,
    sql: string,
    onRow?: (row: SqlValue[], columns: string[]) => void | Promise<void>,
  ): Promise<number>
  /**
   * Runs a statement with parameters, and returns all its rows as arrays.
   *
   * @throws QuorumliteError any local read error, such as SQL_ERROR or STATEMENT_REFUSED
   * @example
   * const { sqlite3, db } = waSqlite
   * const { rows } = await sqlite3.execWithParams(db, 'select * from job where id = ?', [1])
   */
  execWithParams(
    db: number,
    sql: string,
    params: WaSqliteParameters,
  ): Promise<{ rows: SqlValue[][]; columns: string[] }>
  /**
   * Compiles the statements in an SQL string one at a time, and yields their handles. Each
   * statement is finalized when the loop advances or exits.
   *
   * @throws QuorumliteError any local read error, such as SQL_ERROR or STATEMENT_REFUSED
   * @example
   * const { sqlite3, db } = waSqlite
   * for await (const statement of sqlite3.statements(db, 'select * from job')) {
   *   console.log(sqlite3.column_names(statement))
   * }
   */
  statements(db: number, sql: string): AsyncIterable<number>
  /**
   * Binds a statement's parameters. Omitted parameters are NULL.
   *
   * @throws QuorumliteError INVALID_PARAMETER
   * @example
   * sqlite3.bind_collection(statement, { ':state': 'new' })
   */
  bind_collection(statement: number, params: WaSqliteParameters): number
  /**
   * Runs a statement up to its next row. Resolves with SQLITE_ROW, or with SQLITE_DONE after the
   * last row.
   *
   * @throws QuorumliteError any local read error, such as SQL_ERROR or STATEMENT_REFUSED
   * @example
   * const { SQLITE_ROW } = waSqlite.SQLite
   * while ((await sqlite3.step(statement)) === SQLITE_ROW) console.log(sqlite3.row(statement))
   */
  step(statement: number): Promise<number>
  /**
   * Returns the values of the current row. Integers beyond 2^53 are bigints.
   *
   * @example
   * const [id, state] = sqlite3.row(statement)
   */
  row(statement: number): SqlValue[]
  /**
   * Returns a statement's column names.
   *
   * @example
   * const columns = sqlite3.column_names(statement)
   */
  column_names(statement: number): string[]
  /**
   * Resets a statement, so that you can bind new parameters.
   *
   * @example
   * await sqlite3.reset(statement)
   * sqlite3.bind_collection(statement, ['done'])
   */
  reset(statement: number): Promise<number>
  /**
   * Registers a scalar function. `call` reads its arguments with `value` and sets its result with
   * `result`, synchronously. If it throws, the statement fails. An `argumentCount` of -1 allows any
   * number of arguments.
   *
   * @example
   * const { SQLite, sqlite3, db } = waSqlite
   * sqlite3.create_function(db, 'twice', 1, SQLite.SQLITE_UTF8, 0, (context, [number]) => {
   *   sqlite3.result(context, 2 * Number(sqlite3.value(number)))
   * })
   */
  create_function(
    db: number,
    name: string,
    argumentCount: number,
    flags: number,
    userData: number,
    call: (context: number, values: Uint32Array) => void,
  ): number
  /**
   * Reads an SQL function's argument. Returns null if the argument was not passed.
   *
   * @example
   * const log = (context: number, [first]: Uint32Array) => console.log(sqlite3.value(first))
   */
  value(value: number | undefined): SqlValue
  /**
   * Sets the result of a function.
   *
   * @example
   * const now = (context: number) => sqlite3.result(context, Date.now())
   */
  result(context: number, value: SqlValue): void
}

/** An array for `?` or `$1`, or parameters by name including its prefix: `{ ':id': 1 }`. */
export type WaSqliteParameters = readonly SqlValue[] | Readonly<Record<string, SqlValue>>

export interface WaSqliteConstants {
  readonly SQLITE_ROW: 100
  readonly SQLITE_DONE: 101
  readonly SQLITE_UTF8: 1
  /**
   * Combine this flag with SQLITE_UTF8 if the function always returns the same result for the same
   * arguments.
   */
  readonly SQLITE_DETERMINISTIC: 0x800
}

export async function openWaSqlite(
  databases: LocalDatabases,
  name: string,
  assertReadable: () => void,
): Promise<WaSqlite> {
  assertReadable()
  const SQLite = await import('wa-sqlite')
  let module: WaSqliteModule | undefined
  const toError = (error: unknown): unknown => {
    if (!isGone(error)) return readError(error)
    if (module?.closed) return new QuorumliteError('CLOSED', 'the wa-sqlite connection was closed')
    return whyGone(databases, name, error)
  }
  module = createWaSqliteModule(connector(databases, name, assertReadable), { toError })
  const sqlite3 = SQLite.Factory(module)
  const step = sqlite3.step.bind(sqlite3)
  sqlite3.step = async (statement) => {
    assertReadable()
    return step(statement)
  }
  adaptValues(sqlite3)
  const db = await sqlite3.open_v2(name)
  const close = (): void => module[Symbol.dispose]()
  return { sqlite3: sqlite3 as unknown as WaSqliteApi, db, SQLite, close, [Symbol.dispose]: close }
}

/** Makes wa-sqlite bind `$N` by its number and refuse NaN, like all other reads. */
function adaptValues(sqlite3: SQLiteAPI): void {
  const original = { ...sqlite3 }
  const notNaN = (value: number, what: string): number => {
    if (!Number.isNaN(value)) return value
    throw new QuorumliteError('INVALID_PARAMETER', `${what} is NaN, which SQLite cannot store`)
  }
  sqlite3.bind_collection = (statement, params) => {
    const numbers = numbersToBind(sqlite3.sql(statement), params as SqlValue[])
    const ordered = numbers?.map((number) => (params as SqlValue[])[number - 1] ?? null)
    return original.bind_collection(statement, ordered ?? params)
  }
  sqlite3.bind_double = (statement, position, value) =>
    original.bind_double(statement, position, notNaN(value, 'a parameter'))
  sqlite3.result_double = (context, value) =>
    original.result_double(context, notNaN(value, 'the result of a function'))
}

/**
 * Returns a function that provides the connection. It provides the same one as long as the node has
 * the pages that this connection reads, and then opens a new one.
 */
function connector(
  databases: LocalDatabases,
  name: string,
  assertReadable: () => void,
): () => Connection {
  let connection: Connection | undefined
  return () => {
    assertReadable()
    if (connection && !connection.closed && isAlive(connection)) return connection
    connection?.[Symbol.dispose]()
    connection = databases.connect(name)
    connection.setAllowTransactions(true)
    return connection
  }
}

function isAlive(connection: Connection): boolean {
  try {
    connection.refresh()
    return true
  } catch (error) {
    if (isGone(error)) return false
    throw error
  }
}

/**
 * Finds out why a connection has lost its pages, by opening another one. The error of that says
 * whether the node was closed, or the database dropped.
 */
function whyGone(databases: LocalDatabases, name: string, cause: unknown): unknown {
  try {
    databases.connect(name)[Symbol.dispose]()
  } catch (why) {
    return why
  }
  return snapshotGone(cause)
}
