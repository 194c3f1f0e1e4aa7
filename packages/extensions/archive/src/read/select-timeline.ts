// Lists an archive's timelines, and selects the timeline to restore from.

import { isDate } from 'node:util/types'
import { DIRECTORY_DATABASE, PAGE_BYTES } from '@quorumlite/wire'
import { ArchiveError, isDamage, unlessDamaged } from '../api/archive-error.ts'
import type { RestoreOptions } from '../api/options.ts'
import { describeMoment, parseRestorePoint } from '../api/parse-time.ts'
import type { ArchivedDatabase, ArchivedTimeline, Moment, RestorableRange } from '../api/results.ts'
import { areBranches, hasFleetLineage } from '../objects/histories.ts'
import type { Layout } from '../objects/object-layout.ts'
import { clip, isStaged, lifetimesOf } from '../objects/lifetimes.ts'
import { readSegment } from '../objects/segment.ts'
import type { ObjectStore } from '../stores/object-store.ts'
import type { Link } from '../lineage/history-marks.ts'
import { Lineage } from '../lineage/lineage.ts'
import { collect, mapAhead } from '../waiting.ts'
import { locateTime } from './ambiguous-times.ts'
import { PastState, type Target } from './past-state.ts'
import { TimelineReader } from './timeline-reader.ts'

/** Opens the timelines that match `wanted` and have a catalog, each before its successors. */
export async function openTimelines(
  store: ObjectStore,
  wanted = '',
  known?: Lineage,
): Promise<TimelineReader[]> {
  const lineage = known ?? (await Lineage.read(store))
  const ended = lineage.ancestorsOf(lineage.latest.map(({ layout }) => layout))
  const layouts = [...new Set([...ended, ...lineage.all])]
    .filter(({ state }) => state === 'archived')
    .map(({ layout }) => layout)
  // An exact match has priority, because the id of a timeline is also a prefix of the ids of its
  // branches.
  const named = layouts.filter(({ id }) => id === wanted)
  const matches = named.length > 0 ? named : layouts.filter(({ id }) => isNamed(id, wanted))
  const opened = await collect(
    mapAhead(matches, store.concurrency, (it) => TimelineReader.open(it)),
  )
  const readers = opened.filter(({ catalogs }) => catalogs.length > 0)
  // A cluster's first timeline has the same id as the cluster, so a match of the timeline id has
  // priority over matches of the cluster id.
  const exact = readers.filter(({ layout }) => wanted && layout.timelineId.startsWith(wanted))
  // Descent does not order the sides of a fork, or unrelated clusters.
  const rank = (reader: TimelineReader): number =>
    lineage.hasEnded(reader.layout) ? 0 : startMs(reader)
  return (exact.length > 0 ? exact : readers).toSorted((a, b) => rank(a) - rank(b))
}

/**
 * Opens timelines as `openTimelines` does, and requires at least one.
 *
 * @throws ArchiveError NOT_IN_ARCHIVE if there is none
 */
export async function requireTimelines(
  store: ObjectStore,
  wanted?: string,
  lineage?: Lineage,
): Promise<TimelineReader[]> {
  const readers = await openTimelines(store, wanted, lineage)
  if (readers.length > 0) return readers
  const what = wanted
    ? `no timeline matching ${wanted}`
    : 'no archive, or its initial backup has not finished'
  throw new ArchiveError('NOT_IN_ARCHIVE', `${store.urlOf('')} has ${what}`, {
    hint: "Specify the URL that the archiver writes to. Run 'quorumlite archive list' to see the timelines.",
  })
}

/** @throws ArchiveError NOT_IN_ARCHIVE, ARCHIVE_AMBIGUOUS unless exactly one timeline matches */
export async function requireOneTimeline(
  store: ObjectStore,
  wanted: string,
): Promise<TimelineReader> {
  const readers = await requireTimelines(store, wanted)
  if (readers[0] && readers.length === 1) return readers[0]
  throw ambiguous(
    `ambiguous timeline ID: ${readers.length} timelines match`,
    await spansOf(readers),
  )
}

/**
 * Resolves the options `at` and `timeline` to one timeline and a target in it.
 *
 * @throws ArchiveError NOT_IN_ARCHIVE, ARCHIVE_AMBIGUOUS
 */
export async function locate(
  store: ObjectStore,
  options: RestoreOptions,
  nowMs: number,
): Promise<{ readonly reader: TimelineReader; readonly target: Target }> {
  const lineage = await Lineage.read(store)
  const { reader, target } = await chooseTimeline(store, lineage, options, nowMs)
  await reader.loadShutdownIndex()
  if (!options.timeline) await checkSuccessors(reader, target, lineage)
  if (target.timeMs === undefined) return { reader, target }
  const clockSteps = (await lastStateOf(reader).catch(unlessDamaged))?.clockSteps ?? []
  return { reader, target: await locateTime(reader, clockSteps, target.timeMs, nowMs) }
}

async function chooseTimeline(
  store: ObjectStore,
  lineage: Lineage,
  { at, timeline }: RestoreOptions,
  nowMs: number,
): Promise<{ readonly reader: TimelineReader; readonly target: Target }> {
  const point = typeof at === 'string' ? parseRestorePoint(at, nowMs) : at
  const position = isDate(point) ? undefined : point
  const target: Target = isDate(point)
    ? { timeMs: point.getTime() }
    : { ...(position && { index: position.index }) }
  const own = position?.timelineId
  const ownId = own && (typeof own === 'string' ? own : Buffer.from(own).toString('hex'))
  let readers = await requireTimelines(store, ownId || timeline, lineage)
  if (ownId && timeline) {
    const named = readers.filter(({ layout }) => isNamed(layout.id, timeline))
    if (named.length === 0)
      throw new ArchiveError(
        'NOT_IN_ARCHIVE',
        `the log position does not belong to timeline ${timeline}`,
      )
    const exact = named.filter(({ layout }) => layout.id === timeline)
    readers = exact.length > 0 ? exact : named
  }
  if (readers.length === 1) return { reader: readers[0]!, target }
  const latest = readers.filter(({ layout }) => !lineage.hasEnded(layout))
  const families = new Set(latest.map(({ layout }) => layout.family))
  if (families.size > 1 && !(await hasFleetLineage(store)))
    throw ambiguous('the archive contains backups of unrelated clusters', await spansOf(latest))
  const key = target.index === undefined ? 'timeMs' : 'index'
  const wanted = target[key]
  if (wanted !== undefined)
    return { reader: await findTimelineAt(readers, lineage, key, wanted), target }
  // The latest history may have lost its catalogs, which `checkSuccessors` then reports.
  const isLost = !timeline && latest.length === 0 && lineage.latest.length > 0
  const reader = isLost ? readers.at(-1) : latest[0]
  if (reader && latest.length <= 1) return { reader, target }
  const sides = await spansOf(latest.length > 0 ? latest : readers)
  throw ambiguous(
    `the archive's history has forked, and ${sides.length} timelines could be the latest`,
    sides,
  )
}

/** Finds the timeline that has a log index or a time, or else the nearest one. */
async function findTimelineAt(
  readers: readonly TimelineReader[],
  lineage: Lineage,
  key: keyof Moment,
  wanted: number,
): Promise<TimelineReader> {
  const begun = readers.filter((reader) => reader.catalogs[0]![key] <= wanted)
  const spans = await spansOf(begun)
  const hasState = ({ to }: Span): boolean => to[key] >= wanted
  const chosen = spans.find(hasState) ?? spans.at(-1)
  // A timeline that ran at the same time as the chosen one may be meant even if its log ends
  // earlier, since its cluster may be idle or lost.
  const competesWithChosen = (span: Span): boolean =>
    chosen !== undefined &&
    isConcurrent(span, chosen) &&
    !succeeds(lineage, span.reader, chosen.reader, ['follows']) &&
    !succeeds(lineage, chosen.reader, span.reader, ['follows'])
  const contenders = spans.filter((span) => hasState(span) || competesWithChosen(span))
  if (contenders.length > 1)
    throw ambiguous(`ambiguous restore point: ${contenders.length} timelines match`, contenders)
  const reader = chosen?.reader ?? readers[0]!
  // Branches reuse the same log indexes, so an index is ambiguous. The later branch also lacks
  // acknowledged writes, so it counts as the successor of the earlier one only if an operator has
  // accepted that.
  for (const other of key === 'index' ? readers : begun) {
    if (!areBranches(reader.layout, other.layout)) continue
    if (key === 'timeMs' && succeeds(lineage, reader, other)) continue
    const problem =
      'the cluster has two histories because it was started from older copies of its disks'
    throw ambiguous(problem, await spansOf(readers.filter((it) => it === reader || it === other)))
  }
  return reader
}

function succeeds(
  lineage: Lineage,
  later: TimelineReader,
  earlier: TimelineReader,
  kinds?: readonly Link['kind'][],
): boolean {
  return lineage
    .ancestorsOf([later.layout], kinds)
    .some(({ layout }) => layout.id === earlier.layout.id)
}

async function spansOf(readers: readonly TimelineReader[]): Promise<Span[]> {
  const spans: Span[] = []
  for (const reader of readers)
    spans.push({ reader, from: reader.catalogs[0]!, to: await endOf(reader) })
  return spans
}

function ambiguous(problem: string, spans: readonly Span[]): ArchiveError {
  const choices = spans.map(
    ({ reader, from, to }) =>
      `${reader.layout.id} from ${describeMoment(from)} to ${describeMoment(to)}`,
  )
  return new ArchiveError('ARCHIVE_AMBIGUOUS', `${problem}: ${choices.join(', ')}`, {
    hint: "Run 'quorumlite archive list' to see each timeline's databases. Select the timeline to restore with the 'timeline' option (--timeline), or mark it as the latest with 'quorumlite archive choose URL TIMELINE', which also allows automatic restores to proceed.",
  })
}

/**
 * Checks that no later timeline lacks its catalogs. Such a timeline cannot be chosen, so the
 * restore would silently return a state of the earlier one.
 *
 * @throws ArchiveError ARCHIVE_DAMAGED if such a timeline had begun by the target's time
 */
async function checkSuccessors(
  reader: TimelineReader,
  target: Target,
  lineage: Lineage,
): Promise<void> {
  const { timeMs = Infinity } = target
  const own = reader.layout.id
  const earlier = new Set(lineage.ancestorsOf([reader.layout]))
  for (const { layout } of lineage.all.filter(
    (it) => it.state === 'archived' && !earlier.has(it),
  )) {
    // If the target is a log index, only a branch of the chosen timeline could be meant instead.
    if (target.index !== undefined && !areBranches(layout, reader.layout)) continue
    if (layout.id === own || (await layout.hasCatalog())) continue
    const began = await firstMomentOf(layout)
    if (began && began.timeMs > timeMs) continue
    const key = layout.catalogPattern(began?.index ?? 0)
    const message = `${key} is missing: timeline ${layout.id} may be more recent, but has no catalogs`
    throw new ArchiveError('ARCHIVE_DAMAGED', message, {
      objects: [key],
      nearest: { before: await endOf(reader) },
      hint: `To restore the previous timeline, pass the 'timeline' option (--timeline ${own}). To mark it as the latest permanently, run 'quorumlite archive choose URL ${own}'.`,
    })
  }
}

async function firstMomentOf(layout: Layout): Promise<Moment | undefined> {
  for await (const after of layout.listAllSegments(0)) {
    const segment = await readSegment(layout.objects, layout.segment(after)).catch(unlessDamaged)
    if (segment) return segment.through
  }
  return undefined
}

interface Span extends RestorableRange {
  readonly reader: TimelineReader
}

function isConcurrent(a: Span, b: Span): boolean {
  return a.from.timeMs <= b.to.timeMs && b.from.timeMs <= a.to.timeMs
}

/**
 * Returns the last state up to which the log can be read. Damaged catalogs are skipped, so that
 * listing an archive also works with damaged objects.
 */
async function lastStateOf(reader: TimelineReader): Promise<PastState> {
  let failure: unknown
  for (let back = 1; back <= reader.catalogs.length; back++) {
    try {
      return (await PastState.towards(reader, reader.catalogs.at(-back)!, {})).state
    } catch (error) {
      if (!isDamage(error)) throw error
      failure ??= error
      await reader.listAll()
    }
  }
  throw failure
}

export async function describeTimeline(
  reader: TimelineReader,
): Promise<Omit<ArchivedTimeline, 'isLatest'>> {
  const { layout, catalogs } = reader
  const state = await lastStateOf(reader)
  const { catalog, events, moment } = state
  const last = { from: catalog.ranges.at(-1)!.from, to: await reader.lastSeen(moment) }
  const { index, timeMs } = catalogs[0]!
  const ranges = clip(catalog.ranges.with(-1, last), { index, timeMs })
  const withFiles = new Set(catalog.databases.map(({ id }) => id))
  const databases: ArchivedDatabase[] = []
  for (const lifetime of lifetimesOf(catalog, events).values()) {
    const { id, name, pageCount, created, last, placement } = lifetime
    if (state.databases.get(id)?.provisional && (await state.describe(id)).provisional) continue
    if ((last && isStaged(name)) || name === DIRECTORY_DATABASE) continue
    const own = clip(ranges, created, last)
    const path = withFiles.has(id) && !last ? layout.database({ id, name }) : undefined
    // Litestream cannot read an encrypted archive.
    const isReadable = !layout.store.authenticate && !layout.store.isView
    const litestreamUrl = path && isReadable ? layout.store.urlOf(path) : undefined
    const bytes = pageCount * PAGE_BYTES
    const described = { id, name, dropped: !!last, ranges: own, bytes, litestreamUrl }
    if (own.length > 0) databases.push({ ...described, ...(placement && { placement }) })
  }
  databases.sort((a, b) => (a.name === b.name ? a.id - b.id : a.name < b.name ? -1 : 1))
  return {
    id: layout.id,
    clusterId: layout.clusterId,
    timelineId: layout.timelineId,
    ranges,
    databases,
  }
}

/** Whether `wanted` is a prefix of the history's cluster id or of its timeline id. */
function isNamed(id: string, wanted: string): boolean {
  return id.startsWith(wanted) || id.startsWith(wanted, id.indexOf('-') + 1)
}

function startMs(reader: TimelineReader): number {
  return reader.catalogs[0]!.timeMs
}

async function endOf(reader: TimelineReader): Promise<Moment> {
  const state = await lastStateOf(reader).catch(unlessDamaged)
  return reader.lastSeen(state?.moment ?? reader.catalogs.at(-1)!)
}
