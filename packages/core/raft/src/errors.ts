// Errors that a caller has to expect, with a common base class and stable codes. Bugs of the caller
// are AssertionErrors. Messages of peers never cause an exception.

import type { Index, NodeId } from './log/entry.ts'

export type RaftErrorCode =
  | 'NOT_LEADER'
  | 'PROPOSAL_DROPPED'
  | 'CONF_CHANGE_REFUSED'
  | 'COMPACTED'
  | 'UNAVAILABLE'
  | 'SNAPSHOT_TEMPORARILY_UNAVAILABLE'
  | 'STORAGE_INCONSISTENT'
  | 'INVALID_CONFIG'

export class RaftError extends Error {
  override readonly name: string = 'RaftError'
  readonly code: RaftErrorCode
  /** The same call may succeed later, on this node or (`NOT_LEADER`) on another. */
  readonly retryable: boolean

  constructor(code: RaftErrorCode, retryable: boolean, message: string) {
    super(message)
    this.code = code
    this.retryable = retryable
  }
}

/** This node is not the leader. Nothing was appended. */
export class NotLeaderError extends RaftError {
  /** The leader that this node knows; 0 if it knows none. */
  readonly leader: NodeId

  constructor(leader: NodeId) {
    super(
      'NOT_LEADER',
      true,
      leader === 0
        ? 'this node is not the leader and knows of none: retry after an election timeout'
        : `this node is not the leader: propose to node ${leader}`,
    )
    this.leader = leader
  }
}

export type ProposalDroppedReason =
  /** Entries not yet committed exceed `maxUncommittedBytes`: slow down, then retry. */
  | 'uncommittedLimit'
  /** A leadership transfer is in progress: retry at the new leader. */
  | 'transferInProgress'
  /** This leader is no longer a voter and accepts no proposals. */
  | 'removed'

/** The leader refused the proposal. Nothing was appended. */
export class ProposalDroppedError extends RaftError {
  readonly reason: ProposalDroppedReason

  constructor(reason: ProposalDroppedReason) {
    super('PROPOSAL_DROPPED', true, PROPOSAL_DROPPED_MESSAGES[reason])
    this.reason = reason
  }
}

const PROPOSAL_DROPPED_MESSAGES: Readonly<Record<ProposalDroppedReason, string>> = {
  uncommittedLimit: 'too many bytes are uncommitted: retry when some of them are committed',
  transferInProgress: 'the leadership is being transferred: retry at the new leader',
  removed: 'this leader is no longer a voter: retry at the new leader',
}

export type ConfChangeRefusedReason =
  /**
   * An earlier change is not applied yet, or this leader has not committed an entry of its term.
   * Retry later.
   */
  | 'pending'
  /** The configuration is joint: only leaving it (an empty automatic change) is possible. */
  | 'joint'
  /** There is no joint configuration to leave, or nothing to change. */
  | 'empty'
  /** No voter would be left. */
  | 'noVoters'
  /**
   * More than one voter would change in one step. The transition `auto` never causes this, because
   * it uses a joint configuration for such a change.
   */
  | 'tooManyVoters'
  /** A node id or type in the change is not valid. */
  | 'malformed'

/** The configuration change was refused. Only `pending` is worth a retry. Nothing was appended. */
export class ConfChangeRefusedError extends RaftError {
  readonly reason: ConfChangeRefusedReason

  constructor(reason: ConfChangeRefusedReason) {
    super('CONF_CHANGE_REFUSED', reason === 'pending', CONF_CHANGE_REFUSED_MESSAGES[reason])
    this.reason = reason
  }
}

const CONF_CHANGE_REFUSED_MESSAGES: Readonly<Record<ConfChangeRefusedReason, string>> = {
  pending: 'an earlier configuration change may be in flight: retry when it is applied',
  joint: 'the configuration is joint: leave it first, with an empty automatic change',
  empty: 'the change is empty, and the configuration is not joint',
  noVoters: 'the change would leave no voter',
  tooManyVoters: 'more than one voter would change in one step: use a joint configuration',
  malformed: 'the change names an invalid node id, type or transition',
}

/** Thrown by storage: the entry was compacted into a snapshot. */
export class CompactedError extends RaftError {
  constructor(index: Index, firstIndex: Index) {
    super('COMPACTED', false, `entry ${index} is compacted: the log begins at ${firstIndex}`)
  }
}

/** Thrown by storage: the index is above the last entry. */
export class UnavailableError extends RaftError {
  constructor(index: Index, lastIndex: Index) {
    super('UNAVAILABLE', false, `entry ${index} is not there: the log ends at ${lastIndex}`)
  }
}

/** Thrown by storage: the snapshot is still being created; Raft asks again later. */
export class SnapshotTemporarilyUnavailableError extends RaftError {
  constructor() {
    super('SNAPSHOT_TEMPORARILY_UNAVAILABLE', true, 'the snapshot is not ready yet')
  }
}

/** The stored state is inconsistent: durable data was lost. The node must not start. */
export class StorageInconsistentError extends RaftError {
  constructor(message: string) {
    super(
      'STORAGE_INCONSISTENT',
      false,
      `${message}: rejoin the cluster from a peer under a new id`,
    )
  }
}

export class InvalidConfigError extends RaftError {
  constructor(message: string) {
    super('INVALID_CONFIG', false, message)
  }
}
