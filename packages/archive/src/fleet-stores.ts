// The URL of a fleet has the archive of its home, and below `clusters/` one for each other cluster.
// Each of them is a complete archive with its own timelines.

import { archiveUrlOf, CLUSTERS_FOLDER, HOME_CLUSTER } from '@quorumlite/wire'
import { ArchiveError } from './api/archive-error.ts'
import type { RestoreFileOptions, StoreOptions } from './api/options.ts'
import type { ArchivedDatabase } from './api/results.ts'
import { checkKeys } from './encryption/check-keys.ts'
import { describeTimeline, locate, openTimelines } from './read/select-timeline.ts'
import type { ObjectStore } from './stores/object-store.ts'
import { openStore } from './stores/open-store.ts'

export interface ClusterStore {
  readonly store: ObjectStore
  /** Undefined if the URL is not that of a fleet. */
  readonly cluster?: string
}

/** Opens the store at the URL, and those of the other clusters if it is the URL of a fleet. */
export async function openStores(
  url: string,
  options: StoreOptions,
  signal: AbortSignal,
): Promise<[ClusterStore, ...ClusterStore[]]> {
  const home = openStore(url, options, signal)
  const others: ClusterStore[] = []
  for await (const folder of home.list(CLUSTERS_FOLDER)) {
    if (!/^[a-z\d][a-z\d-]*\/$/i.test(folder) || folder === `${HOME_CLUSTER}/`) continue
    const cluster = folder.slice(0, -1)
    const store = openStore(archiveUrlOf(url, cluster), options, signal)
    if (await checkKeys(store)) others.push({ store, cluster })
  }
  return [{ store: home, ...(others.length > 0 && { cluster: HOME_CLUSTER }) }, ...others]
}

/** Returns the stores that have this timeline, and else the first, whose error then explains it. */
export async function withTimeline(
  stores: readonly ClusterStore[],
  timeline: string | undefined,
): Promise<ObjectStore[]> {
  if (!timeline || stores.length === 1) return stores.map(({ store }) => store)
  const found: ObjectStore[] = []
  for (const { store } of stores)
    if ((await openTimelines(store, timeline)).length > 0) found.push(store)
  return found.length > 0 ? found : [stores[0]!.store]
}

interface Candidate extends ClusterStore {
  readonly database: ArchivedDatabase
  /** Whether the copy has served at the wanted time, has ended before it, or has begun after it. */
  readonly when: typeof AFTER | typeof BEFORE | typeof THEN
}

const [AFTER, BEFORE, THEN] = [0, 1, 2] as const

/**
 * Returns the store of the cluster in which a database was active at `options.at`. If none has had
 * it then, it returns the nearest one, whose error names the states that can be restored.
 *
 * @throws ArchiveError ARCHIVE_AMBIGUOUS for a log index that several clusters could mean
 */
export async function storeOf(
  stores: readonly ClusterStore[],
  name: string,
  options: RestoreFileOptions,
  nowMs: number,
): Promise<ObjectStore> {
  if (stores.length === 1) return stores[0]!.store
  const candidates: Candidate[] = []
  let isIndex = false
  for (const { store, cluster } of stores) {
    const found = await locate(store, options, nowMs).catch(unlessAbsent)
    if (!found) continue
    const { timeMs = Infinity, index } = found.target
    isIndex = index !== undefined
    for (const database of (await describeTimeline(found.reader)).databases) {
      if (database.name !== name || database.id !== (options.databaseId ?? database.id)) continue
      const hasEnded = database.dropped && database.ranges.at(-1)!.to.timeMs < timeMs
      const when = startOf(database) > timeMs ? AFTER : hasEnded ? BEFORE : THEN
      candidates.push({ store, cluster: cluster!, database, when })
    }
  }
  const clusters = [...new Set(candidates.map(({ cluster }) => cluster))]
  if (isIndex && clusters.length > 1) {
    const message = `database '${name}' has been in the clusters ${clusters.join(', ')}, and each has its own log indexes`
    const hint = "Give a time, a whole position, or the option 'timeline' (--timeline)."
    throw new ArchiveError('ARCHIVE_AMBIGUOUS', message, { hint })
  }
  return (candidates.toSorted(compare).at(-1) ?? stores[0]!).store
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

function unlessAbsent(error: unknown): undefined {
  if (error instanceof ArchiveError && error.code === 'NOT_IN_ARCHIVE') return undefined
  throw error
}
