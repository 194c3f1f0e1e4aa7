// The part of node-sqlite3's interface that Knex and Sequelize use, and its other ways to run SQL:
// https://github.com/TryGhost/node-sqlite3/wiki/API

import { EventEmitter } from 'node:events'
import { isDate, isRegExp } from 'node:util/types'
import type { Database } from '@quorumlite/client'
import {
  type AdapterOptions,
  parseScript,
  parseSql,
  type RunResult,
  toDriverParameters,
} from '@quorumlite/client/internal'
import type { SqlParameter, SqlParameters } from '@quorumlite/wire'
import { Connection, type Target, toTarget } from './connection.ts'
import { toSqlite3Error } from './native-errors.ts'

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

export interface Sqlite3Method<T> {
  /**
   * Parameters are one array, one object with names, or separate arguments. The callback is last.
   *
   * @example
   * const connection = new (createSqlite3(db).Database)('main')
   * connection.get('select * from port where id = ?', [7], (error, row) => console.log(error, row))
   */
  (sql: string, callback?: Sqlite3Callback<T>): Sqlite3Database
  (sql: string, params: unknown, callback?: Sqlite3Callback<T>): Sqlite3Database
  (sql: string, ...params: unknown[]): Sqlite3Database
}

/** A connection. Its statements run in order. An error without a callback is emitted as `error`. */
export interface Sqlite3Database extends EventEmitter {
  readonly filename: string
  readonly run: Sqlite3Method<void>
  readonly get: Sqlite3Method<Record<string, unknown> | undefined>
  readonly all: Sqlite3Method<Record<string, unknown>[]>
  /** Runs a script. */
  exec(sql: string, callback?: Sqlite3Callback): Sqlite3Database
  serialize(work?: () => void): void
  parallelize(work?: () => void): void
  /** Rolls an open transaction back. The database of quorumlite stays open. */
  close(callback?: (error: Error | null) => void): void
}

/** What `require('sqlite3')` returns. The file name and the mode of `new Database` are ignored. */
export interface Sqlite3Module {
  readonly Database: new (
    filename: string,
    mode?: number | ((error: Error | null) => void),
    callback?: (error: Error | null) => void,
  ) => Sqlite3Database
  readonly OPEN_READWRITE: number
  readonly OPEN_CREATE: number
  verbose(): Sqlite3Module
}

/**
 * Returns a module with the interface of node-sqlite3, whose connections all use `database`. It has
 * no prepared statements, `each`, backups or extensions.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if `database` is not a quorumlite database
 * @example
 * const connection = new (createSqlite3(node.db).Database)('main')
 * connection.all('select * from port where id > ?', [7], (error, rows) => console.log(error, rows))
 */
export function createSqlite3(database: Database, options: AdapterOptions = {}): Sqlite3Module {
  return createModule(toTarget(database, options))
}

export function createModule(target: Target): Sqlite3Module {
  const module: Sqlite3Module = {
    Database: class extends CallbackConnection {
      constructor(filename: string, ...rest: unknown[]) {
        super(target, filename, takeCallback(rest))
      }
    },
    OPEN_READWRITE: 2,
    OPEN_CREATE: 4,
    verbose: () => module,
  }
  return module
}

type Callback = (this: unknown, error: Error | null, result?: unknown) => void

/** Sequelize reports the ids of a bulk insert only if the class has this name. */
class Statement {
  declare lastID: number | bigint
  declare changes: number
}

class CallbackConnection extends EventEmitter implements Sqlite3Database {
  readonly filename: string
  readonly #connection: Connection
  #lastID: number | bigint = 0

  constructor(target: Target, filename: string, onOpen: Callback | undefined) {
    super()
    this.filename = filename
    this.#connection = new Connection(target)
    process.nextTick(() => {
      onOpen?.call(this, null)
      this.emit('open')
    })
  }

  run(sql: string, ...args: unknown[]): this {
    return this.#send(sql, args, ({ lastInsertRowid, changes }, statement) => {
      Object.assign(statement, { lastID: lastInsertRowid ?? this.#lastID, changes })
    })
  }

  get(sql: string, ...args: unknown[]): this {
    return this.#send(sql, args, ({ rows }) => rows[0])
  }

  all(sql: string, ...args: unknown[]): this {
    return this.#send(sql, args, ({ rows }) => rows)
  }

  exec(sql: string, callback?: Sqlite3Callback): this {
    // A script of the driver has to end the transactions that it begins, so one BEGIN or COMMIT is
    // sent as a statement. `parseScript` also drops the comments around it.
    const [first, second] = parseScript(sql)
    return this.#send(
      first && !second ? first.sql : sql,
      callback ? [callback] : [],
      () => undefined,
    )
  }

  serialize(work?: () => void): void {
    work?.call(this)
  }

  parallelize(work?: () => void): void {
    work?.call(this)
  }

  close(callback?: (error: Error | null) => void): void {
    void this.#connection.close().then(() =>
      process.nextTick(() => {
        callback?.(null)
        this.emit('close')
      }),
    )
  }

  /** Callbacks run outside of promises, so that what they throw is an uncaught exception. */
  #send(
    sql: string,
    args: unknown[],
    toResult: (result: RunResult<object>, statement: Statement) => unknown,
  ): this {
    const callback = takeCallback(args)
    const statement = new Statement()
    this.#connection.run(parseSql(sql), toParameters(args)).then(
      (result) => {
        this.#lastID = result.lastInsertRowid ?? this.#lastID
        const value = toResult(result, statement)
        if (callback) process.nextTick(() => callback.call(statement, null, value))
      },
      (cause: Error) => {
        const error = toSqlite3Error(cause)
        process.nextTick(() =>
          callback ? callback.call(statement, error) : this.emit('error', error),
        )
      },
    )
    return this
  }
}

/** Removes the last argument if it is a function, and returns it. */
function takeCallback(args: unknown[]): Callback | undefined {
  return typeof args.at(-1) === 'function' ? (args.pop() as Callback) : undefined
}

function toParameters(args: readonly unknown[]): SqlParameters {
  const [first] = args
  if (Array.isArray(first)) return first.map(toParameter)
  if (first === undefined && args.length === 1) return []
  const isValue = ArrayBuffer.isView(first) || isDate(first) || isRegExp(first)
  if (typeof first !== 'object' || first === null || isValue) return args.map(toParameter)
  return Object.fromEntries(Object.entries(first).map(([name, it]) => [name, toParameter(it)]))
}

/** node-sqlite3 binds a number as an INTEGER if it fits into 32 bits, and a date as a REAL. */
function toParameter(value: unknown): SqlParameter {
  if (typeof value === 'number' && (value | 0) === value) return value | 0
  if (isRegExp(value)) return String(value)
  return toDriverParameters([isDate(value) ? value.getTime() : value])[0]!
}
