// TypeORM accepts no drivers of other packages, and calls better-sqlite3 synchronously. So a data
// source gets TypeORM's driver for better-sqlite3, for its SQL and its types, and this file replaces
// the few methods that touch the file.

import type { Database } from '@quorumlite/client'
import { parseSql } from '@quorumlite/client/internal'
import { QuorumliteError, quoteName } from '@quorumlite/wire'
import { Connection, guardTransactions, type Target, toTarget } from './connection.ts'
import { type FinishedStatement, finishStatement } from './finished-statement.ts'
import { inMigration } from './in-migration.ts'
import { MigrationScope } from './shared/migration-scope.ts'
import { type AdapterOptions, lenientIntegers } from './shared/run-statement.ts'
import { keepTypeormIntegers } from './large-ids.ts'
import { checkDataSourceOptions, type RefusedOption } from './typeorm-options.ts'

/**
 * Creates a TypeORM 1 data source that uses `database`. `DataSource` is the class exported by
 * `typeorm`, and `dataSourceOptions` are its options, without `type` and `database`.
 *
 * Migrations and `synchronize` run inside `inMigration`. With TypeORM's `readonly` option, writes
 * are rejected, and transactions read a snapshot without holding the write lock. `destroy()` does
 * not close the database.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if `database` is not a quorumlite database, or for an
 * option that only better-sqlite3 can honor, such as `key` or `prepareDatabase`
 * @example
 * const dataSource = createDataSource(DataSource, node.db, { entities: [] })
 * await dataSource.initialize()
 */
export function createDataSource<Source extends object, Options>(
  DataSource: new (options: Options) => Source,
  database: Database,
  dataSourceOptions: Omit<
    Extract<Options, { type: 'better-sqlite3' }>,
    'type' | 'database' | RefusedOption
  >,
  options: AdapterOptions = {},
): Source {
  const isReadOnly = (dataSourceOptions as { readonly?: boolean } | undefined)?.readonly === true
  checkDataSourceOptions(dataSourceOptions ?? {})
  // TypeORM reads a row back after it has committed its insert, when it is too late to fail.
  const { integers = lenientIntegers(database) } = options
  const target = {
    ...toTarget(database, { ...options, integers }),
    isReadOnly,
    sharesSettings: true,
  }
  // Any `driver` keeps TypeORM from loading better-sqlite3.
  const fixed = { type: 'better-sqlite3', database: 'quorumlite', driver: {} }
  const dataSource = new DataSource({ ...dataSourceOptions, ...fixed } as Options)
  adaptDataSource(dataSource, target)
  guardManagers(dataSource as ManagerSource)
  return dataSource
}

/** Makes a data source for better-sqlite3 use `target`, before it is initialized. */
function adaptDataSource(dataSource: object, target: Target): void {
  const internals = dataSource as DataSourceInternals
  replaceConnections(internals.driver, target)
  keepTypeormIntegers(internals.driver)
  for (const name of MIGRATING) {
    const method = internals[name].bind(internals)
    internals[name] = (argument) => inMigration(target.database, () => method(argument))
  }
}

const MIGRATING = ['runMigrations', 'undoLastMigration', 'synchronize', 'dropDatabase'] as const

type DataSourceInternals = { readonly driver: Driver } & Record<
  (typeof MIGRATING)[number],
  (argument: unknown) => Promise<unknown>
>

interface ManagerSource {
  readonly manager: EntityManager
  createEntityManager: (runner: unknown) => EntityManager
}

interface EntityManager {
  /** The manager that the function of a transaction gets has a query runner. */
  readonly queryRunner: { readonly quorumliteConnection: Connection }
  transaction: (...args: unknown[]) => Promise<unknown>
}

interface Driver {
  createQueryRunner(): QueryRunner
}

interface QueryRunner {
  query(sql: string, parameters?: unknown[], isStructured?: boolean): Promise<unknown>
  release(): Promise<void>
  recreateTable(...args: unknown[]): Promise<void>
}

/** Lets the driver find the deadlocks of `transaction()`, on each entity manager of the source. */
function guardManagers(source: ManagerSource): void {
  const guard = (manager: EntityManager): EntityManager => {
    guardTransactions(manager, (own: EntityManager) => own.queryRunner.quorumliteConnection)
    return manager
  }
  const createEntityManager = source.createEntityManager.bind(source)
  source.createEntityManager = (runner) => guard(createEntityManager(runner))
  guard(source.manager)
}

/** TypeORM has one query runner for a whole file. Here each has a connection, as with PostgreSQL. */
function replaceConnections(driver: Driver, target: Target): void {
  const Base = driver.createQueryRunner().constructor as new (driver: Driver) => QueryRunner
  const inTransaction = new Set<Connection>()
  const runnerOfScope = new WeakMap<MigrationScope, QueryRunner>()

  class QuorumliteQueryRunner extends Base {
    /** This is no private field, because objects that `query` derives from a runner need it too. */
    quorumliteConnection = new Connection(target)
    /** The errors of ROLLBACK that `release` has yet to throw. */
    readonly quorumliteLosses: Error[] = []

    /**
     * The base class logs, broadcasts events and wraps errors. It awaits `getStmt` and then runs the
     * statement synchronously, so each call gets a `getStmt` that has run the statement already.
     */
    override query(sql: string, parameters?: unknown[], isStructured?: boolean): Promise<unknown> {
      const getStmt = { value: () => this.runStatement(sql, parameters ?? []) }
      const runner: unknown = Object.create(this, { getStmt })
      return super.query.call(runner, sql, parameters, isStructured)
    }

    /**
     * Rolls an open transaction back. As with TypeORM's SQLite drivers, the runner stays usable.
     *
     * TypeORM discards the error of a ROLLBACK, and reports that of the transaction's function, which
     * may stem from rows that were outdated. An error of this method replaces that.
     */
    override async release(): Promise<void> {
      const released = this.quorumliteConnection
      this.quorumliteConnection = new Connection(target)
      inTransaction.delete(released)
      await released.close()
      await super.release()
      const [loss] = this.quorumliteLosses.splice(0)
      if (loss) throw loss
    }

    /** Within `inMigration`, foreign keys are off already, and the rules of migrations apply. */
    async beforeMigration(): Promise<void> {
      if (MigrationScope.current(target.database)) return
      this.quorumliteConnection.setOwnSettings(true)
      await this.quorumliteConnection.run(parseSql('PRAGMA foreign_keys = OFF'))
    }

    async afterMigration(): Promise<void> {
      this.quorumliteConnection.setOwnSettings(false)
    }

    /** TypeORM sends the statements of a rebuild without a transaction. */
    override recreateTable(...args: unknown[]): Promise<void> {
      const rebuild = (): Promise<void> => super.recreateTable(...args)
      return this.quorumliteConnection.isInTransaction
        ? rebuild()
        : inMigration(target.database, rebuild)
    }

    loadPragmaRecords(table: string, pragma: string): Promise<unknown> {
      return this.query(`PRAGMA ${pragma}(${quoteName(table)})`)
    }

    async runStatement(sql: string, parameters: readonly unknown[]): Promise<FinishedStatement> {
      const parsed = parseSql(sql)
      const connection = this.quorumliteConnection
      const statement = await finishStatement(connection, parsed, parameters, (cause, error) => {
        const code = cause instanceof QuorumliteError && cause.code
        const isLost = code === 'TRANSACTION_LOST' || code === 'TRANSACTION_CONFLICT'
        if (isLost && parsed.kind === 'rollback') this.quorumliteLosses.push(error)
      })
      if (connection.isInTransaction) inTransaction.add(connection)
      else inTransaction.delete(connection)
      return statement
    }
  }

  Object.assign(driver, {
    connect: () => Promise.resolve(),
    /** Rolls open transactions back, which would otherwise hold up all writers until they expire. */
    disconnect: () => Promise.all([...inTransaction].map((connection) => connection.close())),
    /**
     * A migration has one query runner, as on better-sqlite3. So the repositories of the data source
     * know that its transaction is open, and do not begin another one.
     */
    createQueryRunner(): QueryRunner {
      const scope = MigrationScope.current(target.database)
      const runner = (scope && runnerOfScope.get(scope)) ?? new QuorumliteQueryRunner(driver)
      if (scope) runnerOfScope.set(scope, runner)
      return runner
    },
  })
}
