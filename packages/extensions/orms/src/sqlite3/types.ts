// The types of node-sqlite3's interface: https://github.com/TryGhost/node-sqlite3/wiki/API

import type { EventEmitter } from 'node:events'

/** What `this` is in a callback. */
export interface Sqlite3RunResult {
  /** The rowid of the last row that this connection has inserted. */
  readonly lastID: number | bigint
  /** The rows that the statement has inserted, changed or deleted. */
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
   * Parameters are one array, one object with names, or separate arguments. The callback is last.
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
  /** Reads all rows, and calls back for each. A second callback then gets their number. */
  readonly each: Sqlite3Method<Record<string, unknown>>
  /** Returns an object with the rows by their first column. Of two columns, the second is the value. */
  readonly map: Sqlite3Method<Record<string, unknown>>
  /** Compiles a statement. If that fails, the callback gets the error. */
  readonly prepare: Sqlite3Method<void, Sqlite3Statement>
  /** Runs a script. */
  exec(sql: string, callback?: Sqlite3Callback): Sqlite3Database
  serialize(work?: () => void): Sqlite3Database
  parallelize(work?: () => void): Sqlite3Database
  /** Has no effect. In place of `busyTimeout`, the driver has the option `timeoutMs`. */
  configure(option: string, ...values: unknown[]): Sqlite3Database
  /** Calls back when no statement is left, including those that callbacks have started. */
  wait(callback: (error: null) => void): Sqlite3Database
  /**
   * Waits as `wait` does, and rolls an open transaction back. It fails with SQLITE_BUSY while a prepared
   * statement is not finalized. The database of quorumlite stays open.
   */
  close(callback?: (error: Error | null) => void): Sqlite3Database
}

/** A prepared statement. It holds no resources. A call without parameters uses the last ones. */
export interface Sqlite3Statement extends Sqlite3RunResult, EventEmitter {
  readonly sql: string
  readonly bind: Sqlite3Method<void, Sqlite3Statement, []>
  readonly run: Sqlite3Method<void, Sqlite3Statement, []>
  /** Without parameters, each further call gets the next row, until `reset`. */
  readonly get: Sqlite3Method<Record<string, unknown> | undefined, Sqlite3Statement, []>
  readonly all: Sqlite3Method<Record<string, unknown>[], Sqlite3Statement, []>
  readonly each: Sqlite3Method<Record<string, unknown>, Sqlite3Statement, []>
  readonly map: Sqlite3Method<Record<string, unknown>, Sqlite3Statement, []>
  reset(callback?: Sqlite3Callback): Sqlite3Statement
  /** Calls back after the earlier calls of this statement. */
  finalize(callback?: Sqlite3Callback): Sqlite3Database
}

/** What `require('sqlite3')` returns. It also has SQLite's result codes, such as `BUSY`. */
export interface Sqlite3Module {
  /** Of the mode, only `OPEN_READONLY` has an effect. */
  readonly Database: new (
    filename: string,
    mode?: number | ((error: Error | null) => void),
    callback?: (error: Error | null) => void,
  ) => Sqlite3Database
  /** Returns the same connection for each call with one name. */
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
