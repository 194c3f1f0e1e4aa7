import type { Port } from '@quorumlite/runtime'
import type { OpenReader, SqlCommand, SqlReport } from '@quorumlite/sql'
import type { DiskQueue, ReplicaStorage, KnownMember } from '@quorumlite/storage'
import type { Member, NodeStatus, QuorumliteError } from '@quorumlite/wire'
import type { NodeHealth } from '../../api/node.ts'
import type { ReadLeaseMode } from '../../api/options.ts'
import type { ReadFreeBytes } from '../../monitoring/disk-space-monitor.ts'
import type { ProcessMemory } from '../../monitoring/memory-monitor.ts'
import type { ScrubPosition } from '../integrity/disk-scrubber.ts'
import type { SharedLease } from '../leases/shared-lease.ts'
import type { ClusterView } from '../membership/spare-mode.ts'
import type { PeerNetwork } from '../raft/peer-network.ts'
import type { ReplicaContext } from '../raft/replica-context.ts'
import type { RollbackStore } from '../raft/rollback-recorder.ts'
import type { Compression } from '../snapshot/compression.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'

export interface ReplicaOptions extends Omit<ReplicaContext, 'onFailure'> {
  readonly clusterId: Uint8Array
  readonly storage: ReplicaStorage
  readonly disk: DiskQueue
  readonly sqlPort: Port<SqlCommand, SqlReport>
  /** `openReplica` connects the network once this node has recovered its state. */
  readonly network: PeerNetwork
  readonly compression: Compression
  /** The options `peers` and `size` of this node: the listed addresses and the number of nodes. */
  readonly peers: readonly string[]
  readonly size: number
  /** The members as this node last stored them on its disk. */
  readonly knownMembers: readonly KnownMember[]
  /** Whether an earlier run of this node has learned that it was removed from the cluster. */
  readonly wasRemoved: boolean
  /** Whether a guest starts this node, because the process that ran it has ended. */
  readonly isTakeover: boolean
  /** Returns an error while this node must accept no writes, even as the leader. */
  readonly writeRefusal: () => QuorumliteError | undefined
  /** Returns the parts of the node's status that the replica does not know. */
  readonly nodeStatus: () => Pick<
    NodeStatus,
    'conflicts' | 'setAside' | 'functions' | 'functionsDigest' | 'overriddenFunctions'
  >
  /**
   * Opens a reader for short queries. Undefined if this thread shares no memory with the SQL worker.
   */
  readonly openReader: OpenReader | undefined
  readonly readLeases: ReadLeaseMode
  readonly sharedLease: SharedLease
  readonly scrubPosition: ScrubPosition
  /** Whether this node started with an empty directory, which cannot have been rolled back. */
  readonly isNewMember: boolean
  readonly rollbackStore: RollbackStore
  /** Stores that the log of a member has diverged from that of this node. */
  readonly storeConflict: (member: Member) => Promise<void>
  readonly clearConflict: (nodeId: number) => void
  readonly readFreeBytes: ReadFreeBytes | undefined
  /** Lists the directories in which `recover --rejoin` has kept former data of this node. */
  readonly listQuarantined: () => Promise<readonly string[]>
  readonly readProcessMemory: (() => ProcessMemory) | undefined
  /** Returns the error of a failed disk write, if any, even if nothing waits for that write. */
  readonly storageFailure: () => Error | undefined
  /**
   * Called after entries were applied or a snapshot was installed, before reads can see the
   * changes.
   */
  readonly onApplied: (state: StateMachine) => void
  readonly onMembersChanged: (view: ClusterView) => void
  readonly onHealth: (health: NodeHealth) => void
  /** Called at most once, when the replica has failed and is closed. */
  readonly onFailed: (cause: Error) => void
}
