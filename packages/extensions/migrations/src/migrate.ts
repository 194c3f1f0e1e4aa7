import type { Database, OperationOptions } from '@quorumlite/client'
import {
  CallRules,
  checkDatabase,
  IGNORED_BY_MIGRATIONS,
  MIGRATION_TIMEOUT_MS,
  OPERATION_RULES,
} from '@quorumlite/client/internal'
import { isNodeOverride, type OptionRules, QuorumliteError, rule } from '@quorumlite/wire'
import { withoutLeftovers } from './ambiguous-files.ts'
import { applicationTablesSql, findApplicationTable, needsBaseline } from './application-tables.ts'
import { applyMigration, applyTogether, type PendingMigration } from './apply-migration.ts'
import { renamedTables } from './drop-check.ts'
import { findLate, lateBefore } from './late-migrations.ts'
import { type LoadedMigration, loadMigrations, type MigrationSource } from './load-migrations.ts'
import { isRepeatable } from './migration-name.ts'
import {
  CREATE_TABLE,
  findPending,
  insertRecord,
  readRecords,
  recordBaseline,
} from './migration-records.ts'
import { DRIZZLE_TABLE, ormTableOf, readAppliedByOrm } from './orm-records.ts'
import { readAppliedByOtherTool } from './other-tool-records.ts'
import { initialForeignKeys, type MigrationOverrides, OVERRIDES_RULE } from './overrides.ts'
import { upSection } from './up-section.ts'

/** Migrations begin to share commits after this many have succeeded in a row. */
const SERIES_MIN = 16

/** Options for `migrate`. `timeoutMs` applies to each migration, and defaults to one hour. */
export interface MigrateOptions extends OperationOptions {
  /** Called after each migration that this call commits. */
  readonly onApplied?: (name: string) => void
  /**
   * The name of the last migration that has already been applied, for a database that has tables but
   * no migration history yet. That migration and all earlier ones are recorded without being run. Use
   * `none` if no migrations have been applied. By default, the baseline is read from another migration
   * tool's history table, and such a database is refused if there is none. An empty database always
   * gets all migrations.
   */
  readonly baseline?: string
  /**
   * Overrides refusals for single migrations, as in `{ '007-orders.sql': ['allow-drop'] }`. The hint of
   * a refusal names the override that applies. Default: none.
   */
  readonly overrides?: MigrationOverrides
  /** The table in which Drizzle records its migrations. Default: `__drizzle_migrations`. */
  readonly migrationsTable?: string
  /**
   * Accepts strings in double quotes, as most builds of SQLite do. A misspelled column name in
   * double quotes then silently becomes text. Default: false.
   */
  readonly doubleQuotedStrings?: boolean
}

export const MIGRATE_RULES: OptionRules<MigrateOptions> = {
  ...OPERATION_RULES,
  onApplied: rule.callback,
  baseline: rule.text,
  overrides: OVERRIDES_RULE,
  migrationsTable: rule.text,
  doubleQuotedStrings: rule.boolean,
}

const MIGRATE = new CallRules<MigrateOptions>(MIGRATE_RULES, IGNORED_BY_MIGRATIONS)

export interface MigrateResult {
  /** The names of the migrations that this call applied, in order. */
  readonly applied: readonly string[]
  /**
   * The total number of numbered migrations applied to the database. This can exceed the number in
   * the source if a newer release of your service has already migrated the database.
   */
  readonly version: number
}

/**
 * Applies the database's pending migrations, each of them atomically. All of a service's
 * processes can call this concurrently: each migration runs only once, and every call resolves when
 * all migrations have been applied. It is safe to retry after any error. For a Drizzle or Prisma
 * migration directory, the ORM's history table is also kept up to date.
 *
 * @throws QuorumliteError INVALID_MIGRATIONS if a migration name has no number, a file is
 * ambiguous, an applied migration was modified, the database needs a baseline, or a late migration
 * would drop a table or column; a failed statement's error, including the file and line; any error
 * that a write can throw
 * @example
 * await migrate(db, new URL('./migrations', import.meta.url))
 * await migrate(db, [{ name: '001-jobs', sql: 'create table job (id integer primary key)' }])
 */
export async function migrate(
  db: Database,
  source: MigrationSource,
  options: MigrateOptions = {},
): Promise<MigrateResult> {
  checkDatabase(db)
  const { overrides, ...own } = MIGRATE.pick('migrate()', options)
  return applyMissing(db, await loadMigrations(source, overrides), own)
}

export async function applyMissing(
  db: Database,
  migrations: readonly LoadedMigration[],
  all: Omit<MigrateOptions, 'overrides'>,
): Promise<MigrateResult> {
  const {
    onApplied,
    baseline,
    migrationsTable = DRIZZLE_TABLE,
    doubleQuotedStrings = false,
    ...given
  } = all
  const options = { ...given, timeoutMs: given.timeoutMs ?? MIGRATION_TIMEOUT_MS }
  const applied: string[] = []
  const findTable = (): Promise<string | undefined> =>
    findApplicationTable(db, migrationsTable, options)
  let records = await readRecords(db, options)
  const table = records.length === 0 ? await findTable() : undefined
  // Another process may have created the table with its first migration just now.
  if (table !== undefined) records = await readRecords(db, options)
  let pending = findPending(migrations, records)
  // A baseline says where a database begins. Only then does it overrule the table of an ORM.
  const hasBaseline = baseline !== undefined && records.length === 0
  const readDone = async (): Promise<ReadonlySet<LoadedMigration>> =>
    !hasBaseline && pending.length > 0
      ? readAppliedByOrm(db, migrations, pending, migrationsTable, options)
      : new Set()
  /** The migrations that have run without `migrate`. They are only recorded. */
  let done = await readDone()
  if (records.length === 0) {
    const earlier =
      baseline === undefined
        ? await readAppliedByOtherTool(db, migrations, done, options)
        : upTo(baseline, migrations).filter(() => table !== undefined)
    if (!earlier && table !== undefined && pending.length > 0) throw needsBaseline(table)
    if (earlier?.length) records = await recordBaseline(db, earlier, options)
    pending = findPending(migrations, records)
  }
  pending = await withoutLeftovers(db, migrations, pending, done, options)
  const orm =
    pending.length > 0 ? await ormTableOf(db, migrations, migrationsTable, options) : undefined
  const notInOrm = migrations.filter((it) => it.orm && !pending.includes(it) && !done.has(it))
  if (orm && notInOrm.length > 0)
    await db.batch([orm.create, orm.insert(notInOrm, 'ignore')], options)
  const createTables = orm ? `${CREATE_TABLE}; ${orm.create}` : CREATE_TABLE
  const mustBeEmpty = records.length === 0 && table === undefined
  const tablesSql = mustBeEmpty ? applicationTablesSql(migrationsTable) : undefined
  const atStart = { records: [...records], pending: [...pending], done }
  let late = findLate(migrations, atStart, atStart)
  const renamed = new Map<LoadedMigration, string[]>()
  const renamedBy = (migration: LoadedMigration): string[] => {
    if (!renamed.has(migration)) renamed.set(migration, renamedTables(upSection(migration)))
    return renamed.get(migration)!
  }
  const toBatch = (migration: LoadedMigration, i: number): PendingMigration => {
    const { name } = migration
    const version = records.length + 1 + i
    const insert = insertRecord(version, migration, version === 1 ? tablesSql : undefined)
    if (done.has(migration)) return { name, sql: '', inserts: [insert] }
    const ofOrm = orm?.insert([migration], hasBaseline ? 'ignore' : 'abort')
    const inserts = ofOrm ? [insert, ofOrm] : [insert]
    const overtakenBy = migration.overrides.includes('allow-drop') ? undefined : late.get(migration)
    const history = { records, pending, done }
    const alsoLate = overtakenBy ? lateBefore(migration, overtakenBy, migrations, history) : []
    return {
      name,
      sql: upSection(migration),
      inserts,
      doubleQuotedStrings,
      overtakenBy,
      freedNames: alsoLate.flatMap(renamedBy),
      nodeOverrides: migration.overrides.filter(isNodeOverride),
      foreignKeys: initialForeignKeys(name, migration.overrides),
    }
  }
  let batches = pending.map(toBatch)
  let successes = 0
  while (pending.length > 0) {
    let count = 0
    if (successes >= SERIES_MIN) {
      // A group is no longer than the successes before it, so failures can at most double the work.
      count = await applyTogether(db, createTables, batches, successes, options)
      if (count === 0) successes = 0
    }
    count ||= await applyMigration(db, createTables, batches, options)
    successes += count
    batches.splice(0, count)
    for (const migration of pending.splice(0, count)) {
      records.push(migration)
      if (done.has(migration)) continue
      applied.push(migration.name)
      onApplied?.(migration.name)
    }
    if (count > 0) continue
    // Another process, or the ORM's own migrator, has been faster.
    const [first, before, wasDone] = [pending[0]!, records.length, done.has(pending[0]!)]
    records = await readRecords(db, options)
    if (mustBeEmpty && records.length === 0 && (await findTable()) !== undefined)
      return applyMissing(db, migrations, all)
    pending = findPending(migrations, records)
    done = await readDone()
    pending = await withoutLeftovers(db, migrations, pending, done, options)
    late = findLate(migrations, { records, pending, done }, atStart)
    batches = pending.map(toBatch)
    if (records.length > before || done.has(first) !== wasDone) continue
    const hint =
      'Remove the trigger or constraint that rejects the insert into the migration history table.'
    throw new QuorumliteError(
      'INVALID_MIGRATIONS',
      `migration ${first.name} cannot be recorded as applied`,
      { hint },
    )
  }
  return { applied, version: records.filter(({ name }) => !isRepeatable(name)).length }
}

export function upTo(baseline: string, migrations: readonly LoadedMigration[]): LoadedMigration[] {
  if (baseline === 'none') return []
  const index = migrations.findIndex(({ name }) => name === baseline)
  if (index >= 0) return migrations.slice(0, index + 1)
  const hint = `Specify the full name of a migration, such as ${migrations[0]?.name}.`
  throw new QuorumliteError('INVALID_MIGRATIONS', `baseline migration ${baseline} does not exist`, {
    hint,
  })
}
