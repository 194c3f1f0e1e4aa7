// Builds, lists and parses the names of the objects of one timeline.

import { CLUSTER_FAMILY_BYTES } from '@quorumlite/wire'
import type { ArchivedState, Moment } from '../api/results.ts'
import type { LtxFile, LtxName } from '../ltx/ltx-file.ts'
import { isAuthentic, type ObjectStore } from '../stores/object-store.ts'
import { collect, mapAhead } from '../waiting.ts'
import { hex, numbersOf, TIME_MS_MAX } from './object-names.ts'
import { prefixOf, PACKS_PREFIX, type Pack } from './pack.ts'
import { TimelineObjects, type PackChoice } from './timeline-objects.ts'

export interface CatalogName extends Moment {
  /** One more than the generation of the catalog that its writer started from. */
  readonly generation: number
}

export interface CatalogListing {
  /** The catalogs, by ascending log index. */
  readonly catalogs: CatalogName[]
  /**
   * The idle marks, ascending. Each records that at its time the log had no entry after its index.
   */
  readonly idleMarks: Moment[]
}

interface Identified {
  readonly id: number
  readonly name: string
}

export const TIMELINE_ID: RegExp = /^[0-9a-f]{32}-[0-9a-f]{32}(-[1-9]\d{0,5})?$/
/** The prefix of the heartbeats of nodes, and of their claims: see lineage/heartbeat.ts. */
export const NODES_PREFIX = 'nodes/'
/** The objects here record that an operator knows of two histories: see histories.ts. */
export const ACCEPTED_PREFIX = 'accepted/'
/** Litestream's prefixes for increments and snapshots. */
const LEVELS = { directory: ['ltx/0/', 'ltx/9/'], s3: ['0000/', '0009/'] } as const
const HEX = '([0-9a-f]{16})'
const SEGMENT = new RegExp(`^${HEX}\\.seg$`)
const CATALOG = new RegExp(`^${HEX}-${HEX}-${HEX}\\.json\\.gz$`)
const IDLE_MARK = new RegExp(`^${HEX}-${HEX}\\.idle$`)
const LTX = new RegExp(`^(?:ltx/|000)([09])/${HEX}-${HEX}\\.ltx$`)

export class Layout {
  readonly store: ObjectStore
  /** Reads objects wherever they are. `store` finds only the loose ones. */
  readonly objects: TimelineObjects
  /** The timeline's prefix: `CLUSTER-TIMELINE`, or for a branch `CLUSTER-TIMELINE-N`. */
  readonly id: string
  readonly clusterId: string
  readonly timelineId: string
  /**
   * The number of the branch. It is 1 unless the cluster has diverged from an earlier history of
   * this timeline: see history-divergence.ts.
   */
  readonly branch: number
  /** The end of the cluster id, which a cluster shares with all that were restored from it. */
  readonly family: string
  readonly logPrefix: string
  readonly catalogPrefix: string

  constructor(store: ObjectStore, id: string) {
    this.store = store
    this.objects = new TimelineObjects(store)
    this.id = id
    this.clusterId = id.slice(0, 32)
    this.timelineId = id.slice(33, 65)
    this.branch = Number(id.slice(66) || 1)
    this.family = this.clusterId.slice(-2 * CLUSTER_FAMILY_BYTES)
    this.logPrefix = `${id}/log/1/`
    this.catalogPrefix = `${id}/catalog/1/`
  }

  /** Describes a state of this timeline in the form of the public API. */
  stateAt({ index, timeMs }: Moment): ArchivedState {
    const { id: timeline, clusterId, timelineId } = this
    return { timeline, clusterId, timelineId, index, timeMs }
  }

  segment(after: number): string {
    return `${this.logPrefix}${hex(after)}.seg`
  }

  catalog({ index, timeMs, generation }: CatalogName): string {
    return `${this.catalogPrefix}${hex(index)}-${hex(timeMs)}-${hex(generation)}.json.gz`
  }

  /** Returns a wildcard name for a catalog of which only the index is known, for error messages. */
  catalogPattern(index: number): string {
    return `${this.catalogPrefix}${hex(index)}-*.json.gz`
  }

  idleMark({ index, timeMs }: Moment): string {
    return `${this.catalogPrefix}${hex(index)}-${hex(timeMs)}.idle`
  }

  database({ id, name }: Identified): string {
    return `${this.id}/db/${name}~${id}`
  }

  ltx(database: Identified, { isSnapshot, minTxid, maxTxid }: LtxName): string {
    const level = LEVELS[this.store.kind][isSnapshot ? 1 : 0]
    return `${this.database(database)}/${level}${hex(minTxid)}-${hex(maxTxid)}.ltx`
  }

  /**
   * Lists the names of the loose segments from `from` on, which include all that the latest catalog
   * needs. A segment's name is the log index after which it begins.
   */
  async *listSegments(from: number): AsyncGenerator<number> {
    for await (const name of this.store.list(this.logPrefix, hex(from))) {
      const [after] = numbersOf(SEGMENT, name)
      if (after !== undefined) yield after
    }
  }

  /** Like `listSegments`, but also lists packed segments. Packs are read as they are reached. */
  async *listAllSegments(from: number): AsyncGenerator<number> {
    yield* this.listPackedSegments(from, await collect(this.listSegments(from)))
  }

  /** Lists the packed segments from `from` on, merged with the names in `loose`. */
  async *listPackedSegments(from: number, loose: number[] = []): AsyncGenerator<number> {
    let waiting = loose
    let next = from
    function* release(end: number): Generator<number> {
      for (const after of waiting) {
        if (after >= end) break
        if (after >= next) yield after
        next = Math.max(next, after + 1)
      }
    }
    for await (const { low, keys } of this.objects.scan(this.logPrefix, from, (it) => it[0])) {
      yield* release(low)
      const packed = keys.flatMap((key) => startOfSegment(key) ?? [])
      waiting = [...packed, ...waiting].filter((it) => it >= next).toSorted((a, b) => a - b)
    }
    yield* release(Infinity)
  }

  /**
   * Lists the catalogs for a writer, which continues from the last one. In an encrypted archive,
   * only the first and the last catalog are authenticated, because authenticating all would take
   * too long after a failover.
   */
  async listCatalogs(fromIndex = 0): Promise<CatalogListing> {
    const listing = await this.listUncheckedCatalogs(fromIndex)
    const { catalogs } = listing
    const isForged = async (name: CatalogName | undefined): Promise<boolean> =>
      name !== undefined && !(await isAuthentic(this.objects, this.catalog(name)))
    const [first] = catalogs
    while (await isForged(catalogs.at(-1))) catalogs.pop()
    while (await isForged(catalogs[0])) catalogs.shift()
    if (fromIndex === 0 && catalogs[0] !== first) await this.addOuterCatalogs(listing)
    return listing
  }

  /**
   * Lists the loose catalogs and idle marks for retention and packing, whose decisions depend on
   * every name. In an encrypted archive, all of them are authenticated.
   */
  async listAuthenticCatalogs(): Promise<CatalogListing> {
    const listing = parseCatalogNames(await collect(this.store.list(this.catalogPrefix)))
    if (!this.store.authenticate) return listing
    return {
      catalogs: await this.#onlyAuthentic(listing.catalogs, (name) => this.catalog(name)),
      idleMarks: await this.#onlyAuthentic(listing.idleMarks, (mark) => this.idleMark(mark)),
    }
  }

  /**
   * Lists the loose catalogs and idle marks for a reader, which must not overlook a damaged
   * catalog. The names are not authenticated, so any of them may be forged. The oldest and the
   * latest catalog are normally loose. Without `fromIndex`, they are also looked for in the packs.
   */
  async listUncheckedCatalogs(fromIndex = 0): Promise<CatalogListing> {
    const names = await collect(this.store.list(this.catalogPrefix, hex(fromIndex)))
    const listing = parseCatalogNames(names)
    if (fromIndex === 0 && names.includes(PACKS_PREFIX)) await this.addOuterCatalogs(listing)
    return listing
  }

  /**
   * Adds packed catalogs until `listing` has the oldest and the latest one. Call it again when the
   * oldest one has turned out to be missing: after retention, the next one is in a pack.
   */
  addOuterCatalogs(listing: CatalogListing): Promise<void> {
    const { catalogs } = listing
    const isOutside = ({ low, high }: Pack): boolean => {
      const [oldest, latest] = [catalogs[0], catalogs.at(-1)]
      return !oldest || !latest || low < oldest.index || high > latest.index
    }
    return this.addPackedCatalogs(listing, (unread) => unread.filter(isOutside))
  }

  /**
   * Adds the catalogs and idle marks of packs to `listing`, until `select` returns none. It reads
   * the middle one of the selected packs, which is a bisection if `select` depends on the listing.
   */
  async addPackedCatalogs(
    listing: CatalogListing,
    select: (unread: Pack[]) => Pack[] = (unread) => unread,
  ): Promise<void> {
    const choose: PackChoice = (unread) => {
      const wanted = select(unread)
      return wanted[wanted.length >> 1]
    }
    for await (const { keys } of this.objects.scan(this.catalogPrefix, 0, choose)) {
      const packed = parseCatalogNames(keys.map((key) => key.slice(this.catalogPrefix.length)))
      insertSorted(listing.catalogs, packed.catalogs)
      insertSorted(listing.idleMarks, packed.idleMarks)
    }
  }

  /** Whether the first round has ended, so that something can be restored. */
  async hasCatalog(): Promise<boolean> {
    for await (const name of this.store.list(this.catalogPrefix))
      if (CATALOG.test(name)) return true
    return false
  }

  async *listDatabases(): AsyncGenerator<Identified> {
    for await (const prefix of this.store.list(`${this.id}/db/`)) {
      const [, name, id] = /^(.+)~(\d+)\/$/.exec(prefix) ?? []
      if (name) yield { name, id: Number(id) }
    }
  }

  /**
   * Lists the loose LTX files of a database. It looks under the prefixes for both directories and S3,
   * since the archive may have been copied from the other kind of store.
   */
  async listLtx(database: Identified): Promise<LtxFile[]> {
    const root = `${this.database(database)}/`
    const keys: string[] = []
    for await (const top of this.store.list(root))
      for (const level of [...LEVELS.directory, ...LEVELS.s3])
        if (level.startsWith(top))
          for await (const name of this.store.list(root + level)) keys.push(root + level + name)
    return keys.flatMap((key) => ltxFileOf(key) ?? [])
  }

  /**
   * Lists the loose snapshots from this TXID on, and the increments that begin there or later. Unlike
   * `listLtx`, it does not pass the delete markers of earlier files in a versioned bucket.
   */
  async listLtxFrom(database: Identified, txid: number): Promise<LtxFile[]> {
    const [increments, snapshots] = LEVELS[this.store.kind]
    const list = async (level: string, after: string): Promise<LtxFile[]> => {
      const prefix = `${this.database(database)}/${level}`
      const names = await collect(this.store.list(prefix, after))
      return names.flatMap((name) => ltxFileOf(prefix + name) ?? [])
    }
    const first = await list(snapshots, `${hex(1)}-${hex(txid)}`)
    return [...(await list(increments, hex(txid))), ...first]
  }

  /** Lists the loose LTX files, and those of the packs that overlap this range of TXIDs. */
  async listAllLtx(
    database: Identified,
    from: number,
    through: number,
    loose?: readonly LtxFile[],
  ): Promise<LtxFile[]> {
    loose ??= await this.listLtx(database)
    const files = new Map(loose.map((file) => [file.key, file]))
    const choose: PackChoice = (unread) => unread.find(({ low }) => low <= through)
    for await (const { keys } of this.objects.scan(`${this.database(database)}/`, from, choose))
      for (const file of keys.map(ltxFileOf)) if (file) files.set(file.key, file)
    return [...files.values()]
  }

  async #onlyAuthentic<Name>(names: Name[], keyOf: (name: Name) => string): Promise<Name[]> {
    const check = (name: Name): Promise<boolean> => isAuthentic(this.objects, keyOf(name))
    const verdicts = await collect(mapAhead(names, this.store.concurrency, check))
    return names.filter((_, i) => verdicts[i])
  }
}

/**
 * Converts the key of an object to the one that it has in a directory store. Litestream expects
 * other prefixes there than in S3.
 */
export function keyInDirectory(key: string): string {
  return key.replace(/(?<=~\d+\/)000([09])\//, 'ltx/$1/')
}

/** The index after which the segment with this key begins. */
export function startOfSegment(key: string): number | undefined {
  return numbersOf(SEGMENT, key.slice(key.lastIndexOf('/') + 1))[0]
}

export function timelineIdOf(clusterId: Uint8Array, timelineId: Uint8Array): string {
  return `${Buffer.from(clusterId).toString('hex')}-${Buffer.from(timelineId).toString('hex')}`
}

export function ltxFileOf(key: string): LtxFile | undefined {
  const [level, minTxid, maxTxid] = numbersOf(LTX, key.slice(prefixOf(key).length))
  return minTxid && maxTxid ? { key, isSnapshot: level === 9, minTxid, maxTxid } : undefined
}

function parseCatalogNames(names: readonly string[]): CatalogListing {
  const listing: CatalogListing = { catalogs: [], idleMarks: [] }
  for (const name of names) {
    const pattern = name.endsWith('.idle') ? IDLE_MARK : CATALOG
    const [index, timeMs = 0, generation] = numbersOf(pattern, name)
    if (index === undefined || timeMs >= TIME_MS_MAX) continue
    if (generation === undefined) listing.idleMarks.push({ index, timeMs })
    else listing.catalogs.push({ index, timeMs, generation })
  }
  return listing
}

/** Merges `added` into `names` in listing order, without duplicates. */
function insertSorted<Name extends Moment & { readonly generation?: number }>(
  names: Name[],
  added: readonly Name[],
): void {
  const compare = (a: Name, b: Name): number =>
    a.index - b.index || a.timeMs - b.timeMs || (a.generation ?? 0) - (b.generation ?? 0)
  const all = [...names, ...added].toSorted(compare)
  names.length = 0
  for (const name of all) {
    const last = names.at(-1)
    if (!last || compare(last, name) < 0) names.push(name)
  }
}
