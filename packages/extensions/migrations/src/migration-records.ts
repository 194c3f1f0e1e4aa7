// The table of applied migrations. Its `version` counts them in the order in which they ran.
import type { Database, OperationOptions, StatementInput } from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'
import type { LoadedMigration } from './load-migrations.ts'
import { compareNumbers, isConverted, isRepeatable, numberOf } from './migration-name.ts'

export interface MigrationRecord {
  readonly name: string
  readonly hash: string
}

export const CREATE_TABLE = `create table if not exists quorumlite_migrations (
  version integer primary key,
  name text not null,
  hash text not null,
  applied_at text not null default current_timestamp
)`

/** @throws QuorumliteError INVALID_MIGRATIONS if a record was deleted */
export async function readRecords(
  db: Database,
  options: OperationOptions,
): Promise<MigrationRecord[]> {
  const findTable = "select 1 from sqlite_schema where name = 'quorumlite_migrations'"
  if ((await db.query(findTable, [], options)).length === 0) return []
  const records = await db.query<MigrationRecord & { version: number }>(
    'select version, name, hash from quorumlite_migrations order by version',
    [],
    { ...options, integers: 'number' },
  )
  for (const [i, { version, name }] of records.entries()) {
    if (version === i + 1) continue
    const message = `the migration history contains ${name}, but no record of migration ${i + 1}`
    const hint = 'Restore the row that was deleted from the quorumlite_migrations table.'
    throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
  }
  return [...records]
}

/**
 * Returns the statement that records a migration. It violates a constraint if another process has
 * taken the version, or if the query `unless` has a row.
 */
export function insertRecord(
  version: number,
  { name, hash }: MigrationRecord,
  unless?: string,
): StatementInput {
  const value = unless ? `iif(exists (${unless}), null, ?)` : '?'
  return {
    sql: `insert into quorumlite_migrations (version, name, hash) values (?, ${value}, ?)`,
    params: [version, name, hash],
  }
}

/**
 * Records migrations without running them, unless another process has recorded any. Returns all
 * records.
 */
export async function recordBaseline(
  db: Database,
  migrations: readonly MigrationRecord[],
  options: OperationOptions,
): Promise<MigrationRecord[]> {
  const insert = {
    sql: `insert into quorumlite_migrations (version, name, hash)
      select key + 1, value ->> 0, value ->> 1 from json_each(?)
      where not exists (select 1 from quorumlite_migrations)`,
    params: [JSON.stringify(migrations.map(({ name, hash }) => [name, hash]))],
  }
  await db.batch([CREATE_TABLE, insert], options)
  return readRecords(db, options)
}

/**
 * Returns the migrations that have not been recorded, including any numbered lower than an applied
 * migration, which can happen after a merge. Records with no matching migration come from a newer
 * release. As in Flyway and Atlas, a new database starts at the last summary (`isSummary`).
 *
 * @throws QuorumliteError INVALID_MIGRATIONS if an applied migration's contents or number have
 * changed, or if the only way forward is a summary, which requires an empty database
 */
export function findPending(
  migrations: readonly LoadedMigration[],
  records: readonly MigrationRecord[],
): LoadedMigration[] {
  const latest = new Map(records.map((record) => [record.name, record]))
  const names = new Set(migrations.map(({ name }) => name))
  let others = records.filter(({ name }) => !names.has(name) && !isRepeatable(name))
  for (const { name, hash, orm } of migrations) {
    if (!orm?.startsWith('drizzle') || latest.has(name)) continue
    const converted = others.find((it) => it.hash === hash && isConverted(it.name, name))
    if (!converted) continue
    latest.set(name, converted)
    others = others.filter((it) => it !== converted)
  }
  // A history that begins at a checkpoint has no earlier files, wherever the directive stands.
  const start = migrations.findLastIndex(({ name, sql, isSummary }) =>
    records[0]
      ? records[0].name === name && (isSummary || /^--\s*atlas:checkpoint\b/m.test(sql))
      : isSummary,
  )
  return migrations.filter(({ name, number, hash, isSummary }, i) => {
    if (i < start || (isSummary && i > 0 && i !== start)) return false
    if (isSummary && records.length > 0 && !latest.has(name)) {
      if (records.some((it) => compareNumbers(numberOf(it.name), number) >= 0)) return false
      const message = `${name} can only be applied to an empty database, but this database may be missing some of the migrations that the file replaces`
      const hint =
        'Restore the migration files that it replaces, starting with the last one that was applied.'
      throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
    }
    if (isRepeatable(name)) return latest.get(name)?.hash !== hash
    const sameNumber = latest.has(name)
      ? [latest.get(name)!]
      : others.filter(
          (other) => number.length > 0 && compareNumbers(numberOf(other.name), number) === 0,
        )
    if (sameNumber.some((record) => record.hash === hash)) return false
    if (sameNumber[0]) {
      const message = `${name} differs from the migration ${sameNumber[0].name} that was applied`
      const hint = 'Restore the original file, and put the change in a new migration.'
      throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
    }
    const renumbered = others.find((other) => other.hash === hash)
    if (!renumbered) return true
    const message = `migration ${name} was already applied as ${renumbered.name}`
    const hint =
      "Restore the migration's original number. To run the same statements again, add a comment to the file."
    throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
  })
}
