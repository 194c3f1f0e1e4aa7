import type { BeginOptions, Database, OpenTransaction, OperationOptions } from '@quorumlite/client'
import {
  MIGRATION_TIMEOUT_MS,
  NO_RESULT,
  parseSql,
  type RunResult,
  SqlSession,
  type SqlSessionOptions,
} from '@quorumlite/client/internal'
import {
  findNewFault,
  type ForeignKeyFaults,
  QuorumliteError,
  readForeignKeyFaults,
  type SqlParameters,
} from '@quorumlite/wire'
import { fromDriverRows } from './adapter-values.ts'
import type { AdapterOptions } from './run-statement.ts'

/**
 * Executes the statements of one run of Kysely's Migrator or of `inMigration` under the foreign key
 * rules of docs/guides/migrations.md:
 * foreign keys are off at first, DROP TABLE never changes child rows, and new
 * violations are an error. A run that writes nothing checks nothing. The statements run in an SQL
 * session, so a migration may send BEGIN, COMMIT, ROLLBACK and savepoints, and also VACUUM.
 */
export class MigratorRun {
  readonly #database: Database
  readonly #options: OperationOptions
  readonly #sessionOptions: SqlSessionOptions
  /**
   * The session for statements outside of Kysely's transactions. They occur with Kysely's option
   * `disableTransactions`.
   */
  readonly #session: SqlSession<object>
  /** The session within the transaction that Kysely has opened last. */
  #nestedSession: SqlSession<object> | undefined
  /** The foreign key violations that existed before the first write of a transaction. */
  readonly #beforeTransaction = new WeakMap<OpenTransaction, ForeignKeyFaults>()
  /** The foreign key violations that existed before the first write outside of a transaction. */
  #beforeLoneWrites: ForeignKeyFaults | undefined
  #needsVacuum = false
  /** Whether the last statement other than a query has failed. */
  #hasFailed = false
  hasEnded = false

  constructor(database: Database, options: AdapterOptions) {
    const { timeoutMs = MIGRATION_TIMEOUT_MS, signal } = options
    this.#database = database
    this.#options = { timeoutMs, ...(signal && { signal }) }
    this.#sessionOptions = {
      database: () => database,
      statementOptions: { ...options, timeoutMs },
      // The transaction of the Migrator contains all migrations of the run, and they may be slow.
      beginOptions: { ...options, timeoutMs, durationMs: Infinity, long: true },
      settings: [{ name: 'foreign_keys', on: false }],
      foreignKeyRules: 'script',
      beforeCommit: (transaction) => this.beforeCommit(transaction),
    }
    this.#session = new SqlSession(this.#sessionOptions)
  }

  /** Whether a migration has sent BEGIN within the run's transaction, and has not ended it. */
  get hasOpenBlock(): boolean {
    return this.#nestedSession?.isAutocommit === false
  }

  /** The options for the transactions that Kysely opens during the run. */
  get beginOptions(): BeginOptions {
    return this.#session.beginOptions
  }

  /** Executes a statement of a migration. `transaction` is the one that Kysely has open, if any. */
  async execute(
    sql: string,
    params: SqlParameters,
    transaction: OpenTransaction | undefined,
    signal: AbortSignal | undefined,
  ): Promise<RunResult<object>> {
    if (transaction && this.#nestedSession?.transaction !== transaction)
      this.#nestedSession = new SqlSession({ ...this.#sessionOptions, within: transaction })
    const session = transaction ? this.#nestedSession! : this.#session
    const parsed = parseSql(sql)
    if (transaction && parsed.verb === 'vacuum') {
      this.#needsVacuum = true
      return NO_RESULT
    }
    const isQuery = parsed.kind === 'read' && parsed.verb !== 'pragma'
    this.#hasFailed ||= !isQuery
    if (session.transaction) {
      if (!isQuery && parsed.kind !== 'rollback') await this.#prepare(session.transaction)
    } else if (parsed.kind === 'write' || parsed.kind === 'script')
      this.#beforeLoneWrites ??= await this.#readFaults(this.#database)
    const result = await session.run({ parsed, params }, { signal })
    this.#hasFailed &&= isQuery
    return { ...result, rows: fromDriverRows(result.rows) }
  }

  /** @throws QuorumliteError if the transaction has caused a new foreign key violation */
  async beforeCommit(transaction: OpenTransaction): Promise<void> {
    const before = this.#beforeTransaction.get(transaction)
    if (!before) return
    await transaction.execute('PRAGMA defer_foreign_keys = OFF')
    const fault = findNewFault(before, await this.#readFaults(transaction))
    if (fault) throw fault
  }

  /** Runs a VACUUM that a migration has asked for, which could not run inside the transaction. */
  async afterCommit(): Promise<void> {
    if (!this.#needsVacuum) return
    this.#needsVacuum = false
    await this.#database.execute('VACUUM', [], this.#options).catch((cause: QuorumliteError) => {
      const message = `the migrations were applied, but their VACUUM failed: ${cause.message}`
      throw new QuorumliteError(cause.code, message, { cause, hint: cause.hint })
    })
  }

  /**
   * Ends the run. `transaction` is still open at this point if the application gave the Migrator a
   * transaction, and with older versions of Kysely.
   *
   * @throws QuorumliteError if writes outside of transactions have caused a foreign key violation,
   *   or if a migration has sent BEGIN without COMMIT
   */
  async end(transaction: OpenTransaction | undefined): Promise<void> {
    this.hasEnded = true
    if (!this.#session.isAutocommit) {
      await this.#session.rollback().catch(() => undefined)
      if (this.#hasFailed) return
      const message = 'a migration was rolled back because it issued BEGIN without a COMMIT'
      throw new QuorumliteError('INVALID_MIGRATIONS', message)
    }
    if (transaction && this.#beforeTransaction.has(transaction)) {
      // This fails only if the transaction has ended, which its commit reports.
      await transaction.execute('PRAGMA foreign_keys = ON').catch(() => undefined)
    }
    // After a failed statement the check is skipped, because Kysely would report a violation
    // instead of the error that ended the migration.
    if (!this.#beforeLoneWrites || this.#hasFailed) return
    const fault = findNewFault(this.#beforeLoneWrites, await this.#readFaults(this.#database))
    if (!fault) return
    const message = `the migrations were committed without a transaction, but ${fault.message}`
    const hint = 'Run `PRAGMA foreign_key_check` to list the affected rows, and then fix them.'
    throw new QuorumliteError(fault.code, message, { hint, details: fault.details })
  }

  /**
   * Once for each transaction, records the existing violations and sets the pragmas as for a batch
   * with the `migration` option. Once foreign keys have been off in a transaction, the node keeps
   * DROP TABLE from changing child rows.
   */
  async #prepare(transaction: OpenTransaction): Promise<void> {
    if (this.#beforeTransaction.has(transaction)) return
    const before = await this.#readFaults(transaction)
    const settings = `PRAGMA foreign_keys = OFF; PRAGMA defer_foreign_keys = ON; PRAGMA foreign_keys = ${this.#session.hasForeignKeys}`
    await transaction.execute(settings)
    this.#beforeTransaction.set(transaction, before)
  }

  async #readFaults(target: Pick<Database, 'query'>): Promise<ForeignKeyFaults> {
    const options = { ...this.#options, values: true } as const
    const queries = readForeignKeyFaults()
    let step = queries.next()
    while (!step.done) {
      step = await target.query(step.value, [], options).then(
        (rows) => queries.next(rows),
        (error: unknown) => queries.throw(error),
      )
    }
    return step.value
  }
}
