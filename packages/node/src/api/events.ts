import type { SlowStatement, RoleChange } from '@quorumlite/wire'
import type { LogLevel } from './logger.ts'

/** A page of a database, by names that an operator knows. */
export interface NamedPage {
  readonly database: string
  readonly pgno: number
}

/** Reported to the application as it happens, for its operator. The `message` of each is a complete log line. */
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
  | TimelineConflictEvent
  | RoleChangedEvent
  | SecretsEvent
  | KeyRotationEvent
  | ArchiveEvent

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
  timelineConflict: 'error',
  roleChanged: 'info',
  secretsUnreadable: 'warn',
  keyNotRotated: 'warn',
  archiveFailed: 'error',
  archiveRecovered: 'info',
  archiveRestored: 'warn',
}

export interface LeaderChangedEvent {
  readonly kind: 'leaderChanged'
  readonly message: string
  /** 0: this node knows no leader any more. */
  readonly leaderId: number
  readonly term: number
}

/** Also reported at the start. The lists have node ids. */
export interface MembersChangedEvent {
  readonly kind: 'membersChanged'
  readonly message: string
  readonly voters: readonly number[]
  readonly nonVoters: readonly number[]
}

export interface PeerEvent {
  readonly kind: 'peerConnected' | 'peerDisconnected' | 'snapshotSent'
  readonly message: string
  /** Node id of the peer. */
  readonly nodeId: number
}

/** The disk has all pages as of a log index: from the memory of this node, or from a peer. */
export interface CheckpointEvent {
  readonly kind: 'checkpointWritten' | 'snapshotInstalled'
  readonly message: string
  readonly index: number
}

/** The free space has fallen below `limits.diskReserveBytes`, or has risen above it again. */
export interface DiskSpaceEvent {
  readonly kind: 'diskLow' | 'diskRecovered'
  readonly message: string
}

export type StalledPart = 'disk' | 'SQL worker' | 'apply loop'

/** A part of this node has had work and made no progress for five election timeouts, or works again. See docs/operations.md. */
export interface StallEvent {
  readonly kind: 'stalled' | 'stallEnded'
  readonly message: string
  readonly part: StalledPart
}

/** A statement has spent `limits.slowStatementMs` or more in SQLite. */
export interface SlowStatementEvent extends Pick<SlowStatement, 'database' | 'sql' | 'plan'> {
  readonly kind: 'slowStatement'
  readonly message: string
  readonly durationMs: number
}

/**
 * Pages of this node are corrupt. In memory: the node answers no requests until they are repaired.
 * On disk: it writes the pages again from memory, or else fetches them from a peer in the same way.
 */
export interface DamagedEvent {
  readonly kind: 'damaged'
  readonly where: 'memory' | 'disk'
  readonly message: string
  /** At most 64 pages that do not match their hashes; page 0 stands for the page map on disk. None: an entry of the log gave another result than on the leader. */
  readonly pages: readonly NamedPage[]
}

/** An upgrade is complete, and cannot be rolled back any more. Reported by the leader. */
export interface ClusterVersionRaisedEvent {
  readonly kind: 'clusterVersionRaised'
  readonly version: number
  readonly message: string
}

/** An administrative act, or a refused request or login. Reported by the node that has answered it; see docs/security.md. */
export interface AuditEvent {
  readonly kind: 'audit'
  readonly message: string
  /** The name of a principal; `(secret)` for a holder of the cluster secret; `(unknown)` if nothing was proven; `(local)` for acts on files. */
  readonly principal: string
  readonly tokenId?: string
  /** The peer id of the client; empty for `(local)`. */
  readonly peer: string
  /** Where the client has connected from: `host:port`, with ` via node N` if a node relays it, or `(in process)`. Empty for `(local)`. */
  readonly address: string
  /** Such as `createToken`, `dropDatabase`, `removeNode` or `authenticate`. */
  readonly action: string
  /** The arguments of the action. Never SQL, rows or keys. */
  readonly details: Readonly<Record<string, string | number | boolean>>
  /** `unknown`: the act was interrupted, and may still take effect. The retry of the client is another event. */
  readonly outcome: 'succeeded' | 'failed' | 'denied' | 'unknown'
  /** The code of the error, unless the act has succeeded. */
  readonly code?: string
}

/** The corrupt pages are repaired. */
export interface RepairedEvent {
  readonly kind: 'repaired'
  readonly message: string
  /** The source of the intact pages: `peer` if this node had none. */
  readonly from: RepairSource
  /** Node id of the peer. */
  readonly nodeId?: number
  readonly tookMs: number
}

/** No source had intact pages. The node tries again. The message has the reason, and what an operator can do. */
export interface RepairFailedEvent {
  readonly kind: 'repairFailed'
  readonly message: string
}

/** A snapshot could not be sent to a peer. It is sent again, from where the transfer ended. Reported at most once a minute for each peer. */
export interface SnapshotFailedEvent {
  readonly kind: 'snapshotFailed'
  /** Node id of the peer. */
  readonly nodeId: number
  /** Why the last attempt failed. */
  readonly message: string
  /** Failed attempts since the last successful one, or since this node started. */
  readonly attempts: number
}

/** An entry of `peers` leads to another cluster, or the leader has not accepted a new address of this node. The node continues. */
export interface AddressProblemEvent {
  readonly kind: 'addressProblem'
  readonly message: string
}

/** A node of another timeline may have writes that this one lacks. This node continues. See docs/disaster-recovery.md. */
export interface TimelineConflictEvent {
  readonly kind: 'timelineConflict'
  readonly message: string
}

/** The file of the cluster secret cannot be read. The node keeps the secrets that it had. */
export interface SecretsEvent {
  readonly kind: 'secretsUnreadable'
  readonly message: string
  /** Of the secrets that the node has now. */
  readonly fingerprints: readonly string[]
}

/** The node was started with a higher `keyGeneration`. It cannot rotate its key while nodes of cluster version 1 are members. */
export interface KeyRotationEvent {
  readonly kind: 'keyNotRotated'
  readonly message: string
  /** Of the key that the node has now. */
  readonly peerId: string
}

/** A member has joined, was removed, or has another role. All nodes but spares report it, from cluster version 2 on. */
export interface RoleChangedEvent extends RoleChange {
  readonly kind: 'roleChanged'
  readonly message: string
}

/**
 * The archive cannot be written, or works again; the node continues to serve. Or this node has restored
 * the cluster from it, because all directories were empty. See docs/archive.md.
 */
export interface ArchiveEvent {
  readonly kind: 'archiveFailed' | 'archiveRecovered' | 'archiveRestored'
  readonly message: string
}

export type RepairSource = 'disk' | 'memory' | 'peer'

export type NodeEventListener = (event: NodeEvent) => void
