// The tables in which Drizzle and Prisma record their migrations. Unlike those of other tools,
// `migrate` keeps them current, because the command lines of both ORMs read them. It also reads
// them before it applies anything, because older databases have only these.

import { randomUUID } from 'node:crypto'
import type { Database, OperationOptions, StatementInput } from '@quorumlite/client'
import { QuorumliteError, quoteName } from '@quorumlite/wire'
import type { LoadedMigration } from './load-migrations.ts'
import { compareNumbers, numberOf } from './migration-name.ts'
import { refused, unlisted } from './other-tool-records.ts'

export const DRIZZLE_TABLE = '__drizzle_migrations'
export const PRISMA_TABLE = '_prisma_migrations'

export interface OrmTable {
  /** Creates the table if it does not exist. */
  readonly create: string
  /**
   * Returns a statement that records migrations. For one that has a record already, it violates a
   * constraint with `abort`, and does nothing with `ignore`.
   */
  insert(migrations: readonly LoadedMigration[], onConflict: 'abort' | 'ignore'): StatementInput
}

/**
 * Returns the table of the ORM whose directory the migrations come from, if there is one. Neither
 * table has a unique column, so a second record gets NULL in a column that forbids that.
 */
export async function ormTableOf(
  db: Database,
  all: readonly LoadedMigration[],
  drizzleTable: string,
  options: OperationOptions,
): Promise<OrmTable | undefined> {
  const toParams = (rows: unknown[][]): string[] => [JSON.stringify(rows)]
  const orm = ormOf(all)
  if (orm === 'drizzle' || orm === 'drizzle-1') {
    const table = quoteName(drizzleTable)
    // Drizzle 1.0 identifies migrations by name. It adds the names to an older table by itself.
    const columns = await columnsOf(db, drizzleTable, options)
    const hasNames = orm === 'drizzle-1' && (columns.length === 0 || columns.includes('name'))
    const unitMs = orm === 'drizzle-1' ? 1000 : 1
    return {
      create: hasNames
        ? `create table if not exists ${table} (id integer primary key, hash text not null, created_at numeric, name text, applied_at text)`
        : `create table if not exists ${table} (id serial primary key, hash text not null, created_at numeric)`,
      insert: (migrations, onConflict) => ({
        sql: `insert or ${onConflict} into ${table} (hash, created_at${hasNames ? ', name, applied_at' : ''})
          select iif(exists (select 1 from ${table} where hash = value ->> 0 and created_at / ${unitMs} = (value ->> 1) / ${unitMs}), null, value ->> 0), value ->> 1
            ${hasNames ? ", value ->> 2, strftime('%Y-%m-%dT%H:%M:%fZ')" : ''}
          from json_each(?)`,
        params: toParams(migrations.map((it) => [it.checksum, it.when, it.name])),
      }),
    }
  }
  if (orm !== 'prisma') return undefined
  return {
    create: `create table if not exists ${PRISMA_TABLE} (
  id text primary key not null,
  checksum text not null,
  finished_at datetime,
  migration_name text not null,
  logs text,
  rolled_back_at datetime,
  started_at datetime not null default current_timestamp,
  applied_steps_count integer unsigned not null default 0
)`,
    insert: (migrations, onConflict) => ({
      sql: `insert or ${onConflict} into ${PRISMA_TABLE} (id, migration_name, checksum, started_at, finished_at, applied_steps_count)
        select iif(exists (select 1 from ${PRISMA_TABLE} where migration_name = value ->> 1 and rolled_back_at is null), null, value ->> 0),
          value ->> 1, value ->> 2, unixepoch() * 1000, unixepoch() * 1000, 1
        from json_each(?)`,
      params: toParams(migrations.map((it) => [randomUUID(), it.name, it.checksum])),
    }),
  }
}

/**
 * Returns the migrations that the tables of both ORMs list.
 *
 * @param pending those of `migrations` that `migrate` has no record of
 * @throws QuorumliteError INVALID_MIGRATIONS if it is not safe to apply one that they do not list
 */
export async function readAppliedByOrm(
  db: Database,
  migrations: readonly LoadedMigration[],
  pending: readonly LoadedMigration[],
  drizzleTable: string,
  options: OperationOptions,
): Promise<Set<LoadedMigration>> {
  const read = async <Row extends object>(table: string, columns: string, where = 'true') => {
    if ((await columnsOf(db, table, options)).length === 0) return []
    const select = `select ${columns} from ${quoteName(table)} where ${where}`
    return db.query<Row>(select, [], { ...options, integers: 'number' })
  }
  const ofDrizzle = await read<DrizzleRecord>(drizzleTable, '*, created_at as "when"')
  const ofPrisma = await read<PrismaRecord>(
    PRISMA_TABLE,
    'migration_name as name, finished_at is null as isUnfinished',
    'rolled_back_at is null',
  )
  const listed = new Set([
    ...matchDrizzle(migrations, ofDrizzle),
    ...migrations.filter(({ name }) => ofPrisma.some((record) => record.name === name)),
  ])
  const missing = pending.filter((migration) => !listed.has(migration) && !migration.isUnlisted)
  const isFirstRun = pending.length === migrations.length
  // A later run ignores an unfinished migration that a baseline has settled.
  const unfinished = ofPrisma.find(
    ({ name, isUnfinished }) =>
      isUnfinished && (isFirstRun || pending.some((it) => it.name === name)),
  )
  if (unfinished)
    throw new QuorumliteError(
      'INVALID_MIGRATIONS',
      `migration ${unfinished.name} was not finished`,
      {
        hint: `Complete or undo the migration, then set finished_at or rolled_back_at in ${PRISMA_TABLE}.`,
      },
    )
  // Without records of its own, `migrate` could not tell a renamed migration from a new one.
  const unknown = ofPrisma.find(
    ({ name }) =>
      !migrations.some((it) => it.name === name) &&
      missing.some(
        ({ number }) => listed.size === 0 || compareNumbers(number, numberOf(name)) <= 0,
      ),
  )
  if (isFirstRun && unknown) throw unlisted(PRISMA_TABLE, unknown.name)
  if (ormOf(migrations) === 'drizzle') refuseSkipped(migrations, missing, ofDrizzle, drizzleTable)
  else if (isFirstRun && missing.length > 0 && ofDrizzle.length > listed.size)
    throw refused(`${drizzleTable} lists a migration that is not among the provided migrations`)
  return listed
}

function ormOf(all: readonly LoadedMigration[]): LoadedMigration['orm'] {
  return all.find(({ orm }) => orm)?.orm
}

/** Empty if the table does not exist. */
async function columnsOf(
  db: Database,
  table: string,
  options: OperationOptions,
): Promise<string[]> {
  const select = 'select name from temp.pragma_table_info(?)'
  return (await db.query<{ name: string }>(select, [table], options)).map(({ name }) => name)
}

interface DrizzleRecord {
  /** Only Drizzle 1.0 records names. */
  readonly name?: string | null
  readonly hash: string
  readonly when: number
}

interface PrismaRecord {
  readonly name: string
  readonly isUnfinished: number
}

/** Returns the migrations that the records stand for. */
function matchDrizzle(
  migrations: readonly LoadedMigration[],
  records: readonly DrizzleRecord[],
): LoadedMigration[] {
  const newest = Math.max(...records.map(({ when }) => when))
  const unlistedOnes = new Set(migrations)
  const unmatched = new Set(records)
  const match = (isSame: (migration: LoadedMigration, record: DrizzleRecord) => boolean): void => {
    for (const record of unmatched) {
      const found = [...unlistedOnes].find((it) => isSame(it, record))
      if (found && unlistedOnes.delete(found)) unmatched.delete(record)
    }
  }
  const hasHash = (it: LoadedMigration, { hash }: DrizzleRecord): boolean =>
    it.hash === hash || it.checksum === hash
  // The names of Drizzle 1.0 have only the seconds of a timestamp.
  const hasTime = (it: LoadedMigration, { when }: DrizzleRecord): boolean =>
    it.when === (it.orm === 'drizzle-1' ? when - (when % 1000) : when)
  match((it, record) => it.name === record.name)
  match((it, record) => hasTime(it, record) && hasHash(it, record))
  // A migration also matches by timestamp alone: its file was edited, which Drizzle accepts.
  match((it, record) => hasTime(it, record) && !(record.name && it.orm === 'drizzle-1'))
  // It also matches by hash alone: its timestamp was edited. Drizzle applies it again only if it is
  // now the newest.
  match((it, record) => hasHash(it, record) && (it.when ?? newest) <= newest)
  return migrations.filter((it) => !unlistedOnes.has(it))
}

/**
 * Drizzle's own migrator skips an entry whose timestamp is older than the last record. If later
 * entries have run without it, they may have made up for it, so it is not safe to apply it now.
 */
function refuseSkipped(
  migrations: readonly LoadedMigration[],
  missing: readonly LoadedMigration[],
  records: readonly DrizzleRecord[],
  table: string,
): void {
  const newest = Math.max(...records.map(({ when }) => when))
  const lastApplied = migrations.findLastIndex((it) => !missing.includes(it) && !it.isUnlisted)
  const skipped = missing.find(
    (it) => it.when! <= newest && (migrations.indexOf(it) < lastApplied || lastApplied < 0),
  )
  if (!skipped) return
  const message = `migration ${skipped.name} was never applied, but later ones were`
  const hint = `To apply the migration, set its "when" field in meta/_journal.json to the current time. If the database already contains its changes, run: insert into ${quoteName(table)} (hash, created_at) values ('${skipped.checksum}', ${skipped.when})`
  throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
}
