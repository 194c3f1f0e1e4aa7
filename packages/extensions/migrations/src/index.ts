export type { Migration } from './apply-migration.ts'
export {
  dryRunMigrations,
  type DryRunOptions,
  type DryRunResult,
  type TableRows,
} from './dry-run.ts'
export type { MigrationSource } from './load-migrations.ts'
export {
  CONCURRENCY,
  type FailedDatabase,
  migrateAll,
  type MigrateAllOptions,
  type MigrateAllProgress,
  type MigrateAllResult,
  type MigratedDatabase,
} from './migrate-all.ts'
export { migrate, type MigrateOptions, type MigrateResult } from './migrate.ts'
export { isOverride, type MigrationOverrides, OVERRIDES, OVERRIDES_RULE } from './overrides.ts'
