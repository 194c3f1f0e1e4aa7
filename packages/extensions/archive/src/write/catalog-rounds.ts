import type { Catalog, PageBatch, StoredDatabase } from '@quorumlite/client'
import { CopyFeed } from '@quorumlite/client/internal'
import { isInHistory, PAGE_BYTES, QuorumliteError } from '@quorumlite/wire'
import { unlessDamaged, type ArchiveError } from '../api/archive-error.ts'
import type { ArchiveProgress, Moment } from '../api/results.ts'
import {
  encodeCatalog,
  readCatalog,
  type ArchiveCatalog,
  type Base,
  type CatalogEntry,
  type Verification,
} from '../objects/catalog.ts'
import type { CatalogName } from '../objects/object-layout.ts'
import { writeMark } from '../lineage/history-marks.ts'
import { collect, mapAhead } from '../waiting.ts'
import type { LogWriter } from './segment-log-writer.ts'
import { LtxUpload } from './ltx-upload.ts'
import { nextCatalog } from './next-catalog.ts'
import { HistoryDiverged } from './history-divergence.ts'
import { createObject, momentOf, probeTimeline, type TimelineContext } from './timeline-context.ts'

export interface RoundOptions {
  /**
   * The most LTX files that the round writes for databases whose commits are all in the segments.
   * Databases that cannot be restored without a new file always get one.
   */
  readonly filesMax: number
  /** How far back states are kept. It determines how often a changed database gets a snapshot. */
  readonly keepMs: number
  readonly onProgress?: ((progress: ArchiveProgress) => void) | undefined
}

const INCREMENTS_MAX = 500
/**
 * A snapshot and its increments contain values that have been overwritten since. So a new snapshot
 * replaces them when the age of the first increment reaches this fraction of `keepMs`. Retention
 * deletes them after another `keepMs`.
 */
const SNAPSHOT_AGE_RATIO = 1 / 4

/**
 * Runs the archiver's rounds, one at a time. A round writes LTX files for changed databases, and
 * then a catalog.
 */
export class Rounds {
  /** The progress of the verifier, which the next catalog records. */
  verification: Verification | undefined
  readonly #context: TimelineContext
  readonly #log: LogWriter
  #catalog: ArchiveCatalog | undefined
  /**
   * The name of the last catalog in the store. `#catalog` is undefined if that object is damaged.
   */
  #latest: CatalogName | undefined
  #oldest: Moment | undefined
  /** By database id, the state of its LTX files, on which the next file builds. */
  #bases = new Map<number, Base>()
  /**
   * Databases with a file that no catalog names yet. A round that fails does not upload them again.
   */
  readonly #unnamed = new Set<number>()
  /** Databases whose files are missing or damaged. */
  readonly #unusable = new Set<number>()
  /** Databases to snapshot in the current round, even if they have not changed. */
  #renewed = new Set<number>()
  #damage: ArchiveError | undefined
  #isRequested = true
  #isMarkedRestorable = false

  constructor(context: TimelineContext, log: LogWriter) {
    this.#context = context
    this.#log = log
  }

  /** The last catalog in the store, as far as this writer knows. */
  get catalog(): ArchiveCatalog | undefined {
    return this.#catalog
  }

  /** The state of the oldest catalog in the store. */
  get oldest(): Moment | undefined {
    return this.#oldest
  }

  /**
   * True while the end of the log cannot be restored until a round has ended: there is no catalog
   * yet, a gap follows the last catalog, or damage was found.
   */
  get isBridging(): boolean {
    return !this.#catalog || this.#log.gapEnd > this.#catalog.index || !!this.#damage
  }

  /** The damage that the next round has to repair. */
  get damage(): ArchiveError | undefined {
    return this.#damage
  }

  /** Whether no round has ended since the start, or since the last call of `request`. */
  get isRequested(): boolean {
    return this.#isRequested
  }

  /**
   * Whether a round should run before it is due: while bridging, on request, after a change of
   * settings that only catalogs store, or after a database has adopted a draft whose start may be
   * in a gap.
   */
  get isUrgent(): boolean {
    if (this.isBridging || this.#isRequested) return true
    const { index: known } = this.#catalog!
    return this.#log.notes.some(({ events }) =>
      events.some(({ kind, index, database }) => {
        if (index <= known) return false
        if (kind !== 'adopted') return kind === 'settings' && !database
        const base = this.#bases.get(database.id)
        return this.#isCutOff(base) || base!.openDraft !== undefined
      }),
    )
  }

  /** Records the oldest remaining catalog. Call it after retention has deleted catalogs. */
  setOldest({ index, timeMs }: Moment): void {
    this.#oldest = { index, timeMs }
  }

  /** Makes the next round urgent. */
  request(): void {
    this.#isRequested = true
    this.#context.changes.notify()
  }

  /**
   * Makes the next round write a catalog that does without a damaged object. If that is a file of
   * `entry`, the database gets a new snapshot. Otherwise it is a segment or a catalog, and all
   * changed databases get their files.
   */
  repair(damage: ArchiveError, entry?: CatalogEntry): void {
    // Retention may have deleted files that a later snapshot has replaced since.
    if (entry && this.#bases.get(entry.id)?.snapshotTxid !== entry.base.snapshotTxid) return
    if (entry) this.#unusable.add(entry.id)
    this.#damage = damage
    this.#context.changes.notify()
  }

  /**
   * Runs one round, and resolves with the latest catalog. Resolves with undefined if a gap or
   * another writer has interfered. The next call then has less to do, since it keeps the uploaded
   * files.
   */
  async run(options: RoundOptions): Promise<ArchiveCatalog | undefined> {
    const { clock, layout, source } = this.#context
    await this.#refresh()
    const [parent, latest, damage] = [this.#catalog, this.#log.latest, this.#damage]
    const askedMs = clock.wallMs()
    let head = await probeTimeline(this.#context)
    const isStale = source.consistency === 'stale'
    if (isStale && parent && head.position.index < parent.index) throw behind(head, parent)
    if (!isStale && !(isInHistory(head, latest) && isInHistory(head, parent ?? latest)))
      throw new HistoryDiverged(layout)
    const isNew = head.position.index !== parent?.index
    this.#renewed = this.#chooseRenewed(head, askedMs, options.keepMs)
    const deferred = damage ? undefined : this.#defer(head, options.filesMax)
    if (this.#chooseWritten(head, deferred).size > 0)
      head = await this.#writeFiles(head, deferred, options)
    await (isStale ? this.#log.skipTo(head) : this.#log.reach(head.position.index))
    const hasVerified = this.verification !== parent?.verification
    const hasNews = isNew || this.#unnamed.size > 0 || !!damage || hasVerified
    if (hasNews && !(await this.#writeCatalog(head))) return undefined
    if (!this.#isMarkedRestorable) await writeMark(layout, 'restorable')
    this.#isMarkedRestorable = true
    if (this.#damage === damage) this.#damage = undefined
    this.#isRequested = false
    this.#context.changes.notify()
    // Without an idle mark, a reader could not tell an idle cluster from an archiver that has
    // stopped. The time is taken from the catalog, since a cluster without an entry reports its clock.
    if (askedMs > (this.#catalog ?? head).timeMs && !isStale) {
      const key = layout.idleMark({ index: head.position.index, timeMs: askedMs })
      await createObject(this.#context, key, new Uint8Array(0))
    }
    return this.#catalog
  }

  /**
   * Reads the last catalog in the store, to continue from it. Returns whether it differs from the
   * one known before.
   */
  async #refresh(): Promise<boolean> {
    const { layout } = this.#context
    const known = this.#latest
    let { catalogs } = await layout.listCatalogs(known?.index)
    // If the known catalog has disappeared, objects were deleted by hand, and this writer discards
    // what it remembers.
    const isLost = !!known && catalogs.length === 0
    if (isLost) ({ catalogs } = await layout.listCatalogs())
    const latest = catalogs.at(-1)
    if (latest && known && layout.catalog(latest) === layout.catalog(known)) return false
    const catalog = latest && (await readCatalog(layout, latest).catch(unlessDamaged))
    if (isLost) this.#unnamed.clear()
    if (isLost || !known) this.#oldest = undefined
    if (catalogs[0] && !this.#oldest) this.setOldest(catalogs[0])
    this.#adopt(latest, catalog)
    return latest !== known
  }

  #adopt(name: CatalogName | undefined, catalog: ArchiveCatalog | undefined): void {
    const bases = new Map(catalog?.databases.map(({ id, base }) => [id, base]))
    for (const id of this.#unnamed) {
      const [own, named] = [this.#bases.get(id)!, bases.get(id)]
      // This writer's own files are kept only if they are newer than the catalog's. Retention may
      // have deleted the files of an older snapshot, or of a dropped database.
      const isAhead = named ? isLaterThan(own, named) : id > (catalog?.lastDatabaseId ?? 0)
      if (isAhead) bases.set(id, { ...own, segment: named?.segment ?? catalog?.segment ?? 0 })
      else this.#unnamed.delete(id)
    }
    // The verification continues from the progress in the new catalog, unless this writer has made
    // progress of its own.
    if (this.verification === this.#catalog?.verification) this.verification = catalog?.verification
    this.#latest = name
    this.#catalog = catalog
    this.#bases = bases
    if (catalog) this.#log.forget(catalog.index)
    this.#context.changes.notify()
  }

  #hasChanged({ id, sequence, draftOf }: StoredDatabase): boolean {
    return draftOf === undefined && this.#bases.get(id)?.sequence !== sequence
  }

  #needsFile(database: StoredDatabase): boolean {
    return this.#hasChanged(database) || this.#renewed.has(database.id)
  }

  #chooseRenewed({ databases }: Catalog, nowMs: number, keepMs: number): Set<number> {
    const isAged = ({ increments, firstIncrementMs = 0 }: Base): boolean =>
      increments > 0 && Math.abs(nowMs - firstIncrementMs) >= keepMs * SNAPSHOT_AGE_RATIO
    const isDue = (id: number): boolean => {
      const base = this.#bases.get(id)
      return this.#unusable.has(id) || (base !== undefined && isAged(base))
    }
    return new Set(databases.map(({ id }) => id).filter(isDue))
  }

  /**
   * Whether the segments fail to lead from this base to the present, because there is no base or a
   * gap follows it.
   */
  #isCutOff(base: Base | undefined): boolean {
    return !base || base.segment < this.#log.gapEnd
  }

  /**
   * Returns the databases that need a file, but can be restored without it for now. That excludes
   * one whose last file is from the middle of a draft that has ended, because the archive may lack
   * the start of that draft.
   */
  #optionalFiles({ databases }: Catalog): StoredDatabase[] {
    const ids = new Set(databases.map(({ id }) => id))
    return databases.filter((each) => {
      const base = this.#bases.get(each.id)
      return this.#needsFile(each) && !this.#isCutOff(base) && ids.has(base!.openDraft ?? each.id)
    })
  }

  /**
   * Returns the databases that exceed `filesMax` and wait for a later round. Those whose files are
   * the most recent wait.
   */
  #defer(head: Catalog, filesMax: number): Set<number> {
    // Databases that are due for a snapshot come first. The base index of an unchanged database
    // advances with each catalog, so by that index it would never be next.
    const rank = ({ id }: StoredDatabase): number =>
      this.#renewed.has(id) ? 0 : this.#bases.get(id)!.index
    const waiting = this.#optionalFiles(head).toSorted((a, b) => rank(a) - rank(b))
    return new Set(waiting.slice(filesMax).map(({ id }) => id))
  }

  /**
   * Returns the databases that get a file at this state. A database with an open draft waits,
   * because a restore builds the draft on the state from which it was copied. A repair passes no
   * `deferred`, and nothing waits then.
   */
  #chooseWritten(head: Catalog, deferred: ReadonlySet<number> | undefined): Set<number> {
    const written = new Set(head.databases.filter((it) => this.#needsFile(it)).map(({ id }) => id))
    if (!deferred) return written
    const drafts = latestDrafts(head)
    for (const { id } of this.#optionalFiles(head)) if (drafts.has(id)) written.delete(id)
    return written.difference(deferred)
  }

  #writeFiles(
    probe: Catalog,
    deferred: ReadonlySet<number> | undefined,
    options: RoundOptions,
  ): Promise<Catalog> {
    const { client, source, layout } = this.#context
    const since = new Map<number, number>()
    const expected = this.#chooseWritten(probe, deferred)
    const waiting = new Set<number>()
    for (const database of probe.databases) {
      const { id, draftOf } = database
      const base = this.#bases.get(id)
      if (this.#needsFile(database) && !expected.has(id)) waiting.add(id)
      // For waiting databases and drafts, only changes after the probe are requested. That is next
      // to nothing, and it is ignored.
      if (waiting.has(id) || draftOf !== undefined) since.set(id, probe.position.index)
      else if (base && !this.#needsSnapshot(database, base)) since.set(id, base.index)
    }
    // The pages are read from the node that answered the probe, which has reached its position.
    const request = { ...source, readFrom: probe.nodeId, since, unlisted: 'all' } as const
    return new CopyFeed(client, probe.position).readPages(request, async (head, stream) => {
      const written = this.#chooseWritten(head, deferred && waiting)
      const isWanted = ({ id }: StoredDatabase): boolean => written.has(id)
      const batches = withProgress(stream, head.databases.filter(isWanted), options)
      const uploads = this.#startUploads(batches, head, since, isWanted)
      await collect(mapAhead(uploads, layout.store.concurrency, ({ done }) => done()))
      return head
    })
  }

  #needsSnapshot(database: StoredDatabase, base: Base): boolean {
    return this.#renewed.has(database.id) || (this.#hasChanged(database) && isSnapshotDue(base))
  }

  async *#startUploads(
    batches: AsyncIterator<PageBatch>,
    head: Catalog,
    since: ReadonlyMap<number, number>,
    isWanted: (database: StoredDatabase) => boolean,
  ): AsyncGenerator<{ readonly done: () => Promise<void> }> {
    const [{ index }, { timeMs }] = [head.position, head]
    const [bases, drafts] = [this.#bases, latestDrafts(head)]
    for (let next = await batches.next(); !next.done; next = await batches.next()) {
      const { database } = next.value
      if (!isWanted(database)) continue
      const base = bases.get(database.id)
      const previous = since.has(database.id) ? base : undefined
      const isRepair = !previous && this.#unusable.has(database.id)
      const upload = new LtxUpload(this.#context, database, previous, timeMs, isRepair)
      const { stored } = await upload.start(next.value, batches)
      const segment = base?.segment ?? this.#catalog?.segment ?? 0
      yield {
        done: async () => {
          const files = await stored
          // The result is dropped if this round has failed meanwhile, and a later round has
          // replaced the base.
          if (bases !== this.#bases || bases.get(database.id) !== base) return
          bases.set(database.id, { ...files, index, segment, openDraft: drafts.get(database.id) })
          this.#unnamed.add(database.id)
          if (isRepair) this.#unusable.delete(database.id)
        },
      }
    }
  }

  /**
   * Writes the catalog that ends the round. Returns false if some database could not be restored
   * from it, or if another writer has stored a newer one.
   */
  async #writeCatalog(head: Catalog): Promise<boolean> {
    const { layout } = this.#context
    const { index } = head.position
    if (await this.#refresh()) return false
    const segment = this.#log.segmentAt(index) ?? this.#catalog?.segment
    const isUnreachable = (each: StoredDatabase): boolean =>
      this.#hasChanged(each) && this.#isCutOff(this.#bases.get(each.id))
    if (segment === undefined || this.#log.gapEnd > index || head.databases.some(isUnreachable))
      return false
    const catalog = nextCatalog({
      parent: this.#catalog,
      generation: (this.#latest?.generation ?? 0) + 1,
      head,
      segment,
      bases: this.#bases,
      notes: this.#log.notes,
      oldest: this.#oldest ?? momentOf(head),
      verification: this.verification,
    })
    const key = layout.catalog(catalog)
    const isNew = await createObject(this.#context, key, encodeCatalog(layout, catalog))
    if (!this.#oldest) this.setOldest(catalog)
    if (isNew) this.#adopt(catalog, catalog)
    else await this.#refresh()
    return isNew
  }
}

function behind({ position, nodeId }: Catalog, { index }: Moment): QuorumliteError {
  const message = `the archive has reached log index ${index} on this timeline, but node ${nodeId} is only at index ${position.index}`
  const hint =
    'The archive is more up to date than this node. Restore from the archive, or back up a different node.'
  return new QuorumliteError('ARCHIVE_REFUSED', message, { hint })
}

/** The id of the latest open draft of each database that has one. */
function latestDrafts({ databases }: Catalog): Map<number, number> {
  return new Map(databases.flatMap(({ id, draftOf }) => (draftOf ? [[draftOf, id]] : [])))
}

function isLaterThan(a: Base, b: Base): boolean {
  const [commits, snapshot] = [a.sequence - b.sequence, a.snapshotTxid - b.snapshotTxid]
  return commits >= 0 && snapshot >= 0 && commits + snapshot > 0
}

/**
 * A new snapshot is due when the increments are too many or too large. That bounds the work of a
 * restore, and lets retention delete the older files.
 */
function isSnapshotDue({ increments, incrementBytes, snapshotBytes }: Base): boolean {
  return increments >= INCREMENTS_MAX || incrementBytes > snapshotBytes
}

/**
 * Progress is the share of the page numbers that the stream has passed, since the number of changed
 * pages is not known.
 */
async function* withProgress(
  batches: AsyncIterable<PageBatch>,
  databases: readonly StoredDatabase[],
  { onProgress }: RoundOptions,
): AsyncGenerator<PageBatch> {
  const wanted = new Set(databases.map(({ id }) => id))
  const bytesTotal = databases.reduce((sum, { pageCount }) => sum + pageCount * PAGE_BYTES, 0)
  let before = 0
  for await (const batch of batches) {
    const passed = batch.last ? batch.database.pageCount : batch.pages.at(-1)?.pgno
    if (passed && wanted.has(batch.database.id)) {
      onProgress?.({ phase: 'copying', bytes: (before + passed) * PAGE_BYTES, bytesTotal })
      if (batch.last) before += passed
    }
    yield batch
  }
}
