// The replicated state, as checkpoints and snapshots hold it.

import type { ConfState } from '@quorumlite/raft'
import type { PrincipalState, TokenState } from '../access/messages.ts'
import type { Placement, RoleRecords } from '../roles/roles.ts'

/** The state that results from applying the log, without the pages. */
export interface ReplicatedState extends RoleRecords {
  /** Determines the format in which the state is encoded. */
  readonly clusterVersion: number
  readonly appliedIndex: number
  readonly appliedTerm: number
  readonly confState: ConfState
  readonly logClockMs: number
  readonly databases: readonly DatabaseState[]
  readonly sessions: readonly SessionState[]
  readonly principals: readonly PrincipalState[]
  readonly tokens: readonly TokenState[]
  readonly members: readonly Member[]
  /** The number of voters that the leader maintains. With 1, the cluster accepts no members. */
  readonly voterTarget: number
  readonly nextDatabaseId: number
  readonly nextNodeId: number
  readonly removedNodes: readonly number[]
  readonly clusterId: Uint8Array
  readonly timelineId: Uint8Array
  /** The default size limit; 0: not set. */
  readonly databasePagesMax: number
}

export interface DatabaseState {
  readonly id: number
  readonly name: string
  readonly sequence: number
  /** XOR of the hashes of all pages, 16 hex digits. */
  readonly checksum: string
  readonly pageCount: number
  /** Index of the entry that created it. */
  readonly createdIndex: number
  /**
   * The id of the original of a copy, also of a copy of a copy; its own id if it is not a copy. Databases of one family may
   * share pages.
   */
  readonly family: number
  /** Size limit; 0: the default applies. */
  readonly pagesMax: number
}

export interface SessionState {
  readonly id: number
  /** The peer id of the client that opened it. */
  readonly peer: string
  /** The id of the principal that may use the session. Undefined for the cluster secret. */
  readonly owner?: number
  readonly ttlMs: number
  readonly lastActiveMs: number
  readonly lowWatermark: number
  readonly records: readonly SessionRecord[]
}

export interface SessionRecord {
  readonly sequenceNumber: number
  /** Index of the entry that recorded the result. It is the position in the response. */
  readonly index: number
  /** An encoded RecordedResult. */
  readonly result: Uint8Array
}

/** A member of the cluster. */
export interface Member extends Placement {
  readonly nodeId: number
  readonly peerId: string
  /** Id of the data directory. */
  readonly storageId: string
  readonly addresses: readonly string[]
  readonly name: string
  /**
   * Its entry in the list of peers, or `<name> at <address>` if it has none of its own. A machine that has lost its disk returns
   * with the same one.
   */
  readonly entry: string
  /** The node has joined, and has never caught up. It is removed if it stays silent. */
  readonly provisional: boolean
  /** It gets no log entries. Read it with `roleOf`. */
  readonly spare?: boolean
}

/** The context of every configuration change that adds or changes a member. */
export interface MemberChange extends RoleRecords {
  readonly member: Member
  readonly voterTarget: number
}
