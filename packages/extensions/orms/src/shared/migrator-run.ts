import type { BeginOptions, Database, OpenTransaction, OperationOptions } from '@quorumlite/client'
import {
  MIGRATION_TIMEOUT_MS,
  NO_RESULT,
  type ParsedSql,
  parseScript,
  parseSql,
  type RunResult,
  SqlSession,
  type SqlSessionOptions,
} from '@quorumlite/client/internal'
import {
  FOREIGN_KEYS_UNSET,
  MIGRATOR_DEFERS,
  QuorumliteError,
  replacesTable,
  type SqlParameters,
  type TableWrite,
} from '@quorumlite/wire'
import { fromDriverRows } from './adapter-values.ts'
import { MigrationFaults } from './migration-faults.ts'
import type { AdapterOptions } from './run-statement.ts'

/**
 * Executes the statements of one run of Kysely's Migrator or of `inMigration` under the foreign key
 * rules of docs/reference/migrations.md#foreign-keys. A run that writes nothing checks nothing.
 * The statements run in an SQL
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
  readonly #faultsOf = new WeakMap<OpenTransaction, MigrationFaults>()
  /** Follows the writes outside of transactions. */
  #loneFaults: MigrationFaults | undefined
  /** Whether a statement of the run has set `foreign_keys`. */
  #hasSetForeignKeys = false
  /** The settings that have been on at any time. */
  readonly #settingsOn = new Set<string>()
  /** A DROP TABLE outside of transactions whose commit waits, because a rename may complete a rebuild. */
  #heldDrop: string | undefined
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
    for (const { name, on } of this.#session.settings) if (on) this.#settingsOn.add(name)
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
    const mayWrite = parsed.kind === 'write' || parsed.kind === 'script'
    const isUnset = !this.#hasSetForeignKeys
    if (!replacesTable(this.#heldDrop ?? '', sql)) await this.commitDrop()
    const open = this.#heldDrop === undefined ? session.transaction : undefined
    if (open && !isQuery && parsed.kind !== 'rollback') await this.#prepare(open)
    this.#followPragmas(parsed)
    const faults = mayWrite ? await this.#faultsFor(open) : undefined
    const writes = (await faults?.note(sql, this.#settingsOn)) ?? []
    const run = (): Promise<RunResult<object>> => session.run({ parsed, params }, { signal })
    const result = await (open ? run() : this.#runLone(parsed, writes, isUnset, run))
    this.#hasFailed &&= isQuery
    return { ...result, rows: fromDriverRows(result.rows) }
  }

  /**
   * Commits a DROP TABLE that has waited for the next statement. Call this before a transaction begins.
   *
   * @throws QuorumliteError if the drop leaves orphans
   */
  async commitDrop(): Promise<void> {
    if (this.#heldDrop === undefined) return
    this.#heldDrop = undefined
    await this.#session.commitHeld()
  }

  /** @throws QuorumliteError if the transaction has caused a new foreign key violation */
  async beforeCommit(transaction: OpenTransaction): Promise<void> {
    const faults = this.#faultsOf.get(transaction)
    if (!faults) return
    await transaction.execute('PRAGMA defer_foreign_keys = OFF')
    const fault = await faults.findNew()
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
    await this.commitDrop()
    if (!this.#session.isAutocommit) {
      await this.#session.rollback().catch(() => undefined)
      if (this.#hasFailed) return
      const message = 'a migration was rolled back because it issued BEGIN without a COMMIT'
      throw new QuorumliteError('INVALID_MIGRATIONS', message)
    }
    if (transaction && this.#faultsOf.has(transaction)) {
      // This fails only if the transaction has ended, which its commit reports.
      await transaction.execute('PRAGMA foreign_keys = ON').catch(() => undefined)
    }
    // After a failed statement the check is skipped, because Kysely would report a violation
    // instead of the error that ended the migration.
    const fault = this.#hasFailed ? undefined : await this.#loneFaults?.findNew()
    if (!fault) return
    const message = `the migrations were committed without a transaction, but ${fault.message}`
    const hint = 'Run `PRAGMA foreign_key_check` to list the affected rows, and then fix them.'
    throw new QuorumliteError(fault.code, message, { hint, details: fault.details })
  }

  /** Once for each transaction, sets the pragmas as for a batch with the `migration` option. */
  async #prepare(transaction: OpenTransaction): Promise<void> {
    if (this.#faultsOf.has(transaction)) return
    const faults = await MigrationFaults.start(transaction, this.#options)
    const foreignKeys = this.#hasSetForeignKeys
      ? `PRAGMA foreign_keys = ${this.#session.hasForeignKeys}`
      : FOREIGN_KEYS_UNSET
    await transaction.execute(`${foreignKeys}; ${MIGRATOR_DEFERS}`)
    this.#faultsOf.set(transaction, faults)
  }

  async #faultsFor(transaction: OpenTransaction | undefined): Promise<MigrationFaults> {
    if (transaction) return this.#faultsOf.get(transaction)!
    return (this.#loneFaults ??= await MigrationFaults.start(this.#database, this.#options))
  }

  #followPragmas(parsed: ParsedSql): void {
    for (const each of parsed.kind === 'script' ? parseScript(parsed.sql) : [parsed]) {
      if (each.kind !== 'setting') continue
      this.#hasSetForeignKeys ||= each.name === 'foreign_keys'
      if (each.on) this.#settingsOn.add(each.name)
    }
  }

  /**
   * Runs a statement outside of the migration's transactions. A delete gets a transaction of its own, in
   * which the node refuses to skip ON DELETE actions, and the end of a rebuild shares one.
   */
  async #runLone(
    { sql, verb }: ParsedSql,
    writes: readonly TableWrite[],
    isUnset: boolean,
    run: () => Promise<RunResult<object>>,
  ): Promise<RunResult<object>> {
    const session = this.#session
    const holdsDrop = verb === 'drop' && writes[0]?.kind === 'drop' && session.hasForeignKeys
    const mayDelete = isUnset && writes.some(({ kind }) => kind === 'delete')
    if (!holdsDrop && !mayDelete && this.#heldDrop === undefined) return run()
    this.#heldDrop = undefined
    try {
      await session.hold()
      if (mayDelete) await session.useTransaction({}, (tx) => tx.execute(FOREIGN_KEYS_UNSET))
      const result = await run()
      if (holdsDrop) this.#heldDrop = sql
      else await session.commitHeld()
      return result
    } catch (error) {
      session.close()
      throw error
    }
  }
}
