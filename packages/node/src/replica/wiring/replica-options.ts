import type { Clock, Port, Random } from '@quorumlite/runtime'
import type { OpenReader, SqlCommand, SqlReport } from '@quorumlite/sql'
import type { GroupStorage, KnownMember } from '@quorumlite/storage'
import type { NodeEventListener } from '../../api/events.ts'
import type { NodeLimits } from '../../api/limits.ts'
import type { NodeHealth } from '../../api/node.ts'
import type { RaftTiming } from '../../api/options.ts'
import type { ReadFreeBytes } from '../../monitoring/disk-space-monitor.ts'
import type { ProcessMemory } from '../../monitoring/memory-monitor.ts'
import type { MetricRegistry } from '../../monitoring/metrics.ts'
import type { OnRestoreProgress } from '../checkpoint/database-restore.ts'
import type { ClusterView } from '../membership/spare-mode.ts'
import type { PeerNetwork } from '../raft/peer-network.ts'
import type { Compression } from '../snapshot/compression.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'

export interface ReplicaOptions {
  readonly nodeId: number
  readonly clusterId: Uint8Array
  readonly storage: GroupStorage
  readonly sqlPort: Port<SqlCommand, SqlReport>
  /** Connected by `openReplica`, once this node has recovered its state. */
  readonly network: PeerNetwork
  readonly clock: Clock
  readonly random: Random
  readonly compression: Compression
  readonly timing: RaftTiming
  readonly limits: NodeLimits
  readonly metrics: MetricRegistry
  /** Entries and size of the list in the options of this node. */
  readonly peers: readonly string[]
  readonly size: number
  /** As this node has stored them last. */
  readonly knownMembers: readonly KnownMember[]
  /** Undefined if this thread shares no memory with the SQL worker. */
  readonly openReader: OpenReader | undefined
  readonly readFreeBytes: ReadFreeBytes | undefined
  readonly readProcessMemory: (() => ProcessMemory) | undefined
  /** The error with which a write to disk failed, also if nothing waits for that write. */
  readonly storageFailure: () => Error | undefined
  readonly onProgress: OnRestoreProgress | undefined
  /** Entries were applied, or a snapshot was installed. Called before any of it is published. */
  readonly onApplied: (state: StateMachine) => void
  readonly onMembersChanged: (view: ClusterView) => void
  readonly onEvent: NodeEventListener
  readonly onHealth: (health: NodeHealth) => void
  /** The replica has failed and is closed. Called at most once. */
  readonly onFailure: (cause: Error) => void
}
