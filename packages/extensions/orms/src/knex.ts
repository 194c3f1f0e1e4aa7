import type { Database } from '@quorumlite/client'
import { toTarget } from './connection.ts'
import type { AdapterOptions } from './shared/run-statement.ts'
import type { Sqlite3Module } from './sqlite3/types.ts'
import { createModule } from './sqlite3/module.ts'

/** The options of Knex that choose its database. */
export interface KnexOptions {
  /** A subclass of Knex's client for SQLite. Its type is `never` so that this package needs no Knex. */
  readonly client: never
  readonly connection: { readonly filename: string }
  readonly pool: { readonly min: number; readonly max: number }
  readonly useNullAsDefault: boolean
}

/** Connections cost nothing, and writes can only share a commit if they are sent at the same time. */
const CONNECTIONS_MAX = 100

/**
 * Returns the options with which Knex 3 uses `database`. `createKnex` is the default export of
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
  const target = toTarget(database, options, true)
  const sqlite3 = createModule(() => target)
  // Without a connection, Knex loads no driver and opens no pool.
  const { client } = createKnex({ client: 'sqlite3', useNullAsDefault: true }) as { client: object }
  class QuorumliteClient extends (client.constructor as new () => object) {
    _driver(): Sqlite3Module {
      return sqlite3
    }
  }
  return {
    client: QuorumliteClient as never,
    connection: { filename: 'quorumlite' },
    pool: { min: 0, max: CONNECTIONS_MAX },
    useNullAsDefault: true,
  }
}
