// Retention: deletes the objects that no state after a given time needs. Catalogs are deleted
// first, so that an interruption leaves only objects that no catalog refers to. The next run
// deletes those. The same objects are deleted whether they are loose or in packs.

import { unlessDamaged } from './api/archive-error.ts'
import type { Moment } from './api/results.ts'
import { readCatalog, type ArchiveCatalog } from './objects/catalog.ts'
import { Layout, ltxFileOf, type CatalogName } from './objects/object-layout.ts'
import { positionOf } from './objects/pack.ts'
import { prunePacks, type Expiry } from './objects/pack-writer.ts'
import { readBytes } from './stores/object-store.ts'
import { collect, mapAhead } from './waiting.ts'

export interface Period {
  readonly nowMs: number
  readonly keepMs: number
  /**
   * An interval without a catalog or an idle mark that is longer than this, and than `keepMs`, is
   * taken for the jump of a wrong clock. It does not count towards the age of a state.
   */
  readonly jumpMsMin: number
}

/** The value of `jumpMsMin` when no archiver runs, since manual backups may be months apart. */
export const MANUAL_JUMP_MS_MIN: number = 365 * 86_400_000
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

export async function pruneTimeline(
  { store, id }: Layout,
  period: Period,
  isDryRun: boolean,
): Promise<{ readonly objects: number; readonly oldest: Moment | undefined }> {
  // A layout of its own keeps the tables of all packs out of the memory of a running archiver.
  const layout = new Layout(store, id)
  const listing = await layout.listAuthenticCatalogs()
  const { catalogs, idleMarks } = listing
  const loose = new Set(catalogs.map((name) => layout.catalog(name)))
  for (const mark of idleMarks) loose.add(layout.idleMark(mark))
  await layout.addPackedCatalogs(listing)
  const floor = lastOlderThan(catalogs, idleMarks, period)
  if (floor < 0) return { objects: 0, oldest: catalogs[0] }
  const needs = await readNeeds(layout, catalogs.slice(floor), catalogs)
  const oldest = catalogs.find(({ generation }) => generation >= needs.generation)!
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
    folder: layout.catalogFolder,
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
      const folder = `${layout.database(database)}/`
      await removePacked({ folder, before: txid, through: txid, hasExpired })
      await remove((await layout.listLtx(database)).map(({ key }) => key).filter(hasExpired))
    }),
  )
  await removePacked({
    folder: layout.logFolder,
    before: needs.segment,
    through: needs.segment,
    hasExpired: (key) => positionOf(key) < needs.segment,
  })
  for await (const keys of segmentsBefore(layout, needs.segment, KEYS_PER_CALL)) await remove(keys)
  if (!isDryRun && !loose.has(layout.catalog(oldest))) await unpack(layout, layout.catalog(oldest))
  return { objects, oldest }
}

/** Reads what the catalogs of `later` need. `all` are all listed catalogs, including those. */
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
  const snapshots = roots.map(
    ({ databases }) => new Map(databases.map(({ id, base }) => [id, base.snapshotTxid])),
  )
  const snapshotTxidOf = (id: number): number =>
    Math.min(
      ...roots.map((root, i) => snapshots[i]!.get(id) ?? (id > root.lastDatabaseId ? 0 : Infinity)),
    )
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
): AsyncGenerator<string[]> {
  let keys: string[] = []
  for await (const after of layout.listSegments(0)) {
    if (after >= end) break
    if (keys.length === count) {
      yield keys
      keys = []
    }
    keys.push(layout.segment(after))
  }
  yield keys
}

/**
 * Stores a loose copy of the oldest catalog. A listing then shows where the archive begins, also to
 * release 0.4, which knows no packs, and would leave the earlier ranges out of its catalogs.
 */
async function unpack({ store, objects }: Layout, key: string): Promise<void> {
  const bytes = await readBytes(objects, key).catch(unlessDamaged)
  if (bytes) await store.create(key, bytes, { replace: true })
}

/**
 * Returns the array index of the last catalog that is at least `keepMs` old, or -1. An idle cluster
 * gets no new catalogs, so only its idle marks show that the time has really passed.
 */
function lastOlderThan(
  catalogs: readonly Moment[],
  idleMarks: readonly Moment[],
  { nowMs, keepMs, jumpMsMin }: Period,
): number {
  let [ageMs, laterMs] = [0, nowMs]
  const goBackTo = (timeMs: number): void => {
    if (Math.abs(laterMs - timeMs) <= Math.max(keepMs, jumpMsMin)) ageMs += laterMs - timeMs
    laterMs = timeMs
  }
  const marks = [...idleMarks]
  return catalogs.findLastIndex(({ index, timeMs }) => {
    while (marks.length > 0 && marks.at(-1)!.index >= index) goBackTo(marks.pop()!.timeMs)
    goBackTo(timeMs)
    return ageMs >= keepMs
  })
}

/**
 * Returns the idle marks that can be deleted. A restore needs only the last mark of each index.
 * `lastOlderThan` needs enough of the others that no interval between them looks like the jump of a
 * clock.
 */
function obsoleteMarks(marks: readonly Moment[], oldest: Moment, { keepMs }: Period): Moment[] {
  let keptMs = -Infinity
  return marks.filter(({ index, timeMs }, i) => {
    const next = marks[i + 1]
    if (index < oldest.index) return true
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

/** Deletes all objects of a timeline. Its catalogs go last, so that the next run finds what is left. */
export async function deleteTimeline({ store, id }: Layout): Promise<void> {
  const deleteFolder = async (folder: string): Promise<void> => {
    const names = await collect(store.list(folder))
    const folders = names.filter((name) => name.endsWith('/'))
    for (const name of folders.toSorted(
      (a, b) => Number(a === 'catalog/') - Number(b === 'catalog/'),
    ))
      await deleteFolder(folder + name)
    const keys = names.filter((name) => !name.endsWith('/')).map((name) => folder + name)
    for (let at = 0; at < keys.length; at += KEYS_PER_CALL)
      await store.delete(keys.slice(at, at + KEYS_PER_CALL))
  }
  await deleteFolder(`${id}/`)
}
