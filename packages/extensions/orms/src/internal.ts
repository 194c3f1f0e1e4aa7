/**
 * Changes node-sqlite3, Knex, Sequelize and TypeORM after they were loaded, so that they use a cluster for one
 * file. It serves `quorumlite/register`, and is not a public interface.
 *
 * @module
 */

import { AsyncLocalStorage } from 'node:async_hooks'
import type { Database } from '@quorumlite/client'
import { parseSql } from '@quorumlite/client/internal'
import { BetterSqlite3Handle, finishStatement } from './better-sqlite3-handle.ts'
import { Connection, type Target, toTarget } from './connection.ts'
import { type KnexTransactions, reportFailedCommits } from './knex.ts'
import type { AdapterOptions } from './shared/run-statement.ts'
import { type Binding, createBinding } from './sqlite3/binding.ts'
import { ALLOW_OVERLAP } from './sqlite3/emulated-database.ts'
import type { Sqlite3Database } from './sqlite3/types.ts'
import { adaptDataSource } from './typeorm.ts'

export { synchronousUse } from './better-sqlite3-handle.ts'
export type { Connection } from './connection.ts'
export { mayWrite } from './shared/run-statement.ts'

/** The file that a cluster stands in for. */
export interface ReplicatedFile {
  /** Whether a name means this file. Call it only for a file that is about to be opened. */
  matches(filename: unknown): boolean
  /** Resolves when the application may use the database, which can take minutes. */
  open(): Promise<OpenFile>
}

export interface OpenFile extends Required<Pick<Target, 'overrides' | 'observe'>> {
  readonly database: Database
  /** The names of the SQL functions in JavaScript that the nodes have, in lower case. */
  readonly functions: ReadonlySet<string>
}

/** As on a file, a transaction may stay open for as long as the node allows. */
const OPTIONS = { durationMs: Infinity } as AdapterOptions

/** Replaces the classes in the exports of node-sqlite3's addon, before the library has seen them. */
export function redirectSqlite3(addon: Binding, file: ReplicatedFile): void {
  const findTarget = (filename: string): Promise<Target> | undefined =>
    file.matches(filename) ? file.open().then((it) => targetOf(it, 'sqlite3')) : undefined
  Object.assign(addon, createBinding(findTarget, { ...addon }))
}

interface SequelizeConnections {
  getConnection: (this: unknown, options: unknown) => Promise<Sqlite3Database>
}

/** Sequelize sends all statements outside of transactions through one connection, in no order. */
export function redirectSequelize(manager: SequelizeConnections, file: ReplicatedFile): void {
  const { getConnection } = manager
  manager.getConnection = async function (options) {
    const connection = await getConnection.call(this, options)
    if (connection.open && file.matches(connection.filename)) connection.configure(ALLOW_OVERLAP)
    return connection
  }
}

interface KnexClient extends KnexTransactions<KnexClient> {
  readonly driverName: string
  readonly connectionSettings?: {
    readonly filename?: unknown
    readonly options?: { readonly readonly?: boolean; readonly safeIntegers?: boolean }
  }
  connectionConfigProvider?(): Promise<{ readonly filename?: unknown }>
  acquireConnection: (this: KnexClient) => Promise<unknown>
  acquireRawConnection: (this: KnexClient) => Promise<object>
  _formatBindings: (bindings: unknown) => unknown[]
  _query: (this: KnexClient, connection: object, query: KnexQuery) => Promise<unknown>
}

interface KnexQuery {
  readonly sql: string
  readonly bindings: unknown
  readonly options?: { readonly safeIntegers?: boolean }
}

/** Changes the prototype of Knex's client for sqlite3, or of that for better-sqlite3. */
export function redirectKnex(client: KnexClient, file: ReplicatedFile): void {
  const { acquireConnection, acquireRawConnection, _query } = client
  // The wait for the cluster comes before the pool, whose time limits would end the application.
  client.acquireConnection = async function () {
    const settings = this.connectionSettings ?? (await this.connectionConfigProvider?.())
    if (file.matches(settings?.filename)) await file.open()
    return acquireConnection.call(this)
  }
  if (client.driverName !== 'better-sqlite3')
    return reportFailedCommits(client, (it) => file.matches(it.connectionSettings?.filename))
  // This client inherits its transactions from that for sqlite3.
  const connections = new WeakMap<object, Connection>()
  client.acquireRawConnection = async function () {
    const { filename, options = {} } = this.connectionSettings ?? {}
    if (!file.matches(filename)) return acquireRawConnection.call(this)
    const open = await file.open()
    const target = { ...targetOf(open, 'better-sqlite3'), isReadOnly: options.readonly === true }
    const execute = (sql: string): Promise<unknown> => connection.run(parseSql(sql))
    const handle = new BetterSqlite3Handle(String(filename), target, open.functions, execute)
    const connection = new Connection(handle.target)
    connections.set(handle, connection)
    handle.defaultSafeIntegers(options.safeIntegers === true)
    return Object.assign(handle, { close: () => connection.close() })
  }
  client._query = async function (handle, query) {
    const connection = connections.get(handle)
    if (!connection || !(handle instanceof BetterSqlite3Handle) || !query.sql)
      return _query.call(this, handle, query)
    // The queries of a transaction may overlap, and each needs its own `hasSafeIntegers`.
    const finishing = handle.settled.then(async () => {
      const { hasSafeIntegers } = handle
      handle.hasSafeIntegers = query.options?.safeIntegers ?? hasSafeIntegers
      const bindings = this._formatBindings(query.bindings)
      const statement = await finishStatement(connection, parseSql(query.sql), bindings)
      handle.hasSafeIntegers = hasSafeIntegers
      return statement
    })
    handle.settled = finishing.catch(() => undefined)
    const statement = await finishing
    return _query.call(this, { prepare: () => statement }, query)
  }
}

interface QueryRunner {
  readonly isTransactionActive: boolean
  query(sql: string): Promise<unknown>
}

interface DataSource {
  readonly options: {
    readonly type: string
    readonly database?: unknown
    readonly readonly?: boolean
    readonly prepareDatabase?: (connection: object) => unknown
  }
  readonly manager: { transaction: (...args: unknown[]) => Promise<unknown> }
  readonly driver: {
    databaseConnection?: object
    connect(): Promise<void>
    createQueryRunner: () => QueryRunner
  }
  initialize: (this: DataSource) => Promise<unknown>
}

/** Changes the prototype of TypeORM's `DataSource`. Its drivers for sqlite3 need only the wait. */
export function redirectTypeorm(dataSource: DataSource, file: ReplicatedFile): void {
  const { initialize } = dataSource
  dataSource.initialize = async function () {
    const { options, driver } = this
    if (!options.type.includes('sqlite') || !file.matches(options.database))
      return initialize.call(this)
    const open = await file.open()
    if (options.type !== 'better-sqlite3' || driver.databaseConnection) return initialize.call(this)
    const target = { ...targetOf(open, options.type), isReadOnly: options.readonly === true }
    const execute = (sql: string): Promise<unknown> => runner.query(sql)
    const handle = new BetterSqlite3Handle(
      String(options.database),
      target,
      open.functions,
      execute,
    )
    adaptDataSource(this, handle.target)
    const runner = driver.createQueryRunner()
    joinTransactions(this)
    driver.databaseConnection = handle
    driver.connect = async () => {
      await options.prepareDatabase?.(handle)
      await handle.settled
    }
    return initialize.call(this)
  }
}

/**
 * On a file, TypeORM has one connection, so all that the function of a transaction does is part of it,
 * also through the repositories of the data source. Here such calls find it by their async context.
 */
function joinTransactions({ manager, driver }: DataSource): void {
  const storage = new AsyncLocalStorage<QueryRunner>()
  const { transaction } = manager
  const { createQueryRunner } = driver
  const inContext = (work: unknown): unknown =>
    typeof work === 'function'
      ? (own: { queryRunner: QueryRunner }): unknown =>
          storage.run(own.queryRunner, () => work(own))
      : work
  manager.transaction = (...args) => transaction.apply(manager, args.map(inContext))
  driver.createQueryRunner = () => {
    const runner = storage.getStore()
    if (!runner?.isTransactionActive) return createQueryRunner.call(driver)
    return Object.create(runner, { release: { value: () => Promise.resolve() } }) as QueryRunner
  }
}

function targetOf(file: OpenFile, emulates: NonNullable<Target['emulates']>): Target {
  const { database, overrides, observe } = file
  // A program on node-sqlite3 may discard the error of a ROLLBACK. Knex and TypeORM report it.
  return { ...toTarget(database, OPTIONS, emulates !== 'sqlite3'), emulates, overrides, observe }
}
