import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  applyMigration,
  type Database,
  MIGRATION_TIMEOUT_MS,
  type OperationOptions,
} from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'
import { type MigrationConfig, readMigrationFiles } from 'drizzle-orm/migrator'

/** An entry of the journal, or a row of Drizzle's table. */
interface Identity {
  readonly hash: string
  readonly folderMillis: number
}

/**
 * Applies the migrations of `drizzle-kit generate` that the database does not have yet, each as one
 * transaction. It uses Drizzle's own table, so an imported database continues where it was. Unlike
 * Drizzle's migrator, it does not skip an entry with an older timestamp. All processes of a service
 * may call it at once.
 *
 * @throws QuorumliteError INVALID_MIGRATIONS if an entry is missing before an applied one; the error
 * of a failed statement, with file and line; the errors of any write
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
  const table = `"${(config.migrationsTable ?? '__drizzle_migrations').replaceAll('"', '""')}"`
  const createTable = `create table if not exists ${table} (id serial primary key, hash text not null, created_at numeric)`
  const [, result] = await database.batch(
    [createTable, `select hash, created_at from ${table}`],
    options,
  )
  const records = result!.rows.map((row) => ({
    hash: String(row['hash']),
    folderMillis: Number(row['created_at']),
  }))
  const pending = findPending(migrations, records, table).map(
    ({ name, sql, hash, folderMillis }) => {
      // The table has no unique column. If another process was first, the hash is NULL, which
      // violates a constraint as well.
      const insert = {
        sql: `insert into ${table} (hash, created_at)
        select iif(count(*) = 0, :hash, null), :folderMillis from ${table} where created_at = :folderMillis and hash = :hash`,
        params: { hash, folderMillis },
      }
      return { name, sql: sql.join(';'), insert }
    },
  )
  while (pending.length > 0) {
    pending.splice(0, (await applyMigration(database, createTable, pending, options)) || 1)
  }
}

/** @throws QuorumliteError INVALID_MIGRATIONS */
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
  // The file was edited or has other line endings, which Drizzle accepts.
  match((a, b) => a.folderMillis === b.folderMillis)
  // The timestamp was edited. Drizzle applies the entry again only if it is now the newest.
  match((a, b) => a.hash === b.hash && a.folderMillis <= newest)

  // Later migrations have run without such an entry, and may have made up for it.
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

/** `readMigrationFiles` does not return the names. */
function readNames(folder: string): string[] {
  const journal = readFileSync(join(folder, 'meta', '_journal.json'), 'utf8')
  return (JSON.parse(journal) as { entries: { tag: string }[] }).entries.map(({ tag }) => tag)
}
