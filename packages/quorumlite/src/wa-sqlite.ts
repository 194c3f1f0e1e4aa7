import { readError, type LocalDatabases } from '@quorumlite/node'
import { createWaSqliteModule, type Connection, type WaSqliteModule } from '@quorumlite/sqlite'
import { QuorumliteError, type SqlValue } from '@quorumlite/wire'
import { isGone, snapshotGone } from './local-errors.ts'

/**
 * The API of npm wa-sqlite for this node's copy of a database: see `LocalDatabase.waSqlite`. SQLite
 * runs in the calling thread.
 */
export interface WaSqlite extends Disposable {
  readonly sqlite3: WaSqliteApi
  /** The handle of the database, for the functions of `sqlite3`. */
  readonly db: number
  /** The constants that wa-sqlite exports. */
  readonly SQLite: WaSqliteConstants
  /** Closes the connection with its statements and functions. Idempotent. */
  close(): void
}

/**
 * The functions of wa-sqlite's `SQLiteAPI` that a read-only connection needs. The object has more.
 * https://rhashimoto.github.io/wa-sqlite/docs/interfaces/SQLiteAPI.html
 */
export interface WaSqliteApi {
  /** Runs all statements of a text. */
  exec(
    db: number,
    sql: string,
    onRow?: (row: SqlValue[], columns: string[]) => void | Promise<void>,
  ): Promise<number>
  execWithParams(
    db: number,
    sql: string,
    params: WaSqliteParameters,
  ): Promise<{ rows: SqlValue[][]; columns: string[] }>
  /**
   * Compiles the statements of a text one by one. Each is finalized when the loop asks for the next
   * one, or ends.
   */
  statements(db: number, sql: string): AsyncIterable<number>
  /** Binds the parameters of a statement. Those that are not given are NULL. */
  bind_collection(statement: number, params: WaSqliteParameters): number
  /** Resolves to SQLITE_ROW or SQLITE_DONE. */
  step(statement: number): Promise<number>
  /** The current row. Integers beyond 2^53 are bigints. */
  row(statement: number): SqlValue[]
  column_names(statement: number): string[]
  /** Resets a statement, so that parameters can be bound again. */
  reset(statement: number): Promise<number>
  /**
   * Registers a scalar function. `call` reads its arguments with `value` and sets its result with
   * `result`, synchronously. What it throws fails the statement. `argumentCount` -1: any number.
   */
  create_function(
    db: number,
    name: string,
    argumentCount: number,
    flags: number,
    userData: number,
    call: (context: number, values: Uint32Array) => void,
  ): number
  /** An argument of a function; null if it was not given. */
  value(value: number | undefined): SqlValue
  result(context: number, value: SqlValue): void
}

/** Parameters by position, or by name including its prefix: `{ ':id': 1 }`. */
export type WaSqliteParameters = readonly SqlValue[] | Readonly<Record<string, SqlValue>>

export interface WaSqliteConstants {
  readonly SQLITE_ROW: 100
  readonly SQLITE_DONE: 101
  readonly SQLITE_UTF8: 1
  /**
   * A flag to combine with SQLITE_UTF8, for a function that always has the same result for the same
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
  module = createWaSqliteModule(connector(databases, name), { toError })
  const sqlite3 = SQLite.Factory(module)
  const step = sqlite3.step.bind(sqlite3)
  sqlite3.step = async (statement) => {
    assertReadable()
    return step(statement)
  }
  const db = await sqlite3.open_v2(name)
  const close = (): void => module[Symbol.dispose]()
  return { sqlite3: sqlite3 as unknown as WaSqliteApi, db, SQLite, close, [Symbol.dispose]: close }
}

/**
 * Returns a function that provides the connection. It provides the same one as long as the node has
 * the pages that this connection reads, and then opens a new one.
 */
function connector(databases: LocalDatabases, name: string): () => Connection {
  let connection: Connection | undefined
  return () => {
    if (connection && !connection.closed && isAlive(connection)) return connection
    connection?.[Symbol.dispose]()
    connection = databases.connect(name)
    connection.setAllowTransactions(true)
    return connection
  }
}

function isAlive(connection: Connection): boolean {
  try {
    connection.cached('SELECT 1 FROM sqlite_schema LIMIT 1').get()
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
