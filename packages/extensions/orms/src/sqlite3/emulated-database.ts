// What the native addon of node-sqlite3 does for a `Database` and a `Statement`:
// https://github.com/TryGhost/node-sqlite3/tree/master/src. Each object here belongs to one of the
// application, its `owner`, which emits the events and is `this` in callbacks.

import assert from 'node:assert/strict'
import type { EventEmitter } from 'node:events'
import { type ParsedSql, parseScript, parseSql, type RunResult } from '@quorumlite/client/internal'
import { systemClock } from '@quorumlite/runtime'
import type { SqlParameters } from '@quorumlite/wire'
import { Connection, type Target } from '../connection.ts'
import { sqlite3Error, toSqlite3Error } from '../native-errors.ts'
import { type Bound, toBound, toOrmParameters, toSqlite3Parameters } from './parameters.ts'

type ErrorCallback = (this: object, error: Error) => void

export type Callback = (this: unknown, error: Error | null, result?: unknown) => void

const SQLITE_ERROR = 1
const SQLITE_BUSY = 5
const SQLITE_MISUSE = 21

/** `busyTimeout` needs no action, because a write always waits for the lock. */
const CONFIGURABLE = new Set(['busyTimeout', 'trace', 'profile', 'change'])

const CONNECTIONS = new WeakMap<object, Connection>()

/** Returns the connection behind an open `Database` of the emulated module. */
export function connectionOf(owner: object): Connection {
  const connection = CONNECTIONS.get(owner)
  assert(connection, 'the object is an open connection of the emulated module')
  return connection
}

export class EmulatedDatabase {
  readonly owner: EventEmitter
  /** The statements that have not been finalized. They keep the connection from closing. */
  statementCount = 0
  #state: 'opening' | 'open' | 'closing' | 'closed' = 'opening'
  readonly #connection: Promise<Connection>
  /** Settles when the last callback is scheduled. Callbacks run in the order of their calls. */
  #delivered: Promise<unknown>
  /** Undefined until the connection is open. */
  #target: Target | undefined
  #lastID: number | bigint = 0
  #pendingCount = 0
  #runningCount = 0
  readonly #idleCallbacks: (() => void)[] = []
  readonly #mutedEvents = new Set<string>()

  /** Calls may be made at once. They wait for `target`. */
  constructor(owner: EventEmitter, target: Promise<Target>, onOpen: Callback | undefined) {
    this.owner = owner
    this.#connection = target.then((it) => {
      this.#target = it
      const connection = new Connection(it)
      CONNECTIONS.set(owner, connection)
      return connection
    })
    Object.defineProperty(owner, 'open', { get: () => this.#state === 'open' })
    owner.on('newListener', (event) => {
      if (event !== 'change') return
      throw new Error(
        "the 'change' event is not supported on a replicated database, because other instances can also write to it. Use a live query instead: see docs/guides/live-queries.md",
      )
    })
    const opened = (): void => {
      if (this.#state === 'opening') this.#state = 'open'
      onOpen?.call(owner, null)
      owner.emit('open')
    }
    this.#delivered = this.#connection.then(
      () => process.nextTick(opened),
      (cause: Error) => process.nextTick(() => this.#fail(toSqlite3Error(cause), onOpen)),
    )
  }

  exec(sql: string, callback?: Callback): object {
    // `parseScript` drops the comments around a single statement, which may be BEGIN or COMMIT.
    const [first, second] = parseScript(sql)
    const outcome = this.run(first && !second ? first : parseSql(sql), [])
    const onError = (error: Error): void => this.#fail(error, callback)
    this.callBack(outcome, () => callback?.call(this.owner, null), onError)
    return this.owner
  }

  /** The statements of a connection always run in order, so this only calls `work`. */
  serialize(work?: () => void): object {
    work?.call(this.owner)
    return this.owner
  }

  parallelize(work?: () => void): object {
    return this.serialize(work)
  }

  /** node-sqlite3 also calls this when the listeners of `trace` and `profile` change. */
  configure(option: string, value: unknown): object {
    if (!CONFIGURABLE.has(option))
      throw new Error(`the option '${option}' is not supported on a replicated database`)
    if (value === false) this.#mutedEvents.add(option)
    else this.#mutedEvents.delete(option)
    return this.owner
  }

  interrupt(): object {
    if (this.#state === 'open' && this.#runningCount > 0)
      throw new Error(
        'interrupting a statement is not supported on a replicated database. Limit its time with the `timeoutMs` option instead',
      )
    if (this.#state === 'open') return this.owner
    throw new Error(this.#state === 'closing' ? 'Database is closing' : 'Database is not open')
  }

  loadExtension(_file: string, callback?: Callback): object {
    const message =
      'loading extensions is not supported on a replicated database. Define the functions in JavaScript instead: see docs/guides/functions.md'
    process.nextTick(() => this.#fail(sqlite3Error(SQLITE_ERROR, message), callback))
    return this.owner
  }

  wait(callback?: Callback): object {
    const done = (): void => callback?.call(this.owner, null)
    this.#whenIdle(() => this.callBack(this.#connection, done, done))
    return this.owner
  }

  close(callback?: Callback): object {
    const closed = (): void => {
      this.#state = 'closed'
      callback?.call(this.owner, null)
      this.owner.emit('close')
    }
    const onError = (error: Error): void => this.#fail(error, callback)
    this.#whenIdle(() => {
      if (this.statementCount > 0) {
        const message = 'unable to close due to unfinalized statements or unfinished backups'
        return process.nextTick(onError, sqlite3Error(SQLITE_BUSY, message))
      }
      this.callBack(
        this.#use((connection) => connection.close()),
        closed,
        onError,
      )
      if (this.#state !== 'closed') this.#state = 'closing'
    })
    return this.owner
  }

  /** The result has the rowid of the connection's last insert, also if this statement made none. */
  run(parsed: ParsedSql, bound: Bound, isPrepared = false): Promise<RunResult<object>> {
    return this.#use(async (connection) => {
      const isCut = isPrepared && this.#target?.emulatesSqlite3 && parsed.kind === 'script'
      const statement = isCut ? parseScript(parsed.sql)[0]! : parsed
      const { sql, kind } = statement
      const toParameters = this.#target?.emulatesSqlite3 ? toSqlite3Parameters : toOrmParameters
      const params: SqlParameters = kind === 'script' && !isPrepared ? [] : toParameters(sql, bound)
      const startMs = systemClock.nowMs()
      this.#emit('trace', sql)
      const { rows, columns, changes, lastInsertRowid } = await connection.run(statement, params)
      this.#emit('profile', sql, systemClock.nowMs() - startMs)
      this.#lastID = lastInsertRowid ?? this.#lastID
      return { rows, columns, changes, lastInsertRowid: this.#lastID }
    })
  }

  compile(parsed: ParsedSql): Promise<void> {
    return this.#use((connection) => connection.check(parsed))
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
    const earlier = this.#target?.allowsOverlap ? undefined : this.#delivered
    this.#delivered = Promise.allSettled([outcome, earlier]).then(([settled]) =>
      deliver(() =>
        settled.status === 'fulfilled'
          ? onResult(settled.value)
          : onError(toSqlite3Error(settled.reason as Error)),
      ),
    )
  }

  async #use<T>(work: (connection: Connection) => Promise<T>): Promise<T> {
    if (this.#state === 'closing' || this.#state === 'closed')
      throw sqlite3Error(SQLITE_MISUSE, 'Database handle is closed')
    this.#runningCount++
    try {
      return await work(await this.#connection)
    } finally {
      this.#runningCount--
    }
  }

  /** Calls back once all calls have had their callbacks: at once, if that is so already. */
  #whenIdle(callback: () => void): void {
    if (this.#pendingCount === 0) callback()
    else this.#idleCallbacks.push(callback)
  }

  #emit(event: 'trace' | 'profile', ...args: unknown[]): void {
    if (this.owner.listenerCount(event) > 0 && !this.#mutedEvents.has(event))
      process.nextTick(() => this.owner.emit(event, ...args))
  }

  #fail(error: Error, callback: ErrorCallback | undefined): void {
    if (callback) callback.call(this.owner, error)
    else this.owner.emit('error', error)
  }
}

/**
 * Compiling takes a request, so a statement is compiled by itself only where the caller can tell.
 * Otherwise its first call reports the same error.
 */
export class EmulatedStatement {
  readonly #owner: EventEmitter
  readonly #database: EmulatedDatabase
  readonly #parsed: ParsedSql
  readonly #onCompileError: Callback | undefined
  #bound: Bound = []
  /** The rows that `get` has not returned yet. */
  #cursor: Promise<Iterator<object>> | undefined
  #isFinalized = false
  /** After an error of compilation, the other calls get no callback. */
  #isDropped = false

  constructor(owner: EventEmitter, database: EmulatedDatabase, sql: string, onError?: Callback) {
    this.#owner = owner
    this.#database = database
    this.#parsed = parseSql(sql)
    this.#onCompileError = onError
    if (this.#parsed.kind !== 'empty') database.statementCount++
  }

  bind(...args: unknown[]): object {
    const callback = takeCallback(args)
    this.#bind(args)
    if (callback) this.#compile()
    return this.reset(callback)
  }

  run(...args: unknown[]): object {
    const callback = takeCallback(args)
    return this.#callBack(this.#execute(args), callback, ({ lastInsertRowid, changes }) => {
      Object.assign(this.#owner, { lastID: lastInsertRowid, changes })
      callback?.call(this.#owner, null)
    })
  }

  get(...args: unknown[]): object {
    const callback = takeCallback(args)
    if (!this.#cursor || !isEmpty(toBound(args)))
      this.#cursor = this.#execute(args).then(({ rows }) => rows.values())
    const cursor = this.#cursor
    // After an error, the next call runs the statement again.
    cursor.catch(() => this.#cursor === cursor && this.reset())
    return this.#callBack(cursor, callback, (rows) =>
      callback?.call(this.#owner, null, rows.next().value),
    )
  }

  all(...args: unknown[]): object {
    const callback = takeCallback(args)
    return this.#callBack(this.#execute(args), callback, ({ rows }) =>
      callback?.call(this.#owner, null, rows),
    )
  }

  each(...args: unknown[]): object {
    const onComplete = typeof args.at(-2) === 'function' ? takeCallback(args) : undefined
    const onRow = takeCallback(args)
    // A caller that waits only for the second callback must not wait forever after an error.
    const onError: Callback = (error) => {
      onRow?.call(this.#owner, error)
      onComplete?.call(this.#owner, error, 0)
    }
    if (onComplete && this.#onCompileError) this.#compile()
    return this.#callBack(this.#execute(args), onRow && onError, ({ rows }) => {
      for (const row of rows) onRow?.call(this.#owner, null, row)
      onComplete?.call(this.#owner, null, rows.length)
    })
  }

  reset(callback?: Callback): object {
    this.#cursor = undefined
    if (callback)
      this.#callBack(Promise.resolve(), undefined, () => callback.call(this.#owner, null))
    return this.#owner
  }

  finalize(callback?: Callback): object {
    if (!this.#isFinalized && this.#parsed.kind !== 'empty') this.#database.statementCount--
    this.#isFinalized = true
    this.reset(callback)
    return this.#database.owner
  }

  #bind(args: readonly unknown[]): void {
    const bound = toBound(args)
    if (!isEmpty(bound)) this.#bound = bound
    this.#cursor = undefined
  }

  #compile(): void {
    const drop: ErrorCallback = (error) => {
      this.#isDropped = true
      this.finalize()
      this.#fail(error, this.#onCompileError)
    }
    this.#callBack(this.#database.compile(this.#parsed), drop, () => undefined)
  }

  #execute(args: readonly unknown[]): Promise<RunResult<object>> {
    if (this.#isFinalized)
      return Promise.reject(sqlite3Error(SQLITE_MISUSE, 'Statement is already finalized'))
    this.#bind(args)
    return this.#database.run(this.#parsed, this.#bound, true)
  }

  #callBack<T>(
    outcome: Promise<T>,
    onError: ErrorCallback | undefined,
    onResult: (result: T) => void,
  ) {
    this.#database.callBack(
      outcome,
      (result) => this.#isDropped || onResult(result),
      (error) => this.#isDropped || this.#fail(error, onError),
    )
    return this.#owner
  }

  #fail(error: Error, callback: ErrorCallback | undefined): void {
    if (callback) callback.call(this.#owner, error)
    else if (this.#owner.listenerCount('error') > 0) this.#owner.emit('error', error)
    else this.#database.owner.emit('error', error)
  }
}

function isEmpty(bound: Bound): boolean {
  return bound.keys().next().done === true
}

/** Removes the last argument if it is a function, and returns it. */
export function takeCallback(args: unknown[]): Callback | undefined {
  return typeof args.at(-1) === 'function' ? (args.pop() as Callback) : undefined
}
