// A late migration was written without knowing the migrations that have overtaken it, so a table or
// column that it replaces may have gained something that it would lose.

import type { LoadedMigration } from './load-migrations.ts'
import { compareNumbers, isRepeatable, numberOf } from './migration-name.ts'
import type { MigrationRecord } from './migration-records.ts'

/** What a database has had. */
export interface History {
  readonly records: readonly MigrationRecord[]
  /** The migrations without a record. */
  readonly pending: readonly LoadedMigration[]
  /** The pending migrations that an ORM has applied. */
  readonly done: ReadonlySet<LoadedMigration>
}

/**
 * Maps each pending migration that is late to the name of an applied migration that comes after it.
 * A record without a file comes from another release, and is placed by its number.
 *
 * @param atStart the history before this call. Drizzle's timestamps are compared only with it,
 * because a new database runs the journal in its own order, whatever they are
 */
export function findLate(
  all: readonly LoadedMigration[],
  history: History,
  atStart: History,
): Map<LoadedMigration, string> {
  const last = appliedOf(all, history).at(-1)
  const lastIndex = last ? all.indexOf(last) : -1
  const names = new Set(all.map(({ name }) => name))
  const others = history.records.filter(({ name }) => !names.has(name) && !isRepeatable(name))
  const [highest] = others
    .map(({ name }) => ({ name, number: numberOf(name) }))
    .toSorted((a, b) => compareNumbers(b.number, a.number))
  const [newest] = appliedOf(all, atStart).toSorted((a, b) => (b.when ?? 0) - (a.when ?? 0))
  const pending = new Set(history.pending)
  const late = new Map<LoadedMigration, string>()
  for (const [i, migration] of all.entries()) {
    const { name, number, when = Infinity } = migration
    if (!pending.has(migration) || isRepeatable(name)) continue
    if (i < lastIndex) late.set(migration, last!.name)
    else if (highest && compareNumbers(number, highest.number) < 0)
      late.set(migration, highest.name)
    else if (when < (newest?.when ?? 0)) late.set(migration, newest!.name)
  }
  return late
}

/**
 * Returns the migrations that come before a late one, but have run or will run after a newer one too.
 * Together with them, it can rebuild a table.
 */
export function lateBefore(
  migration: LoadedMigration,
  overtakenBy: string,
  all: readonly LoadedMigration[],
  { records, pending, done }: History,
): LoadedMigration[] {
  const earlier = all.slice(0, all.indexOf(migration)).filter(({ name }) => name !== overtakenBy)
  const names = new Set(earlier.map(({ name }) => name))
  const firstNewer = records.findIndex(({ name }) => !names.has(name) && !isRepeatable(name))
  const since = new Set(firstNewer < 0 ? [] : records.slice(firstNewer).map(({ name }) => name))
  return earlier.filter((it) => since.has(it.name) || (pending.includes(it) && !done.has(it)))
}

/** A summary or a file that its ORM does not list can be passed over without being applied. */
function appliedOf(
  all: readonly LoadedMigration[],
  { records, pending, done }: History,
): LoadedMigration[] {
  const recorded = new Set(records.map(({ name }) => name))
  const missing = new Set(pending)
  return all.filter(
    (it) =>
      !isRepeatable(it.name) &&
      (done.has(it) ||
        recorded.has(it.name) ||
        !(missing.has(it) || it.isSummary || it.isUnlisted)),
  )
}
