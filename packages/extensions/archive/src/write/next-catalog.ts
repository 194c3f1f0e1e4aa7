import type { Catalog } from '@quorumlite/client'
import type { Moment, RestorableRange } from '../api/results.ts'
import {
  settingsOf,
  type ArchiveCatalog,
  type Base,
  type CatalogEntry,
  type Verification,
} from '../objects/catalog.ts'
import { clip, lifetimesOf } from '../objects/lifetimes.ts'
import type { SegmentNote } from './segment-log-writer.ts'
import { momentOf } from './timeline-context.ts'

export interface RoundOutcome {
  readonly parent: ArchiveCatalog | undefined
  readonly generation: number
  readonly head: Catalog
  /** The name of the last segment that begins at or before the index of `head`. */
  readonly segment: number
  /** The base of every database of `head`, by id. */
  readonly bases: ReadonlyMap<number, Base>
  /** The segments since the parent catalog. */
  readonly notes: readonly SegmentNote[]
  /** The state of the oldest catalog that retention has kept. */
  readonly oldest: Moment
  readonly verification: Verification | undefined
}

/**
 * A catalog lists at most this many ranges and dropped databases. Older ones disappear from
 * listings, but can still be restored by their time.
 */
const RANGES_MAX = 1_000
const DROPPED_MAX = 10_000

export function nextCatalog(outcome: RoundOutcome): ArchiveCatalog {
  const { parent, generation, head, segment, bases, notes, oldest } = outcome
  const now = momentOf(head)
  const events = notes.flatMap((note) => note.events).filter(({ index }) => index <= now.index)
  const lifetimes = lifetimesOf(parent, events)
  const gap = notes.find(({ isGap, through }) => isGap && through.index > (parent?.index ?? 0))
  const newSteps = notes
    .flatMap((note) => note.clockSteps)
    .filter(({ after }) => after.index > (parent?.index ?? 0) && after.index <= now.index)
  const drafted = new Set(head.databases.map(({ draftOf }) => draftOf))
  const databases: CatalogEntry[] = []
  for (const database of head.databases) {
    if (database.draftOf !== undefined) continue
    let base = bases.get(database.id)!
    if (base.sequence === database.sequence)
      base = {
        ...base,
        index: now.index,
        ...(!drafted.has(database.id) && { segment, openDraft: undefined }),
      }
    databases.push({ ...database, created: lifetimes.get(database.id)?.created ?? now, base })
    lifetimes.delete(database.id)
  }
  // The remaining lifetimes are those of dropped databases. One without a drop event was dropped
  // during a gap.
  const dropped = [...lifetimes.values()]
    .map((lifetime) => ({ ...lifetime, last: lifetime.last ?? gap?.after ?? now }))
    .filter(({ last }) => last.index >= oldest.index)
    .toSorted((a, b) => a.last.index - b.last.index)
  return {
    ...now,
    generation,
    parent: parent && { index: parent.index, timeMs: parent.timeMs, generation: parent.generation },
    segment,
    databases,
    lastDatabaseId: head.nextDatabaseId - 1,
    ...settingsOf(head),
    termStart: head.termStarts.at(-1),
    verification: outcome.verification,
    ranges: clip(extend(parent?.ranges ?? [], gap, now), oldest).slice(-RANGES_MAX),
    dropped: dropped.slice(-DROPPED_MAX),
    clockSteps: [...(parent?.clockSteps ?? []), ...newSteps]
      .filter(({ after }) => after.index > oldest.index)
      .slice(-RANGES_MAX),
  }
}

function extend(
  ranges: readonly RestorableRange[],
  gap: SegmentNote | undefined,
  now: Moment,
): RestorableRange[] {
  const last = ranges.at(-1)
  if (!last) return [{ from: now, to: now }]
  if (!gap) return ranges.with(-1, { from: last.from, to: now })
  const to = gap.after.index > last.to.index ? gap.after : last.to
  return [...ranges.with(-1, { from: last.from, to }), { from: now, to: now }]
}
