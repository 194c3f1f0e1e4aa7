// `recover` and `restore` make a node the only voter. Run on several machines, they would result in
// several clusters that accept writes.

import type { NodeStorage } from '@quorumlite/storage'
import { formatAddress } from '@quorumlite/transport'
import { QuorumliteError, timelineNumber } from '@quorumlite/wire'
import { FIRST_GROUP, TIMELINE_GAP } from '../replica/replica.ts'
import type { Discovery } from './discovery.ts'

/** Whether the node has not served since a recovery or a restore. As the only voter, it votes for itself before it does. */
export function awaitsFirstStart(storage: NodeStorage): boolean {
  const group = storage.group(FIRST_GROUP)
  const { checkpoint } = group
  if (!checkpoint || checkpoint.index < TIMELINE_GAP) return false
  return (
    checkpoint.confState.voters.every((nodeId) => nodeId === storage.identity?.nodeId) &&
    group.lastIndex() === checkpoint.index &&
    group.initialState().hardState.vote === 0
  )
}

/**
 * A node answers surveys before it makes this one. So of two that reach each other, at least one
 * finds the other.
 *
 * @throws QuorumliteError WRONG_CLUSTER, WRONG_TIMELINE if a listed node has data that this one
 * does not replace
 */
export async function assertNoOtherCluster(
  discovery: Discovery,
  storage: NodeStorage,
): Promise<void> {
  const own = storage.identity!
  for (const { phase, clusterId, timeline, address } of (await discovery.survey()).nodes) {
    if (phase !== 'member') continue
    const node = `the listed node at ${formatAddress(address)}`
    const hint =
      "Restore or recover on one machine only. Keep the node that serves, if one does. On the others, run 'quorumlite recover --rejoin --data DIR' and start again."
    if (clusterId !== own.clusterId)
      throw new QuorumliteError('WRONG_CLUSTER', `${node} belongs to another cluster`, { hint })
    if (timeline !== own.timeline && timelineNumber(timeline) >= timelineNumber(own.timeline))
      throw new QuorumliteError('WRONG_TIMELINE', `${node} was recovered separately`, { hint })
  }
}
