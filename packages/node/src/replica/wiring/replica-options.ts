import type { Port } from '@quorumlite/runtime'
import type { OpenReader, SqlCommand, SqlReport } from '@quorumlite/sql'
import type { DiskQueue, GroupStorage, KnownMember } from '@quorumlite/storage'
import type { NodeStatus } from '@quorumlite/wire'
import type { NodeHealth } from '../../api/node.ts'
import type { ReadFreeBytes } from '../../monitoring/disk-space-monitor.ts'
import type { ProcessMemory } from '../../monitoring/memory-monitor.ts'
import type { ScrubPosition } from '../integrity/scrubber.ts'
import type { ClusterView } from '../membership/spare-mode.ts'
import type { PeerNetwork } from '../raft/peer-network.ts'
import type { ReplicaContext } from '../raft/replica-context.ts'
import type { Compression } from '../snapshot/compression.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'

export interface ReplicaOptions extends Omit<ReplicaContext, 'onFailure'> {
  readonly clusterId: Uint8Array
  readonly storage: GroupStorage
  readonly disk: DiskQueue
  readonly sqlPort: Port<SqlCommand, SqlReport>
  /** Connected by `openReplica`, once this node has recovered its state. */
  readonly network: PeerNetwork
  readonly compression: Compression
  /** Entries and size of the list in the options of this node. */
  readonly peers: readonly string[]
  readonly size: number
  /** As this node has stored them last. */
  readonly knownMembers: readonly KnownMember[]
  /** An earlier run of this node has learned of its removal. */
  readonly wasRemoved: boolean
  /** The parts of the status that the replica does not know. */
  readonly nodeStatus: () => Pick<NodeStatus, 'conflicts' | 'functions' | 'functionsDigest'>
  /** Undefined if this thread shares no memory with the SQL worker. */
  readonly openReader: OpenReader | undefined
  readonly scrubPosition: ScrubPosition
  readonly readFreeBytes: ReadFreeBytes | undefined
  /** The paths of the directories in which `recover --rejoin` has kept former data of this node. */
  readonly listSetAside: () => Promise<readonly string[]>
  readonly readProcessMemory: (() => ProcessMemory) | undefined
  /** The error with which a write to disk failed, also if nothing waits for that write. */
  readonly storageFailure: () => Error | undefined
  /** Entries were applied, or a snapshot was installed. Called before any of it is published. */
  readonly onApplied: (state: StateMachine) => void
  readonly onMembersChanged: (view: ClusterView) => void
  readonly onHealth: (health: NodeHealth) => void
  /** The replica has failed and is closed. Called at most once. */
  readonly onFailed: (cause: Error) => void
}
