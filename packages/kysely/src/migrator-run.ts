import type { Database, OperationOptions } from '@quorumlite/client'
import {
  findNewFault,
  firstWord,
  type ForeignKeyFaults,
  parsePragma,
  QuorumliteError,
  readForeignKeyFaults,
} from '@quorumlite/wire'

type Target = Pick<Database, 'execute' | 'query'>

const ON = /^(on|yes|true|1)$/
const OFF = /^(off|no|false|0)$/

/**
 * Gives the statements of Kysely's Migrator the rules of docs/migrations.md for foreign keys. They
 * are off at first, DROP TABLE never changes child rows, and new violations are an error. A run
 * that writes nothing checks nothing.
 */
export class MigratorRun {
  readonly #database: Database
  readonly #options: OperationOptions
  readonly #beforeTransaction = new WeakMap<Target, ForeignKeyFaults>()
  /** The faults before the first write outside of a transaction, as with `disableTransactions`. */
  #beforeLoneWrites: ForeignKeyFaults | undefined
  #hasFailed = false
  #hasEnded = false
  /** Outside of transactions, and at their start. */
  #hasForeignKeys = false

  constructor(database: Database, { timeoutMs, signal }: OperationOptions) {
    this.#database = database
    this.#options = { ...(timeoutMs !== undefined && { timeoutMs }), ...(signal && { signal }) }
  }

  /** Runs statements in the transaction, or without one on the database. */
  on(transaction: Target | undefined): Target {
    const target = transaction ?? this.#database
    if (this.#hasEnded) return target
    const execute = async (...[sql, params, options]: Parameters<Target['execute']>) => {
      if (!transaction) return this.#executeAlone(sql as string, params, options)
      if (!this.#beforeTransaction.has(transaction)) await this.#prepare(transaction)
      return transaction.execute(sql, params, options)
    }
    return { execute: execute as Target['execute'], query: target.query.bind(target) }
  }

  /** @throws QuorumliteError for a violation that the transaction has caused */
  async beforeCommit(transaction: Target): Promise<void> {
    const before = this.#beforeTransaction.get(transaction)
    if (!before) return
    await transaction.execute('PRAGMA defer_foreign_keys = OFF', [], this.#options)
    const fault = findNewFault(before, await this.#readFaults(transaction))
    if (fault) throw fault
  }

  /**
   * `transaction` is still open if the Migrator was given one, and with older versions of Kysely.
   * @throws QuorumliteError for a violation that writes outside of transactions have caused
   */
  async end(transaction: Target | undefined): Promise<void> {
    this.#hasEnded = true
    if (transaction && this.#beforeTransaction.has(transaction)) {
      // This fails only if the transaction has ended, which its commit reports.
      await transaction.execute('PRAGMA foreign_keys = ON').catch(() => undefined)
    }
    // Kysely would report this error instead of the one that has ended the migration.
    if (!this.#beforeLoneWrites || this.#hasFailed) return
    const fault = findNewFault(this.#beforeLoneWrites, await this.#readFaults(this.#database))
    if (!fault) return
    const message = `the migrations were committed without a transaction, but ${fault.message}`
    const hint = 'Repair the rows: `PRAGMA foreign_key_check` lists them.'
    throw new QuorumliteError(fault.code, message, { hint, details: fault.details })
  }

  /** As for a batch with the option `migration`. After an OFF, the node keeps DROP TABLE from changing child rows. */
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
    if (name === 'foreign_keys' && (ON.test(value) || OFF.test(value))) {
      this.#hasForeignKeys = ON.test(value)
      return { rows: [], columns: [], changes: 0, lastInsertRowid: undefined }
    }
    this.#beforeLoneWrites ??= await this.#readFaults(this.#database)
    const foreignKeysOff = !this.#hasForeignKeys || firstWord(sql) === 'drop'
    this.#hasFailed = true
    const result = await this.#database.execute(sql, params, { ...options, foreignKeysOff })
    this.#hasFailed = false
    return result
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
