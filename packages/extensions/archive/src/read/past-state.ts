// Works out the state of the cluster at a requested position, from a catalog and the segments after
// it, and plans which LTX files and commits restore a database to that state.
// apply-restore-plan.ts executes such a plan.

import type { StoredDatabase } from '@quorumlite/client'
import { readCommitHeader } from '@quorumlite/wire'
import { ArchiveError, isDamage } from '../api/archive-error.ts'
import { describeMoment } from '../api/parse-time.ts'
import type { Moment } from '../api/results.ts'
import type { LtxFile } from '../ltx/ltx-file.ts'
import type { ArchiveCatalog, Base, CatalogEntry, ClockStep } from '../objects/catalog.ts'
import type { CatalogName } from '../objects/object-layout.ts'
import { clockStepsOf, momentsOf, sectionsOf } from '../objects/segment.ts'
import type { LogEvent, Section, Segment } from '../objects/segment.ts'
import type { TimelineReader } from './timeline-reader.ts'

/** The state that a restore asks for: a log index, a time, or, with neither, the latest state. */
export interface Target extends Partial<Moment> {
  /**
   * The range of log indexes in which to look for the time. It matters if the clock has gone back.
   */
  readonly within?: { readonly first: number; readonly last: number }
}

/** Returns the array index of the last catalog at or before the target, or -1 if there is none. */
export function lastCatalogOf(catalogs: readonly CatalogName[], target: Target): number {
  return catalogs.findLastIndex((name) => isUpTo(name, target))
}

/** Returns the last catalog at or before the target, even if it is in a pack. */
export function findCatalog(
  reader: TimelineReader,
  target: Target,
): Promise<CatalogName | undefined> {
  return reader.findCatalog((name) => isUpTo(name, target))
}

/** How one database is restored. */
export interface RestorePlan {
  /** The size and checksum that the restored database must have. */
  readonly database: StoredDatabase
  /**
   * The database whose LTX files the restore starts from: the restored one, or one that it was
   * copied from. Undefined if the restore starts from the database's creation in the log.
   */
  readonly root: CatalogEntry | undefined
  readonly files: readonly LtxFile[]
  readonly steps: readonly Step[]
  /** The catalog that the plan starts from. */
  readonly catalogKey: string
}

/**
 * One step of a restore: apply the records of a section whose index is above `after` and at most
 * `through`.
 */
export interface Step {
  readonly section: Section
  readonly after: number
  readonly through: number
}

/** The cluster at one position: a catalog, and the log from there on. */
export class PastState {
  readonly catalog: ArchiveCatalog
  readonly moment: Moment
  /** The events after the catalog, up to `moment`. */
  readonly events: readonly LogEvent[]
  /**
   * The databases by id, without drafts. Their sequence, size and checksum may be outdated by later
   * commits; `describe` returns the exact ones.
   */
  readonly databases: Map<number, StoredDatabase>
  readonly #reader: TimelineReader
  readonly #entries: Map<number, CatalogEntry>
  /**
   * The consecutive segments whose tables of contents are loaded. Earlier ones are added when a
   * database needs them.
   */
  #segments: Segment[]
  #firstSegment: number
  #index: LogIndex

  /** @throws ArchiveError NOT_IN_ARCHIVE, ARCHIVE_DAMAGED */
  static async at(reader: TimelineReader, name: CatalogName, target: Target): Promise<PastState> {
    const { state, obstacle } = await PastState.towards(reader, name, target)
    if (obstacle) throw obstacle
    return state
  }

  /**
   * Follows the log from a catalog towards the target. If a gap, damage or the end of the archive
   * is in the way, it returns the last state before that, and the error as `obstacle`.
   */
  static async towards(
    reader: TimelineReader,
    name: CatalogName,
    target: Target,
  ): Promise<{ readonly state: PastState; readonly obstacle: ArchiveError | undefined }> {
    const catalog = await reader.catalog(name)
    const segments: Segment[] = []
    let moment: Moment = { index: catalog.index, timeMs: catalog.timeMs }
    let obstacle: ArchiveError | undefined
    try {
      let gap: Segment | undefined
      let isPassed = false
      for await (const segment of target.index === moment.index
        ? []
        : reader.chain(catalog.segment)) {
        const isAhead = segment.through.index > catalog.index
        if (isAhead && segment.isGap) gap = segment
        if (gap) break
        segments.push(segment)
        if (!isAhead) continue
        moment = advance(moment, segment, target)
        isPassed = moment.index < segment.through.index || moment.index === target.index
        if (isPassed) break
      }
      const isLatest = target.index === undefined && target.timeMs === undefined
      if (isLatest && gap) reader.checkCatalogAfter(gap)
      if (!(isPassed || isLatest || target.index === moment.index)) {
        const seen = await reader.lastSeen(moment)
        if ((target.timeMs ?? Infinity) > seen.timeMs)
          obstacle = gap ? lacksCommits(gap) : endsAt(seen)
      }
    } catch (error) {
      if (!isDamage(error)) throw error
      obstacle = error
    }
    return { state: new PastState(reader, catalog, moment, segments), obstacle }
  }

  private constructor(
    reader: TimelineReader,
    catalog: ArchiveCatalog,
    moment: Moment,
    segments: Segment[],
  ) {
    this.#reader = reader
    this.catalog = catalog
    this.moment = moment
    this.#segments = segments
    this.#firstSegment = catalog.segment
    this.#index = new LogIndex(segments)
    this.#entries = new Map(catalog.databases.map((entry) => [entry.id, entry]))
    this.events = segments
      .flatMap(({ events }) => events)
      .filter(({ index }) => index > catalog.index && index <= moment.index)
    this.databases = new Map(
      catalog.databases.map(({ base: _base, created: _created, ...it }) => [it.id, it]),
    )
    for (const { kind, database } of this.events) {
      if (!database || database.draftOf !== undefined) continue
      if (kind === 'dropped') this.databases.delete(database.id)
      else this.databases.set(database.id, database)
    }
  }

  /** The state after `moment`, if the loaded segments have one. */
  get next(): Moment | undefined {
    const last = this.#segments.at(-1)
    return last && [...momentsOf(last)].find(({ index }) => index > this.moment.index)
  }

  /** All steps back of the clock, up to the end of the loaded segments. */
  get clockSteps(): ClockStep[] {
    const later = this.#segments.flatMap(clockStepsOf)
    return [
      ...this.catalog.clockSteps,
      ...later.filter(({ after }) => after.index > this.catalog.index),
    ]
  }

  /** The highest database id given out up to this state, including the ids of drafts. */
  get lastDatabaseId(): number {
    const ids = this.events.map(({ database }) => database?.id ?? 0)
    return ids.reduce((a, b) => Math.max(a, b), this.catalog.lastDatabaseId)
  }

  /** Returns one of `databases` with the sequence, size and checksum of its last commit. */
  async describe(id: number): Promise<StoredDatabase> {
    const known = this.databases.get(id)!
    for (const step of this.#index.steps(id, this.catalog.index, this.moment.index).toReversed()) {
      const records = await this.#reader.records(step.section)
      const last = records.findLast(({ index }) => index <= step.through)
      if (!last) continue
      if (last.sequence <= known.sequence) break
      const { pageCount, checksumAfter: checksum } = readCommitHeader(last.data)!
      return { ...known, sequence: last.sequence, pageCount, checksum, provisional: false }
    }
    return known
  }

  /** Loads the tables of contents that these databases need, and returns all loaded segments. */
  async load(ids: Iterable<number>): Promise<readonly Segment[]> {
    let first = Infinity
    for (const id of ids) first = Math.min(first, this.#firstSegmentOf(id))
    await this.#loadFrom(first)
    return this.#segments
  }

  /**
   * Follows the pages of a database back through drafts and copies.
   *
   * @throws ArchiveError NOT_IN_ARCHIVE, ARCHIVE_DAMAGED
   */
  async plan(databaseId: number): Promise<RestorePlan> {
    // A restore that works around damage has its id from another catalog, which may be altered.
    if (!this.databases.has(databaseId)) throw lacksDatabase(databaseId, this.moment)
    const parts: Step[][] = []
    let [id, through] = [databaseId, this.moment.index]
    let root: CatalogEntry | undefined
    let copy: StoredDatabase | undefined
    for (;;) {
      await this.load([id])
      const entry = this.#entries.get(id)
      if (entry && copy && entry.base.index > through && !isSameContent(entry.base, copy))
        return this.#planFromEarlierCatalog(databaseId)
      const origin = this.#index.origin(id, entry?.base.index ?? 0, through)
      const after = origin?.index ?? entry?.base.index ?? 0
      const gap = this.#index.gapIn(after, through)
      if (gap) throw lacksCommits(gap)
      if (!origin && !entry) throw lacksStart(this.moment)
      // The first page of a new database has the index of its creation.
      parts.unshift(this.#index.steps(id, origin?.kind === 'created' ? after - 1 : after, through))
      if (!origin) root = entry
      if (!origin || !('sourceId' in origin)) break
      id = origin.sourceId
      copy = origin.database
      // The source did not change at the index of the copy. Excluding that index guarantees that
      // this loop ends, even if forged copies form a cycle.
      through = origin.index - 1
    }
    const steps = parts.flat()
    for (const { section } of steps) await this.#reader.checked(section.segment.key, async () => {})
    const files = root ? await this.#reader.files(root) : []
    const catalogKey = this.#reader.layout.catalog(this.catalog)
    return { database: await this.describe(databaseId), root, files, steps, catalogKey }
  }

  /** For a draft that was copied from an older state of its target than this catalog has files for. */
  async #planFromEarlierCatalog(databaseId: number): Promise<RestorePlan> {
    const name = await this.#reader.findCatalog(({ index }) => index < this.catalog.index)
    if (!name) throw lacksStart(this.moment)
    const earlier = await PastState.at(this.#reader, name, { index: this.moment.index })
    return earlier.plan(databaseId)
  }

  /**
   * Returns the first segment before the catalog that a database needs, or Infinity. Only a
   * database whose LTX files are older than the catalog, or which adopts a draft, needs one.
   */
  #firstSegmentOf(id: number): number {
    const base = this.#entries.get(id)?.base
    if (!base) return Infinity
    const adopts = this.#index.origin(id, base.index, this.moment.index) !== undefined
    return base.index < this.catalog.index || adopts ? base.segment : Infinity
  }

  async #loadFrom(first: number): Promise<void> {
    const isComplete =
      (this.#segments.at(-1)?.through.index ?? this.#firstSegment) >= this.moment.index
    if (first === Infinity || (first >= this.#firstSegment && isComplete)) return
    const from = Math.min(first, this.#firstSegment)
    const segments: Segment[] = []
    for await (const segment of from < this.moment.index ? this.#reader.chain(from) : []) {
      segments.push(segment)
      if (segment.through.index >= this.moment.index) break
    }
    this.#segments = segments
    this.#firstSegment = from
    this.#index = new LogIndex(segments)
  }
}

/** Looks up the events and sections of a database in a list of segments. */
class LogIndex {
  readonly #segments: readonly Segment[]
  readonly #origins = new Map<number, LogEvent[]>()
  #sections: Map<number, Section[]> | undefined
  #lookups = 0

  constructor(segments: readonly Segment[]) {
    this.#segments = segments
    for (const event of segments.flatMap(({ events }) => events))
      if (event.kind !== 'settings' && event.kind !== 'dropped')
        append(this.#origins, event.database.id, event)
  }

  /** The last event in this range that gave the database all its pages. */
  origin(id: number, after: number, through: number): LogEvent | undefined {
    return this.#origins.get(id)?.findLast(({ index }) => index > after && index <= through)
  }

  gapIn(after: number, through: number): Segment | undefined {
    return this.#segments.findLast((each) => each.isGap && overlaps(each, after, through))
  }

  steps(id: number, after: number, through: number): Step[] {
    return this.#sectionsOf(id)
      .filter(({ segment }) => overlaps(segment, after, through))
      .map((section) => ({ section, after, through }))
  }

  /**
   * Returns the sections of a database. The first lookups scan the segments, so that a restore of
   * one database keeps nothing of the others in memory. After that, all databases are indexed.
   */
  #sectionsOf(id: number): Section[] {
    if (this.#sections) return this.#sections.get(id) ?? []
    const isForAll = ++this.#lookups > 8
    const found = new Map<number, Section[]>()
    for (const segment of this.#segments)
      for (const section of sectionsOf(segment))
        if (isForAll || section.databaseId === id) append(found, section.databaseId, section)
    if (isForAll) this.#sections = found
    return found.get(id) ?? []
  }
}

function advance(start: Moment, segment: Segment, target: Target): Moment {
  const { index = Infinity } = target
  let moment = start
  for (const next of momentsOf(segment)) {
    if (next.index <= start.index) continue
    // The table of times has only the last change of each millisecond, so the target index may lie
    // before this entry.
    if (next.index >= index) return { index, timeMs: next.timeMs }
    if (!isUpTo(next, target)) break
    moment = next
  }
  return moment
}

function isUpTo(moment: Moment, { index = Infinity, timeMs = Infinity, within }: Target): boolean {
  if (moment.index < (within?.first ?? 0)) return true
  return moment.index <= Math.min(index, within?.last ?? Infinity) && moment.timeMs <= timeMs
}

function isSameContent(base: Base, database: StoredDatabase): boolean {
  return base.checksum === database.checksum && base.pageCount === database.pageCount
}

function overlaps(segment: Segment, after: number, through: number): boolean {
  return after < through && segment.through.index > after && segment.after.index < through
}

function append<Value>(lists: Map<number, Value[]>, id: number, value: Value): void {
  if (!lists.get(id)?.push(value)) lists.set(id, [value])
}

function lacksCommits({ after, through }: Segment): ArchiveError {
  const [from, to] = [describeMoment(after), describeMoment(through)]
  return new ArchiveError(
    'NOT_IN_ARCHIVE',
    `the archive does not contain the commits from ${from} to ${to}`,
  )
}

function lacksDatabase(id: number, moment: Moment): ArchiveError {
  const message = `no database with ID ${id} existed at ${describeMoment(moment)}`
  return new ArchiveError('NOT_IN_ARCHIVE', message)
}

function lacksStart(moment: Moment): ArchiveError {
  const message = `the archive does not contain the start of a large commit made before ${describeMoment(moment)}`
  return new ArchiveError('NOT_IN_ARCHIVE', message)
}

function endsAt(end: Moment): ArchiveError {
  return new ArchiveError('NOT_IN_ARCHIVE', `the archive ends at ${describeMoment(end)}`, {
    hint: 'Omit the time to restore the latest state. When there are no writes, the archiver extends the restorable time range only once per ltxEveryMs interval.',
  })
}
