import {
  type AdapterOptions,
  type BeginOptions,
  type Database,
  endsTransaction,
  MIGRATION_TIMEOUT_MS,
  type OpenTransaction,
  type OperationOptions,
  splitStatements,
} from '@quorumlite/client'
import {
  findNewFault,
  firstWords,
  type ForeignKeyFaults,
  parseOnOff,
  parsePragma,
  QuorumliteError,
  readForeignKeyFaults,
} from '@quorumlite/wire'

type Target = Pick<Database, 'execute' | 'query'>

const NO_RESULT = { rows: [], columns: [], changes: 0, lastInsertRowid: undefined }
/**
 * The statements that replace a migration's own BEGIN, COMMIT and ROLLBACK when it runs inside the
 * Migrator's transaction.
 */
const SAVEPOINT_COMMANDS = {
  begin: 'SAVEPOINT quorumlite_migration',
  commit: 'RELEASE quorumlite_migration',
  rollback: 'ROLLBACK TO quorumlite_migration; RELEASE quorumlite_migration',
}

type Control = keyof typeof SAVEPOINT_COMMANDS

/**
 * Executes the statements of one run of Kysely's Migrator under the foreign key rules of
 * docs/migrations.md: foreign keys are off at first, DROP TABLE never changes child rows, and new
 * violations are an error. A run that writes nothing checks nothing. A migration may send BEGIN,
 * COMMIT, ROLLBACK and VACUUM.
 */
export class MigratorRun {
  readonly #database: Database
  readonly #options: OperationOptions
  /**
   * The options for the Migrator's transaction. They allow a long one, because it contains all
   * migrations of the run, and they may be slow.
   */
  readonly beginOptions: BeginOptions
  readonly #beforeTransaction = new WeakMap<Target, ForeignKeyFaults>()
  /**
   * The foreign key violations that existed before the first write outside of a transaction. Such
   * writes occur with Kysely's option `disableTransactions`.
   */
  #beforeLoneWrites: ForeignKeyFaults | undefined
  /** The transaction that a migration has opened with BEGIN, if the Migrator has none. */
  #ownTransaction: OpenTransaction | undefined
  #needsVacuum = false
  #hasFailed = false
  #hasEnded = false
  /**
   * Whether foreign keys are on for statements outside of transactions, and at the start of each
   * transaction.
   */
  #hasForeignKeys = false

  constructor(database: Database, options: AdapterOptions) {
    const { timeoutMs = MIGRATION_TIMEOUT_MS, signal } = options
    this.beginOptions = { ...options, timeoutMs, durationMs: Infinity, long: true }
    this.#database = database
    this.#options = { timeoutMs, ...(signal && { signal }) }
  }

  /**
   * Returns a target that runs statements under these rules: in `transaction`, or on the database
   * if there is no transaction.
   */
  on(transaction: Target | undefined): Target {
    const target = transaction ?? this.#ownTransaction ?? this.#database
    if (this.#hasEnded) return target
    const execute = async (...[sql, params, options]: Parameters<Target['execute']>) => {
      this.#hasFailed = true
      const result = await this.#execute(transaction, sql as string, params, options)
      this.#hasFailed = false
      return result
    }
    return { execute: execute as Target['execute'], query: target.query.bind(target) }
  }

  /** @throws QuorumliteError if the transaction has caused a new foreign key violation */
  async beforeCommit(transaction: Target): Promise<void> {
    const before = this.#beforeTransaction.get(transaction)
    if (!before) return
    await transaction.execute('PRAGMA defer_foreign_keys = OFF', [], this.#options)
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
  async end(transaction: Target | undefined): Promise<void> {
    this.#hasEnded = true
    if (this.#ownTransaction) {
      await this.#ownTransaction.rollback().catch(() => undefined)
      if (this.#hasFailed) return
      const message = 'a migration has ended after its BEGIN without a COMMIT, and was rolled back'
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
    const hint = 'Repair the rows: `PRAGMA foreign_key_check` lists them.'
    throw new QuorumliteError(fault.code, message, { hint, details: fault.details })
  }

  async #execute(
    ofMigrator: Target | undefined,
    sql: string,
    params: Parameters<Target['execute']>[1],
    options: Parameters<Target['execute']>[2],
  ): Promise<unknown> {
    const control = parseControl(sql)
    const transaction = ofMigrator ?? this.#ownTransaction
    if (!transaction) {
      if (control !== 'begin')
        return this.#executeAlone(sql, params, { ...this.#options, ...options })
      this.#ownTransaction = await this.#database.begin(this.beginOptions)
      return NO_RESULT
    }
    if (!ofMigrator && (control === 'commit' || control === 'rollback')) {
      await this.#endOwnTransaction(this.#ownTransaction!, control)
      return NO_RESULT
    }
    if (ofMigrator && /^vacuum( main)?$/.test(firstWords(sql, 3))) {
      this.#needsVacuum = true
      return NO_RESULT
    }
    if (!this.#beforeTransaction.has(transaction)) await this.#prepare(transaction)
    const text = ofMigrator && control ? SAVEPOINT_COMMANDS[control] : sql
    return transaction.execute(text, params, options)
  }

  /** As in SQLite, the transaction stays open if a violation fails its COMMIT. */
  async #endOwnTransaction(
    transaction: OpenTransaction,
    how: 'commit' | 'rollback',
  ): Promise<void> {
    if (how === 'commit') await this.beforeCommit(transaction)
    await transaction[how]()
    this.#ownTransaction = undefined
  }

  /**
   * Records the existing violations, and sets the pragmas as for a batch with the option
   * `migration`. Once foreign keys have been off in a transaction, the node keeps DROP TABLE from
   * changing child rows.
   */
  async #prepare(transaction: Target): Promise<void> {
    const before = await this.#readFaults(transaction)
    const settings = `PRAGMA foreign_keys = OFF; PRAGMA defer_foreign_keys = ON; PRAGMA foreign_keys = ${this.#hasForeignKeys}`
    await transaction.execute(settings, [], this.#options)
    this.#beforeTransaction.set(transaction, before)
  }

  async #executeAlone(
    sql: string,
    params: Parameters<Target['execute']>[1],
    options: Parameters<Target['execute']>[2],
  ): Promise<unknown> {
    const { name, value = '' } = parsePragma(sql) ?? {}
    const isOn = parseOnOff(value)
    if (name === 'foreign_keys' && isOn !== undefined) {
      this.#hasForeignKeys = isOn
      return NO_RESULT
    }
    this.#beforeLoneWrites ??= await this.#readFaults(this.#database)
    const hasDrop = splitStatements(sql).some(({ verb }) => verb === 'drop')
    if (!this.#hasForeignKeys || !hasDrop) {
      return this.#database.execute(sql, params, {
        ...options,
        foreignKeysOff: !this.#hasForeignKeys,
      })
    }
    const statements = ['PRAGMA foreign_keys = ON', { sql, params: params ?? [] }]
    return (await this.#database.batch(statements, { ...options, foreignKeysOff: true }))[1]
  }

  async #readFaults(target: Target): Promise<ForeignKeyFaults> {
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

function parseControl(sql: string): Control | undefined {
  const [only, other] = splitStatements(sql)
  if (!only || other) return undefined
  if (only.verb === 'begin') return 'begin'
  if (!endsTransaction(only.text, only.verb)) return undefined
  return only.verb === 'rollback' ? 'rollback' : 'commit'
}
