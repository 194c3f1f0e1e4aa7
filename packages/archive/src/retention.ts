// Retention: deletes the objects that no state after a given time needs. Catalogs are deleted
// first, so that an interruption leaves only objects that no catalog refers to. The next run
// deletes those.

import type { Moment } from './api/results.ts'
import { readCatalog, type ArchiveCatalog } from './objects/catalog.ts'
import type { Layout } from './objects/object-layout.ts'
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

export async function pruneTimeline(
  layout: Layout,
  period: Period,
  isDryRun: boolean,
): Promise<{ readonly objects: number; readonly oldest: Moment | undefined }> {
  const { catalogs, idleMarks } = await layout.listAuthenticCatalogs()
  if (catalogs.length === 0) return { objects: 0, oldest: undefined }
  const floor = lastOlderThan(catalogs, idleMarks, period)
  // A catalog needs nothing older than its parent does. Two writers may have written two of one
  // generation, so all of the oldest generation are consulted.
  const generation = catalogs
    .slice(Math.max(floor, 0))
    .reduce((least, each) => Math.min(least, each.generation), Infinity)
  const kept = catalogs.filter((each) => each.generation >= generation)
  const oldest = kept[0]!
  let objects = 0
  const remove = async (keys: readonly string[]): Promise<void> => {
    for (let at = 0; at < keys.length && !isDryRun; at += KEYS_PER_CALL)
      await layout.store.delete(keys.slice(at, at + KEYS_PER_CALL))
    objects += keys.length
  }
  if (floor < 0) return { objects, oldest }
  const roots: ArchiveCatalog[] = []
  for (const name of kept)
    if (name.generation === generation) roots.push(await readCatalog(layout, name))
  // A store deletes the keys of one call in any order. Catalogs go one by one, from the oldest,
  // because a verification takes a gap between them for damage.
  for (const name of catalogs)
    if (name.generation < generation) await remove([layout.catalog(name)])
  await remove(obsoleteMarks(idleMarks, oldest, period).map((mark) => layout.idleMark(mark)))
  for await (const keys of obsoleteFiles(layout, roots)) await remove(keys)
  for await (const keys of obsoleteSegments(layout, roots)) await remove(keys)
  return { objects, oldest }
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

function obsoleteFiles(layout: Layout, roots: readonly ArchiveCatalog[]): AsyncIterable<string[]> {
  const snapshots = roots.map(
    ({ databases }) => new Map(databases.map(({ id, base }) => [id, base.snapshotTxid])),
  )
  return mapAhead(layout.listDatabases(), layout.store.concurrency, async (database) => {
    const needed = roots.map(({ lastDatabaseId }, i) => {
      const isNewer = database.id > lastDatabaseId
      return snapshots[i]!.get(database.id) ?? (isNewer ? 0 : Infinity)
    })
    const snapshotTxid = Math.min(...needed)
    if (snapshotTxid <= 1) return []
    const files = await layout.listLtx(database)
    return files
      .filter(({ maxTxid, isSnapshot }) => maxTxid < snapshotTxid + (isSnapshot ? 0 : 1))
      .map(({ key }) => key)
  })
}

async function* obsoleteSegments(
  layout: Layout,
  roots: readonly ArchiveCatalog[],
): AsyncGenerator<string[]> {
  const needed = Math.min(...roots.map(firstSegmentOf))
  let keys: string[] = []
  for await (const after of layout.listSegments(0)) {
    if (after >= needed) break
    keys.push(layout.segment(after))
    if (keys.length < KEYS_PER_CALL) continue
    yield keys
    keys = []
  }
  yield keys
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
