// Files that may or may not be meant to run. They are refused only while they are pending, so that a
// database that has already applied one keeps working.

import type { Database, OperationOptions } from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'
import type { LoadedMigration } from './load-migrations.ts'
import { isDownFile, isFlywayFile, isUndoWord, wordsOf } from './migration-name.ts'
import { passOverride } from './overrides.ts'
import { hasUpMarker } from './up-section.ts'

/**
 * Returns the pending migrations without the leftovers that the database's history has passed over.
 *
 * @param done the migrations that an ORM has applied
 * @throws QuorumliteError INVALID_MIGRATIONS if one of the others is ambiguous
 */
export async function withoutLeftovers(
  db: Database,
  all: readonly LoadedMigration[],
  pending: readonly LoadedMigration[],
  done: ReadonlySet<LoadedMigration>,
  options: OperationOptions,
): Promise<LoadedMigration[]> {
  const toRun = new Set(pending.filter((it) => !done.has(it)))
  if (toRun.size === 0) return [...pending]
  const lastApplied = all.findLastIndex((it) => !toRun.has(it))
  // wrangler runs every file, including those that Drizzle's journal does not list.
  const findWrangler = "select 1 from sqlite_schema where name = 'd1_migrations'"
  const runsAll =
    pending.some((it) => it.isUnlisted) && (await db.query(findWrangler, [], options)).length > 0
  const counts = countNames(all)
  for (const [i, migration] of all.entries()) {
    if (!toRun.has(migration) || migration.orm) continue
    if (!migration.isUnlisted) checkName(migration, counts)
    else if (runsAll || i > lastApplied) {
      const message = `${migration.name} is not among the migrations that Drizzle or Prisma would run, but other tools would run it`
      const hint =
        "If the file should run, add it to Drizzle's meta/_journal.json, or move it to a directory of its own as migration.sql. Otherwise, remove it."
      throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
    }
  }
  return pending.filter((it) => !it.isUnlisted)
}

/** Counts the migrations that have each number, and each title. */
function countNames(all: readonly LoadedMigration[]): Map<string, number> {
  const counts = new Map<string, number>()
  for (const migration of all.filter((it) => !it.isSummary)) {
    for (const key of [migration.number.join(), titleOf(migration)])
      counts.set(key, (counts.get(key) ?? 0) + 1)
  }
  return counts
}

function checkName(migration: LoadedMigration, counts: ReadonlyMap<string, number>): void {
  const { name, number, sql, isSummary } = migration
  const file = name.split('/').at(-1)!
  const sharesNumber = number.length > 0 && !isSummary && counts.get(number.join())! > 1
  if (isFlywayFile(file) && sharesNumber) {
    const message = `${name} has the same version as another migration, which Flyway does not allow`
    const hint = 'Renumber or remove one of the files, or pass the directory for SQLite alone.'
    throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
  }
  // Flyway runs a versioned file whatever its description says, but its directory may be excluded.
  const isVersioned = isFlywayFile(file) && number.length > 0
  const words = wordsOf(isVersioned ? name.slice(0, -file.length) : name)
  if (!words.some(isUndoWord) || /[./](up|migration)\.sql$/i.test(migration.file ?? name)) return
  // "Down" and "revert" also occur in the names of ordinary migrations.
  const last = words.at(-1) ?? ''
  const mayUndo =
    isVersioned ||
    sharesNumber ||
    isDownFile(file, []) ||
    words.every(isUndoWord) ||
    /^(rollback|downgrade)$/.test(words.find((word) => word !== 'r')!) ||
    (isUndoWord(last) && (last !== 'down' || counts.get(titleOf(migration))! > 1))
  if (!mayUndo || hasUpMarker(sql) || migration.overrides.includes('run-all')) return
  const message = `cannot tell whether ${name} applies a migration or undoes one`
  const hint = `If the file undoes a migration, remove it or end its name with .down.sql. Otherwise, start it with the line '-- Up', or ${passOverride(migration, 'run-all')}.`
  throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
}

/** The words of a name without its direction, which an undo file shares with its migration. */
function titleOf({ name }: LoadedMigration): string {
  const words = wordsOf(name).filter((word) => word !== 'up' && !isUndoWord(word))
  return `:${words.join()}`
}
