// Reads where a history begins and ends, from the names of its objects and its last segments.

import { TIMELINE_GAP } from '@quorumlite/wire'
import { unlessDamaged } from '../api/archive-error.ts'
import type { Moment } from '../api/results.ts'
import { readCatalog } from '../objects/catalog.ts'
import { areBranches } from '../objects/histories.ts'
import type { CatalogName, Layout } from '../objects/object-layout.ts'
import { readSegment } from '../objects/segment.ts'
import { collect } from '../waiting.ts'

export interface Extent {
  readonly layout: Layout
  /** The oldest catalog; undefined if there is none. */
  readonly first: Moment | undefined
  /** The end of the log, as `Link.index` has it. */
  readonly endIndex: number
  /** The latest time at which the cluster is known to have run, by its own clocks. */
  readonly lastSeenMs: number
}

export async function readExtent(layout: Layout): Promise<Extent> {
  const { catalogs, idleMarks } = await layout.listCatalogs()
  const after = await findLastSegment(layout, catalogs.at(-1))
  const segment = await readSegment(layout.objects, layout.segment(after)).catch(unlessDamaged)
  const [first, last] = [catalogs[0], catalogs.at(-1)]
  const ends = [last, idleMarks.at(-1), segment?.through]
  return {
    layout,
    first,
    endIndex: last ? Math.max(last.index, segment?.through.index ?? after + 1) : 0,
    lastSeenMs: Math.max(...ends.map((end) => end?.timeMs ?? 0)),
  }
}

/** Begins the listing at the last catalog if it can, so that it passes few delete markers. */
async function findLastSegment(layout: Layout, last: CatalogName | undefined): Promise<number> {
  const catalog = last && (await readCatalog(layout, last).catch(unlessDamaged))
  const recent = catalog ? await collect(layout.listSegments(catalog.segment)) : []
  return recent.at(-1) ?? (await collect(layout.listSegments(0))).at(-1) ?? 0
}

/**
 * Whether a history whose log has reached `index` can stem from an earlier one. Each restore and
 * each recovery raises the index by `TIMELINE_GAP`. Two restores of the same history therefore have
 * similar indexes, and neither can pass for the successor of the other.
 */
export function canDescendFrom(
  layout: Layout,
  index: number,
  earlier: Pick<Extent, 'layout' | 'endIndex'>,
): boolean {
  if (layout.family !== earlier.layout.family || areBranches(layout, earlier.layout)) return false
  return index - earlier.endIndex >= TIMELINE_GAP / 2
}

/**
 * Whether a change after `index` can be restored. Objects without a change do not count, because an
 * upload that an archiver has abandoned at its stop may arrive much later.
 */
export async function hasChangesAfter(layout: Layout, index: number): Promise<boolean> {
  let end = index
  for await (const after of index > 0 ? layout.listSegments(index) : []) {
    const segment = await readSegment(layout.objects, layout.segment(after)).catch(unlessDamaged)
    if (after !== end || !segment) return true
    // The commits after a gap can be restored only with a later catalog.
    if (segment.isGap) break
    if (segment.sections.length > 0 || segment.events.length > 0) return true
    end = segment.through.index
  }
  return (await layout.listCatalogs(end + 1)).catalogs.length > 0
}
