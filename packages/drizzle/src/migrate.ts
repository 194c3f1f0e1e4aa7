import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Database, OperationOptions } from '@quorumlite/client'
import { applyMigration, MIGRATION_TIMEOUT_MS, readAppliedNames } from '@quorumlite/client/internal'
import { QuorumliteError, quoteName } from '@quorumlite/wire'
import { type MigrationConfig, readMigrationFiles } from 'drizzle-orm/migrator'

/**
 * What identifies a migration, both in drizzle-kit's journal and in Drizzle's table of applied
 * migrations. `folderMillis` is its timestamp.
 */
interface Identity {
  readonly hash: string
  readonly folderMillis: number
}

/**
 * Applies the migrations of `drizzle-kit generate` that the database does not have yet, each as one
 * transaction. It records them in Drizzle's own table, so an imported database continues where it
 * was. Unlike Drizzle's migrator, it does not skip a migration because of an older timestamp. All
 * processes of a service may call it at the same time. A migration that `quorumlite migrate` has
 * applied is only recorded.
 *
 * @throws QuorumliteError INVALID_MIGRATIONS if a migration was never applied although a later one
 *   was; the error of a failed statement, with file and line; the errors of any write
 * @example
 * await migrate(db, { migrationsFolder: './drizzle' })
 */
export async function migrate(
  { $client: database }: { readonly $client: Database },
  config: MigrationConfig & OperationOptions,
): Promise<void> {
  const { timeoutMs = MIGRATION_TIMEOUT_MS, signal } = config
  const options = { timeoutMs, ...(signal && { signal }) }
  const files = readMigrationFiles(config)
  const names = readNames(config.migrationsFolder)
  const migrations = files.map((file, i) => ({ ...file, name: names[i]! }))
  const table = quoteName(config.migrationsTable ?? '__drizzle_migrations')
  const createTable = `create table if not exists ${table} (id serial primary key, hash text not null, created_at numeric)`
  const [, result] = await database.batch(
    [createTable, `select hash, created_at from ${table}`],
    options,
  )
  const records = result!.rows.map((row) => ({
    hash: String(row['hash']),
    folderMillis: Number(row['created_at']),
  }))
  const done = await readAppliedNames(database, options)
  const pending = findPending(migrations, records, table).map(
    ({ name, sql, hash, folderMillis }) => {
      // The table has no unique column that would reject a second record. So if another process has
      // already applied the migration, this statement inserts NULL as the hash, which violates NOT
      // NULL instead.
      const insert = {
        sql: `insert into ${table} (hash, created_at)
        select iif(count(*) = 0, :hash, null), :folderMillis from ${table} where created_at = :folderMillis and hash = :hash`,
        params: { hash, folderMillis },
      }
      return { name, sql: done.has(`${name}.sql`) ? '' : sql.join(';'), insert }
    },
  )
  while (pending.length > 0) {
    pending.splice(0, (await applyMigration(database, createTable, pending, options)) || 1)
  }
}

/**
 * Returns the entries of the journal that have no matching record in the table.
 *
 * @throws QuorumliteError INVALID_MIGRATIONS if an entry was skipped by later migrations
 */
function findPending<T extends Identity & { readonly name: string }>(
  entries: readonly T[],
  records: readonly Identity[],
  table: string,
): T[] {
  const newest = Math.max(...records.map(({ folderMillis }) => folderMillis))
  const pending = new Set(entries)
  const unmatched = new Set(records)
  const match = (isSame: (entry: Identity, record: Identity) => boolean): void => {
    for (const record of unmatched) {
      const entry = [...pending].find((it) => isSame(it, record))
      if (entry && pending.delete(entry)) unmatched.delete(record)
    }
  }
  match((a, b) => a.folderMillis === b.folderMillis && a.hash === b.hash)
  // An entry also matches by timestamp alone: its file was edited or has other line endings, which
  // Drizzle accepts.
  match((a, b) => a.folderMillis === b.folderMillis)
  // An entry also matches by hash alone: its timestamp was edited. Drizzle applies such an entry
  // again only if it is now the newest.
  match((a, b) => a.hash === b.hash && a.folderMillis <= newest)

  // A pending entry that precedes an applied one is an error. Later migrations have run without it
  // and may have made up for it, so it is not safe to apply it now.
  const lastApplied = entries.findLastIndex((entry) => !pending.has(entry))
  const skipped = entries.find(
    (entry, i) =>
      pending.has(entry) && entry.folderMillis <= newest && (i < lastApplied || lastApplied < 0),
  )
  if (!skipped) return [...pending]
  const { name, hash, folderMillis } = skipped
  const message = `migration ${name} was never applied, but later ones were`
  const hint = `To apply it, give it the current time as "when" in meta/_journal.json. If the database has its changes: insert into ${table} (hash, created_at) values ('${hash}', ${folderMillis})`
  throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
}

/**
 * Reads the names of the migrations from the journal, because `readMigrationFiles` does not return
 * them.
 */
function readNames(folder: string): string[] {
  const journal = readFileSync(join(folder, 'meta', '_journal.json'), 'utf8')
  return (JSON.parse(journal) as { entries: { tag: string }[] }).entries.map(({ tag }) => tag)
}
