import type { StoredDatabase } from '@quorumlite/client'
import { DIRECTORY_DATABASE, isServing } from '@quorumlite/wire'
import type { Moment, RestorableRange } from '../api/results.ts'
import type { ArchiveCatalog, Lifetime } from './catalog.ts'
import type { LogEvent } from './segment.ts'

/**
 * `restoreInto` loads a database under a temporary name with this prefix, copies it to its final
 * name, and drops it.
 */
export const STAGED_PREFIX = 'restoring-'

export function isStaged(name: string): boolean {
  return name.startsWith(STAGED_PREFIX) && /^[\da-f-]{36}$/.test(name.slice(STAGED_PREFIX.length))
}

/** Whether clients see the database: it is not provisional, nor a hidden copy or the directory. */
export function isTenant(database: StoredDatabase): boolean {
  return !database.provisional && isServing(database) && database.name !== DIRECTORY_DATABASE
}

/**
 * Returns, by database id, when each database was created and dropped, according to a catalog and
 * the events after it. In a fleet, a copy exists from its activation to its release.
 */
export function lifetimesOf(
  catalog: ArchiveCatalog | undefined,
  events: readonly LogEvent[],
): Map<number, Lifetime> {
  const all = new Map<number, Lifetime>()
  const provisional = new Set<number>()
  for (const lifetime of catalog?.dropped ?? []) all.set(lifetime.id, lifetime)
  const put = (database: StoredDatabase, created: Moment, dropped?: Moment): void => {
    const { id, name, pageCount, placement } = database
    const released = placement?.state === 'released' && {
      index: placement.revision - 1,
      timeMs: placement.changedAtMs - 1,
    }
    if (!released && !isServing(database)) return
    const last = released || dropped
    all.set(id, { id, name, pageCount, created, last, ...(placement && { placement }) })
  }
  for (const entry of catalog?.databases ?? []) {
    put(entry, entry.created)
    if (entry.provisional) provisional.add(entry.id)
  }
  for (const { kind, index, timeMs, database } of events) {
    if (!database || database.draftOf !== undefined || index <= (catalog?.index ?? 0)) continue
    const { id } = database
    // A provisional database counts as created when its first commit makes it visible. With a
    // higher sequence, an earlier commit has done that already.
    const appears = provisional.delete(id) && kind !== 'dropped' && database.sequence <= 1
    const created = (!appears && all.get(id)?.created) || { index, timeMs }
    const last = kind === 'dropped' ? { index: index - 1, timeMs: timeMs - 1 } : undefined
    if (database.provisional) provisional.add(id)
    if (last && database.provisional) all.delete(id)
    else put(database, created, last)
  }
  return all
}

/** Returns the parts of the ranges that lie between `from` and `to`. */
export function clip(
  ranges: readonly RestorableRange[],
  from: Moment,
  to?: Moment,
): RestorableRange[] {
  return ranges
    .map((range) => ({
      from: range.from.index >= from.index ? range.from : from,
      to: to && to.index < range.to.index ? to : range.to,
    }))
    .filter((range) => range.from.index <= range.to.index)
}
