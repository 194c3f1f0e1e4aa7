import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  applyMigration,
  type Database,
  MIGRATION_TIMEOUT_MS,
  type OperationOptions,
} from '@quorumlite/client'
import { type MigrationConfig, readMigrationFiles } from 'drizzle-orm/migrator'

/**
 * Applies the migrations of `drizzle-kit generate` that are newer than the last applied one, each
 * as one transaction. It uses Drizzle's own table, so an imported database continues where it was.
 * All processes of a service may call it at once.
 *
 * @throws QuorumliteError the error of a failed statement, with file and line; the errors of any
 * write
 * @example
 * await migrate(db, { migrationsFolder: './drizzle' })
 */
export async function migrate(
  { $client: database }: { readonly $client: Database },
  config: MigrationConfig & OperationOptions,
): Promise<void> {
  const { timeoutMs = MIGRATION_TIMEOUT_MS, signal } = config
  const options = { timeoutMs, ...(signal && { signal }) }
  const migrations = readMigrationFiles(config)
  const names = readNames(config.migrationsFolder)
  const table = `"${(config.migrationsTable ?? '__drizzle_migrations').replaceAll('"', '""')}"`
  const createTable = `create table if not exists ${table} (id serial primary key, hash text not null, created_at numeric)`
  const [, records] = await database.batch(
    [createTable, `select max(created_at) as last from ${table}`],
    options,
  )
  const last = Number(records!.rows[0]!['last'] ?? -Infinity)
  for (const [i, { sql, hash, folderMillis }] of migrations.entries()) {
    if (folderMillis <= last) continue
    // The table has no unique column. If another process was first, the hash is NULL, which
    // violates a constraint as well.
    const insert = {
      sql: `insert into ${table} (hash, created_at)
        select iif(count(*) = 0, :hash, null), :folderMillis from ${table} where created_at = :folderMillis and hash = :hash`,
      params: { hash, folderMillis },
    }
    await applyMigration(
      database,
      { name: names[i]!, sql: sql.join(';') },
      { createTable, insert },
      options,
    )
  }
}

/** `readMigrationFiles` does not return the names. */
function readNames(folder: string): string[] {
  const journal = readFileSync(join(folder, 'meta', '_journal.json'), 'utf8')
  return (JSON.parse(journal) as { entries: { tag: string }[] }).entries.map(({ tag }) => tag)
}
