import type { SlowStatement, RoleChange } from '@quorumlite/wire'
import type { LogLevel } from './logger-types.ts'

/** Identifies a page by the name of its database and its page number. */
export interface NamedPage {
  readonly database: string
  readonly pgno: number
}

/**
 * An operational event that a node reports to the application. Each event's `message` is a complete
 * log line.
 */
export type NodeEvent =
  | LeaderChangedEvent
  | MembersChangedEvent
  | PeerEvent
  | CheckpointEvent
  | DiskSpaceEvent
  | StallEvent
  | SlowStatementEvent
  | AuditEvent
  | DamagedEvent
  | ClusterVersionRaisedEvent
  | RepairedEvent
  | RepairFailedEvent
  | SnapshotFailedEvent
  | AddressProblemEvent
  | RejoiningEvent
  | RolledBackEvent
  | TimelineConflictEvent
  | RoleChangedEvent
  | SecretsEvent
  | ArchiveEvent
  | FleetProblemEvent

/** The level at which each kind of event is logged. */
export const EVENT_LEVELS: Readonly<Record<NodeEvent['kind'], LogLevel>> = {
  leaderChanged: 'info',
  membersChanged: 'info',
  peerConnected: 'info',
  peerDisconnected: 'warn',
  snapshotSent: 'info',
  snapshotInstalled: 'info',
  checkpointWritten: 'debug',
  diskLow: 'error',
  diskRecovered: 'info',
  stalled: 'error',
  stallEnded: 'info',
  slowStatement: 'warn',
  audit: 'info',
  damaged: 'error',
  clusterVersionRaised: 'info',
  repaired: 'warn',
  repairFailed: 'error',
  snapshotFailed: 'warn',
  addressProblem: 'warn',
  rejoining: 'warn',
  rolledBack: 'warn',
  rollbackRepaired: 'info',
  timelineConflict: 'error',
  roleChanged: 'info',
  secretsUnreadable: 'warn',
  archiveFailed: 'error',
  archiveRecovered: 'info',
  archiveRestored: 'warn',
  fleetProblem: 'warn',
}

export interface LeaderChangedEvent {
  readonly kind: 'leaderChanged'
  readonly message: string
  /** The new leader's node ID, or 0 if this node no longer has a known leader. */
  readonly leaderId: number
  readonly term: number
}

/**
 * The cluster membership changed. This event is also emitted on startup. Both lists contain node
 * IDs.
 */
export interface MembersChangedEvent {
  readonly kind: 'membersChanged'
  readonly message: string
  readonly voters: readonly number[]
  readonly nonVoters: readonly number[]
}

export interface PeerEvent {
  readonly kind: 'peerConnected' | 'peerDisconnected' | 'snapshotSent'
  readonly message: string
  /** The peer's node ID. */
  readonly nodeId: number
}

/**
 * All pages as of log index `index` are now on disk. They were either written from this node's
 * memory (`checkpointWritten`) or received from a peer (`snapshotInstalled`).
 */
export interface CheckpointEvent {
  readonly kind: 'checkpointWritten' | 'snapshotInstalled'
  readonly message: string
  readonly index: number
}

/** Free disk space dropped below `limits.diskReserveBytes`, or has recovered. */
export interface DiskSpaceEvent {
  readonly kind: 'diskLow' | 'diskRecovered'
  readonly message: string
}

export type StalledPart = 'disk' | 'SQL worker' | 'apply loop'

/**
 * A component of this node had pending work but made no progress for five election timeouts
 * (`stalled`), or has recovered (`stallEnded`). See docs/guides/operations.md.
 */
export interface StallEvent {
  readonly kind: 'stalled' | 'stallEnded'
  readonly message: string
  readonly part: StalledPart
}

/** A statement spent at least `limits.slowStatementMs` running in SQLite. */
export interface SlowStatementEvent extends Pick<SlowStatement, 'database' | 'sql' | 'plan'> {
  readonly kind: 'slowStatement'
  readonly message: string
  /** The principal that ran the statement. Absent if the client has the cluster secret. */
  readonly principal?: string
  readonly durationMs: number
}

/**
 * This node detected corrupt pages. If the corruption is in memory, the node stops serving requests
 * until the pages are repaired. If it is on disk, the node rewrites the pages from memory or, if
 * they are not cached, stops serving requests and fetches them from a peer.
 */
export interface DamagedEvent {
  readonly kind: 'damaged'
  readonly where: 'memory' | 'disk'
  readonly message: string
  /**
   * Up to 64 of the pages that do not match their hashes. Page 0 refers to the on-disk page map.
   * The list is empty if the problem is that a log entry produced a different result on this node
   * than on the leader.
   */
  readonly pages: readonly NamedPage[]
}

/**
 * The cluster version was raised, so the upgrade is complete and can no longer be rolled back. This
 * event is emitted by the leader.
 */
export interface ClusterVersionRaisedEvent {
  readonly kind: 'clusterVersionRaised'
  readonly version: number
  readonly message: string
}

/**
 * Records an administrative action, a denied request or login, or a statement of an audited
 * principal. This event is emitted by the node that handled the request. See docs/guides/security.md.
 */
export interface AuditEvent {
  readonly kind: 'audit'
  readonly message: string
  /**
   * Who performed the action: a principal name, `(secret)` for a holder of the cluster secret,
   * `(unknown)` for an unauthenticated client, or `(local)` for an action performed directly on the
   * node's files.
   */
  readonly principal: string
  readonly tokenId?: string
  /** The client's peer ID. Empty for `(local)`. */
  readonly peer: string
  /**
   * The client's address: `host:port`, followed by ` via node N` for a relayed connection, or
   * `(in process)`. Empty for `(local)`.
   */
  readonly address: string
  /**
   * The name of the action, such as `createToken`, `dropDatabase`, `removeNode`,
   * `authenticate` or `statement`.
   */
  readonly action: string
  /**
   * The arguments of the action. They never contain values, rows or keys. A `statement` has
   * `database`, the normalized `sql` and the number of `rows`, and a commit also has its log
   * `position` and `timeline`. See docs/guides/audit-trail.md.
   */
  readonly details: Readonly<Record<string, string | number | boolean>>
  /**
   * The result of the action. `unknown` means that the action was interrupted and may still take
   * effect. If the client retries, the retry is recorded as a separate event.
   */
  readonly outcome: 'succeeded' | 'failed' | 'denied' | 'unknown'
  /** The error code. Omitted if the action succeeded. */
  readonly code?: string
}

/** The corrupt pages were repaired. */
export interface RepairedEvent {
  readonly kind: 'repaired'
  readonly message: string
  /** Where the intact pages came from. It is `peer` if this node had no intact copy. */
  readonly from: RepairSource
  /** The node ID of the peer that supplied the pages, if `from` is `peer`. */
  readonly nodeId?: number
  readonly tookMs: number
}

/**
 * Corrupt pages could not be repaired because no intact copy was available. The node will retry.
 * The message explains the cause and what an operator can do.
 */
export interface RepairFailedEvent {
  readonly kind: 'repairFailed'
  readonly message: string
}

/**
 * A snapshot could not be sent to a peer. The node will retry, resuming the transfer where it left
 * off. This event is emitted at most once a minute per peer.
 */
export interface SnapshotFailedEvent {
  readonly kind: 'snapshotFailed'
  /** The peer's node ID. */
  readonly nodeId: number
  /** Why the last attempt failed. */
  readonly message: string
  /** Failed attempts since the last successful one, or since this node started. */
  readonly attempts: number
}

/**
 * An address in `peers` points to another cluster or to a copy of this node, or the leader has not
 * accepted this node's new address. The node keeps running.
 */
export interface AddressProblemEvent {
  readonly kind: 'addressProblem'
  readonly message: string
}

/**
 * This node was removed from the cluster while it was unreachable. It has quarantined its old data
 * and is rejoining as a new member.
 */
export interface RejoiningEvent {
  readonly kind: 'rejoining'
  readonly message: string
}

/**
 * This node has lost log entries that it had acknowledged (`rolledBack`), or has since caught up
 * from the leader (`rollbackRepaired`). See docs/guides/vm-snapshots.md.
 */
export interface RolledBackEvent {
  readonly kind: 'rolledBack' | 'rollbackRepaired'
  readonly message: string
}

/**
 * Another node may have writes that are missing from this node, because it is on a different
 * timeline (docs/guides/disaster-recovery.md) or its log has diverged
 * (docs/guides/vm-snapshots.md).
 */
export interface TimelineConflictEvent {
  readonly kind: 'timelineConflict'
  readonly message: string
}

/** The cluster secret file could not be read. The node keeps using its current secrets. */
export interface SecretsEvent {
  readonly kind: 'secretsUnreadable'
  readonly message: string
  /** The fingerprints of the secrets currently in use. */
  readonly fingerprints: readonly string[]
}

/**
 * A member joined, was removed, or changed roles. This event is emitted by all nodes except spares.
 */
export interface RoleChangedEvent extends RoleChange {
  readonly kind: 'roleChanged'
  readonly message: string
}

/**
 * Writes to the archive are failing (`archiveFailed`) or have recovered (`archiveRecovered`). The
 * node keeps serving requests in both cases. `archiveRestored` means either that this node restored
 * the cluster from the archive because all data directories were empty, or that its disk was older
 * than the archive and it applied the `ifExists` policy. See docs/guides/archive.md.
 */
export interface ArchiveEvent {
  readonly kind: 'archiveFailed' | 'archiveRecovered' | 'archiveRestored'
  readonly message: string
}

/**
 * A database move, a mirror or the fleet controller encountered an error and will retry. This event
 * is emitted only by a cluster's leader. See docs/guides/fleet.md.
 */
export interface FleetProblemEvent {
  readonly kind: 'fleetProblem'
  readonly message: string
}

export type RepairSource = 'disk' | 'memory' | 'peer'

export type NodeEventListener = (event: NodeEvent) => void
