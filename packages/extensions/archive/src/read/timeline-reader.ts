import { ArchiveError, damaged, isDamage, isMissing } from '../api/archive-error.ts'
import type { Moment } from '../api/results.ts'
import { readCatalog, type ArchiveCatalog, type CatalogEntry } from '../objects/catalog.ts'
import type { CatalogListing, CatalogName, Layout } from '../objects/object-layout.ts'
import type { Pack } from '../objects/pack.ts'
import {
  checkSection,
  decodeSection,
  lengthOf,
  readSegment,
  type Section,
  type SectionRecord,
  type Segment,
} from '../objects/segment.ts'
import { readBytes, type ObjectStore } from '../stores/object-store.ts'
import { readShutdownIndex } from '../lineage/heartbeat.ts'
import type { LtxFile } from '../ltx/ltx-file.ts'
import { collect, mapAhead } from '../waiting.ts'

/** Reads the objects of one timeline for one call, and remembers which are damaged. */
export class TimelineReader {
  readonly layout: Layout
  /**
   * The names of the catalogs that are known so far, by ascending log index. They always include
   * the first and the last one. `findCatalog` and `listAll` add packed ones.
   */
  readonly catalogs: CatalogName[]
  readonly damage: Map<string, ArchiveError> = new Map()
  readonly #idleMarks: Moment[]
  #shutdownIndex = 0
  #listedAll: Promise<void> | undefined
  readonly #segments = new Map<number, Promise<Segment>>()
  readonly #copies = new Map<Segment, ObjectStore>()

  /**
   * The name of the first catalog says where a timeline begins, so it is authenticated. A forged name among
   * the later ones is noticed when a restore reads it. Catalogs before `fromIndex` are left out.
   *
   * @throws ArchiveError ARCHIVE_DAMAGED if the timeline has catalogs, and none is authentic
   */
  static async open(layout: Layout, fromIndex = 0): Promise<TimelineReader> {
    const listing = await layout.listUncheckedCatalogs(fromIndex)
    const { catalogs } = listing
    const reader = new TimelineReader(layout, listing)
    const [first] = catalogs
    while (catalogs[0] && !(await reader.#isAuthentic(layout.catalog(catalogs[0]))))
      catalogs.shift()
    if (fromIndex === 0 && catalogs[0] !== first) await layout.addOuterCatalogs(listing)
    const [damage] = reader.damage.values()
    if (catalogs.length > 0 || !damage) return reader
    throw new ArchiveError(
      'ARCHIVE_DAMAGED',
      `${damage.message}, and no catalog in its timeline passed authentication`,
      {
        objects: [...reader.damage.keys()],
        hint: `Recover the original catalogs, or delete the directory ${layout.id} if it was not written by an archiver. To select a different timeline, use the 'timeline' option (--timeline).`,
      },
    )
  }

  /** A reader that knows only this catalog, and so needs no listing. */
  static of(layout: Layout, catalog: CatalogName): TimelineReader {
    return new TimelineReader(layout, { catalogs: [catalog], idleMarks: [] })
  }

  private constructor(layout: Layout, { catalogs, idleMarks }: CatalogListing) {
    this.layout = layout
    this.catalogs = catalogs
    this.#idleMarks = idleMarks
  }

  /**
   * The highest index of a listed catalog, an idle mark or a recorded shutdown. The segments must
   * reach it, because all three are written after their segments, and were read before them.
   */
  get knownIndex(): number {
    const idleIndex = this.#idleMarks.at(-1)?.index ?? 0
    return Math.max(this.catalogs.at(-1)!.index, idleIndex, this.#shutdownIndex)
  }

  /** Includes graceful shutdowns in `knownIndex`, so that missing final segments count as damage. */
  async loadShutdownIndex(): Promise<void> {
    this.#shutdownIndex = await readShutdownIndex(this.layout)
  }

  /**
   * Returns the last catalog that `isEarly` accepts, which it must do up to some point in the log.
   * Only the packs around that point are read, which also have the idle marks there.
   */
  async findCatalog(isEarly: (name: CatalogName) => boolean): Promise<CatalogName | undefined> {
    const { catalogs, layout } = this
    const between = (unread: Pack[]): Pack[] => {
      const at = catalogs.findLastIndex(isEarly)
      const [early, late] = [catalogs[at]?.index ?? Infinity, catalogs[at + 1]?.index ?? -1]
      return unread.filter(({ low, high }) => high >= early && low <= late)
    }
    if (catalogs.length > 0 && !isEarly(catalogs.at(-1)!))
      await layout.addPackedCatalogs({ catalogs, idleMarks: this.#idleMarks }, between)
    return catalogs.findLast(isEarly)
  }

  /** Adds the names of all packed catalogs and idle marks. */
  listAll(): Promise<void> {
    const listing = { catalogs: this.catalogs, idleMarks: this.#idleMarks }
    return (this.#listedAll ??= this.layout.addPackedCatalogs(listing))
  }

  /** The last time at which the cluster is known to have had this state. */
  async lastSeen({ index, timeMs }: Moment): Promise<Moment> {
    const marks = this.#idleMarks.filter((each) => each.index === index && each.timeMs > timeMs)
    for (const mark of marks.toReversed())
      if (await this.#isAuthentic(this.layout.idleMark(mark))) return mark
    return { index, timeMs }
  }

  /**
   * Authenticates all idle marks, and the marks and links at the top of the prefix. The forged ones
   * are recorded in `damage`.
   */
  async checkMarks(): Promise<void> {
    const { store, id } = this.layout
    const keys = this.#idleMarks.map((mark) => this.layout.idleMark(mark))
    await collect(mapAhead(keys, store.concurrency, (key) => this.#isAuthentic(key)))
    if (!store.authenticate) return
    // These few are read to their end, because `authenticate` checks only the header.
    for await (const name of store.list(`${id}/`))
      if (!name.endsWith('/')) await this.#succeeds(collect(store.read(`${id}/${name}`)))
  }

  #isAuthentic(key: string): Promise<boolean> {
    return this.#succeeds(this.layout.objects.authenticate(key))
  }

  /**
   * Awaits the check of an object, and records a forged one in `damage`. A missing object is not
   * recorded, because retention may have deleted it since the listing.
   */
  async #succeeds(check: Promise<unknown>): Promise<boolean> {
    try {
      await check
      return true
    } catch (error) {
      if (!isDamage(error)) throw error
      if (!isMissing(error)) this.note(error)
      return false
    }
  }

  /**
   * Checks that no catalog after a gap is missing. An idle mark is written after the catalog of its
   * index, so it proves that catalog. Without this check, the state before the gap would be
   * mistaken for the latest one.
   *
   * @throws ArchiveError ARCHIVE_DAMAGED
   */
  checkCatalogAfter({ through }: Segment): void {
    const { knownIndex } = this
    if (this.catalogs.at(-1)!.index < through.index && through.index <= knownIndex)
      throw this.note(damaged(this.layout.catalogPattern(knownIndex), 'is missing'))
  }

  catalog(name: CatalogName): Promise<ArchiveCatalog> {
    return this.checked(this.layout.catalog(name), () => readCatalog(this.layout, name))
  }

  /**
   * The segments from the one named `from` to the end of the log. @throws ArchiveError
   * ARCHIVE_DAMAGED
   */
  async *chain(from: number): AsyncGenerator<Segment> {
    const { layout } = this
    let next = from
    const open = async (after: number): Promise<{ after: number; read: Promise<Segment> }> => {
      const read = this.#segment(after)
      await read.catch(() => undefined)
      return { after, read }
    }
    // Packs are listed only if the loose segments do not lead to the end of the log. A chain that
    // begins in a pack follows the packs first, because a versioned bucket has a delete marker for
    // each packed segment, which a listing of the loose ones would pass.
    const isPacked = from < this.knownIndex && (await this.#hasLeftBucket(layout.segment(from)))
    const lists = ['listPackedSegments', 'listSegments', 'listAllSegments'] as const
    for (const list of lists.slice(isPacked ? 0 : 1)) {
      const names = layout[list](next)
      let isCut = false
      for await (const { after, read } of mapAhead(names, 2 * layout.store.concurrency, open)) {
        isCut = after > next
        if (isCut) break
        if (after < next) continue
        const segment = await this.checked(layout.segment(after), () => read)
        next = segment.through.index
        yield segment
      }
      if (!isCut && next >= this.knownIndex && list !== 'listPackedSegments') return
    }
    throw this.note(layout.objects.missing(layout.segment(next)))
  }

  async #hasLeftBucket(key: string): Promise<boolean> {
    const { store } = this.layout
    if (store.kind !== 's3') return false
    return readBytes(store, key, { offset: 0, length: 1 }).then(() => false, isMissing)
  }

  #segment(after: number): Promise<Segment> {
    const known = this.#segments.get(after)
    const read = known ?? readSegment(this.layout.objects, this.layout.segment(after))
    this.#segments.set(after, read)
    return read
  }

  /** Reads the compressed bytes of a section, and verifies their checksum. */
  section(section: Section): Promise<Buffer> {
    const { segment } = section
    return this.checked(segment.key, async () => {
      const store = this.#copies.get(segment) ?? this.layout.objects
      const bytes = await readBytes(store, segment.key, section)
      checkSection(section, bytes)
      return bytes
    })
  }

  /**
   * Returns the decoded records of a section. `bytes` is the result of `section`, if the caller has
   * read ahead.
   */
  records(section: Section, bytes?: Buffer): Promise<SectionRecord[]> {
    return this.checked(section.segment.key, async () =>
      decodeSection(section, bytes ?? (await this.section(section))),
    )
  }

  /**
   * Copies a segment to another store, from which later calls of `section` read it. With many
   * databases, a request to S3 for each section would take too long.
   */
  async copySegment(segment: Segment, to: ObjectStore): Promise<void> {
    const { key } = segment
    const range = { offset: 0, length: lengthOf(segment) }
    await this.checked(key, () => to.create(key, this.layout.objects.read(key, range)))
    this.#copies.set(segment, to)
  }

  /**
   * The snapshot and the increments that lead to the base of a database. @throws ArchiveError
   * ARCHIVE_DAMAGED
   */
  async files(entry: CatalogEntry, listed?: readonly LtxFile[]): Promise<LtxFile[]> {
    const { snapshotTxid, sequence } = entry.base
    const { layout } = this
    if (!listed && layout.store.kind === 's3') {
      const loose = await layout.listLtxFrom(entry, snapshotTxid)
      const recent = await layout.listAllLtx(entry, snapshotTxid, sequence + 1, loose)
      const files = this.#linkFiles(entry, recent)
      if (Array.isArray(files)) return files
    }
    listed ??= await layout.listAllLtx(entry, snapshotTxid, sequence + 1)
    const files = this.#linkFiles(entry, listed)
    if (Array.isArray(files)) return files
    throw this.note(files)
  }

  #linkFiles(entry: CatalogEntry, listed: readonly LtxFile[]): LtxFile[] | ArchiveError {
    const { snapshotTxid, sequence } = entry.base
    const candidates = listed.filter(
      ({ maxTxid }) => maxTxid >= snapshotTxid && maxTxid <= sequence + 1,
    )
    const files: LtxFile[] = []
    for (let txid = 0; txid <= sequence; txid = files.at(-1)!.maxTxid) {
      // Files of two writers may overlap. An increment has every page that was written in its
      // range.
      const usable = candidates
        .filter(({ minTxid, maxTxid }) => minTxid <= txid + 1 && maxTxid > txid)
        .toSorted((a, b) => b.maxTxid - a.maxTxid)
      const file = usable.find(({ key }) => !this.damage.has(key))
      if (!file && usable[0]) return this.damage.get(usable[0].key)!
      if (!file) {
        const later = candidates.filter(({ minTxid }) => minTxid > txid + 1)
        const end = later.reduce((least, it) => Math.min(least, it.minTxid - 1), sequence + 1)
        const name = { isSnapshot: !txid, minTxid: txid + 1, maxTxid: txid ? end : snapshotTxid }
        return this.layout.objects.missing(this.layout.ltx(entry, name))
      }
      files.push(file)
    }
    return files
  }

  /**
   * Runs `read` and records any damage that it finds. For an object that is known to be damaged, it
   * throws the recorded error instead.
   */
  async checked<Result>(key: string, read: () => Promise<Result>): Promise<Result> {
    const known = this.damage.get(key)
    if (known) throw known
    try {
      return await read()
    } catch (error) {
      throw isDamage(error) ? this.note(error) : error
    }
  }

  note(error: ArchiveError): ArchiveError {
    for (const key of error.objects) if (!this.damage.has(key)) this.damage.set(key, error)
    return error
  }
}
