import { encodeRaftFrame } from '@quorumlite/wire'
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
  { clock, random }: ReplicaContext,
  { network, readLeases, sharedLease }: ReplicaOptions,
  { raft, state, loop, leaseRegistry }: ReplicaCore,
  { readIndexes, stalls, databases }: LeaseCollaborators,
): ReadLeases {
  return new ReadLeases({
    raft,
    shared: sharedLease,
    registry: leaseRegistry,
    readIndexes,
    clock,
    random,
    trustsClocks: readLeases === true,
    mayRequest: () => readLeases !== false && !stalls.stall && !databases.corruption,
    mayHold: (nodeId) => !state.members.get(nodeId)?.spare,
    send: (to, lease) => {
      const stalledMs = Math.ceil(stalls.stall?.ms ?? 0)
      network.send(to, encodeRaftFrame({ messages: [], stalledMs, lease }))
    },
    wake: () => loop.wake(),
  })
}
