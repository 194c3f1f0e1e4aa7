import { type Database, type OperationOptions, sql } from '@quorumlite/client'
import { checkDatabase, MIGRATION_TIMEOUT_MS } from '@quorumlite/client/internal'
import { QuorumliteError } from '@quorumlite/wire'
import { applyMigration, type PendingMigration } from './apply-migration.ts'
import { type LoadedMigration, loadMigrations, type MigrationSource } from './load-migrations.ts'
import { isRepeatable } from './migration-name.ts'
import { CREATE_TABLE, findPending, readRecords, recordBaseline } from './migration-records.ts'
import { DRIZZLE_TABLE, ormTableOf, readAppliedByOrm } from './orm-records.ts'
import { readAppliedByOtherTool } from './other-tool-records.ts'
import { upSection } from './up-section.ts'

/** `timeoutMs` applies to each migration. Default: one hour. */
export interface MigrateOptions extends OperationOptions {
  /** Called after each migration that this call has committed. */
  readonly onApplied?: (name: string) => void
  /**
   * For a database that has no records of migrations yet: the name of the last migration that it
   * has already. That one and those before it are recorded without being run. `none` means that it
   * has none of them. Default: what the table of another migration tool lists, if there is one.
   */
  readonly baseline?: string
  /** The table in which Drizzle records its migrations. Default: `__drizzle_migrations`. */
  readonly migrationsTable?: string
}

export interface MigrateResult {
  /** The names of the migrations that this call has applied, in order. */
  readonly applied: readonly string[]
  /**
   * How many numbered migrations the database has. That is more than the source has if a newer
   * release has run.
   */
  readonly version: number
}

/**
 * Applies the migrations that the database does not have yet, each as one transaction. All
 * processes of a service may call it at once: each migration runs once, and each call resolves when
 * all are applied. After any error it can be called again. For a directory of Drizzle or Prisma, it
 * also keeps the table of that ORM current.
 *
 * @throws QuorumliteError INVALID_MIGRATIONS if a name has no number, or an applied
 *   migration was changed; the error of a failed statement, with file and line; the errors of any
 *   write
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
  return applyMissing(db, await loadMigrations(source), options)
}

export async function applyMissing(
  db: Database,
  migrations: readonly LoadedMigration[],
  { onApplied, baseline, migrationsTable = DRIZZLE_TABLE, ...given }: MigrateOptions,
): Promise<MigrateResult> {
  const options = { ...given, timeoutMs: given.timeoutMs ?? MIGRATION_TIMEOUT_MS }
  const applied: string[] = []
  let records = await readRecords(db, options)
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
        : upTo(baseline, migrations)
    if (earlier.length > 0) records = await recordBaseline(db, earlier, options)
    pending = findPending(migrations, records)
  }
  const orm = ormTableOf(migrations, migrationsTable)
  const notInOrm = migrations.filter((it) => !pending.includes(it) && !done.has(it))
  if (orm && pending.length > 0 && notInOrm.length > 0)
    await db.batch([orm.create, orm.insert(notInOrm, 'ignore')], options)
  const createTables = orm ? `${CREATE_TABLE}; ${orm.create}` : CREATE_TABLE
  const toBatch = (migration: LoadedMigration, i: number): PendingMigration => {
    const { name, hash } = migration
    // The version is the primary key, so this fails if another process has applied any migration.
    const insert = sql`insert into quorumlite_migrations (version, name, hash) values (${records.length + 1 + i}, ${name}, ${hash})`
    if (done.has(migration)) return { name, sql: '', inserts: [insert] }
    const ofOrm = orm?.insert([migration], hasBaseline ? 'ignore' : 'abort')
    return { name, sql: upSection(migration), inserts: ofOrm ? [insert, ofOrm] : [insert] }
  }
  while (pending.length > 0) {
    const count = await applyMigration(db, createTables, pending.map(toBatch), options)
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
    pending = findPending(migrations, records)
    done = await readDone()
    if (records.length > before || done.has(first) !== wasDone) continue
    const hint = 'Remove the trigger or the constraint from the table of the records.'
    throw new QuorumliteError('INVALID_MIGRATIONS', `${first.name} cannot be recorded`, { hint })
  }
  return { applied, version: records.filter(({ name }) => !isRepeatable(name)).length }
}

export function upTo(baseline: string, migrations: readonly LoadedMigration[]): LoadedMigration[] {
  if (baseline === 'none') return []
  const index = migrations.findIndex(({ name }) => name === baseline)
  if (index >= 0) return migrations.slice(0, index + 1)
  const hint = `Give the whole name of a migration, such as ${migrations[0]?.name}.`
  throw new QuorumliteError('INVALID_MIGRATIONS', `there is no migration ${baseline}`, { hint })
}
