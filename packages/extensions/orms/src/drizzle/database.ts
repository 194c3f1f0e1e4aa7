import type { Database } from '@quorumlite/client'
import { checkDatabase, RemoteDatabase } from '@quorumlite/client/internal'
import {
  DefaultLogger,
  type DrizzleConfig,
  type ExtractTablesWithRelations,
  NoopLogger,
  type RelationalSchemaConfig,
} from 'drizzle-orm'
import type { BatchItem, BatchResponse } from 'drizzle-orm/batch'
import type { BaseSQLiteDatabase } from 'drizzle-orm/sqlite-core'
import { type AdapterOptions, checkAdapterOptions, toCallOptions } from '../shared/run-statement.ts'
import type {
  AnyRelations,
  Drizzle1Config,
  EmptyRelations,
  QuorumliteRelationalDatabase,
  WithDrizzle1,
} from './drizzle-1-types.ts'
import { createDialect1, drizzle1, installed } from './drizzle-1.ts'
import {
  type QuorumliteRunResult,
  QuorumliteSession,
  type QuorumliteTransactionConfig,
  type Schema,
  type TransactionWork,
} from './session.ts'

/**
 * Options for `drizzle()`: Drizzle's own options, plus quorumlite options that apply to every
 * query.
 */
export interface QuorumliteDrizzleConfig<S extends Schema = Record<string, never>>
  extends DrizzleConfig<S>, AdapterOptions {}

/**
 * Creates a Drizzle database that runs its queries on a cluster. Drizzle wraps query errors, so the
 * QuorumliteError is in `error.cause`.
 *
 * @param database the `db` from `open()`, a client from `connect()`, or any of their databases
 * @throws QuorumliteError INVALID_ARGUMENT if `database` is not a quorumlite database
 * @example
 * const db = drizzle(node.db, { consistency: 'session' })
 */
export function drizzle<R extends AnyRelations = EmptyRelations>(
  database: WithDrizzle1<Database>,
  config?: Drizzle1Config<R>,
): QuorumliteRelationalDatabase<R>
/** With Drizzle 0.45, the tables and their relations are passed as `schema`. */
export function drizzle<S extends Schema = Record<string, never>>(
  database: Database,
  config?: QuorumliteDrizzleConfig<S>,
): QuorumliteDatabase<S>
export function drizzle(database: Database, config: QuorumliteDrizzleConfig<Schema> = {}): unknown {
  checkDatabase(database)
  return new QuorumliteDatabase(database, config)
}

const BaseDatabase: typeof BaseSQLiteDatabase =
  drizzle1?.SQLiteAsyncDatabase ?? installed.BaseSQLiteDatabase

/**
 * The Drizzle database returned by `drizzle()`. `$client` is the underlying quorumlite database.
 *
 * @example
 * const db: QuorumliteDatabase<typeof schema> = drizzle(node.db, { schema })
 * const rows = await db.select().from(schema.users)
 */
export class QuorumliteDatabase<S extends Schema = Record<string, never>> extends BaseDatabase<
  'async',
  QuorumliteRunResult,
  S
> {
  readonly $client: Database
  readonly #session: QuorumliteSession<S>

  constructor(database: Database, config: QuorumliteDrizzleConfig<S>) {
    const { dialect, schema, logger, cache, paramsInErrors, options } = readConfig(database, config)
    const session = new QuorumliteSession<S>(database, {
      database,
      dialect,
      schema,
      cache,
      paramsInErrors,
      logger: logger === true ? new DefaultLogger() : logger || new NoopLogger(),
      options: toCallOptions(database, options),
    })
    super('async', dialect, session, schema)
    this.#session = session
    this.$client = database
    if (cache) this.$cache = Object.assign(cache, { invalidate: cache.onMutate.bind(cache) })
  }

  /**
   * Runs `work` in a serializable transaction, and commits unless `work` throws. `config` also
   * accepts quorumlite's transaction options, such as `retries` and `readOnly`.
   *
   * @throws whatever `work` throws; QuorumliteError if the transaction is lost or times out
   * (TRANSACTION_LOST, TRANSACTION_TIMEOUT), or if the commit fails
   * @example
   * await db.transaction((tx) => tx.insert(users).values({ name: 'Ada' }), { retries: 3 })
   */
  override transaction<T>(
    work: TransactionWork<S, T>,
    config?: QuorumliteTransactionConfig,
  ): Promise<T> {
    return super.transaction(work, config)
  }

  /**
   * Executes the queries as a single write: in one transaction and one round trip, exactly once.
   * Resolves with the result of each query, in order.
   *
   * @throws QuorumliteError any write error. Drizzle does not wrap these errors.
   * @example
   * const [, all] = await db.batch([
   *   db.insert(users).values({ name: 'Ada' }),
   *   db.select().from(users),
   * ])
   */
  batch<U extends BatchItem<'sqlite'>, T extends Readonly<[U, ...U[]]>>(
    queries: T,
  ): Promise<BatchResponse<T>> {
    return this.#session.batch(queries) as Promise<BatchResponse<T>>
  }
}

interface Drizzle1Options {
  readonly relations?: object
  readonly jit?: boolean
  readonly codecs?: object
  readonly paramsInErrors?: boolean
}

/** Separates the options of the installed version of Drizzle from ours. @throws OptionError */
function readConfig<S extends Schema>(
  database: Database,
  { logger, ...config }: QuorumliteDrizzleConfig<S>,
) {
  if (!drizzle1) {
    const { schema: tables, casing, cache, ...options } = config
    checkAdapterOptions(options)
    const dialect = new installed.SQLiteAsyncDialect(casing && { casing })
    const schema = tables && toRelationalSchema(tables)
    return { dialect, schema, logger, cache, paramsInErrors: undefined, options }
  }
  const {
    relations = {},
    jit,
    codecs,
    paramsInErrors,
    ...options
  } = config as AdapterOptions & Drizzle1Options
  checkAdapterOptions(options)
  const integers = options.integers ?? RemoteDatabase.integersOf(database)
  const dialect = createDialect1(drizzle1, { jit, codecs }, integers)
  // The relations take the place of the schema in every constructor.
  const schema = relations as RelationalSchemaConfig<ExtractTablesWithRelations<S>>
  return { dialect, schema, logger, cache: undefined, paramsInErrors, options }
}

function toRelationalSchema<S extends Schema>(
  fullSchema: S,
): RelationalSchemaConfig<ExtractTablesWithRelations<S>> {
  const { tables, tableNamesMap } = installed.extractTablesRelationalConfig<
    ExtractTablesWithRelations<S>
  >(fullSchema, installed.createTableRelationsHelpers)
  return { fullSchema, schema: tables, tableNamesMap }
}
