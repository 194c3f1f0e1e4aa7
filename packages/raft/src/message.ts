// The messages between nodes. All types share one flat shape with every field present, so that V8
// uses one hidden class. README.md lists the fields that each type uses.

import {
  type Entry,
  type Index,
  NO_ENTRIES,
  type NodeId,
  type Snapshot,
  type Term,
} from './log/entry.ts'

/** Types of messages. The numbers are part of the wire format: never change or reuse one, nor 14, a former type. */
export const MessageType = {
  /**
   * Pre-candidate to voters: asks for a vote in `term`, one above its own. Both kinds of votes and
   * their responses have the sender's commit index in `commit`, and the term of that entry in
   * `rejectHint`.
   */
  preVote: 1,
  preVoteResponse: 2,
  /** Candidate to voters. `context` is `CAMPAIGN_TRANSFER` if the leader asked for this election. */
  vote: 3,
  voteResponse: 4,
  /** Leader to peers: the entries after (`index`, `logTerm`). */
  append: 5,
  /**
   * `index`: the last matching entry. With `reject`, (`rejectHint`, `logTerm`) is the entry to
   * probe next. `commit`: the commit index of the follower.
   */
  appendResponse: 6,
  /** Leader to peers. `context`: the heartbeat round, which the response repeats. `reject`: the peer is a spare. */
  heartbeat: 7,
  heartbeatResponse: 8,
  /** Leader to a peer whose next entry is compacted. */
  snapshot: 9,
  /** Leader to the target of a transfer: campaign at once. */
  timeoutNow: 10,
  /** Node to leader, with `term` 0: asks for the index at which a read may run. */
  readIndex: 11,
  readIndexResponse: 12,
  /** Node to leader, with `term` 0: transfer the leadership to node `context`. */
  transferLeader: 13,
} as const
export type MessageType = (typeof MessageType)[keyof typeof MessageType]

/** `context` of a vote request that overrides leader stickiness, because it belongs to a leadership transfer. */
export const CAMPAIGN_TRANSFER = 1

/** `context` of a rejection: this node has no configuration yet and needs a snapshot. */
export const NEEDS_SNAPSHOT = 1

export interface Message {
  type: MessageType
  from: NodeId
  to: NodeId
  /** The sender's term; for a pre-vote and its grant the requested term; 0 in requests without a term. */
  term: Term
  /** Term of the entry at `index` (or at `rejectHint` in a rejection). */
  logTerm: Term
  index: Index
  entries: readonly Entry[]
  commit: Index
  reject: boolean
  rejectHint: Index
  /** Heartbeat round, read request, transfer target or campaign flag; 0 if unused. */
  context: number
  snapshot: Snapshot | undefined
}

/**
 * Creates a message with all fields empty. Decoders should start with it too, so that all messages
 * have one hidden class.
 */
export function createMessage(type: MessageType, from: NodeId, to: NodeId, term: Term): Message {
  return {
    type,
    from,
    to,
    term,
    logTerm: 0,
    index: 0,
    entries: NO_ENTRIES,
    commit: 0,
    reject: false,
    rejectHint: 0,
    context: 0,
    snapshot: undefined,
  }
}
