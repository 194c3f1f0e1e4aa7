import { type Database, type OperationOptions, sql } from '@quorumlite/client'
import { applyMigration, checkDatabase, MIGRATION_TIMEOUT_MS } from '@quorumlite/client/internal'
import { QuorumliteError } from '@quorumlite/wire'
import { type LoadedMigration, loadMigrations, type MigrationSource } from './load-migrations.ts'
import { CREATE_TABLE, findPending, readRecords, recordBaseline } from './migration-records.ts'
import { isRepeatable } from './migration-name.ts'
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
 * all are applied. After any error it can be called again.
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
  { onApplied, baseline, ...given }: MigrateOptions,
): Promise<MigrateResult> {
  const options = { ...given, timeoutMs: given.timeoutMs ?? MIGRATION_TIMEOUT_MS }
  const applied: string[] = []
  let records = await readRecords(db, options)
  let done: readonly LoadedMigration[] = []
  if (records.length === 0) {
    const earlier =
      baseline === undefined
        ? await readAppliedByOtherTool(db, migrations, options)
        : upTo(baseline, migrations)
    if (earlier.length > 0) records = await recordBaseline(db, earlier, options)
  } else if (baseline === undefined && findPending(migrations, records).length > 0) {
    // The migrator of an adapter may have applied some since the last call. They are only recorded.
    done = await readAppliedByOtherTool(db, migrations, options, true)
  }
  const isDone = (name: string): boolean => done.some((it) => it.name === name)
  const readPending = (): LoadedMigration[] =>
    findPending(migrations, records).map((it) => ({
      ...it,
      sql: isDone(it.name) ? '' : upSection(it),
    }))
  let pending = readPending()
  while (pending.length > 0) {
    // The version is the primary key, so an insert fails if another process has applied any
    // migration.
    const withInserts = pending.map(({ name, sql: text, hash }, i) => ({
      name,
      sql: text,
      insert: sql`insert into quorumlite_migrations (version, name, hash) values (${records.length + 1 + i}, ${name}, ${hash})`,
    }))
    const count = await applyMigration(db, CREATE_TABLE, withInserts, options)
    for (const { name, hash } of pending.splice(0, count)) {
      records.push({ name, hash })
      if (isDone(name)) continue
      applied.push(name)
      onApplied?.(name)
    }
    if (count > 0) continue
    records = await readRecords(db, options)
    pending = readPending()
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
