import { createHash } from 'node:crypto'
import { QuorumliteError } from '@quorumlite/wire'
import type { Migration } from './apply-migration.ts'
import { compareNumbers, isRepeatable, numberOf } from './migration-name.ts'
import type { MigrationOverrides, Override } from './overrides.ts'
import { readDirectory } from './read-directory.ts'
import type { StoredMigration } from './stored-migration.ts'

/**
 * A directory of files with names such as `001-create-accounts.sql`, or an array of migrations
 * named in the same way. The file names and directory layouts used by golang-migrate, goose,
 * dbmate, Flyway, sqlx, Diesel, Prisma, Drizzle, Atlas and wrangler are also supported.
 */
export type MigrationSource = string | URL | readonly Migration[]

export interface LoadedMigration extends StoredMigration {
  /**
   * The groups of digits in the migration's name, by which it is ordered. Empty for a repeatable
   * migration.
   */
  readonly number: readonly bigint[]
  /** SHA-256 of the whole file, in hex. */
  readonly hash: string
  /**
   * Whether this is a baseline of Flyway or a checkpoint of Atlas: a file that repeats all
   * migrations before it.
   */
  readonly isSummary: boolean
  readonly overrides: readonly Override[]
}

/**
 * Returns the migrations in the order in which they run. @throws QuorumliteError INVALID_MIGRATIONS
 */
export async function loadMigrations(
  source: MigrationSource,
  overrides: MigrationOverrides = {},
): Promise<LoadedMigration[]> {
  const { migrations, isOrdered } = isList(source)
    ? { migrations: source.map(checkListed), isOrdered: false }
    : await readDirectory(source)
  const overridesOf = new Map(Object.entries(overrides))
  const loaded = migrations.map((it) => toLoaded(it, isOrdered, overridesOf.get(it.name) ?? []))
  for (const name of overridesOf.keys()) {
    if (loaded.some((it) => it.name === name)) continue
    const message = `migration ${name} has an override, but does not exist`
    const hint = `Specify the full name of a migration, such as ${loaded[0]?.name}.`
    throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
  }
  if (!isOrdered) loaded.sort(compare)
  const listed = loaded.filter((it) => !it.isUnlisted)
  for (const [i, { name, number, hash }] of listed.entries()) {
    const previous = listed[i - 1]
    if (previous?.name === name) throw invalid(`duplicate migration name ${name}`)
    if (
      previous?.hash === hash &&
      number.length > 0 &&
      compareNumbers(previous.number, number) === 0
    ) {
      throw invalid(
        `migrations ${previous.name} and ${name} have the same number and the same contents`,
      )
    }
  }
  return loaded
}

function checkListed(migration: Migration): Migration {
  if (typeof migration?.name !== 'string' || typeof migration.sql !== 'string') {
    throw invalid('invalid migration: expected an object with string properties `name` and `sql`')
  }
  return { name: migration.name, sql: migration.sql }
}

function toLoaded(
  migration: StoredMigration,
  isOrdered: boolean,
  overrides: readonly Override[],
): LoadedMigration {
  const { name, sql } = migration
  const number = numberOf(name)
  if (number.length === 0 && !isOrdered && !isRepeatable(name)) {
    throw invalid(`migration name ${name} does not begin with a number`)
  }
  // Line endings are normalized for the hash, because Git may check out the same file with other
  // ones.
  const hash = createHash('sha256').update(sql.replaceAll('\r\n', '\n')).digest('hex')
  const isSummary = /(^|\/)B\d[\d._]*?__/.test(name) || isAtlasCheckpoint(sql)
  return { ...migration, number, hash, isSummary, overrides }
}

/** Atlas reads a file's directives only from its first comment lines, if an empty line follows them. */
function isAtlasCheckpoint(sql: string): boolean {
  if (!sql.includes('atlas:checkpoint')) return false
  const lines = sql.split('\n')
  const end = lines.findIndex((line) => !line.startsWith('--'))
  const header = end < 0 ? lines : lines[end]!.trim() === '' ? lines.slice(0, end) : []
  return header.some((line) => /^[ -~]*atlas:checkpoint\b/.test(line))
}

function compare(a: LoadedMigration, b: LoadedMigration): number {
  return (
    Number(isRepeatable(a.name)) - Number(isRepeatable(b.name)) ||
    compareNumbers(a.number, b.number) ||
    Number(a.isSummary) - Number(b.isSummary) ||
    Number(sortKey(a) > sortKey(b)) - Number(sortKey(a) < sortKey(b))
  )
}

/** Flyway orders repeatable migrations by their descriptions, whatever their directories are. */
function sortKey({ name }: LoadedMigration): string {
  if (!isRepeatable(name)) return name
  return name.replace(/^.*\/|\.sql$/g, '').replaceAll('_', ' ')
}

function isList(source: MigrationSource): source is readonly Migration[] {
  return Array.isArray(source)
}

function invalid(message: string): QuorumliteError {
  return new QuorumliteError('INVALID_MIGRATIONS', message)
}
