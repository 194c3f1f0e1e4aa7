import { randomUUID } from 'node:crypto'
import {
  applyMigration,
  checkDatabase,
  type Client,
  type Database,
  MIGRATION_TIMEOUT_MS,
  type OperationOptions,
  sql,
} from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'
import { loadMigrations, type MigrationSource, type NumberedMigration } from './load-migrations.ts'

/** `timeoutMs` applies to each migration. Default: three minutes. */
export interface MigrateOptions extends OperationOptions {
  /** Called after each migration that this call has committed. */
  readonly onApplied?: (name: string) => void
}

export interface DryRunOptions extends MigrateOptions {
  /** Default: the default database of the client. */
  readonly database?: string
}

export interface MigrateResult {
  /** The names of the migrations that this call has applied, in order. */
  readonly applied: readonly string[]
  /** The number of the last migration in the database. It is above those of the source if a newer release has run. */
  readonly version: number
}

const CREATE_TABLE = `create table if not exists quorumlite_migrations (
  version integer primary key,
  name text not null,
  hash text not null,
  applied_at text not null default current_timestamp
)`

/**
 * Applies the migrations that the database does not have yet, each as one transaction. All
 * processes of a service may call it at once: each migration runs once, and each call resolves when
 * all are applied. After any error it can be called again.
 *
 * @throws QuorumliteError INVALID_MIGRATIONS if numbers are missing or repeated, or an applied
 *   migration was changed; the error of a failed statement, with file and line; the errors of any
 *   write
 * @example
 * await migrate(db, new URL('./migrations', import.meta.url))
 * await migrate(db, [{ name: '001-jobs', sql: 'create table job (id integer primary key)' }])
 */
export async function migrate(
  db: Database,
  source: MigrationSource,
  { onApplied, ...given }: MigrateOptions = {},
): Promise<MigrateResult> {
  checkDatabase(db)
  const options = { ...given, timeoutMs: given.timeoutMs ?? MIGRATION_TIMEOUT_MS }
  const migrations = await loadMigrations(source)
  const applied: string[] = []
  let version = await readVersion(db, migrations, options)
  for (const migration of migrations) {
    if (migration.version <= version) continue
    const { name, hash } = migration
    const insert = sql`insert into quorumlite_migrations (version, name, hash) values (${migration.version}, ${name}, ${hash})`
    if (await applyMigration(db, migration, { createTable: CREATE_TABLE, insert }, options)) {
      version = migration.version
      applied.push(name)
      onApplied?.(name)
    } else {
      // Another process was first, and its file may differ.
      version = await readVersion(db, migrations, options)
    }
  }
  return { applied, version }
}

/**
 * Runs `migrate` on a copy of the database, and drops the copy. It fails as the migrations would on
 * the current data, and takes as long. If the process is killed, a database named `dry-run-…`
 * remains.
 *
 * @throws QuorumliteError as `migrate` and `copyDatabase`
 * @example
 * const { applied } = await dryRunMigrations(client, './migrations')
 */
export async function dryRunMigrations(
  client: Client,
  source: MigrationSource,
  { database = client.name, ...options }: DryRunOptions = {},
): Promise<MigrateResult> {
  const { onApplied: _onApplied, ...call } = options
  const copy = `dry-run-${randomUUID()}`
  try {
    await client.copyDatabase(database, copy, call)
    return await migrate(client.database(copy), source, options)
  } finally {
    await client.dropDatabase(copy, { ifExists: true })
  }
}

/** Compares the applied migrations with the given ones. Returns the number of the last applied one; 0 if there is none. */
async function readVersion(
  db: Database,
  migrations: readonly NumberedMigration[],
  options: OperationOptions,
): Promise<number> {
  const findTable = "select 1 from sqlite_schema where name = 'quorumlite_migrations'"
  if ((await db.query(findTable, [], options)).length === 0) return 0
  const records = await db.query<{ version: number; name: string; hash: string }>(
    'select version, name, hash from quorumlite_migrations order by version',
    [],
    { ...options, integers: 'number' },
  )
  for (const [i, { version, name, hash }] of records.entries()) {
    if (version !== i + 1) {
      const message = `the database has ${name}, but no record of migration ${i + 1}`
      const hint = 'Restore the deleted row of the table quorumlite_migrations.'
      throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
    }
    const given = migrations[i]
    if (given && given.hash !== hash) {
      const message = `${given.name} differs from the migration ${name} that was applied`
      const hint = 'Restore the file, and put the change into a new migration.'
      throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
    }
  }
  return records.length
}
