// A fleet's URL contains the home cluster's archive, plus one archive per additional cluster under
// `clusters/`. Each is a complete archive with its own timelines.

import { AbortScope } from '@quorumlite/runtime'
import { archiveUrlOf, CLUSTERS_PREFIX, HOME_CLUSTER, QuorumliteError } from '@quorumlite/wire'
import { ArchiveError } from './api/archive-error.ts'
import type { CheckOptions, RestoreFileOptions, StoreOptions } from './api/options.ts'
import type { ArchivedDatabase } from './api/results.ts'
import { checkKeys, checkNewestKeys, claimArchive } from './encryption/check-keys.ts'
import { acceptFleetLineage, hasFleetLineage } from './objects/histories.ts'
import { describeTimeline, locate, openTimelines } from './read/select-timeline.ts'
import { deleteHistory, pruneTimeline } from './retention.ts'
import { manualPeriod, type Period } from './retention-period.ts'
import type { ObjectStore } from './stores/object-store.ts'
import { openStore } from './open-store.ts'
import { readHistory } from './lineage/history-marks.ts'
import { Lineage } from './lineage/lineage.ts'
import type { ClusterStore, Origin } from './stores/cluster-store.ts'

export type ClusterStores = readonly [home: ClusterStore, ...others: ClusterStore[]]

/**
 * Opens the store at the URL and, for a fleet, the other clusters' stores. Their requests outlast a
 * short outage, because a failure would end the restore or other operation that they are for.
 */
export async function openStores(
  url: string,
  options: StoreOptions,
  signal: AbortSignal,
): Promise<ClusterStores> {
  const patient = { ...options, isPatient: true }
  const home = openStore(url, patient, signal)
  const others: ClusterStore[] = []
  for await (const prefix of home.list(CLUSTERS_PREFIX)) {
    if (!/^[a-z\d][a-z\d-]*\/$/i.test(prefix) || prefix === `${HOME_CLUSTER}/`) continue
    const cluster = prefix.slice(0, -1)
    const store = openStore(archiveUrlOf(url, cluster), patient, signal)
    if (await checkKeys(store)) others.push({ store, cluster })
  }
  return [{ store: home, ...(others.length > 0 && { cluster: HOME_CLUSTER }) }, ...others]
}

/**
 * Returns the stores that contain this timeline. If none does, returns the first store, so that
 * reading it produces a suitable error.
 */
export async function withTimeline(
  stores: ClusterStores,
  timeline: string | undefined,
): Promise<ObjectStore[]> {
  if (!timeline || stores.length === 1) return stores.map(({ store }) => store)
  const found: ObjectStore[] = []
  for (const { store } of stores)
    if ((await openTimelines(store, timeline)).length > 0) found.push(store)
  return found.length > 0 ? found : [stores[0].store]
}

/**
 * Prepares the prefix of a cluster below the URL of its fleet. The prefix may have the histories of
 * several clusters that have had this name, one after the other.
 *
 * @throws QuorumliteError ARCHIVE_NOT_SHARED if the home has no archive at `url`;
 * ARCHIVE_WRONG_KEYS if `keys` does not fit that
 * archive; ARCHIVE_REFUSED, ARCHIVE_UNAVAILABLE
 */
export async function joinFleetArchive(
  url: string,
  cluster: string,
  options: CheckOptions,
): Promise<void> {
  using scope = new AbortScope(options.signal)
  const home = openStore(url, options, scope.signal)
  // The home decides whether the archive is encrypted, so nothing is written before it has done so.
  if (!(await checkKeys(home))) {
    const message = `the fleet's home cluster has no archive at ${home.urlOf('')}`
    const hint = 'Use the same archive option for every process in the fleet.'
    throw new QuorumliteError('ARCHIVE_NOT_SHARED', message, { hint })
  }
  await checkNewestKeys(home)
  const store = openStore(archiveUrlOf(url, cluster), options, scope.signal)
  await claimArchive(store)
  await acceptFleetLineage(store)
}

/**
 * Applies retention to the clusters that were drained, since they have no archiver any more. Their
 * last state has no database, so the whole history is deleted when that state is `keepMs` old.
 * They record no times any more, so `period.nowMs` has to be a time that the home has confirmed.
 */
export async function pruneDrainedClusters(
  url: string,
  options: StoreOptions,
  period: Period,
  signal: AbortSignal,
): Promise<void> {
  // A prefix with other keys is not a part of this archive.
  const [, ...others] = await openStores(url, options, signal).catch((error: QuorumliteError) => {
    if (!/KEY|ENCRYPTED/.test(error.code)) throw error
    return []
  })
  for (const { store } of others) {
    for (const history of (await Lineage.read(store)).all)
      if (history.state === 'expired') await deleteHistory(history)
    for (const reader of await openTimelines(store)) {
      const { databases, ranges } = await describeTimeline(reader)
      const isOfFleet =
        databases.some(({ placement }) => placement) || (await hasFleetLineage(store))
      if (!isOfFleet || databases.some(({ dropped }) => !dropped)) continue
      const idleMs = period.nowMs - ranges.at(-1)!.to.timeMs
      // An empty cluster that still runs marks its archive as idle, and applies retention itself.
      if (idleMs < Math.min(period.jumpMsMin, period.keepMs)) continue
      if (idleMs >= period.keepMs) await deleteHistory(await readHistory(reader.layout))
      else
        await pruneTimeline(reader.layout, {
          ...manualPeriod(period.nowMs, period.keepMs),
          leadMsMax: Infinity,
        })
    }
  }
}

interface Candidate extends Origin {
  readonly database: ArchivedDatabase
  /** Whether the copy was active at the requested time, only before it, or only after it. */
  readonly when: typeof AFTER | typeof BEFORE | typeof THEN
}

const [AFTER, BEFORE, THEN] = [0, 1, 2] as const

/**
 * Returns the store for the cluster on which a database was active at `options.at`. If there is no
 * such cluster, returns the closest match, whose restore error will list the restorable states.
 *
 * @throws ArchiveError ARCHIVE_AMBIGUOUS if a log index could refer to more than one cluster
 */
export async function findOrigin(
  stores: ClusterStores,
  name: string,
  options: RestoreFileOptions,
  nowMs: number,
): Promise<Origin> {
  if (stores.length === 1) return stores[0]
  const isLatest = options.at === undefined && !options.timeline
  const isWanted = (it: ArchivedDatabase): boolean =>
    it.name === name && it.id === (options.databaseId ?? it.id)
  const candidates: Candidate[] = []
  let isIndex = false
  for (const { store, cluster } of stores) {
    const found = await locate(store, options, nowMs).catch((error: unknown) => error as Error)
    const isFound = !(found instanceof Error)
    if (!isFound && isAbsent(found)) continue
    const { timeMs = Infinity, index } = isFound ? found.target : {}
    isIndex ||= index !== undefined
    for (const reader of isFound && !isLatest ? [found.reader] : await openTimelines(store)) {
      const isFormer = isFound && reader.layout.id !== found.reader.layout.id
      for (const database of (await describeTimeline(reader)).databases.filter(isWanted)) {
        // An archive that is ambiguous matters only for the names that it has had. For the latest
        // state it matters only if it is chosen, and the restore then fails in the same way.
        if (!isFound && !(isLatest && isAmbiguous(found))) throw found
        const hasEnded =
          isFormer || (database.dropped && database.ranges.at(-1)!.to.timeMs < timeMs)
        const when = startOf(database) > timeMs ? AFTER : hasEnded ? BEFORE : THEN
        const timeline = isFormer ? reader.layout.id : undefined
        candidates.push({
          store,
          ...(cluster && { cluster }),
          timeline,
          database,
          when,
          isPinned: database.placement?.pinned,
        })
      }
    }
  }
  const clusters = [...new Set(candidates.map(({ cluster }) => cluster))]
  if (isIndex && clusters.length > 1) {
    const message = `ambiguous log index: database '${name}' has been on several clusters (${clusters.join(', ')}), each with its own log`
    const hint = "Specify a time, a full log position, or the 'timeline' option (--timeline)."
    throw new ArchiveError('ARCHIVE_AMBIGUOUS', message, { hint })
  }
  return candidates.toSorted(compare).at(-1) ?? stores[0]
}

/** Two copies can seem to serve at once if an archive lags, or a cluster was restored. */
function compare(a: Candidate, b: Candidate): number {
  if (a.when !== b.when) return a.when - b.when
  const [x, y] = [a.database.placement, b.database.placement]
  const isSame = !x || !y || x.identity === y.identity
  const moves = isSame ? (x?.generation ?? 0) - (y?.generation ?? 0) : 0
  const later = moves || startOf(a.database) - startOf(b.database)
  return a.when === AFTER ? -later : later
}

function startOf({ ranges }: ArchivedDatabase): number {
  return ranges[0]!.from.timeMs
}

function isAmbiguous(error: Error): boolean {
  return error instanceof ArchiveError && error.code === 'ARCHIVE_AMBIGUOUS'
}

function isAbsent(error: Error): boolean {
  return error instanceof ArchiveError && error.code === 'NOT_IN_ARCHIVE'
}
