import type { Database } from '@quorumlite/client'
import { parseSql } from '@quorumlite/client/internal'
import { guardTransactions, toTarget } from './connection.ts'
import { inMigration } from './in-migration.ts'
import { keepSequelizeIntegers } from './large-ids.ts'
import { type QueryInterface, SCHEMA_EDITS } from './sequelize-schema-edits.ts'
import type { AdapterOptions } from './shared/run-statement.ts'
import { connectionOf } from './sqlite3/emulated-database.ts'
import type { Sqlite3Module } from './sqlite3/types.ts'
import { createModule } from './sqlite3/module.ts'

/** The `new Sequelize()` options that configure the database connection. */
export interface SequelizeOptions {
  readonly dialect: 'sqlite'
  readonly dialectModule: Sqlite3Module
  readonly dialectOptions: { readonly mode: number }
  readonly storage: string
  /** Hooks that adapt transactions and table rebuilds. Add your own hooks with `addHook()`. */
  readonly hooks: {
    readonly beforeDefine: () => void
    readonly beforeQuery: (options: object, query: object) => void
  }
}

interface SequelizeInternals {
  readonly options: { readonly foreignKeys?: boolean }
  /** `_cls` is set by `useCLS()`, with which queries find their transaction by themselves. */
  readonly constructor: { readonly _cls?: { get(name: string): unknown } }
  getQueryInterface(): QueryInterface
  transaction: (...args: unknown[]) => Promise<unknown>
}

interface SequelizeTransaction {
  readonly connection: object
  readonly options: { readonly readOnly?: boolean }
}

interface SequelizeQuery {
  readonly connection: object
  readonly options: { readonly transaction?: SequelizeTransaction | null }
  run: (sql: string, parameters: unknown) => Promise<unknown>
}

const ADAPTED = new WeakSet<SequelizeInternals>()
const WITHOUT_FOREIGN_KEYS = new WeakSet<SequelizeInternals>()

/**
 * Returns options that configure Sequelize 6 to use `database`. `sequelize.close()` does not close
 * the database.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if `database` is not a quorumlite database
 * @example
 * const sequelize = new Sequelize({ ...sequelizeOptions(node.db), logging: false })
 */
export function sequelizeOptions(
  database: Database,
  options: AdapterOptions = {},
): SequelizeOptions {
  const createDialectModule = (): Sqlite3Module => {
    const target = {
      ...toTarget(database, options),
      allowsOverlap: true,
      hasSequelizeRebuilds: true,
      sharesSettings: true,
      openingSql: 'PRAGMA FOREIGN_KEYS=ON',
    }
    return createModule(() => target)
  }
  // With the default storage, `:memory:`, all transactions would share one connection. With the
  // default mode, Sequelize would create the directory of the file, synchronously.
  const dialectOptions = { mode: createDialectModule().OPEN_READWRITE }
  // A hook is the only way from the options to the instance, which sequelize-cli creates itself.
  const hooks = {
    beforeDefine(this: SequelizeInternals): void {
      adaptOnce(this, database)
    },
    beforeQuery(this: SequelizeInternals, _options: object, query: object): void {
      adaptOnce(this, database)
      passOnForeignKeys(this, query as SequelizeQuery)
      passOnReadOnly(query as SequelizeQuery)
      keepSequelizeIntegers(query)
    },
  }
  return {
    dialect: 'sqlite',
    // Each instance reads this once, and so has its own settings.
    get dialectModule() {
      return createDialectModule()
    },
    dialectOptions,
    storage: 'quorumlite',
    hooks,
  }
}

function adaptOnce(sequelize: SequelizeInternals, database: Database): void {
  if (ADAPTED.has(sequelize)) return
  ADAPTED.add(sequelize)
  replaceSchemaEdits(sequelize, database)
  guardTransactions(sequelize, (tx: SequelizeTransaction) => connectionOf(tx.connection))
}

/** With `foreignKeys: false`, Sequelize sends no pragma, because SQLite's default is off. */
function passOnForeignKeys(sequelize: SequelizeInternals, query: SequelizeQuery): void {
  if (sequelize.options.foreignKeys !== false || WITHOUT_FOREIGN_KEYS.has(sequelize)) return
  WITHOUT_FOREIGN_KEYS.add(sequelize)
  connectionOf(query.connection).sharedSettings.remember([{ name: 'foreign_keys', on: false }])
}

/** Sequelize uses `readOnly` only to choose a replica, and sends the same BEGIN with it. */
function passOnReadOnly(query: SequelizeQuery): void {
  if (!query.options.transaction?.options.readOnly) return
  const run = query.run.bind(query)
  query.run = (sql, parameters) =>
    run(parseSql(sql).kind === 'begin' ? 'BEGIN READ ONLY;' : sql, parameters)
}

/**
 * Sequelize rebuilds a table in separate statements, without a transaction. That loses the writes of
 * other callers between them, and can lose all rows if two processes do it at once.
 */
function replaceSchemaEdits(sequelize: SequelizeInternals, database: Database): void {
  const queryInterface = sequelize.getQueryInterface()
  for (const [name, edit] of Object.entries(SCHEMA_EDITS)) {
    const method = (table: unknown, ...rest: never[]): Promise<void> => {
      const options = rest.at(-1) as { transaction?: unknown } | undefined
      const transaction = options?.transaction ?? sequelize.constructor._cls?.get('transaction')
      const run = (): Promise<void> => edit(queryInterface, table, ...rest)
      return transaction ? run() : inMigration(database, run)
    }
    Object.assign(queryInterface, { [name]: method })
  }
}
