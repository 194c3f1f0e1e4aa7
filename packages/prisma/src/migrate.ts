import { createHash, randomUUID } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type Database, type OperationOptions, sql } from '@quorumlite/client'
import {
  applyMigration,
  checkDatabase,
  type Migration,
  MIGRATION_TIMEOUT_MS,
  readAppliedNames,
} from '@quorumlite/client/internal'
import { QuorumliteError } from '@quorumlite/wire'

const CREATE_TABLE = `create table if not exists _prisma_migrations (
  id text primary key not null,
  checksum text not null,
  finished_at datetime,
  migration_name text not null,
  logs text,
  rolled_back_at datetime,
  started_at datetime not null default current_timestamp,
  applied_steps_count integer unsigned not null default 0
)`

/**
 * Applies the migrations in `directory` that are not in Prisma's table yet. It replaces
 * `prisma migrate deploy`, which cannot use driver adapters. Each migration is one transaction, and
 * all processes of a service may call this at the same time. A migration that `quorumlite migrate`
 * has applied is only recorded.
 *
 * @returns the names of the migrations that this call has applied
 * @throws QuorumliteError INVALID_MIGRATIONS if the migrations cannot be read, or if Prisma left
 *   one unfinished; the error of a failed statement, with file and line; the errors of any write
 * @example
 * await migrate(node.db, './prisma/migrations')
 */
export async function migrate(
  database: Database,
  directory: string | URL,
  given: OperationOptions = {},
): Promise<{ applied: string[] }> {
  checkDatabase(database)
  const options = { timeoutMs: MIGRATION_TIMEOUT_MS, ...given }
  const migrations = await readMigrations(
    typeof directory === 'string' ? directory : fileURLToPath(directory),
  )
  const recorded = await readRecorded(database, options)
  const done = await readAppliedNames(database, options)
  const pending = migrations
    .filter(({ name }) => !recorded.has(name))
    .map((migration) => {
      const { name } = migration
      const checksum = createHash('sha256').update(migration.sql).digest('hex')
      // The table has no unique constraint on names that would reject a second record. So if
      // another process has already applied the migration, this statement inserts NULL as the id,
      // which violates NOT NULL instead.
      const insert = sql`insert into _prisma_migrations (id, checksum, migration_name, started_at, finished_at, applied_steps_count)
      select iif(count(*) = 0, ${randomUUID()}, null), ${checksum}, ${name}, unixepoch() * 1000, unixepoch() * 1000, 1
      from _prisma_migrations where migration_name = ${name} and rolled_back_at is null`
      return { name, sql: done.has(name) ? '' : migration.sql, insert }
    })
  const applied: string[] = []
  while (pending.length > 0) {
    const count = await applyMigration(database, CREATE_TABLE, pending, options)
    applied.push(...pending.slice(0, count).map(({ name }) => name))
    pending.splice(0, count || 1)
  }
  return { applied: applied.filter((name) => !done.has(name)) }
}

async function readMigrations(directory: string): Promise<Migration[]> {
  const migrations: Migration[] = []
  try {
    const entries = await readdir(directory, { withFileTypes: true })
    const names = entries.filter((entry) => !entry.isFile()).map(({ name }) => name)
    if (names.length === 0) throw new Error(`${directory} has none`)
    for (const name of names.toSorted()) {
      migrations.push({ name, sql: await readFile(join(directory, name, 'migration.sql'), 'utf8') })
    }
  } catch (cause) {
    const message = `the migrations cannot be read: ${(cause as Error).message}`
    const hint = "Give the directory that 'prisma migrate dev' writes, usually prisma/migrations."
    throw new QuorumliteError('INVALID_MIGRATIONS', message, { cause, hint })
  }
  return migrations
}

/**
 * Returns the names of the applied migrations. Throws INVALID_MIGRATIONS for a migration that
 * Prisma did not finish, which an imported database may have.
 */
async function readRecorded(database: Database, options: OperationOptions): Promise<Set<unknown>> {
  const select =
    'select migration_name as name, finished_at from _prisma_migrations where rolled_back_at is null'
  const { rows } = await database.execute<{ name: string; finished_at: unknown }>(
    `${CREATE_TABLE}; ${select}`,
    [],
    options,
  )
  const failed = rows.find((row) => row.finished_at === null)
  if (failed) {
    throw new QuorumliteError('INVALID_MIGRATIONS', `migration ${failed.name} was not finished`, {
      hint: 'Complete or undo it, then set finished_at or rolled_back_at in _prisma_migrations.',
    })
  }
  return new Set(rows.map(({ name }) => name))
}
