// A cluster that is started from older copies of its disks keeps its timeline. It can be recognized
// only by a point of its log that another cluster has seen, and that it has not passed through.

import type { Deadline } from '@quorumlite/client/internal'
import { type HistoryMark, isInHistory, toHistoryMark } from '@quorumlite/wire'
import type { ClusterLink, Listing } from './cluster-link.ts'
import { type Clusters, notAFleet } from './clusters.ts'

/**
 * The point that the cluster had reached. The listing must have its `termStarts`.
 *
 * @throws QuorumliteError UNAVAILABLE if the cluster has left the fleet
 */
export function markOf(listing: Listing): HistoryMark {
  if (!listing.fleet) throw notAFleet()
  return toHistoryMark(listing.fleet, listing)
}

/** Whether the cluster has passed through a mark that was taken before the listing. */
export function hasPassed(
  listing: Listing,
  { index, termIndex, termTimeMs }: HistoryMark,
): boolean {
  const termStart = termIndex > 0 ? { index: termIndex, timeMs: termTimeMs } : undefined
  return isInHistory(listing, { index, termStart })
}

/**
 * Lists a cluster after an entry that changes nothing. A term gets its time from its first such
 * entry, and without that time two copies of a cluster may look the same.
 */
export async function listWithTermTime(link: ClusterLink, deadline: Deadline): Promise<Listing> {
  const listing = await link.list('unsettled', deadline)
  if (!listing.fleet || listing.termStarts.at(-1)?.timeMs !== 0) return listing
  await link.store(listing.fleet.config, deadline)
  return link.list('unsettled', deadline)
}

/**
 * Hides all databases of a cluster until an operator replaces it. It has no effect if other nodes
 * than those of the listing get the request. Resolves with whether the cluster is fenced.
 */
export async function fence(
  clusters: Clusters,
  listing: Listing,
  deadline: Deadline,
): Promise<boolean> {
  const { link, termStarts } = listing
  await link.store(clusters.knownConfig, deadline, { fences: termStarts.at(-1)?.timeMs })
  return (await link.list('none', deadline)).isFenced
}
