import { setImmediate } from 'node:timers/promises'
import {
  type AdapterOptions,
  type AdapterSettings,
  type Database,
  fromDriverRows,
  isRead,
  type OpenTransaction,
  runStatement,
  toDriverParameters,
  TransactionGuard,
} from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'
import { CompiledQuery, type DatabaseConnection, type QueryResult } from 'kysely'
import { MigratorRun } from './migrator-run.ts'

// These pass through `executeQuery`, because Kysely's log wraps that method. They are recognized by
// identity.
const BEGIN: CompiledQuery = CompiledQuery.raw('begin')
const BEGIN_READ_ONLY: CompiledQuery = CompiledQuery.raw('begin read only')
export const COMMIT: CompiledQuery = CompiledQuery.raw('commit')
export const ROLLBACK: CompiledQuery = CompiledQuery.raw('rollback')
export const BEGIN_MIGRATIONS: CompiledQuery = CompiledQuery.raw('-- begin migrations')
export const END_MIGRATIONS: CompiledQuery = CompiledQuery.raw('-- end migrations')

/** Kysely passes it since 0.29. */
interface Abortable {
  readonly signal?: AbortSignal | undefined
}

/** Runs one query at a time: in its transaction if one is open, otherwise on the database. */
export class QuorumliteConnection implements DatabaseConnection {
  readonly #database: Database
  readonly #options: AdapterOptions
  readonly #roundsIntegers: boolean
  #transaction: OpenTransaction | undefined
  #guard: TransactionGuard | undefined
  #migrator: MigratorRun | undefined
  #cancellation: AbortController | undefined
  #isReleased = false

  constructor(database: Database, { options, roundsIntegers }: AdapterSettings) {
    this.#database = database
    this.#options = options
    this.#roundsIntegers = roundsIntegers
  }

  async executeQuery<R>(query: CompiledQuery, { signal }: Abortable = {}): Promise<QueryResult<R>> {
    if (query === BEGIN || query === BEGIN_READ_ONLY) await this.#begin(query === BEGIN_READ_ONLY)
    else if (query === COMMIT) await this.#commit()
    else if (query === ROLLBACK) await this.#rollback()
    else if (query === BEGIN_MIGRATIONS)
      this.#migrator = new MigratorRun(this.#database, this.#options)
    else if (query === END_MIGRATIONS) await this.#migrator?.end(this.#transaction)
    else return await this.#run(query, signal)
    return { rows: [] }
  }

  /** Within a transaction, and for RETURNING, the node sends all rows at once. */
  async *streamQuery<R>(
    query: CompiledQuery,
    _chunkSize?: number,
    { signal }: Abortable = {},
  ): AsyncIterableIterator<QueryResult<R>> {
    const { sql, parameters } = query
    if (this.#transaction || !isRead(sql)) return yield await this.#run(query, undefined)
    const stream = this.#database.stream<R & object>(
      sql,
      toDriverParameters(parameters),
      this.#optionsWith(signal),
    )
    for await (const rows of stream.batches())
      yield { rows: fromDriverRows(rows, this.#roundsIntegers) }
  }

  /**
   * Kysely calls this and the function of the transaction from the same async function, so both
   * have one context. That holds only until the first `await` here.
   */
  async begin(readOnly: boolean): Promise<void> {
    if (readOnly || this.#transaction) {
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

  /** For the abort strategy `cancel query`. A statement of a transaction runs to its end. */
  async cancelQuery(): Promise<void> {
    this.#cancellation?.abort()
  }

  /** A transaction that was left open would block all writers until its timeout. */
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
      throw new QuorumliteError('CLOSED', 'the transaction or connection has ended', {
        hint: 'Await all of its queries within its function.',
      })
    }
    // The signal only ends Kysely's wait. Its abort strategy decides whether the query is
    // cancelled.
    this.#cancellation = signal && new AbortController()
    const options = this.#optionsWith(this.#cancellation?.signal)
    const target = this.#migrator?.on(this.#transaction) ?? this.#transaction ?? this.#database
    const { rows, columns, changes, lastInsertRowid } = await runStatement<R & object>(
      target,
      sql,
      parameters,
      options,
      this.#roundsIntegers,
    )
    if (columns.length > 0) return { rows }
    const insertId = lastInsertRowid !== undefined && { insertId: BigInt(lastInsertRowid) }
    return { rows, numAffectedRows: BigInt(changes), ...insertId }
  }

  async #begin(readOnly: boolean): Promise<void> {
    if (this.#transaction) {
      throw new QuorumliteError('INVALID_ARGUMENT', 'this connection has an open transaction')
    }
    const options = this.#migrator?.beginOptions ?? this.#options
    this.#transaction = await this.#database.begin({ ...options, readOnly })
  }

  /** After a failure the ended transaction stays until the rollback, and rejects all queries. */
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
    // Kysely's rollback overtakes queries that it has queued, as in `Promise.all`. They have to
    // fail on the ended transaction first. Older versions of Kysely would still run them
    // afterwards, and each would be committed by itself.
    await setImmediate()
    this.#transaction = undefined
    // An error here replaces the cause of the rollback. That is right only if the cause may be rows that were outdated or never committed.
    if (error instanceof QuorumliteError && error.code === 'TRANSACTION_LOST') throw error
  }

  #optionsWith(signal: AbortSignal | undefined): AdapterOptions {
    if (!signal) return this.#options
    const shared = this.#options.signal
    return { ...this.#options, signal: shared ? AbortSignal.any([shared, signal]) : signal }
  }
}
