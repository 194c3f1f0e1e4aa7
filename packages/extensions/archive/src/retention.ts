// Retention: deletes the objects that no state after a given time needs. Catalogs are deleted
// first, so that an interruption leaves only objects that no catalog refers to. The next run
// deletes those. The same objects are deleted whether they are loose or in packs. A history
// counts as one with those that it follows, so `keepMs` holds across restores.

import assert from 'node:assert'
import { unlessDamaged } from './api/archive-error.ts'
import type { ArchivedState, Moment, PruneResult } from './api/results.ts'
import { listBelow } from './encryption/stored-headers.ts'
import { readCatalog, type ArchiveCatalog } from './objects/catalog.ts'
import {
  Layout,
  ltxFileOf,
  type CatalogListing,
  type CatalogName,
} from './objects/object-layout.ts'
import { positionOf } from './objects/pack.ts'
import { prunePacks, type Expiry } from './objects/pack-writer.ts'
import { type Age, measureAge, type Period } from './retention-period.ts'
import { readBytes } from './stores/object-store.ts'
import { deleteHeartbeats } from './lineage/heartbeat.ts'
import { type History, readHistory, writeLink, writeMark } from './lineage/history-marks.ts'
import type { Lineage } from './lineage/lineage.ts'
import { collect, mapAhead } from './waiting.ts'

interface PruneOptions {
  /** If given, the histories that the timeline follows are pruned with it, and finally deleted. */
  readonly lineage?: Lineage | undefined
  readonly isDryRun?: boolean
}

type MarkPeriod = Pick<Period & Age, 'keepMs' | 'confirmedMs'>

/** All catalogs and idle marks of a history. `loose` has the keys of those that are in no pack. */
interface Listed extends CatalogListing {
  readonly layout: Layout
  readonly loose: ReadonlySet<string>
}

const KEYS_PER_CALL = 1_000

/** What a catalog and all later ones need. */
export interface Needs {
  /** The lowest generation of these catalogs. */
  readonly generation: number
  /** The name of the first segment. */
  readonly segment: number
  /** Returns the TXID of the first snapshot of a database, or Infinity if it was dropped. */
  readonly snapshotTxidOf: (databaseId: number) => number
}

/** Prunes a timeline. The last entry of `oldest` in the result is that of `layout`. */
export async function pruneTimeline(
  layout: Layout,
  period: Period,
  { lineage, isDryRun = false }: PruneOptions = {},
): Promise<PruneResult & Pick<Age, 'confirmedMs'>> {
  const ancestors = lineage?.ancestorsOf([layout], ['follows']) ?? []
  const layouts = [...ancestors.map((it) => it.layout), layout]
  const line = await collect(mapAhead(layouts, layout.store.concurrency, listAll))
  const { expiredCatalogs, confirmedMs } = measureAge(line, period)
  // The last expired catalog stays, since the oldest state that has to be kept builds on it.
  let floor = expiredCatalogs - 1
  let expiredHistories = 0
  for (const { catalogs } of line) {
    if (floor < catalogs.length) break
    floor -= catalogs.length
    expiredHistories++
  }
  const expired = ancestors.slice(0, expiredHistories)
  let objects = lineage ? await deleteAncestors(layout, expired, lineage, isDryRun) : 0
  const oldest: ArchivedState[] = []
  for (const [i, listed] of line.slice(expiredHistories).entries()) {
    const pruned =
      i === 0 && floor >= 0
        ? await pruneBefore(listed, floor, { keepMs: period.keepMs, confirmedMs }, isDryRun)
        : { objects: 0, oldest: listed.catalogs[0] }
    objects += pruned.objects
    if (pruned.oldest) oldest.push(listed.layout.stateAt(pruned.oldest))
  }
  return { objects, oldest, confirmedMs }
}

async function listAll({ store, id }: Layout): Promise<Listed> {
  // A layout of its own keeps the tables of all packs out of the memory of a running archiver.
  const layout = new Layout(store, id)
  const listing = await layout.listAuthenticCatalogs()
  const loose = new Set(listing.catalogs.map((name) => layout.catalog(name)))
  for (const mark of listing.idleMarks) loose.add(layout.idleMark(mark))
  await layout.addPackedCatalogs(listing)
  return { ...listing, layout, loose }
}

/** Deletes `ancestors`, and finishes any interrupted deletions. Resolves with the object count. */
async function deleteAncestors(
  own: Layout,
  ancestors: readonly History[],
  lineage: Lineage,
  isDryRun: boolean,
): Promise<number> {
  const interrupted = lineage.all.filter((it) => it.state === 'expired' && it.layout.id !== own.id)
  const expired = new Set([...interrupted, ...ancestors])
  if (expired.size === 0) return 0
  if (!isDryRun) {
    // A history that one of them has replaced is kept, and must not become the latest one again.
    for (const link of ancestors.flatMap(({ layout }) => lineage.linksOf(layout)))
      if (link.kind === 'replaces') await writeLink(own, link)
    const gone = new Set([...expired].map(({ layout }) => layout.clusterId))
    for (const { layout } of lineage.open) gone.delete(layout.clusterId)
    await deleteHeartbeats(own.store, ({ clusterId }) => gone.has(clusterId))
  }
  let objects = 0
  for (const history of expired) {
    const hasResumed = (await readHistory(history.layout)).resumptions > history.resumptions
    if (!hasResumed) objects += await deleteHistory(history, isDryRun)
  }
  return objects
}

/** Deletes the objects that are not needed by `catalogs[floor]` or any later catalog. */
async function pruneBefore(
  { layout, catalogs, idleMarks, loose }: Listed,
  floor: number,
  period: MarkPeriod,
  isDryRun: boolean,
): Promise<{ readonly objects: number; readonly oldest: Moment }> {
  const { store } = layout
  const needs = await readNeeds(layout, catalogs.slice(floor), catalogs)
  const oldest = catalogs.find(({ generation }) => generation >= needs.generation)
  assert(oldest, 'retention keeps at least one catalog')
  let objects = 0
  const remove = async (keys: readonly string[]): Promise<void> => {
    for (let at = 0; at < keys.length && !isDryRun; at += KEYS_PER_CALL)
      await store.delete(keys.slice(at, at + KEYS_PER_CALL))
    objects += keys.length
  }
  const removePacked = async (expiry: Expiry): Promise<void> => {
    const count = await prunePacks(layout, expiry, isDryRun)
    objects += count
  }
  const names = catalogs
    .filter(({ generation }) => generation < needs.generation)
    .map((name) => layout.catalog(name))
  const marks = obsoleteMarks(idleMarks, oldest, period).map((mark) => layout.idleMark(mark))
  const expired = new Set([...names, ...marks])
  // A store deletes the keys of one call in any order. Catalogs go one by one, from the oldest,
  // because a verification takes a gap between them for damage. The oldest is loose, the next ones
  // are packed, and the latest are loose again.
  await remove(names.slice(0, 1).filter((key) => loose.has(key)))
  await removePacked({
    prefix: layout.catalogPrefix,
    before: oldest.index,
    through: Infinity,
    hasExpired: (key) => expired.has(key),
  })
  for (const key of names.slice(1)) if (loose.has(key)) await remove([key])
  await remove(marks.filter((key) => loose.has(key)))
  await collect(
    mapAhead(layout.listDatabases(), store.concurrency, async (database) => {
      const txid = needs.snapshotTxidOf(database.id)
      if (txid <= 1) return
      const hasExpired = (key: string): boolean => isBeforeSnapshot(key, txid)
      const prefix = `${layout.database(database)}/`
      await removePacked({ prefix, before: txid, through: txid, hasExpired })
      await remove((await layout.listLtx(database)).map(({ key }) => key).filter(hasExpired))
    }),
  )
  await removePacked({
    prefix: layout.logPrefix,
    before: needs.segment,
    through: needs.segment,
    hasExpired: (key) => positionOf(key) < needs.segment,
  })
  for await (const keys of segmentsBefore(layout, needs.segment, KEYS_PER_CALL)) await remove(keys)
  if (!isDryRun && !loose.has(layout.catalog(oldest))) await unpack(layout, layout.catalog(oldest))
  return { objects, oldest }
}

/**
 * Determines which objects the `later` catalogs depend on. `all` is the full listing, including
 * `later`.
 */
export async function readNeeds(
  layout: Layout,
  later: readonly CatalogName[],
  all: readonly CatalogName[],
): Promise<Needs> {
  // A catalog needs nothing older than its parent does. Two writers may have written two of one
  // generation, so all of the oldest generation are consulted.
  const generation = later.reduce((least, each) => Math.min(least, each.generation), Infinity)
  const roots: ArchiveCatalog[] = []
  for (const name of all)
    if (name.generation === generation) roots.push(await readCatalog(layout, name))
  // A draft is restored from the files that its target had before the draft began.
  const parents = all.filter((name) => name.generation === generation - 1)
  if (
    parents.length > 0 &&
    roots.some(({ databases }) => databases.some((it) => it.base.openDraft))
  )
    return readNeeds(layout, parents, all)
  const lookups = roots.map(({ databases, lastDatabaseId }) => {
    const txids = new Map(databases.map(({ id, base }) => [id, base.snapshotTxid]))
    return (id: number): number => txids.get(id) ?? (id > lastDatabaseId ? 0 : Infinity)
  })
  const snapshotTxidOf = (id: number): number => Math.min(...lookups.map((lookUp) => lookUp(id)))
  return { generation, segment: Math.min(...roots.map(firstSegmentOf)), snapshotTxidOf }
}

/** Whether the snapshot with this TXID makes an LTX file needless. */
export function isBeforeSnapshot(key: string, snapshotTxid: number): boolean {
  const file = ltxFileOf(key)
  return !!file && file.maxTxid < snapshotTxid + (file.isSnapshot ? 0 : 1)
}

/** Yields the keys of the loose segments before the one named `end`, at most `count` at a time. */
export async function* segmentsBefore(
  layout: Layout,
  end: number,
  count: number,
  from = 0,
): AsyncGenerator<string[]> {
  let keys: string[] = []
  for await (const after of layout.listSegments(from)) {
    if (after >= end) break
    if (keys.length === count) {
      yield keys
      keys = []
    }
    keys.push(layout.segment(after))
  }
  yield keys
}

/** Stores a loose copy of the oldest catalog, so that a writer finds it without reading a pack. */
async function unpack({ store, objects }: Layout, key: string): Promise<void> {
  const bytes = await readBytes(objects, key).catch(unlessDamaged)
  if (bytes) await store.create(key, bytes, { replace: true })
}

/**
 * Returns the idle marks that can be deleted. A restore needs only the last mark of each index.
 * `measureAge` needs the recent ones, and enough of the others that no interval between them looks
 * like the jump of a clock.
 */
function obsoleteMarks(
  marks: readonly Moment[],
  oldest: Moment,
  { keepMs, confirmedMs }: MarkPeriod,
): Moment[] {
  let keptMs = -Infinity
  return marks.filter(({ index, timeMs }, i) => {
    const next = marks[i + 1]
    if (index < oldest.index) return true
    if (timeMs >= confirmedMs) return false
    // At the oldest index, only the last mark is needed, because no earlier catalog is left whose
    // age would matter.
    if (index === next?.index && (index === oldest.index || next.timeMs - keptMs <= keepMs / 2))
      return true
    keptMs = timeMs
    return false
  })
}

/** The name of the first segment that a restore from this catalog may read. */
export function firstSegmentOf({ segment, databases }: ArchiveCatalog): number {
  return databases.reduce((first, { base }) => Math.min(first, base.segment), segment)
}

/**
 * Deletes all objects of a history, and resolves with their number. A mark is written first and
 * deleted last, so that readers ignore what an interruption leaves, and the next run deletes it.
 */
export async function deleteHistory(history: History, isDryRun = false): Promise<number> {
  const { layout, resumptions } = history
  const { store, id } = layout
  const mark = `expired-${resumptions}` as const
  const keys = (await collect(listBelow(store, `${id}/`))).filter((key) => key !== `${id}/${mark}`)
  if (isDryRun) return keys.length
  // Credentials that cannot delete fail here, before the history is hidden from readers.
  await store.delete([`${id}/${mark}.check`])
  await writeMark(layout, mark)
  for (let at = 0; at < keys.length; at += KEYS_PER_CALL)
    await store.delete(keys.slice(at, at + KEYS_PER_CALL))
  await store.delete([`${id}/${mark}`])
  return keys.length
}
