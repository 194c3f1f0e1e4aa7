// What `require('sqlite3')` returns, without that package. Knex and Sequelize run on it too.
// https://github.com/TryGhost/node-sqlite3/wiki/API

import { resolve } from 'node:path'
import type { Database } from '@quorumlite/client'
import { type Target, toTarget } from '../connection.ts'
import { sqlite3Error } from '../native-errors.ts'
import type { AdapterOptions } from '../shared/run-statement.ts'
import { createBinding, type FindTarget } from './binding.ts'
import { type Callback, takeCallback } from './emulated-database.ts'
import type { Sqlite3Database, Sqlite3Module, Sqlite3Statement } from './types.ts'

export interface Sqlite3Options extends AdapterOptions {
  /** The filename that maps to the database. Default: the first filename opened. */
  readonly file?: string
}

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
/** The names of https://sqlite.org/rescode.html, in the order of their numbers. */
const RESULT_CODES =
  'OK ERROR INTERNAL PERM ABORT BUSY LOCKED NOMEM READONLY INTERRUPT IOERR CORRUPT NOTFOUND FULL CANTOPEN PROTOCOL EMPTY SCHEMA TOOBIG CONSTRAINT MISMATCH MISUSE NOLFS AUTH FORMAT RANGE NOTADB'
const SQLITE_CANTOPEN = 14
const IN_MEMORY = /^(file:)?(:memory:|$)|^file:.*[?&]mode=memory/

/**
 * Returns a node-sqlite3-compatible module whose connections use `database`. As in node-sqlite3,
 * foreign keys are disabled by default, and a double-quoted name is treated as a string if it does
 * not match a column.
 *
 * Only one filename maps to the database. Opening any other file, or `:memory:`, fails with
 * SQLITE_CANTOPEN. The backup API and extensions are not supported.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if `database` is not a quorumlite database
 * @example
 * const connection = new (createSqlite3(node.db).Database)('main')
 * connection.all('select * from port where id > ?', [7], (error, rows) => console.log(error, rows))
 */
export function createSqlite3(database: Database, given: Sqlite3Options = {}): Sqlite3Module {
  const { file, ...options } = given
  const target: Target = { ...toTarget(database, options), emulatesSqlite3: true }
  let path = file && resolve(file)
  return createModule((filename) => {
    if (!IN_MEMORY.test(filename) && resolve(filename) === (path ??= resolve(filename)))
      return target
    const message = `unable to open '${filename}': this module can open only the replicated database${path ? `, which is mapped to ${path}` : ', which requires a filename'}. Use the sqlite3 package for other databases`
    return Promise.reject(sqlite3Error(SQLITE_CANTOPEN, message))
  })
}

/** Adds to the classes of the addon what lib/sqlite3.js of node-sqlite3 does. */
export function createModule(findTarget: FindTarget): Sqlite3Module {
  const { Database, Statement } = createBinding(findTarget)
  const methods = Database.prototype as Record<string, unknown>
  function prepare(this: object, sql: string, args: unknown[]): Sqlite3Statement {
    return new Statement(this, sql, takeCallback([...args])) as unknown as Sqlite3Statement
  }
  methods['prepare'] = function (this: object, sql: string, ...args: unknown[]) {
    return prepare.call(this, sql, args).bind(...args)
  }
  for (const name of ['run', 'get', 'all', 'each', 'map'] as const) {
    methods[name] = function (this: object, sql: string, ...args: unknown[]) {
      const statement = prepare.call(this, sql, args)
      return statement[name](...args).finalize()
    }
  }
  Object.assign(Statement.prototype as object, { map })
  const cache = new Map<string, Sqlite3Database>()
  function cached(filename: string, ...rest: unknown[]): Sqlite3Database {
    const known = cache.get(filename)
    if (known) {
      known.wait((error) => takeCallback(rest)?.call(known, error))
      return known
    }
    const created = new Database(filename, ...rest) as Sqlite3Database
    cache.set(filename, created)
    return created
  }
  const codes = RESULT_CODES.split(' ').map((name, code) => [name, code] as const)
  const module = {
    ...MODES,
    ...Object.fromEntries(codes),
    Database,
    Statement,
    cached: { Database: cached },
    verbose: () => module,
  } as unknown as Sqlite3Module
  return module
}

/** Returns the rows by their first column. If they have only two, the second is the value. */
function map(this: Sqlite3Statement, ...args: unknown[]): Sqlite3Statement {
  const callback = args.pop() as Callback
  return this.all(...args, (error: Error | null, rows: object[] = []) => {
    const toEntry = (row: object, [key, value, ...more] = Object.values(row) as unknown[]) =>
      [String(key), more.length > 0 ? row : value] as const
    callback(error, error ? undefined : Object.fromEntries(rows.map((row) => toEntry(row))))
  })
}
