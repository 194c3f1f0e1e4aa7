// The interface of node-sqlite3, on which Knex and Sequelize run too:
// https://github.com/TryGhost/node-sqlite3/wiki/API

import { EventEmitter } from 'node:events'
import { isDate, isRegExp } from 'node:util/types'
import type { Database } from '@quorumlite/client'
import { type ParsedSql, parseScript, parseSql, type RunResult } from '@quorumlite/client/internal'
import type { SqlParameter, SqlParameters } from '@quorumlite/wire'
import { Connection, type Target, toTarget } from './connection.ts'
import { toSqlite3Error } from './native-errors.ts'
import { toDriverParameters } from './shared/adapter-values.ts'
import type { AdapterOptions } from './shared/run-statement.ts'
import type {
  Sqlite3Callback,
  Sqlite3Database,
  Sqlite3Module,
  Sqlite3Statement,
} from './sqlite3-types.ts'

/** https://sqlite.org/c3ref/c_open_autoproxy.html */
const MODES = {
  OPEN_READONLY: 0x1,
  OPEN_READWRITE: 0x2,
  OPEN_CREATE: 0x4,
  OPEN_URI: 0x40,
  OPEN_FULLMUTEX: 0x1_0000,
  OPEN_SHAREDCACHE: 0x2_0000,
  OPEN_PRIVATECACHE: 0x4_0000,
}

/**
 * Returns a module with the interface of node-sqlite3, whose connections all use `database`. It has
 * no backups, extensions, `interrupt`, or events for tracing.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if `database` is not a quorumlite database
 * @example
 * const connection = new (createSqlite3(node.db).Database)('main')
 * connection.all('select * from port where id > ?', [7], (error, rows) => console.log(error, rows))
 */
export function createSqlite3(database: Database, options: AdapterOptions = {}): Sqlite3Module {
  return createModule(toTarget(database, options, false))
}

export function createModule(target: Target): Sqlite3Module {
  const module: Sqlite3Module = {
    ...MODES,
    Database: class extends CallbackConnection {
      constructor(filename: string, ...rest: unknown[]) {
        const onOpen = takeCallback(rest)
        const isReadOnly = (Number(rest[0]) & 0x3) === MODES.OPEN_READONLY
        super(new Calls(new Connection(target), isReadOnly), filename, onOpen)
      }
    },
    verbose: () => module,
  }
  return module
}

type Callback = (this: unknown, error: Error | null, result?: unknown) => void

/** What the statements of one connection share. */
class Calls {
  readonly connection: Connection
  readonly #isReadOnly: boolean
  #lastID: number | bigint = 0
  #pendingCount = 0
  readonly #idleCallbacks: (() => void)[] = []

  constructor(connection: Connection, isReadOnly: boolean) {
    this.connection = connection
    this.#isReadOnly = isReadOnly
  }

  /** The result has the rowid of the connection's last insert, also if this statement made none. */
  async run(parsed: ParsedSql, params: SqlParameters): Promise<RunResult<object>> {
    if (this.#isReadOnly && mayWrite(parsed)) {
      const message = 'SQLITE_READONLY: attempt to write a readonly database'
      throw Object.assign(new Error(message), { errno: 8, code: 'SQLITE_READONLY' })
    }
    const result = await this.connection.run(parsed, params)
    this.#lastID = result.lastInsertRowid ?? this.#lastID
    return { ...result, lastInsertRowid: this.#lastID }
  }

  /** Callbacks run outside of promises, so that what they throw is an uncaught exception. */
  callBack<T>(
    outcome: Promise<T>,
    onResult: (result: T) => void,
    onError: (error: Error) => void,
  ): void {
    this.#pendingCount++
    const deliver = (callback: () => void): void =>
      process.nextTick(() => {
        try {
          callback()
        } finally {
          this.#pendingCount--
          while (this.#pendingCount === 0 && this.#idleCallbacks.length > 0)
            this.#idleCallbacks.shift()!()
        }
      })
    outcome.then(
      (result) => deliver(() => onResult(result)),
      (cause: Error) => deliver(() => onError(toSqlite3Error(cause))),
    )
  }

  /** Calls back once all calls have had their callbacks: at once, if that is so already. */
  whenIdle(callback: () => void): void {
    if (this.#pendingCount === 0) callback()
    else this.#idleCallbacks.push(callback)
  }
}

class CallbackConnection extends EventEmitter implements Sqlite3Database {
  readonly filename: string
  open = true
  readonly #calls: Calls

  constructor(calls: Calls, filename: string, onOpen: Callback | undefined) {
    super()
    this.filename = filename
    this.#calls = calls
    process.nextTick(() => {
      onOpen?.call(this, null)
      this.emit('open')
    })
  }

  run(sql: string, ...args: unknown[]): this {
    this.#statement(sql).run(...args)
    return this
  }

  get(sql: string, ...args: unknown[]): this {
    this.#statement(sql).get(...args)
    return this
  }

  all(sql: string, ...args: unknown[]): this {
    this.#statement(sql).all(...args)
    return this
  }

  each(sql: string, ...args: unknown[]): this {
    this.#statement(sql).each(...args)
    return this
  }

  prepare(sql: string, ...args: unknown[]): Statement {
    const callback = takeCallback(args)
    const statement = this.#statement(sql).bind(...args)
    // Compiling takes a request. Without a callback, the first call reports the same error.
    if (callback) {
      const done = (error: Error | void): void => callback.call(statement, error ?? null)
      this.#calls.callBack(this.#calls.connection.check(parseSql(sql)), done, done)
    }
    return statement
  }

  exec(sql: string, callback?: Sqlite3Callback): this {
    // `parseScript` drops the comments around a single statement, which may be BEGIN or COMMIT.
    const [first, second] = parseScript(sql)
    return this.run(first && !second ? first.sql : sql, ...(callback ? [callback] : []))
  }

  serialize(work?: () => void): this {
    work?.call(this)
    return this
  }

  parallelize(work?: () => void): this {
    return this.serialize(work)
  }

  configure(): this {
    return this
  }

  wait(callback: (error: null) => void): this {
    this.#calls.whenIdle(() => process.nextTick(callback, null))
    return this
  }

  close(callback?: (error: Error | null) => void): void {
    this.#calls.whenIdle(() => {
      this.open = false
      void this.#calls.connection.close().then(() =>
        process.nextTick(() => {
          callback?.(null)
          this.emit('close')
        }),
      )
    })
  }

  #statement(sql: string): Statement {
    return new Statement(this, this.#calls, sql)
  }
}

/** Sequelize reports the ids of a bulk insert only if the class has this name. */
class Statement implements Sqlite3Statement {
  declare lastID: number | bigint
  declare changes: number
  readonly #database: Sqlite3Database
  readonly #calls: Calls
  readonly #sql: string
  #params: SqlParameters = []
  /** The rows that `get` has not returned yet. */
  #cursor: Promise<Iterator<object>> | undefined
  /** Settles when the last call has its outcome. */
  #last: Promise<unknown> = Promise.resolve()

  constructor(database: Sqlite3Database, calls: Calls, sql: string) {
    this.#database = database
    this.#calls = calls
    this.#sql = sql
  }

  get sql(): string {
    return this.#sql
  }

  bind(...args: unknown[]): this {
    const callback = takeCallback(args)
    this.#bind(args)
    return this.reset(callback)
  }

  run(...args: unknown[]): this {
    const callback = takeCallback(args)
    return this.#callBack(this.#execute(args), callback, ({ lastInsertRowid, changes }) => {
      Object.assign(this, { lastID: lastInsertRowid, changes })
      callback?.call(this, null)
    })
  }

  get(...args: unknown[]): this {
    const callback = takeCallback(args)
    if (args.length > 0 || !this.#cursor)
      this.#cursor = this.#execute(args).then(({ rows }) => rows.values())
    const cursor = this.#cursor
    // After an error, the next call runs the statement again.
    cursor.catch(() => this.#cursor === cursor && this.reset())
    return this.#callBack(cursor, callback, (rows) => callback?.call(this, null, rows.next().value))
  }

  all(...args: unknown[]): this {
    const callback = takeCallback(args)
    return this.#callBack(this.#execute(args), callback, ({ rows }) =>
      callback?.call(this, null, rows),
    )
  }

  each(...args: unknown[]): this {
    const onComplete = typeof args.at(-2) === 'function' ? takeCallback(args) : undefined
    const onRow = takeCallback(args)
    // A caller that waits only for the second callback must not wait forever after an error.
    const onError: Callback = (error) => {
      onRow?.call(this, error)
      onComplete?.call(this, error, 0)
    }
    return this.#callBack(this.#execute(args), onRow && onError, ({ rows }) => {
      for (const row of rows) onRow?.call(this, null, row)
      onComplete?.call(this, null, rows.length)
    })
  }

  reset(callback?: Sqlite3Callback): this {
    this.#cursor = undefined
    if (callback) this.#callBack(this.#last, undefined, () => callback.call(this, null))
    return this
  }

  finalize(callback?: Sqlite3Callback): Sqlite3Database {
    this.reset(callback)
    return this.#database
  }

  #bind(args: readonly unknown[]): void {
    if (args.length > 0) this.#params = toParameters(args)
    this.#cursor = undefined
  }

  #execute(args: readonly unknown[]): Promise<RunResult<object>> {
    this.#bind(args)
    return this.#calls.run(parseSql(this.#sql), this.#params)
  }

  #callBack<T>(
    outcome: Promise<T>,
    onError: Callback | undefined,
    onResult: (result: T) => void,
  ): this {
    this.#calls.callBack(outcome, onResult, (error) => {
      if (onError) onError.call(this, error)
      else this.#database.emit('error', error)
    })
    this.#last = outcome.catch(() => undefined)
    return this
  }
}

function mayWrite({ sql, kind, verb }: ParsedSql): boolean {
  if (kind === 'script') return parseScript(sql).some(mayWrite)
  // Programs also send pragmas such as `busy_timeout` to a connection that only reads.
  if (verb === 'pragma') return kind === 'write' && /user_version|application_id/i.test(sql)
  return kind === 'write'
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
  const entries = Object.entries(first).map(([name, it]) => [name, toParameter(it)] as const)
  // Keys that are numbers are positions, from 1 on.
  const isByPosition = entries.every(([name], i) => name === String(i + 1))
  return isByPosition ? entries.map(([, value]) => value) : Object.fromEntries(entries)
}

/** node-sqlite3 binds a number as an INTEGER if it fits into 32 bits, and a date as a REAL. */
function toParameter(value: unknown): SqlParameter {
  if (typeof value === 'number' && (value | 0) === value) return value | 0
  if (isRegExp(value)) return String(value)
  return toDriverParameters([isDate(value) ? value.getTime() : value])[0]!
}
