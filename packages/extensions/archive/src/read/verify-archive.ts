import type { Clock } from '@quorumlite/runtime'
import { ArchiveError, damaged, unlessDamaged } from '../api/archive-error.ts'
import type { VerifyOptions } from '../api/options.ts'
import type { VerifyResult } from '../api/results.ts'
import { EncryptedStore } from '../encryption/encrypted-store.ts'
import { decodeLtx } from '../ltx/ltx-decoder.ts'
import type { CatalogEntry } from '../objects/catalog.ts'
import { readWholeSegment, type Segment } from '../objects/segment.ts'
import { firstSegmentOf } from '../retention.ts'
import type { ObjectStore } from '../stores/object-store.ts'
import { Lineage } from '../lineage/lineage.ts'
import type { LtxFile } from '../ltx/ltx-file.ts'
import { mapAhead } from '../waiting.ts'
import { readCluster, selectAll } from './read-cluster.ts'
import { Restorer, withNearest } from './restorer.ts'
import { TimelineReader } from './timeline-reader.ts'
import { requireTimelines } from './select-timeline.ts'

type Options = VerifyOptions & { readonly clock: Clock; readonly signal: AbortSignal }
type Totals = { -readonly [Name in Exclude<keyof VerifyResult, 'keys' | 'warnings'>]: number }

const PROBLEMS_SHOWN_MAX = 10

export async function verifyArchive(store: ObjectStore, options: Options): Promise<VerifyResult> {
  const readers = await requireTimelines(store, options.timeline)
  if (!options.timeline) await checkCatalogsExist(store)
  const totals = { timelines: readers.length, objects: 0, bytes: 0, databases: 0 }
  const failed: TimelineReader[] = []
  for (let reader of readers) {
    await new Verification(reader, totals, options).run()
    // Objects may look missing because retention, which runs every few hours, has deleted them
    // meanwhile. In that case the timeline is verified again.
    const again = reader.damage.size > 0 && (await TimelineReader.open(reader.layout))
    if (again && again.catalogs[0] && again.catalogs[0].generation > reader.catalogs[0]!.generation)
      await new Verification((reader = again), totals, options).run()
    if (reader.damage.size > 0) failed.push(reader)
  }
  const keys = store instanceof EncryptedStore ? [...store.usedKeyIds].toSorted() : []
  if (failed.length === 0) return { ...totals, keys }
  const damage = failed.flatMap((reader) => [...reader.damage])
  const shown = damage.slice(0, PROBLEMS_SHOWN_MAX).map(([, { message }]) => message)
  if (damage.length > shown.length) shown.push(`and ${damage.length - shown.length} more`)
  const error = new ArchiveError('ARCHIVE_DAMAGED', shown.join('; '), {
    objects: damage.map(([key]) => key),
  })
  const restorer = new Restorer(failed.at(-1)!, {})
  const latest = await restorer
    .run(selectAll, async (state) => {
      for (const id of state.databases.keys()) await state.plan(id)
      return { before: state.moment }
    })
    .catch((cause: unknown) =>
      cause instanceof ArchiveError ? cause.nearest : Promise.reject(cause),
    )
  throw withNearest(error, latest)
}

/**
 * Checks that every timeline has a catalog. One without a catalog gets no reader, so the
 * verification would skip it silently.
 */
async function checkCatalogsExist(store: ObjectStore): Promise<void> {
  const lineage = await Lineage.read(store)
  for (const { layout, state } of lineage.all) {
    // An interrupted first round has lost nothing, and restores take the history before it.
    if (state === 'expired' || (state === 'unfinished' && lineage.hasEnded(layout))) continue
    if (await layout.hasCatalog()) continue
    const message = `timeline ${layout.id} cannot be restored: its catalogs are missing, or its initial backup has not finished`
    throw new ArchiveError('ARCHIVE_DAMAGED', message, {
      objects: [`${layout.id}/catalog/`],
      hint: "If the timeline's cluster is still running, wait for the archiver to write its next catalog. Otherwise, recover the missing catalogs or delete the timeline's directory. To verify a different timeline, use the 'timeline' option (--timeline).",
    })
  }
}

/** Reads all objects of one timeline, and records the damaged ones in its reader. */
class Verification {
  readonly #reader: TimelineReader
  readonly #totals: Totals
  readonly #options: Options
  /** By database id and snapshot TXID, the latest catalog entry that builds on this snapshot. */
  readonly #chains = new Map<number, Map<number, CatalogEntry>>()
  #firstSegment = Infinity
  #fileBytes = 0

  constructor(reader: TimelineReader, totals: Totals, options: Options) {
    this.#reader = reader
    this.#totals = totals
    this.#options = options
  }

  async run(): Promise<void> {
    await this.#reader.loadShutdownIndex()
    await this.#reader.listAll()
    await this.#readCatalogs()
    await this.#reader.checkMarks()
    await this.#readFiles()
    await this.#readSegments()
    await this.#noting(this.#restoreLatest())
    for (const error of this.#reader.layout.objects.damagedPacks.values()) this.#reader.note(error)
  }

  async #readCatalogs(): Promise<void> {
    const reader = this.#reader
    const { layout, catalogs } = reader
    const keys = new Set(catalogs.map((name) => layout.catalog(name)))
    const read = mapAhead(catalogs, layout.store.concurrency, (it) =>
      this.#noting(reader.catalog(it)),
    )
    for await (const catalog of read) {
      this.#count(0)
      if (!catalog) continue
      this.#firstSegment = Math.min(this.#firstSegment, firstSegmentOf(catalog))
      for (const entry of catalog.databases) {
        const chains = this.#chains.get(entry.id) ?? new Map<number, CatalogEntry>()
        const known = chains.get(entry.base.snapshotTxid)
        if (known && known.base.sequence >= entry.base.sequence) continue
        // The holes are not needed here, and those of all catalogs could fill the memory.
        const base = { ...entry.base, holes: [] }
        this.#chains.set(entry.id, chains.set(base.snapshotTxid, { ...entry, base }))
      }
      // Retention deletes only the oldest catalogs. Any other missing catalog is found because its
      // successor names it as its parent.
      if (catalog.parent && catalog.generation > catalogs[0]!.generation) {
        const key = layout.catalog(catalog.parent)
        const isKept = catalog.parent.index >= catalogs[0]!.index
        if (isKept && !keys.has(key)) reader.note(damaged(key, 'is missing'))
      }
    }
    for (const chains of this.#chains.values())
      for (const { base } of chains.values())
        this.#fileBytes += base.snapshotBytes + base.incrementBytes
    this.#fileBytes += this.#totals.bytes
  }

  async #readFiles(): Promise<void> {
    const reader = this.#reader
    const { layout } = reader
    for (const [id, chains] of this.#chains) {
      const entries = [...chains.values()]
      const first = Math.min(...chains.keys())
      const listed = await layout.listAllLtx(entries[0]!, first, Infinity)
      for (const entry of entries) await this.#noting(reader.files(entry, listed))
      const files = listed.filter(
        ({ maxTxid, isSnapshot }) => maxTxid >= first + (isSnapshot ? 0 : 1),
      )
      const read = (file: LtxFile): Promise<unknown> =>
        this.#noting(reader.checked(file.key, () => this.#readFile(file, id)))
      for await (const _ of mapAhead(files, layout.store.concurrency, read)) this.#count(0)
    }
  }

  async #readFile(file: LtxFile, databaseId: number): Promise<void> {
    const chunks = this.#counted(this.#reader.layout.objects.read(file.key))
    for await (const _ of decodeLtx(file, databaseId, chunks)) {
      // Reading a file to its end verifies it.
    }
  }

  async *#counted(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      this.#count(chunk.length, 0)
      yield chunk
    }
  }

  async #readSegments(): Promise<void> {
    const reader = this.#reader
    const { layout } = reader
    if (this.#firstSegment === Infinity) return
    const read = async (after: number): Promise<[number, Segment | undefined]> => {
      const key = layout.segment(after)
      return [after, await this.#noting(reader.checked(key, () => this.#readSegment(key)))]
    }
    const names = layout.listAllSegments(this.#firstSegment)
    let next: number | undefined = this.#firstSegment
    for await (const [after, segment] of mapAhead(names, layout.store.concurrency, read)) {
      if (next !== undefined && after < next) continue
      if (next !== undefined && after > next)
        reader.note(damaged(layout.segment(next), 'is missing'))
      next = segment?.through.index
    }
    if (next !== undefined && next < reader.knownIndex)
      reader.note(damaged(layout.segment(next), 'is missing'))
  }

  async #readSegment(key: string): Promise<Segment> {
    const { segment, bytes } = await readWholeSegment(this.#reader.layout.objects, key)
    this.#count(bytes)
    return segment
  }

  async #restoreLatest(): Promise<void> {
    await using cluster = await readCluster(this.#reader, {}, this.#options)
    for (const { id } of cluster.databases) {
      // `readPages` verifies the whole database before it yields the first pages.
      for await (const _ of cluster.readPages(id)) break
      this.#totals.databases++
    }
  }

  #count(bytes: number, objects = 1): void {
    const totals = this.#totals
    totals.objects += objects
    totals.bytes += bytes
    const bytesTotal = Math.max(totals.bytes, this.#fileBytes)
    this.#options.onProgress?.({ phase: 'verifying', bytes: totals.bytes, bytesTotal })
  }

  /** Turns a damage error into undefined. The reader has recorded the damage already. */
  #noting<Result>(work: Promise<Result>): Promise<Result | undefined> {
    return work.catch(unlessDamaged)
  }
}
