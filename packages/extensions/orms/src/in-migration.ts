import type { Database, OperationOptions, QueryOptions } from '@quorumlite/client'
import {
  CallRules,
  checkDatabase,
  IGNORED_BY_MIGRATIONS,
  OPERATION_RULES,
  SHARED_RULES,
} from '@quorumlite/client/internal'
import { MigrationScope } from './shared/migration-scope.ts'

/** `integers` and `rowsBytesMax` apply to the statements of the adapters. */
const IN_MIGRATION = new CallRules<
  OperationOptions & Pick<QueryOptions, 'integers' | 'rowsBytesMax'>
>(
  { ...OPERATION_RULES, integers: SHARED_RULES.integers, rowsBytesMax: SHARED_RULES.rowsBytesMax },
  IGNORED_BY_MIGRATIONS,
)

/**
 * Wraps a Knex, Sequelize, TypeORM or MikroORM migration run in one transaction, so that several
 * processes can safely start it at the same time, and a failure leaves no partial changes.
 *
 * Every statement that `work` issues through an ORM using the same `database` object is part of the
 * transaction, and the ORM's own transactions become savepoints. Foreign keys are initially
 * disabled, and are checked at the end. Other writers are blocked for the duration. `timeoutMs`
 * applies to each statement and to the wait for the write lock.
 *
 * @throws whatever `work` throws; QuorumliteError CONSTRAINT_FOREIGNKEY if the migration leaves an
 * orphaned row; TRANSACTION_LOST if the leader was lost. Nothing is committed in these cases.
 * @example
 * await inMigration(node.db, () => knex.migrate.latest())
 */
export async function inMigration<T>(
  database: Database,
  work: () => PromiseLike<T>,
  options: OperationOptions = {},
): Promise<T> {
  checkDatabase(database)
  return MigrationScope.run(database, work, IN_MIGRATION.pick('inMigration()', options))
}
