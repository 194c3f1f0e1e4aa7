import { encodeRaftFrame, LEASES_CLUSTER_VERSION } from '@quorumlite/wire'
import type { StallDetector } from '../../monitoring/stall-detector.ts'
import type { DatabaseAvailability } from '../checkpoint/database-availability.ts'
import { ReadLeases } from '../leases/read-leases.ts'
import type { ReplicaContext } from '../raft/replica-context.ts'
import type { ReadIndexBatcher } from '../reads/read-index-batcher.ts'
import type { ReplicaCore } from './replica-core.ts'
import type { ReplicaOptions } from './replica-options.ts'

interface LeaseCollaborators {
  readonly readIndexes: ReadIndexBatcher
  readonly stalls: StallDetector
  readonly databases: DatabaseAvailability
}

export function createReadLeases(
  { group, clock, random }: ReplicaContext,
  { network, readLeases, sharedLease }: ReplicaOptions,
  { raft, state, loop, leaseRegistry }: ReplicaCore,
  { readIndexes, stalls, databases }: LeaseCollaborators,
): ReadLeases {
  const hasLeases = (): boolean => state.clusterVersion >= LEASES_CLUSTER_VERSION
  // A member that was rolled back to the previous release stops at the entry that has raised the
  // cluster version. Until it gets there, it could vote without reporting the leases.
  const isOutdated = ({ nodeId }: { readonly nodeId: number }): boolean =>
    (network.remoteOf(nodeId)?.clusterVersionMax ?? Infinity) < LEASES_CLUSTER_VERSION
  return new ReadLeases({
    raft,
    shared: sharedLease,
    registry: leaseRegistry,
    readIndexes,
    clock,
    random,
    mayRequest: () => readLeases && hasLeases() && !stalls.stall && !databases.corruption,
    mayHold: (nodeId) =>
      hasLeases() && !state.members.get(nodeId)?.spare && !state.members.all().some(isOutdated),
    send: (to, lease) => {
      const stalledMs = Math.ceil(stalls.stall?.ms ?? 0)
      network.send(to, encodeRaftFrame({ group, messages: [], stalledMs, lease }))
    },
    wake: () => loop.wake(),
  })
}
