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
  const target = toTarget(database, options)
  const sqlite3 = createModule(() => target)
  // Without a connection, Knex loads no driver and opens no pool.
  const { client } = createKnex({ client: 'sqlite3', useNullAsDefault: true }) as { client: object }
  class QuorumliteClient extends (client.constructor as new () => KnexClient) {
    _driver(): Sqlite3Module {
      return sqlite3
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

interface KnexClient {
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
