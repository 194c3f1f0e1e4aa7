import type { Catalog, CommitEvent } from '@quorumlite/client'
import { needsPages } from '@quorumlite/client/internal'
import { nextTurn } from '@quorumlite/runtime'
import { countRecords, isInHistory, type TermStart } from '@quorumlite/wire'
import { unlessDamaged } from '../api/archive-error.ts'
import type { Moment } from '../api/results.ts'
import { readCatalog, type ClockStep } from '../objects/catalog.ts'
import {
  CLOCK_STEP_MS_MIN,
  clockStepsOf,
  encodeSegment,
  momentsOf,
  readSegment,
  type Contents,
} from '../objects/segment.ts'
import { collect, mapAhead } from '../waiting.ts'
import { CompressionPolicy } from './compression-policy.ts'
import { HistoryDiverged, type HistoryPoint } from './history-divergence.ts'
import { findResumePoint } from './resume-point.ts'
import {
  createObject,
  followCommits,
  momentOf,
  pointOf,
  probeTimeline,
  type TimelineContext,
} from './timeline-context.ts'

/** What rounds need to know of a segment. */
export interface SegmentNote extends Pick<Contents, 'after' | 'through' | 'isGap' | 'events'> {
  readonly clockSteps: readonly ClockStep[]
}

const SEGMENT_BYTES_MAX = 16 << 20
/**
 * While this many bytes wait for their upload, the stream of commits is not read. The nodes keep
 * their log for another minute without progress; after that, the archive gets a gap.
 */
const PENDING_BYTES_MAX = 64 << 20
const EVENT_BYTES = 256
/** A principal, grant or token counts several times its size, because parsing it takes more memory. */
const ACCESS_RECORD_BYTES = 512
/**
 * A stream that has caught up reports that once a second. Silence beyond this time counts as lag.
 */
const SILENCE_MS = 2_000
/**
 * A writer that lags by this much looks for the end of the chain before it appends. Another writer
 * may have continued the chain, and packing frees the names of segments after ten minutes.
 */
const STALE_LAG_MS = 60_000

/**
 * Appends the commits of the cluster to the chain of segments. A segment is named by the end of the
 * previous one, and is created only if that name is free. So the chain cannot fork, even with
 * several writers: a writer that loses the race reads the other's segment, and continues at its
 * end.
 */
export class LogWriter {
  readonly #context: TimelineContext
  readonly #compression: CompressionPolicy
  #end: Moment = { index: 0, timeMs: 0 }
  /**
   * The position up to which commits have been received. `#pending` has all changes from `#end` up
   * to here.
   */
  #read: Moment = this.#end
  /** The term of `#read`, or a later one. */
  #termStart: TermStart | undefined
  #pending: CommitEvent[] = []
  #pendingBytes = 0
  #waitingSinceMs = 0
  #wantedIndex = 0
  #heardMs: number
  #notes: SegmentNote[] = []
  #gapEnd = 0
  #gaps = 0
  #isFollowing = false
  /**
   * The last task queued by `#runSerially`, which lets only one task at a time change the chain.
   */
  #lastTask: Promise<unknown> = Promise.resolve()

  constructor(context: TimelineContext) {
    this.#context = context
    this.#heardMs = context.clock.nowMs()
    this.#compression = new CompressionPolicy(context.clock, context.layout.store, () => this.lagMs)
  }

  /** The end of the chain in the store. */
  get end(): Moment {
    return this.#end
  }

  /** The latest state that this writer knows, from the cluster or from the store. */
  get latest(): HistoryPoint {
    return { ...this.#read, termStart: this.#termStart }
  }

  /** The index at which the last gap ends. The chain has all commits from there to its end. */
  get gapEnd(): number {
    return this.#gapEnd
  }

  /** The number of gaps that this writer has had to leave. */
  get gaps(): number {
    return this.#gaps
  }

  /**
   * True once the stream of commits has delivered an event. From then on it is known whether the
   * chain continues without a gap.
   */
  get isFollowing(): boolean {
    return this.#isFollowing
  }

  /** The segments that `forget` has not discarded yet, including those of other writers. */
  get notes(): readonly SegmentNote[] {
    return this.#notes
  }

  get pendingBytes(): number {
    return this.#pendingBytes
  }

  get lagMs(): number {
    const { clock } = this.#context
    const [oldest] = this.#pending
    // The wait is also measured locally, because the leader's clock may be ahead of this one.
    const waitedMs = oldest
      ? Math.max(clock.wallMs() - oldest.timeMs, clock.nowMs() - this.#waitingSinceMs)
      : 0
    return Math.max(0, waitedMs, clock.nowMs() - this.#heardMs - SILENCE_MS)
  }

  /** Whether `flush` should be called now, without waiting for the end of the interval. */
  get isUrgent(): boolean {
    const isWanted = this.#end.index < this.#wantedIndex && this.#read.index >= this.#wantedIndex
    return isWanted || this.#pendingBytes >= SEGMENT_BYTES_MAX
  }

  /**
   * Reads the commits of the cluster until something fails. Calls `onEvent` for each event, so that
   * the caller knows that the stream works.
   */
  async follow(onEvent: () => void): Promise<never> {
    const { changes } = this.#context
    if (!this.#isFollowing) await this.#runSerially(() => this.#resume())
    if (this.#end.index === 0) await this.bridge()
    for (;;) {
      try {
        let term = this.#termStart
        await followCommits(this.#context, this.#read.index, async (event, termStart) => {
          // After a change of term, the history is checked: the nodes may have been restarted from
          // older disks, and have reached the same index with other entries.
          if (!isSameTerm(termStart, term)) await this.#assertOwn(this.latest)
          term = termStart
          this.#add(event, term)
          onEvent()
          if (this.#pendingBytes >= PENDING_BYTES_MAX)
            await changes.until(() => this.#pendingBytes < PENDING_BYTES_MAX)
        })
      } catch (error) {
        if (!needsPages(error)) throw error
        if (this.#pending.length > 0) await this.reach(this.#read.index)
        await this.bridge()
      }
    }
  }

  /** Uploads the commits that have been received, as one or more segments. */
  flush(): Promise<void> {
    return this.#runSerially(async () => {
      const { index } = this.#read
      const isDue = (): boolean =>
        this.#end.index < index && (this.#pending.length > 0 || this.isUrgent)
      if (isDue() && this.lagMs >= STALE_LAG_MS) await this.#resume()
      while (isDue()) {
        let [count, bytes] = [0, 0]
        while (count < this.#pending.length && bytes < SEGMENT_BYTES_MAX)
          bytes += bytesOf(this.#pending[count++]!)
        const events = this.#pending.slice(0, count)
        const through = count < this.#pending.length ? momentOf(events.at(-1)!) : this.#read
        await this.#append({ ...through, termStart: this.#termStart }, events, false)
      }
    })
  }

  /**
   * Resolves when the chain reaches this index. That happens only while other tasks call `follow`
   * and `flush`.
   */
  async reach(index: number): Promise<void> {
    this.want(index)
    await this.#context.changes.until(() => this.#end.index >= index)
  }

  /** Makes a flush urgent as soon as this index has been read. */
  want(index: number): void {
    if (index <= this.#wantedIndex) return
    this.#wantedIndex = index
    this.#context.changes.notify()
  }

  /** Makes a flush urgent if any received commits wait for their upload. */
  expediteFlush(): void {
    if (this.#pending.length > 0) this.want(this.#read.index)
  }

  /**
   * Continues the chain over entries that the nodes no longer send, unless another writer has
   * continued it. If a database has changed in those entries, the chain gets a gap up to the present.
   */
  bridge(): Promise<void> {
    return this.#runSerially(async () => {
      const { index } = this.#read
      await this.#resume()
      if (this.#read.index > index) return
      const present = await this.#assertOwn(this.latest)
      if (present.position.index <= this.#end.index) return
      const isFirst = this.#end.index === 0
      const point = isFirst ? undefined : await findResumePoint(this.#context, this.#end, present)
      if (point) {
        // Principals or tokens may have changed in those entries, so the next round has to read them.
        const position = { ...present.position, index: point.index }
        const { timeMs } = point
        await this.#append(
          point,
          [{ kind: 'settings', position, timeMs, database: undefined }],
          false,
        )
        return
      }
      const isNew = await this.#append(pointOf(present), [], true)
      if (isNew && !isFirst) this.#gaps++
    })
  }

  /**
   * Continues the chain with a gap up to `state`. A stale backup uses this, because it gets no
   * commits without a leader.
   */
  skipTo(state: Catalog): Promise<void> {
    const point = pointOf(state)
    return this.#runSerially(async () => {
      await this.#resume()
      while (this.#end.index < point.index) await this.#append(point, [], true)
    })
  }

  /** The name of the last known segment that begins at this index or before. */
  segmentAt(index: number): number | undefined {
    if (this.#end.index <= index) return this.#end.index
    return this.#notes.findLast(({ after }) => after.index <= index)?.after.index
  }

  /**
   * Discards the notes of the segments that end at or before this index, once a catalog covers it.
   */
  forget(index: number): void {
    this.#notes = this.#notes.filter(({ through }) => through.index > index)
  }

  #add(event: CommitEvent, termStart: TermStart | undefined): void {
    this.#heardMs = this.#context.clock.nowMs()
    this.#isFollowing = true
    if (event.position.index >= this.#read.index) this.#termStart = termStart
    if (event.position.index > this.#read.index) {
      // Until the first entry of a new or recovered cluster, each node reports its own clock.
      const backMs = this.#read.timeMs - event.timeMs
      if (backMs > 0 && backMs <= CLOCK_STEP_MS_MIN) event = { ...event, timeMs: this.#read.timeMs }
      this.#read = momentOf(event)
      if (event.kind !== 'progress' && event.kind !== 'discarded') {
        if (this.#pending.push(event) === 1) this.#waitingSinceMs = this.#heardMs
        this.#pendingBytes += bytesOf(event)
      }
    }
    this.#context.changes.notify()
  }

  async #append(
    { termStart, ...through }: HistoryPoint,
    events: readonly CommitEvent[],
    isGap: boolean,
  ): Promise<boolean> {
    const { layout, clock } = this.#context
    const after = this.#end
    const key = layout.segment(after.index)
    const range = { after, through, isGap, termStart }
    const { bytes, contents } = await encodeSegment(
      key,
      range,
      events,
      () => nextTurn(clock),
      (size, encode) => this.#compression.apply(size, encode),
    )
    const startMs = clock.nowMs()
    const isNew = await createObject(this.#context, key, bytes)
    this.#compression.onUploaded(bytes.length, clock.nowMs() - startMs)
    if (isNew) this.#advance(contents)
    else await this.#catchUp([after.index])
    if (!isNew) await this.#catchUp(await collect(layout.listSegments(this.#end.index)))
    return isNew
  }

  /**
   * Finds the end of the chain in the store. The search begins at the last catalog, because earlier
   * segments may have been deleted.
   */
  async #resume(): Promise<void> {
    const { layout } = this.#context
    const name = (await layout.listCatalogs(this.#end.index)).catalogs.at(-1)
    const catalog = name && (await readCatalog(layout, name).catch(unlessDamaged))
    if (catalog && catalog.segment > this.#end.index)
      this.#moveTo({ index: catalog.segment, timeMs: catalog.timeMs }, catalog.termStart)
    const names = await collect(layout.listSegments(this.#end.index))
    // Without a catalog, nothing can be restored from the segments, so only the last one is read.
    await this.#catchUp(this.#end.index === 0 ? names.slice(-1) : names)
  }

  /**
   * Advances the end of the chain over segments that are already in the store. A missing or damaged
   * segment counts as a gap.
   */
  async #catchUp(names: readonly number[]): Promise<void> {
    const { layout, source } = this.#context
    const read = (after: number): Promise<Contents | undefined> =>
      readSegment(layout.objects, layout.segment(after)).catch(unlessDamaged)
    const segments = await collect(mapAhead(names, layout.store.concurrency, read))
    const last = segments.findLast((segment) => segment !== undefined)
    // A segment with another term may come from a copy of this cluster that writes to the same URL,
    // so the history is checked.
    if (last && !isSameTerm(last.termStart, this.#termStart) && source.consistency !== 'stale')
      await this.#assertOwn({ ...last.through, termStart: last.termStart })
    for (const segment of segments) {
      if (!segment || segment.after.index < this.#end.index) continue
      if (segment.after.index > this.#end.index) this.#skip(segment.after)
      if (this.#contradicts(segment)) throw new HistoryDiverged(layout)
      this.#advance(segment)
    }
    // The last segment cannot be read, so its end is unknown. The chain begins again at the
    // cluster's present state.
    if (names.length > 0 && names.at(-1)! >= this.#end.index)
      this.#skip(pointOf(await probeTimeline(this.#context)))
  }

  /**
   * Returns the present state of the cluster. @throws HistoryDiverged if it has not passed through
   * `point`
   */
  async #assertOwn(point: HistoryPoint): Promise<Catalog> {
    const present = await probeTimeline(this.#context)
    if (!isInHistory(present, point)) throw new HistoryDiverged(this.#context.layout)
    return present
  }

  /**
   * Whether another writer's segment gives this writer's next commit a different time, which means
   * that their histories differ. A virtual machine that was reverted together with its memory
   * begins no new term, so only this check notices it.
   */
  #contradicts(segment: Contents): boolean {
    const [next] = this.#pending
    if (!next || !segment.termStart || segment.isGap) return false
    const moment = [...momentsOf(segment)].find(({ index }) => index >= next.position.index)
    return moment !== undefined && moment.timeMs !== next.timeMs
  }

  #skip({ termStart, ...through }: HistoryPoint): void {
    const empty = { events: [], times: [], sections: [] }
    this.#advance({ after: this.#end, through, isGap: true, termStart, ...empty })
  }

  #advance(contents: Contents): void {
    const { after, through, isGap, events } = contents
    this.#notes.push({ after, through, isGap, events, clockSteps: clockStepsOf(contents) })
    if (isGap) this.#gapEnd = through.index
    this.#moveTo(through, contents.termStart)
  }

  #moveTo(end: Moment, termStart: TermStart | undefined): void {
    this.#end = end
    this.#waitingSinceMs = this.#context.clock.nowMs()
    if (end.index > this.#read.index) [this.#read, this.#termStart] = [end, termStart]
    this.#pending = this.#pending.filter(({ position }) => position.index > end.index)
    this.#pendingBytes = this.#pending.reduce((sum, event) => sum + bytesOf(event), 0)
    this.#context.changes.notify()
  }

  #runSerially(task: () => Promise<void>): Promise<void> {
    const result = this.#lastTask.then(task)
    this.#lastTask = result.catch(() => undefined)
    return result
  }
}

function bytesOf(event: CommitEvent): number {
  if (event.kind === 'settings' && event.access)
    return EVENT_BYTES + ACCESS_RECORD_BYTES * countRecords(event.access)
  if (event.kind === 'created') return EVENT_BYTES + event.page1.length
  return EVENT_BYTES + (event.kind === 'commit' ? event.data.length : 0)
}

function isSameTerm(a: TermStart | undefined, b: TermStart | undefined): boolean {
  return a?.index === b?.index && a?.timeMs === b?.timeMs
}
