import type { Database } from '@quorumlite/client'
import { type Connection, toTarget } from './connection.ts'
import type { AdapterOptions } from './shared/run-statement.ts'
import { connectionOf } from './sqlite3/emulated-database.ts'
import type { Sqlite3Module } from './sqlite3/types.ts'
import { createModule } from './sqlite3/module.ts'

/** The Knex options that configure the database connection. */
export interface KnexOptions {
  /** A subclass of Knex's SQLite client. It is typed as `never` to avoid a dependency on Knex. */
  readonly client: never
  readonly connection: { readonly filename: string }
  readonly pool: { readonly min: number; readonly max: number }
  readonly useNullAsDefault: boolean
}

/** Connections cost nothing, and writes can only share a commit if they are sent at the same time. */
const CONNECTIONS_MAX = 100
/** The drivers of the instances that have taken a connection from their pool. */
const USED_DRIVERS = new WeakSet<Sqlite3Module>()

/**
 * Returns options that configure Knex 3 to use `database`. `createKnex` is the default export of
 * `knex`. `destroy()` does not close the database.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if `database` is not a quorumlite database
 * @example
 * const knex = createKnex({ ...knexOptions(createKnex, node.db), debug: true })
 */
export function knexOptions(
  createKnex: (config: { client: string; useNullAsDefault: boolean }) => object,
  database: Database,
  options: AdapterOptions = {},
): KnexOptions {
  // This checks the arguments before Knex does anything with them.
  toTarget(database, options)
  // Without a connection, Knex loads no driver and opens no pool.
  const { client } = createKnex({ client: 'sqlite3', useNullAsDefault: true }) as { client: object }
  class QuorumliteClient extends (client.constructor as new () => KnexClient) {
    /** Knex calls this once for each instance, so each has its own settings. */
    _driver(): Sqlite3Module {
      const target = toTarget(database, options)
      return createModule(() => target)
    }

    /** The settings that `pool.afterCreate` has made count only once, as with SQLite's one connection. */
    override async acquireConnection(): Promise<object> {
      const handle = await super.acquireConnection()
      const isFirst = !USED_DRIVERS.has(this.driver)
      USED_DRIVERS.add(this.driver)
      await connectionOf(handle).adoptSettings(isFirst)
      return handle
    }

    override runner(builder: KnexBuilder): KnexRunner {
      const runner = super.runner(builder)
      if (!builder._connection) sharePragmas(runner)
      return runner
    }

    override transaction(work: Work, ...rest: unknown[]): KnexTransaction {
      let connection: Connection | undefined
      const call: Work = (trx) =>
        connection ? connection.callInTransaction(() => work(trx)) : work(trx)
      const tx = super.transaction(call, ...rest)
      // Knex's own method ignores `readOnly`, and lets the function run after a BEGIN that has failed.
      tx.begin = (handle) => {
        connection = connectionOf(handle)
        return tx.trxClient.query(handle, tx.readOnly ? 'BEGIN READ ONLY;' : 'BEGIN;')
      }
      reportFailedCommit(tx)
      return tx
    }
  }
  return {
    client: QuorumliteClient as never,
    connection: { filename: 'quorumlite' },
    pool: { min: 0, max: CONNECTIONS_MAX },
    useNullAsDefault: true,
  }
}

type Work = (trx: unknown) => unknown

interface KnexBuilder {
  /** Set by `builder.connection()`. */
  readonly _connection?: object
}

interface KnexRunner {
  readonly connection: object
  query: (statement: KnexStatement) => Promise<unknown>
  queryArray: (statements: readonly KnexStatement[]) => Promise<unknown>
}

interface KnexStatement {
  readonly sql?: string
  /** Set for a table rebuild. */
  readonly statementsProducer?: unknown
}

interface KnexClient {
  readonly driver: Sqlite3Module
  acquireConnection(): Promise<object>
  runner(builder: KnexBuilder): KnexRunner
  transaction(work: Work, ...rest: unknown[]): KnexTransaction
}

interface KnexTransaction {
  readonly readOnly?: boolean
  readonly trxClient: { query(handle: object, sql: string): Promise<unknown> }
  /** Knex calls it only for the outermost transaction. `handle` is a connection of sqlite3. */
  begin: (handle: object) => Promise<unknown>
  commit: (this: KnexTransaction, ...args: unknown[]) => Promise<unknown>
  _rejecter: (error: unknown) => void
}

/**
 * Lets the pragmas of a query apply to the whole pool. Those that Knex sends around a rebuild stay on
 * their connection: they either name it, or belong to a `statementsProducer`.
 */
function sharePragmas(runner: KnexRunner): void {
  const [query, queryArray] = [runner.query.bind(runner), runner.queryArray.bind(runner)]
  let isRebuilding = false
  runner.query = async (statement) => {
    const result = await query(statement)
    if (statement.sql && !isRebuilding) connectionOf(runner.connection).shareSettings(statement.sql)
    return result
  }
  runner.queryArray = (statements) => {
    if (statements.length !== 1 || !statements[0]!.statementsProducer) return queryArray(statements)
    isRebuilding = true
    return queryArray(statements).finally(() => (isRebuilding = false))
  }
}

/**
 * Makes `await trx.commit()` throw if the COMMIT has failed. Knex reports that only through
 * `trx.executionPromise`, which few programs read, so they would acknowledge a write that is lost.
 */
function reportFailedCommit(tx: KnexTransaction): void {
  const { commit } = tx
  tx.commit = (...args) => {
    const outcome = new Promise((resolve, reject) => {
      const { _rejecter } = tx
      tx._rejecter = (error) => {
        reject(error)
        _rejecter(error)
      }
      commit.apply(tx, args).then(resolve, reject)
    })
    // A program that does not await its commit must not end with an unhandled rejection.
    outcome.catch(() => undefined)
    return outcome
  }
}
