// The migrators of Knex, Sequelize, TypeORM and MikroORM assume that one process owns the file: they
// look at what is missing, and apply it later. A scope puts all their statements into one
// transaction, whichever of the tool's connections they use, so that processes take turns.

import { AsyncLocalStorage } from 'node:async_hooks'
import { QuorumliteError, type SqlParameters } from '@quorumlite/wire'
import type { Database } from '../api/database.ts'
import type { OperationOptions } from '../api/options.ts'
import type { OpenTransaction } from '../api/transaction.ts'
import type { RunResult } from '../sql-session/session-options.ts'
import { fromDriverRows } from './adapter-values.ts'
import { MigratorRun } from './migrator-run.ts'
import { toAdapterSettings } from './run-statement.ts'

const storage = new AsyncLocalStorage<readonly MigrationScope[]>()
const openScopes = new Set<MigrationScope>()

/** The transaction in which adapters run the statements that the function of `inMigration` makes. */
export class MigrationScope {
  readonly #database: Database
  readonly #run: MigratorRun
  readonly #transaction: OpenTransaction
  /** Settles after the last statement. The calls of an SQL session must not overlap. */
  #last: Promise<unknown> = Promise.resolve()

  private constructor(database: Database, run: MigratorRun, transaction: OpenTransaction) {
    this.#database = database
    this.#run = run
    this.#transaction = transaction
  }

  /** Returns the scope of `database` from whose function the caller was started, if it is open. */
  static current(database: Database): MigrationScope | undefined {
    if (openScopes.size === 0) return undefined
    return storage.getStore()?.find((it) => it.#database === database && openScopes.has(it))
  }

  /** Calls `work` in a scope, and commits if it succeeds. Within a scope, it only calls `work`. */
  static async run<T>(
    database: Database,
    work: () => PromiseLike<T>,
    options: OperationOptions,
  ): Promise<T> {
    if (MigrationScope.current(database)) return work()
    const run = new MigratorRun(database, toAdapterSettings(database, options).options, false)
    const transaction = await database.begin({ ...run.beginOptions, concurrent: false })
    const scope = new MigrationScope(database, run, transaction)
    openScopes.add(scope)
    try {
      // The function is async so that a lazy query, such as Knex's, starts within the context.
      const result = await storage.run([...(storage.getStore() ?? []), scope], async () => work())
      await scope.#commit()
      return result
    } catch (error) {
      await transaction.rollback().catch(() => undefined)
      throw error
    } finally {
      openScopes.delete(scope)
      // Before Node 24, an enabled storage slows down all promises of the process.
      if (openScopes.size === 0) storage.disable()
    }
  }

  /** Runs a statement after all earlier ones. */
  execute(sql: string, params: SqlParameters, roundsIntegers: boolean): Promise<RunResult<object>> {
    const result = this.#last.then(async () => {
      const outcome = await this.#run.execute(sql, params, this.#transaction, undefined)
      return { ...outcome, rows: fromDriverRows(outcome.rows, roundsIntegers) }
    })
    this.#last = result.catch(() => undefined)
    return result
  }

  async #commit(): Promise<void> {
    await this.#last
    if (this.#run.hasOpenBlock) {
      const message = 'a migration has ended after its BEGIN without a COMMIT, and was rolled back'
      throw new QuorumliteError('INVALID_MIGRATIONS', message)
    }
    await this.#run.beforeCommit(this.#transaction)
    await this.#transaction.commit()
    await this.#run.afterCommit()
  }
}
