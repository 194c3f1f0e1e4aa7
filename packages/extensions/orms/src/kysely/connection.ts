import { setImmediate } from 'node:timers/promises'
import type { Database, OpenTransaction } from '@quorumlite/client'
import { type RunResult, TransactionGuard } from '@quorumlite/client/internal'
import { QuorumliteError } from '@quorumlite/wire'
import { CompiledQuery, type DatabaseConnection, type QueryResult } from 'kysely'
import { fromDriverRows, toDriverParameters } from '../shared/adapter-values.ts'
import { MigrationScope } from '../shared/migration-scope.ts'
import { MigratorRun } from '../shared/migrator-run.ts'
import { type AdapterOptions, isRead, runStatement } from '../shared/run-statement.ts'
import { markAbortReason } from './aborted-writes.ts'
import type { TableRebuilds } from './table-rebuilds.ts'

// These queries mark the start and end of transactions and of migrations. They are passed through
// `executeQuery`, because Kysely's query log wraps that method. They are recognized by object
// identity, and their text is sent only within `inMigration`.
const BEGIN: CompiledQuery = CompiledQuery.raw('begin')
const BEGIN_READ_ONLY: CompiledQuery = CompiledQuery.raw('begin read only')
export const COMMIT: CompiledQuery = CompiledQuery.raw('commit')
export const ROLLBACK: CompiledQuery = CompiledQuery.raw('rollback')
export const BEGIN_MIGRATIONS: CompiledQuery = CompiledQuery.raw('-- begin migrations')
export const END_MIGRATIONS: CompiledQuery = CompiledQuery.raw('-- end migrations')

/** The second argument that Kysely passes with each query, since version 0.29. */
interface Abortable {
  readonly signal?: AbortSignal | undefined
}

/** Runs one query at a time: in its transaction if one is open, otherwise on the database. */
export class QuorumliteConnection implements DatabaseConnection {
  readonly #database: Database
  readonly #options: AdapterOptions
  readonly #rebuilds: TableRebuilds
  /** Set within `inMigration`, whose transaction runs all queries, with BEGIN and COMMIT as text. */
  readonly #scope: MigrationScope | undefined
  #transaction: OpenTransaction | undefined
  #guard: TransactionGuard | undefined
  #migrator: MigratorRun | undefined
  #cancellation: AbortController | undefined
  #isReleased = false

  constructor(database: Database, options: AdapterOptions, rebuilds: TableRebuilds) {
    this.#rebuilds = rebuilds
    this.#database = database
    this.#scope = MigrationScope.current(database)
    this.#options = options
  }

  async executeQuery<R>(query: CompiledQuery, { signal }: Abortable = {}): Promise<QueryResult<R>> {
    if (this.#scope && (query === BEGIN_MIGRATIONS || query === END_MIGRATIONS)) return { rows: [] }
    if (this.#scope) return await this.#run(query, signal)
    if (query === BEGIN || query === BEGIN_READ_ONLY) await this.#begin(query === BEGIN_READ_ONLY)
    else if (query === COMMIT) await this.#commit()
    else if (query === ROLLBACK) await this.#rollback()
    else if (query === BEGIN_MIGRATIONS)
      this.#migrator = new MigratorRun(this.#database, this.#options)
    else if (query === END_MIGRATIONS) await this.#migrator?.end(this.#transaction)
    else return await this.#run(query, signal)
    return { rows: [] }
  }

  /**
   * Streams the rows of a query. Within a transaction, and for a write with RETURNING, the node
   * sends all rows at once instead.
   */
  async *streamQuery<R>(
    query: CompiledQuery,
    _chunkSize?: number,
    { signal }: Abortable = {},
  ): AsyncIterableIterator<QueryResult<R>> {
    const { sql, parameters } = query
    if (this.#transaction || this.#scope || !isRead(sql))
      return yield await this.#run(query, signal)
    const stream = this.#database.stream<R & object>(
      sql,
      toDriverParameters(parameters),
      this.#optionsWith(signal),
    )
    for await (const rows of stream.batches()) yield { rows: fromDriverRows(rows) }
  }

  /**
   * Begins a transaction, and guards it against writes that its callback makes outside of it.
   * Kysely calls this method and the callback from the same async function, so they share an async
   * context. `guard.enter()` can mark that context only before the first `await` here.
   */
  async begin(readOnly: boolean): Promise<void> {
    if (readOnly || this.#transaction || this.#scope) {
      await this.executeQuery(readOnly ? BEGIN_READ_ONLY : BEGIN)
      return
    }
    const guard = new TransactionGuard()
    guard.enter()
    try {
      await this.executeQuery(BEGIN)
    } catch (error) {
      guard.release()
      throw error
    }
    guard.watch(this.#transaction!)
    this.#guard = guard
  }

  /**
   * Cancels the running query, for Kysely's abort strategy `cancel query`. A statement within a
   * transaction is not cancelled, and runs to its end.
   */
  async cancelQuery(): Promise<void> {
    this.#cancellation?.abort()
  }

  /**
   * Ends the use of this connection. A transaction that was left open is rolled back, because it
   * would block all writers until its timeout.
   */
  async release(): Promise<void> {
    this.#isReleased = true
    this.#guard?.release()
    await this.#transaction?.rollback().catch(() => undefined)
  }

  async #run<R>(
    { sql, parameters }: CompiledQuery,
    signal: AbortSignal | undefined,
  ): Promise<QueryResult<R>> {
    if (this.#isReleased) {
      throw new QuorumliteError(
        'CLOSED',
        'cannot run the query: its transaction has ended or its connection was released',
        {
          hint: 'Await every query before the transaction or connection callback returns.',
        },
      )
    }
    // Kysely's signal only ends its wait for the result, so it is not passed on. Kysely's abort
    // strategy decides whether the query is cancelled too, by calling `cancelQuery`.
    this.#cancellation = signal && new AbortController()
    const options = this.#optionsWith(this.#cancellation?.signal)
    const sent = this.#send(sql, parameters, options)
    if (signal && !this.#transaction && !this.#scope && !isRead(sql)) markAbortReason(sent, signal)
    const { rows, columns, changes, lastInsertRowid } = await sent
    if (columns.length > 0) return { rows: rows as R[] }
    const insertId = lastInsertRowid !== undefined && { insertId: BigInt(lastInsertRowid) }
    return { rows: [], numAffectedRows: BigInt(changes), ...insertId }
  }

  #send(
    sql: string,
    parameters: readonly unknown[],
    options: AdapterOptions,
  ): Promise<RunResult<object>> {
    if (this.#scope) return this.#scope.execute(this, sql, toDriverParameters(parameters))
    if (this.#migrator?.hasEnded === false)
      return this.#migrator.execute(
        sql,
        toDriverParameters(parameters),
        this.#transaction,
        options.signal,
      )
    const target = this.#transaction ?? this.#database
    const run = (text: string): Promise<RunResult<object>> =>
      runStatement(target, text, parameters, options)
    return this.#transaction || parameters.length > 0 ? run(sql) : this.#rebuilds.run(sql, run)
  }

  async #begin(readOnly: boolean): Promise<void> {
    if (this.#transaction) {
      throw new QuorumliteError(
        'INVALID_ARGUMENT',
        'this connection already has an open transaction',
      )
    }
    await this.#migrator?.commitDrop()
    const options = this.#migrator?.hasEnded === false ? this.#migrator.beginOptions : this.#options
    this.#transaction = await this.#database.begin({ ...options, readOnly })
  }

  /**
   * If the commit fails, the ended transaction stays in place until Kysely rolls it back, and
   * rejects all queries in the meantime.
   */
  async #commit(): Promise<void> {
    this.#guard?.release()
    if (this.#migrator) await this.#migrator.beforeCommit(this.#transaction!)
    await this.#transaction!.commit()
    this.#transaction = undefined
    if (this.#migrator) await this.#migrator.afterCommit()
  }

  async #rollback(): Promise<void> {
    this.#guard?.release()
    const error: unknown = await this.#transaction?.rollback().catch((cause: unknown) => cause)
    // Kysely's rollback overtakes queries that it has queued, as in `Promise.all`. This wait lets
    // them fail on the ended transaction first. Older versions of Kysely would otherwise run them
    // after the rollback, and each would be committed by itself.
    await setImmediate()
    this.#transaction = undefined
    // An error thrown here replaces the error that caused the rollback. That is right only if the
    // reads were not confirmed, because the original error may stem from outdated rows.
    const code = error instanceof QuorumliteError && error.code
    if (code === 'TRANSACTION_LOST' || code === 'TRANSACTION_CONFLICT') throw error
  }

  #optionsWith(signal: AbortSignal | undefined): AdapterOptions {
    if (!signal) return this.#options
    const shared = this.#options.signal
    return { ...this.#options, signal: shared ? AbortSignal.any([shared, signal]) : signal }
  }
}
