import type { Database } from '@quorumlite/client'
import type { AdapterOptions } from '@quorumlite/client/internal'
import { toTarget } from './connection.ts'
import { createModule, type Sqlite3Module } from './sqlite3.ts'

/** The options of `new Sequelize()` that choose its database. */
export interface SequelizeOptions {
  readonly dialect: 'sqlite'
  readonly dialectModule: Sqlite3Module
  readonly dialectOptions: { readonly mode: number }
  readonly storage: string
}

/**
 * Returns the options with which Sequelize 6 uses `database`. `sequelize.close()` does not close it.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if `database` is not a quorumlite database
 * @example
 * const sequelize = new Sequelize({ ...sequelizeOptions(node.db), logging: false })
 */
export function sequelizeOptions(
  database: Database,
  options: AdapterOptions = {},
): SequelizeOptions {
  const dialectModule = createModule({ ...toTarget(database, options), allowsOverlap: true })
  // With the default storage, `:memory:`, all transactions would share one connection. With the
  // default mode, Sequelize would create the folder of the file, synchronously.
  const dialectOptions = { mode: dialectModule.OPEN_READWRITE }
  return { dialect: 'sqlite', dialectModule, dialectOptions, storage: 'quorumlite' }
}
