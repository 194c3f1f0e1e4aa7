// The types of node-sqlite3's interface: https://github.com/TryGhost/node-sqlite3/wiki/API

import type { EventEmitter } from 'node:events'

/** The value of `this` in a callback. */
export interface Sqlite3RunResult {
  /** The rowid of the last row that this connection has inserted. */
  readonly lastID: number | bigint
  /** The number of rows that the statement inserted, updated or deleted. */
  readonly changes: number
}

export type Sqlite3Callback<T = void> = (
  this: Sqlite3RunResult,
  error: Error | null,
  result: T,
) => void

/**
 * A method that runs SQL and returns `Self`. `Before` are the arguments before the parameters: the
 * SQL for a connection, and none for a prepared statement.
 */
export interface Sqlite3Method<
  T,
  Self = Sqlite3Database,
  Before extends unknown[] = [sql: string],
> {
  /**
   * Pass parameters as an array, an object of named parameters, or separate arguments. The callback
   * comes last.
   *
   * @example
   * const connection = new (createSqlite3(db).Database)('main')
   * connection.get('select * from port where id = ?', [7], (error, row) => console.log(error, row))
   */
  (...args: [...Before, callback?: Sqlite3Callback<T>]): Self
  (...args: [...Before, params: unknown, callback?: Sqlite3Callback<T>]): Self
  (...args: [...Before, ...params: unknown[]]): Self
}

/** A connection. Its statements run in order. An error without a callback is emitted as `error`. */
export interface Sqlite3Database extends EventEmitter {
  readonly filename: string
  readonly open: boolean
  readonly run: Sqlite3Method<void>
  readonly get: Sqlite3Method<Record<string, unknown> | undefined>
  readonly all: Sqlite3Method<Record<string, unknown>[]>
  /**
   * Fetches all rows, and invokes the callback for each. A second callback then receives the row
   * count.
   */
  readonly each: Sqlite3Method<Record<string, unknown>>
  /**
   * Returns the rows as an object keyed by the first column. If there are only two columns, each
   * value is the second column instead of the whole row.
   */
  readonly map: Sqlite3Method<Record<string, unknown>>
  /** Compiles a statement. If that fails, the callback gets the error. */
  readonly prepare: Sqlite3Method<void, Sqlite3Statement>
  /** Runs a script. */
  exec(sql: string, callback?: Sqlite3Callback): Sqlite3Database
  serialize(work?: () => void): Sqlite3Database
  parallelize(work?: () => void): Sqlite3Database
  /** Throws for `limit`. A write waits for the lock for `timeoutMs`, whatever `busyTimeout` is. */
  configure(option: string, ...values: unknown[]): Sqlite3Database
  /**
   * Invokes the callback once all statements have finished, including any started by other
   * callbacks.
   */
  wait(callback: (error: null) => void): Sqlite3Database
  /**
   * Waits for pending statements, like `wait`, and rolls back any open transaction. Fails with
   * SQLITE_BUSY if a prepared statement has not been finalized. The underlying quorumlite database
   * stays open.
   */
  close(callback?: (error: Error | null) => void): Sqlite3Database
}

/**
 * A prepared statement. It holds no resources. A call without parameters reuses the previous
 * bindings.
 */
export interface Sqlite3Statement extends Sqlite3RunResult, EventEmitter {
  readonly sql: string
  readonly bind: Sqlite3Method<void, Sqlite3Statement, []>
  readonly run: Sqlite3Method<void, Sqlite3Statement, []>
  /** Repeated calls without parameters return successive rows, until `reset` is called. */
  readonly get: Sqlite3Method<Record<string, unknown> | undefined, Sqlite3Statement, []>
  readonly all: Sqlite3Method<Record<string, unknown>[], Sqlite3Statement, []>
  readonly each: Sqlite3Method<Record<string, unknown>, Sqlite3Statement, []>
  readonly map: Sqlite3Method<Record<string, unknown>, Sqlite3Statement, []>
  reset(callback?: Sqlite3Callback): Sqlite3Statement
  /** Invokes the callback once this statement's earlier calls have finished. */
  finalize(callback?: Sqlite3Callback): Sqlite3Database
}

/** What `require('sqlite3')` returns. It also has SQLite's result codes, such as `BUSY`. */
export interface Sqlite3Module {
  /** `OPEN_READONLY` is the only mode flag that has an effect. */
  readonly Database: new (
    filename: string,
    mode?: number | ((error: Error | null) => void),
    callback?: (error: Error | null) => void,
  ) => Sqlite3Database
  /** Returns the same connection for every call with the same filename. */
  readonly cached: { readonly Database: Sqlite3Module['Database'] }
  readonly OPEN_READONLY: number
  readonly OPEN_READWRITE: number
  readonly OPEN_CREATE: number
  readonly OPEN_URI: number
  readonly OPEN_FULLMUTEX: number
  readonly OPEN_SHAREDCACHE: number
  readonly OPEN_PRIVATECACHE: number
  verbose(): Sqlite3Module
}
