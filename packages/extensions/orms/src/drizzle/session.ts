import type { Database, Row, Transaction, TransactionOptions } from '@quorumlite/client'
import {
  checkTransactionConflicts,
  RemoteDatabase,
  type RunResult,
  toRow,
  TRANSACTION,
  TransactionGuard,
} from '@quorumlite/client/internal'
import { OptionError, QuorumliteError, type SqlValue } from '@quorumlite/wire'
import {
  DrizzleQueryError,
  type ExtractTablesWithRelations,
  type Logger,
  type Query,
  type RelationalSchemaConfig,
} from 'drizzle-orm'
import type { BatchItem } from 'drizzle-orm/batch'
import type { Cache } from 'drizzle-orm/cache/core'
import type {
  SQLiteAsyncDialect,
  SQLiteSession,
  SQLiteTransaction,
  SQLiteTransactionConfig,
} from 'drizzle-orm/sqlite-core'
import * as proxy from 'drizzle-orm/sqlite-proxy'
import { fromDriverRows, toDriverParameters } from '../shared/adapter-values.ts'
import { type AdapterOptions, isRead, runStatement } from '../shared/run-statement.ts'
import { afterCommit } from '../shared/with-outcome.ts'
import { drizzle1, installed, type Mapper, type PreparedQuery1, type RowMode } from './drizzle-1.ts'
import { withExactIntegers } from './nested-rows.ts'

/** The result of a query without `returning()`: `changes` and `lastInsertRowid`. */
export type QuorumliteRunResult = RunResult<SqlValue[]>

/**
 * Transaction options. A transaction holds the write lock for its entire duration, unless it is
 * `readOnly` or `concurrent`. Drizzle's `immediate` and `exclusive` behaviors ask for that lock, so
 * they override the adapter's `concurrent`.
 */
export interface QuorumliteTransactionConfig extends SQLiteTransactionConfig, TransactionOptions {
  /** As in Drizzle for PostgreSQL and MySQL. `read only` is the same as `readOnly: true`. */
  readonly accessMode?: 'read only' | 'read write'
}

export type Schema = Record<string, unknown>

export type TransactionWork<S extends Schema, T> = (
  tx: SQLiteTransaction<'async', QuorumliteRunResult, S, ExtractTablesWithRelations<S>>,
) => Promise<T>

/** What the sessions of a database and of its transactions share. */
export interface SessionContext<S extends Schema> {
  readonly database: Database
  readonly options: AdapterOptions
  readonly dialect: SQLiteAsyncDialect
  readonly schema: RelationalSchemaConfig<ExtractTablesWithRelations<S>> | undefined
  readonly logger: Logger
  readonly cache: Cache | undefined
  readonly paramsInErrors: boolean | undefined
}

// Drizzle 1.0 has renamed these classes, but their constructors take the same arguments.
const Session: typeof SQLiteSession = drizzle1?.SQLiteAsyncSession ?? installed.SQLiteSession
const BaseTransaction: typeof SQLiteTransaction =
  drizzle1?.SQLiteAsyncTransaction ?? installed.SQLiteTransaction
/** Drizzle 1.0 does not have this class. */
const { RemotePreparedQuery = Object as never } = { ...proxy } as Partial<typeof proxy>

type PrepareParameters = Parameters<SQLiteSession<'async', unknown, Schema, never>['prepareQuery']>

type PrepareParameters1 = [Query, RowMode, boolean, PreparedQuery1['executeMethod'], Mapper?]

/** The internal method of a `BatchItem` that Drizzle's type declarations leave out. */
interface Preparable {
  _prepare(): { getQuery(): Query; mapResult(result: unknown, isFromBatch: true): unknown }
}

/** Runs queries on a database, or in one transaction. */
export class QuorumliteSession<S extends Schema> extends Session<
  'async',
  QuorumliteRunResult,
  S,
  ExtractTablesWithRelations<S>
> {
  readonly #target: Database | Transaction
  readonly #context: SessionContext<S>

  constructor(target: Database | Transaction, context: SessionContext<S>) {
    // Only Drizzle 1.0 takes the second argument.
    super(...([context.dialect, 'async'] as unknown as [SQLiteAsyncDialect]))
    this.#target = target
    this.#context = context
  }

  prepareQuery(...parameters: PrepareParameters): proxy.RemotePreparedQuery {
    if (drizzle1)
      return this.#prepareQuery1(...(parameters as unknown as PrepareParameters1)) as never
    const [query, fields, method, isArrayMode, mapper, metadata, cacheConfig] = parameters
    const { database, logger, cache, options } = this.#context
    const isRaw = !fields && !mapper
    const run: proxy.RemoteCallback = (sql, params, called) => {
      const values = !isRaw || called === 'values' || called === 'run'
      return runStatement(this.#target, sql, params, { ...options, values })
    }
    const prepared = new PreparedQuery(
      run,
      query,
      logger,
      // Without a cache, Drizzle runs each query.
      cache!,
      metadata,
      cacheConfig,
      fields,
      method,
      isArrayMode,
      mapper && withExactIntegers(mapper, options.integers ?? RemoteDatabase.integersOf(database)),
    )
    if (!this.#commits(query)) return prepared
    prepared.mapAllResult = afterCommit(prepared.mapAllResult.bind(prepared))
    prepared.mapGetResult = afterCommit(prepared.mapGetResult.bind(prepared))
    return prepared
  }

  /** Whether a query is committed before Drizzle converts its rows, which can fail. */
  #commits({ sql }: Query): boolean {
    return this.#target === this.#context.database && !isRead(sql)
  }

  #prepareQuery1(...[query, mode, , method, mapper]: PrepareParameters1): PreparedQuery1 {
    const { logger, options, paramsInErrors } = this.#context
    const run = (params: unknown[]): Promise<RunResult<object>> =>
      runStatement(this.#target, query.sql, params, { ...options, values: mode !== 'objects' })
    const executors = {
      run,
      all: async (params: unknown[]) => [...(await run(params)).rows],
      get: async (params: unknown[]) => (await run(params)).rows[0],
    }
    const Prepared = drizzle1!.SQLiteAsyncPreparedQuery
    const map = mapper && this.#commits(query) ? afterCommit(mapper) : mapper
    return new Prepared('async', method, executors, query, map, mode, logger, paramsInErrors)
  }

  /** Runs `work` in a transaction. Inside another transaction it uses a savepoint. */
  async transaction<T>(
    work: TransactionWork<S, T>,
    given: QuorumliteTransactionConfig = {},
  ): Promise<T> {
    const config = toTransactionOptions(given, this.#context.options)
    const context = {
      ...this.#context,
      options: { ...this.#context.options, ...config },
    }
    const run = (tx: Transaction): Promise<T> => {
      const session = new QuorumliteSession(tx, context)
      return Promise.resolve(
        work(new QuorumliteTransaction<S>('async', context.dialect, session, context.schema)),
      ).catch(unwrapLoss)
    }
    if (this.#target !== context.database) {
      // A savepoint rejects all options, so it gets no defaults. Each statement applies `integers`.
      const { integers: _integers, ...unsupported } = config
      return this.#target.transaction(run, unsupported)
    }
    return this.#target.transaction(
      config.readOnly ? run : (tx) => guarded(tx, run),
      context.options,
    )
  }

  async batch(items: readonly BatchItem<'sqlite'>[]): Promise<unknown[]> {
    const { database, logger, options } = this.#context
    const prepared = items.map((item) => (item as unknown as Preparable)._prepare())
    const queries = prepared.map((each) => each.getQuery())
    for (const { sql, params } of queries) logger.logQuery(sql, params)
    const statements = queries.map(({ sql, params }) => ({
      sql,
      params: toDriverParameters(params),
    }))
    const results = await database.batch(statements, { ...options, values: true })
    const map = (given: QuorumliteRunResult, i: number): unknown => {
      const result = { ...given, rows: fromDriverRows(given.rows) }
      const query = prepared[i]!
      return drizzle1
        ? mapResult1(query as unknown as PreparedQuery1, result)
        : query.mapResult(result, true)
    }
    return results.map(queries.some((query) => this.#commits(query)) ? afterCommit(map) : map)
  }

  // Drizzle calls these three methods for `db.all()`, `db.get()` and `db.values()` in a batch.

  extractRawAllValueFromBatchResult({ columns, rows }: QuorumliteRunResult): Row[] {
    return rows.map((row) => toRow(columns, row))
  }

  extractRawGetValueFromBatchResult({
    columns,
    rows: [row],
  }: QuorumliteRunResult): Row | undefined {
    return row && toRow(columns, row)
  }

  extractRawValuesValueFromBatchResult({ rows }: QuorumliteRunResult): SqlValue[][] {
    return rows
  }
}

function mapResult1(
  { executeMethod, mode, mapper }: PreparedQuery1,
  result: QuorumliteRunResult,
): unknown {
  if (executeMethod === 'run') return result
  const rows =
    mode === 'objects' ? result.rows.map((row) => toRow(result.columns, row)) : [...result.rows]
  const mapped = mapper ? mapper(rows) : rows
  return executeMethod === 'get' ? (mapped as unknown[])[0] : mapped
}

async function guarded<T>(tx: Transaction, run: (tx: Transaction) => Promise<T>): Promise<T> {
  const guard = new TransactionGuard()
  guard.watch(tx)
  try {
    return await guard.call(() => run(tx))
  } finally {
    guard.release()
  }
}

/**
 * Unwraps the error of a lost or timed-out transaction. Drizzle wraps the errors of queries, but
 * the driver has to recognize these two for its option `retries`.
 */
function unwrapLoss(error: unknown): never {
  const cause = error instanceof DrizzleQueryError && error.cause
  const code = cause instanceof QuorumliteError && cause.code
  throw code === 'TRANSACTION_LOST' || code === 'TRANSACTION_TIMEOUT' ? cause : error
}

class QuorumliteTransaction<S extends Schema> extends BaseTransaction<
  'async',
  QuorumliteRunResult,
  S,
  ExtractTablesWithRelations<S>
> {}

/**
 * Drizzle's proxy driver expects only one row as the result of `get()`. This class accepts all rows
 * and takes the first, because `get()` and `all()` share entries of Drizzle's cache.
 */
class PreparedQuery extends RemotePreparedQuery {
  override mapGetResult(result: unknown, isFromBatch?: boolean): unknown {
    const rows = isFromBatch ? (result as QuorumliteRunResult).rows : (result as unknown[])
    return super.mapGetResult(rows[0])
  }
}

/**
 * Converts the configuration of one transaction to options that override the adapter's `defaults`.
 *
 * @throws OptionError if the configuration contradicts itself
 */
function toTransactionOptions(
  { behavior = 'deferred', accessMode, ...given }: QuorumliteTransactionConfig,
  { consistency, concurrent }: AdapterOptions,
): TransactionOptions {
  TRANSACTION.check('transaction()', given)
  const { readOnly = accessMode === 'read only' } = given
  if (accessMode && readOnly !== (accessMode === 'read only'))
    throw new OptionError('accessMode', `contradicts readOnly: ${readOnly}`)
  const locks = behavior !== 'deferred'
  if (locks && (readOnly || given.concurrent))
    throw new OptionError('behavior', `contradicts ${readOnly ? 'readOnly' : 'concurrent'}: true`)
  const options = {
    ...given,
    ...(readOnly && { readOnly }),
    ...(locks && concurrent && { concurrent: false }),
  }
  // `position` and `maxStalenessMs` may rely on the adapter's consistency level.
  const inherits = consistency && (readOnly || consistency !== 'stale')
  checkTransactionConflicts(inherits ? { consistency, ...options } : options)
  // The driver would let an adapter's `long` take precedence.
  return given.concurrent ? { ...options, long: false } : options
}
