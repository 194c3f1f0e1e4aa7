// Packing moves the objects that no recent catalog needs into packs. It chooses them as retention
// does with a `keepMs` of ten minutes, so the loose objects remain a complete archive of the recent
// states. Writers list only those, and their work does not grow with the age of the archive.

import { unlessDamaged } from './api/archive-error.ts'
import { Layout } from './objects/object-layout.ts'
import { packObjects } from './objects/pack-writer.ts'
import { isBeforeSnapshot, readNeeds, segmentsBefore } from './retention.ts'
import { readBytes } from './stores/object-store.ts'

export interface PackingLimits {
  /** The states of this period before the newest catalog or idle mark stay loose. */
  readonly looseMs: number
  /** Segments are packed when this many wait, and so are catalogs with their idle marks. */
  readonly objectsMin: number
  /** The LTX files of a database are packed when this many wait. */
  readonly filesMin: number
}

/**
 * With a commit in each second, these limits give a pack of segments every ten minutes, and one of
 * catalogs and one for each busy database about every four hours.
 */
export const PACKING: PackingLimits = { looseMs: 600_000, objectsMin: 500, filesMin: 64 }
/** The millions of segments of an archive that was never packed are taken in parts of this size. */
const SEGMENTS_PER_CALL = 1 << 16
/**
 * Empty objects that sort first in their prefixes. To list `log/` among the names of a timeline, S3
 * searches it for a current object, and would otherwise pass the delete markers of all segments.
 */
const ANCHORS = ['db/0-anchor', 'log/0-anchor']

export async function packTimeline(
  { store, id }: Layout,
  { looseMs, objectsMin, filesMin }: PackingLimits = PACKING,
): Promise<void> {
  const layout = new Layout(store, id)
  const { catalogs, idleMarks } = await layout.listAuthenticCatalogs()
  const endMs = Math.max(catalogs.at(-1)?.timeMs ?? 0, idleMarks.at(-1)?.timeMs ?? 0) - looseMs
  const floor = catalogs.findLastIndex(({ timeMs }) => timeMs <= endMs)
  if (floor < 0) return
  const needs = await readNeeds(layout, catalogs.slice(floor), catalogs)
  // Earlier runs have finished with the segments before the last pack. In a versioned bucket, a
  // listing of those would pass a delete marker for each.
  const packs = store.kind === 's3' ? await layout.objects.listPacks(layout.logPrefix) : []
  const from = packs.findLast(({ low }) => low < needs.segment)?.low
  for await (const keys of segmentsBefore(layout, needs.segment, SEGMENTS_PER_CALL, from)) {
    // The last segment stays loose, so that a writer finds the end of the chain without a catalog.
    if (keys.length < SEGMENTS_PER_CALL) keys.pop()
    if (keys.length < objectsMin) continue
    await packObjects(layout, keys)
    if (store.kind === 's3') await writeAnchors(layout)
  }
  // The oldest catalog and the last idle mark stay loose, so that a listing shows both ends.
  const names = [
    ...catalogs
      .slice(1)
      .filter(({ generation }) => generation < needs.generation)
      .map((name) => layout.catalog(name)),
    ...idleMarks
      .slice(0, -1)
      .filter(({ timeMs }) => timeMs <= endMs)
      .map((mark) => layout.idleMark(mark)),
  ]
  if (names.length < objectsMin) return
  // The databases are packed only with the catalogs, because each needs listings of its own.
  // They come first, so that the next run continues with them after an interruption.
  for await (const database of layout.listDatabases()) {
    const txid = needs.snapshotTxidOf(database.id)
    if (txid < filesMin) continue
    const files = (await layout.listLtx(database)).filter(({ key }) => isBeforeSnapshot(key, txid))
    const keys = files.toSorted((a, b) => a.maxTxid - b.maxTxid).map(({ key }) => key)
    if (keys.length >= filesMin) await packObjects(layout, keys)
  }
  await packObjects(layout, names.toSorted())
}

async function writeAnchors({ store, id }: Layout): Promise<void> {
  for (const key of ANCHORS.map((name) => `${id}/${name}`))
    if (!(await readBytes(store, key).catch(unlessDamaged)))
      await store.create(key, new Uint8Array(0), { replace: true })
}
