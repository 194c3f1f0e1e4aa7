import {
  DriverAdapterError,
  type IsolationLevel,
  type SqlDriverAdapter,
  type SqlDriverAdapterFactory,
  type SqlQuery,
  type SqlQueryable,
  type SqlResultSet,
  type Transaction,
} from '@prisma/driver-adapter-utils'
import type { Database, OpenTransaction } from '@quorumlite/client'
import {
  checkDatabase,
  parseSql,
  type RunResult,
  TransactionGuard,
} from '@quorumlite/client/internal'
import { QuorumliteError, rule, type SqlValue } from '@quorumlite/wire'
import {
  type AdapterOptions,
  checkAdapterOptions,
  isRead,
  mayWrite,
  runStatement,
  toCallOptions,
} from '../shared/run-statement.ts'
import { throwForPrisma } from './errors.ts'
import { observeOperations, recordOutcome } from './operation-outcomes.ts'
import { findExactArguments, keepTyped } from './typed-parameters.ts'
import { type TimestampFormat, toParameter, toResultSet } from './values.ts'

/** Options for `PrismaQuorumlite`. They apply to every query on the Prisma client. */
export interface PrismaQuorumliteOptions extends Omit<AdapterOptions, 'integers'> {
  /**
   * How DateTime values are stored. Default: `iso8601`. Choose `unixepoch-ms` for a database that
   * Prisma wrote without a driver adapter.
   */
  readonly timestampFormat?: TimestampFormat
  /**
   * Rejects writes, and lets each transaction read a snapshot without holding the write lock.
   * Prisma has no per-transaction equivalent, so set this option on a second client. Default:
   * false.
   */
  readonly readOnly?: boolean
}

const ADAPTER_NAME = 'quorumlite/orms/prisma'

/**
 * The Prisma driver adapter for quorumlite. Prisma's `$disconnect()` does not close the database.
 * Errors that have a Prisma equivalent use the Prisma code, such as P2002. Other errors keep their
 * quorumlite code, and the original QuorumliteError is in `error.meta.cause`. If a write was or
 * may have been committed, the error has the `outcome` of a WriteError.
 *
 * @example
 * const prisma = new PrismaClient({ adapter: new PrismaQuorumlite(node.db) })
 */
export class PrismaQuorumlite implements SqlDriverAdapterFactory {
  readonly provider = 'sqlite'
  readonly adapterName: string = ADAPTER_NAME
  readonly #database: Database
  readonly #settings: Settings

  /**
   * @param database the `db` from `open()`, a client from `connect()`, or any of their databases
   * @throws QuorumliteError INVALID_ARGUMENT if `database` is not a quorumlite database, or if
   * `timestampFormat` is unknown
   */
  constructor(
    database: Database,
    { timestampFormat = 'iso8601', ...options }: PrismaQuorumliteOptions = {},
  ) {
    checkDatabase(database)
    checkAdapterOptions(options, { readOnly: rule.boolean })
    if (timestampFormat !== 'iso8601' && timestampFormat !== 'unixepoch-ms') {
      throw new QuorumliteError(
        'INVALID_ARGUMENT',
        "timestampFormat must be 'iso8601' or 'unixepoch-ms'",
      )
    }
    const callOptions = toCallOptions(database, {
      ...options,
      integers: 'bigint',
    })
    observeOperations()
    this.#database = database
    this.#settings = { options: callOptions, timestampFormat }
  }

  async connect(): Promise<SqlDriverAdapter> {
    return new Adapter(this.#database, this.#settings)
  }
}

interface Settings {
  readonly options: AdapterOptions & Pick<PrismaQuorumliteOptions, 'readOnly'>
  readonly timestampFormat: TimestampFormat
}

class Queryable<Target extends Database | OpenTransaction> implements SqlQueryable {
  readonly provider = 'sqlite'
  readonly adapterName = ADAPTER_NAME
  protected readonly target: Target
  protected readonly settings: Settings

  constructor(target: Target, settings: Settings) {
    this.target = target
    this.settings = settings
  }

  async queryRaw(query: SqlQuery): Promise<SqlResultSet> {
    return toResultSet(query.sql, await this.#run(query))
  }

  async executeRaw(query: SqlQuery): Promise<number> {
    return (await this.#run(query)).changes
  }

  async executeScript(sql: string): Promise<void> {
    await this.#run({ sql, args: [], argTypes: [] })
  }

  /** Whether a statement is committed by itself. */
  protected commits(_sql: string): boolean {
    return false
  }

  async #run(query: SqlQuery): Promise<RunResult<SqlValue[]>> {
    const { sql, args, argTypes } = query
    if (this.settings.options.readOnly && mayWrite(parseSql(sql)))
      throwForPrisma(new QuorumliteError('STATEMENT_REFUSED', 'this Prisma client is read-only'))
    const params = args.map((arg, i) =>
      toParameter(arg, argTypes[i], this.settings.timestampFormat),
    )
    // A PRAGMA that only reads also goes through `execute`, which rejects `readOnly`.
    const options = { ...this.settings.options, readOnly: false, values: true, columnTypes: true }
    const exact = findExactArguments(query, this.settings.timestampFormat)
    if (exact.length > 0) {
      const read = (text: string, names: string[]): Promise<[sql: string][]> =>
        runStatement<[string]>(this.target, text, names, options).then(
          ({ rows }) => rows,
          throwForPrisma,
        )
      for (const { index, text } of await keepTyped(sql, exact, read)) params[index] = text
    }
    const running = runStatement<SqlValue[]>(this.target, sql, params, options)
    observeOperations()
    return (this.commits(sql) ? recordOutcome(running) : running).catch(throwForPrisma)
  }
}

class Adapter extends Queryable<Database> implements SqlDriverAdapter {
  async startTransaction(level: IsolationLevel = 'SERIALIZABLE'): Promise<Transaction> {
    if (level !== 'SERIALIZABLE')
      throw new DriverAdapterError({ kind: 'InvalidIsolationLevel', level })
    const guard = new TransactionGuard()
    // Prisma starts the timer for its `timeout` in the async context of this call, but runs the
    // transaction's callback in another. So `rollback` can tell a timeout by its context.
    guard.enter()
    try {
      // The duration is unlimited, because Prisma does not tell an adapter its `timeout`. Prisma
      // rolls the transaction back by itself.
      const options = { ...this.settings.options, durationMs: Infinity }
      const transaction = await this.target.begin(options)
      if (!options.readOnly) guard.watch(transaction)
      return new AdapterTransaction(transaction, this.settings, guard)
    } catch (error) {
      guard.release()
      return throwForPrisma(error)
    }
  }

  protected override commits(sql: string): boolean {
    return !isRead(sql)
  }

  async dispose(): Promise<void> {}
}

class AdapterTransaction extends Queryable<OpenTransaction> implements Transaction {
  /** This option makes Prisma call `commit` and `rollback` without sending them as SQL first. */
  readonly options = { usePhantomQuery: true }
  readonly #guard: TransactionGuard

  constructor(transaction: OpenTransaction, settings: Settings, guard: TransactionGuard) {
    super(transaction, settings)
    this.#guard = guard
  }

  commit(): Promise<void> {
    this.#guard.release()
    const committing = this.target.commit()
    return (this.settings.options.readOnly ? committing : recordOutcome(committing)).catch(
      throwForPrisma,
    )
  }

  /**
   * Ignores errors, because they would replace the error that caused the rollback. Nothing is
   * committed in either case.
   */
  rollback(): Promise<void> {
    // After Prisma's timeout the transaction's callback is still running. It may be waiting for a
    // write that it made outside of the transaction, and that write must fail now.
    if (this.#guard.isCurrent) this.#guard.expire()
    this.#guard.release()
    return this.target.rollback().catch(() => undefined)
  }

  createSavepoint(name: string): Promise<void> {
    return this.executeScript(`savepoint ${name}`)
  }

  rollbackToSavepoint(name: string): Promise<void> {
    return this.executeScript(`rollback to ${name}`)
  }

  releaseSavepoint(name: string): Promise<void> {
    return this.executeScript(`release ${name}`)
  }
}
