import {
  type AdapterOptions,
  type AdapterSettings,
  checkDatabase,
  type Database,
  toAdapterSettings,
} from '@quorumlite/client'
import {
  type DatabaseIntrospector,
  type Dialect,
  type DialectAdapter,
  type Driver,
  type Kysely,
  type QueryCompiler,
  SqliteAdapter,
  SqliteIntrospector,
  SqliteQueryCompiler,
} from 'kysely'
import { BEGIN_MIGRATIONS, END_MIGRATIONS } from './connection.ts'
import { QuorumliteDriver } from './driver.ts'
import { allowNestedTransactions } from './nested-transactions.ts'

export interface QuorumliteDialectConfig extends AdapterOptions {
  /** `db` of `open()`, the client of `connect()`, or one of their databases. Kysely's `destroy()` does not close it. */
  readonly database: Database
}

/**
 * Runs Kysely's queries on a cluster. Errors are those of the driver: instances of QuorumliteError.
 *
 * @example
 * const db = new Kysely<Tables>({ dialect: new QuorumliteDialect({ database: node.db }) })
 */
export class QuorumliteDialect implements Dialect {
  readonly #database: Database
  readonly #settings: AdapterSettings

  /** @throws QuorumliteError INVALID_ARGUMENT */
  constructor({ database, ...options }: QuorumliteDialectConfig) {
    checkDatabase(database)
    this.#database = database
    this.#settings = toAdapterSettings(database, options)
  }

  createDriver(): Driver {
    return new QuorumliteDriver(this.#database, this.#settings)
  }

  createQueryCompiler(): QueryCompiler {
    return new SqliteQueryCompiler()
  }

  createAdapter(): DialectAdapter {
    return new QuorumliteAdapter()
  }

  createIntrospector(db: Kysely<unknown>): DatabaseIntrospector {
    return new SqliteIntrospector(db)
  }
}

class QuorumliteAdapter extends SqliteAdapter {
  /** Kysely 0.29 would otherwise run one query at a time. */
  get supportsMultipleConnections(): boolean {
    return true
  }

  /** Kysely's Migrator then uses a transaction, which also excludes the migrators of other processes. */
  override get supportsTransactionalDdl(): boolean {
    return true
  }

  /** Takes no lock. It tells the connection that Kysely's Migrator uses it. */
  override async acquireMigrationLock(db: Kysely<unknown>): Promise<void> {
    allowNestedTransactions(db)
    await db.executeQuery(BEGIN_MIGRATIONS)
  }

  override async releaseMigrationLock(db: Kysely<unknown>): Promise<void> {
    await db.executeQuery(END_MIGRATIONS)
  }
}
