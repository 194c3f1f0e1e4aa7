import type { RawNode } from '@quorumlite/raft'
import type { Clock, Random } from '@quorumlite/runtime'
import type { PublishedIndex, ReplicaReader, SqlClient } from '@quorumlite/sql'
import type { NodeMetrics, NodeStatus, QuorumliteError, StatusRequest } from '@quorumlite/wire'
import type { NodeLimits } from '../api/resolve-limits.ts'
import type { MemoryMonitor } from '../monitoring/memory-monitor.ts'
import type { MetricRegistry } from '../monitoring/metric-registry.ts'
import type { StallDetector } from '../monitoring/stall-detector.ts'
import type { StatementStatistics } from '../monitoring/statement-statistics.ts'
import type { CommitHistory } from './apply/commit-history.ts'
import type { StreamHold } from './checkpoint/log-retention.ts'
import type { Leadership } from './leadership/create-leadership.ts'
import type { Membership } from './membership/create-membership.ts'
import type { ClusterPurge } from './purge/cluster-purge.ts'
import type { NodePurge } from './purge/node-purge.ts'
import type { RaftMessageReceiver } from './raft/message-receiver.ts'
import type { ReadConsistency } from './reads/read-consistency.ts'
import type { SnapshotExchange } from './snapshot/snapshot-exchange.ts'
import type { MemberTable } from './state-machine/member-table.ts'
import type { StateMachine } from './state-machine/state-machine.ts'
import type { WriteService } from './writes/write-service.ts'

/** The term of a cluster's first checkpoint. No node is ever the leader in this term. */
export const BOOTSTRAP_TERM = 1

/** The member of the Raft cluster on this node. `openReplica` builds it, the server uses it. */
export interface Replica {
  readonly nodeId: number
  readonly clock: Clock
  readonly random: Random
  readonly limits: NodeLimits
  readonly raft: RawNode
  readonly state: StateMachine
  readonly sql: SqlClient
  /** The index up to which commits are visible to reads on this node. */
  readonly published: PublishedIndex
  readonly writes: WriteService
  readonly reads: ReadConsistency
  readonly reader: ReplicaReader
  readonly messages: RaftMessageReceiver
  /**
   * The most recent members that this node knows. On a spare, they may be newer than the members in
   * `state`.
   */
  readonly members: MemberTable
  readonly membership: Membership
  readonly leadership: Leadership
  readonly snapshots: SnapshotExchange
  readonly clusterPurge: ClusterPurge
  readonly nodePurge: NodePurge
  readonly history: CommitHistory
  readonly memory: MemoryMonitor
  readonly stalls: StallDetector
  readonly metrics: MetricRegistry
  readonly statements: StatementStatistics
  /**
   * The error for requests while corrupt pages are repaired; undefined otherwise. During a repair
   * the node answers only requests about the cluster.
   */
  readonly outOfService: QuorumliteError | undefined
  status(options?: StatusRequest): NodeStatus
  /** Returns the metrics synchronously, using the memory usage from the last `memory.refresh`. */
  readonly currentMetrics: () => NodeMetrics
  /**
   * Measures the memory again, and resolves with the metrics. The promise may never resolve if the
   * replica has ended.
   */
  collectMetrics(): Promise<NodeMetrics>
  /** Starts an iteration of the Ready loop. */
  wake(): void
  /**
   * Starts elections, checkpoints and repairs, and resolves when this node has published all
   * entries that are committed now. The node must already accept requests of its peers.
   * @throws the cause of the failure, if the replica fails before that
   */
  start(): Promise<void>
  /** Starts a checkpoint of what is applied now, or joins the running one. Resolves at its end. */
  checkpoint(): Promise<void>
  /** Keeps the log for a stream of commits that makes progress. */
  holdCommitHistory(): StreamHold
  /** Lets the next checkpoint delete the entries that are kept only for streams of commits. */
  endCommitHistory(): void
  /**
   * Calls `close` when the replica is stopped or fails, before the requests that are in progress
   * are refused.
   */
  beforeClose(close: (reason: QuorumliteError) => void): void
  /** Fails the replica immediately with this cause. */
  fail(cause: Error): void
  /** Stops the replica after the disk writes in progress have finished. Idempotent. */
  stop(): Promise<void>
}
