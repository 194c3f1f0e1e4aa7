import { ClusterPurge } from '../purge/cluster-purge.ts'
import { NodePurge } from '../purge/node-purge.ts'
import type { Replica } from '../replica.ts'
import type { ReplicaCore } from './replica-core.ts'
import type { ReplicaOptions } from './replica-options.ts'

/** Builds the two parts of a purge: the one that the leader runs, and the one of every member. */
export function createPurges(
  { nodeId, clock, network, storage, listQuarantined }: ReplicaOptions,
  { state, sql, retention, spareFeeds }: ReplicaCore,
  parts: Pick<Replica, 'writes' | 'reads' | 'snapshots' | 'membership'>,
): Pick<Replica, 'clusterPurge' | 'nodePurge'> {
  const { writes, reads, snapshots } = parts
  const { spare, observer, changes } = parts.membership
  return {
    clusterPurge: new ClusterPurge({
      nodeId,
      clock,
      network,
      state,
      writes,
      reads,
      spareFeeds,
      observer,
      changes,
    }),
    nodePurge: new NodePurge({
      state,
      sql,
      storage,
      snapshots,
      retention,
      spare,
      clock,
      listQuarantined,
    }),
  }
}
