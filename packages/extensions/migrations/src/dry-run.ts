import { randomUUID } from 'node:crypto'
import type { Client, Database, OperationOptions } from '@quorumlite/client'
import { CallRules, IGNORED_BY_MIGRATIONS, MIGRATION_TIMEOUT_MS } from '@quorumlite/client/internal'
import { QuorumliteError, quoteName, rule } from '@quorumlite/wire'
import { type LoadedMigration, loadMigrations, type MigrationSource } from './load-migrations.ts'
import { applyMissing, MIGRATE_RULES, type MigrateOptions, type MigrateResult } from './migrate.ts'

export interface DryRunOptions extends MigrateOptions {
  /** The database to copy and test the migrations on. Default: the client's default database. */
  readonly database?: string
}

const DRY_RUN = new CallRules<DryRunOptions>(
  { ...MIGRATE_RULES, database: rule.text },
  IGNORED_BY_MIGRATIONS,
)

export interface DryRunResult extends MigrateResult {
  /** All application tables, sorted by name. A renamed table is listed under both names. */
  readonly tables: readonly TableRows[]
}

/**
 * The number of rows in a table before and after the migrations. A count is null if the table does
 * not exist, or is a virtual table that cannot be read in full.
 */
export interface TableRows {
  readonly name: string
  readonly rowsBefore: number | null
  readonly rowsAfter: number | null
}

/**
 * Runs `migrate` on a copy of the database, then drops the copy. The dry run produces the same
 * errors and takes as long as migrating the current data would. If the process is killed, a
 * database named `dry-run-…` is left behind.
 *
 * @throws QuorumliteError the same errors as `migrate` and `copyDatabase`
 * @example
 * const { tables } = await dryRunMigrations(client, './migrations')
 * console.table(tables.filter(({ rowsBefore, rowsAfter }) => rowsBefore !== rowsAfter))
 */
export async function dryRunMigrations(
  client: Client,
  source: MigrationSource,
  options: DryRunOptions = {},
): Promise<DryRunResult> {
  const { database = client.name, overrides, ...own } = DRY_RUN.pick('dryRunMigrations()', options)
  return applyToCopy(client, database, await loadMigrations(source, overrides), own)
}

export function isCopyOfDryRun(name: string): boolean {
  return /^dry-run-[\da-f-]{36}$/.test(name)
}

export async function applyToCopy(
  client: Client,
  database: string,
  migrations: readonly LoadedMigration[],
  options: MigrateOptions,
): Promise<DryRunResult> {
  const { timeoutMs = MIGRATION_TIMEOUT_MS, signal } = options
  const call = { timeoutMs, ...(signal && { signal }) }
  const copy = client.database(`dry-run-${randomUUID()}`)
  try {
    await client.copyDatabase(database, copy.name, call)
    const before = await countRows(copy, call)
    const result = await applyMissing(copy, migrations, options)
    const after = await countRows(copy, call)
    const tables = [...new Set([...before.keys(), ...after.keys()])].toSorted().map((name) => ({
      name,
      rowsBefore: before.get(name) ?? null,
      rowsAfter: after.get(name) ?? null,
    }))
    return { ...result, tables }
  } finally {
    await client.dropDatabase(copy.name, { ifExists: true })
  }
}

async function countRows(db: Database, options: OperationOptions): Promise<Map<string, number>> {
  const tables = await db.query<{ name: string; type: string }>(
    `select name, type from temp.pragma_table_list where type in ('table', 'virtual')
      and name not glob 'sqlite_*' and name not in ('quorumlite_migrations', '__drizzle_migrations', '_prisma_migrations')`,
    [],
    options,
  )
  const counts = new Map<string, number>()
  for (const { name, type } of tables) {
    try {
      const count = `select count(*) as n from ${quoteName(name)}`
      counts.set(name, Number((await db.query(count, [], options))[0]!['n']))
    } catch (error) {
      // Some virtual tables cannot be counted, for example a full-text index without content.
      const isSqlError = error instanceof QuorumliteError && error.code === 'SQL_ERROR'
      if (type !== 'virtual' || !isSqlError) throw error
    }
  }
  return counts
}
