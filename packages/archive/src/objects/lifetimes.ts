import type { Moment, RestorableRange } from '../api/results.ts'
import type { ArchiveCatalog, Lifetime } from './catalog.ts'
import type { LogEvent } from './segment.ts'

/** A restore into a cluster loads a database under such a name, copies it, and drops it. */
export const STAGED_PREFIX = 'restoring-'

export function isStaged(name: string): boolean {
  return name.startsWith(STAGED_PREFIX) && /^[\da-f-]{36}$/.test(name.slice(STAGED_PREFIX.length))
}

/** When each database of a catalog, and of the events after it, was created and dropped. By id. */
export function lifetimesOf(
  catalog: ArchiveCatalog | undefined,
  events: readonly LogEvent[],
): Map<number, Lifetime> {
  const all = new Map<number, Lifetime>()
  const provisional = new Set<number>()
  for (const lifetime of catalog?.dropped ?? []) all.set(lifetime.id, lifetime)
  for (const { id, name, pageCount, created, ...entry } of catalog?.databases ?? []) {
    all.set(id, { id, name, pageCount, created })
    if (entry.provisional) provisional.add(id)
  }
  for (const { kind, index, timeMs, database } of events) {
    if (!database || database.draftOf !== undefined || index <= (catalog?.index ?? 0)) continue
    const { id, name, pageCount } = database
    // One that an earlier commit has made visible has more than this one.
    const appears = provisional.delete(id) && kind !== 'dropped' && database.sequence <= 1
    const created = (!appears && all.get(id)?.created) || { index, timeMs }
    const last = kind === 'dropped' ? { index: index - 1, timeMs: timeMs - 1 } : undefined
    if (database.provisional) provisional.add(id)
    if (last && database.provisional) all.delete(id)
    else all.set(id, { id, name, pageCount, created, last })
  }
  return all
}

/** The parts of the ranges from `from` to `to`. */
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
