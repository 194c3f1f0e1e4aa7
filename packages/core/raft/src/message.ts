// The messages between nodes. All types share one flat shape with every field present, so that V8
// uses one hidden class. README.md lists the fields that each type uses.

import {
  type Entry,
  type Index,
  NO_ENTRIES,
  type NodeId,
  type Snapshot,
  type Term,
} from './entry.ts'
import { type HighWaterMark, NO_MARKS } from './high-water-marks.ts'

/**
 * The types of messages. The numbers are part of the wire format: never change or reuse one. Do not
 * use 14 either, which belonged to a type that was removed.
 */
export const MessageType = {
  /**
   * A pre-candidate asks the voters whether they would vote for it in `term`, which is one above
   * its own. Pre-votes, votes and their responses carry the sender's commit index in `commit`, and
   * the term of that entry in `rejectHint`.
   */
  preVote: 1,
  preVoteResponse: 2,
  /**
   * A candidate asks the voters for their vote. `context` is `CAMPAIGN_TRANSFER` if the leader
   * asked for this election.
   */
  vote: 3,
  voteResponse: 4,
  /** The leader sends a peer the entries that follow the entry (`index`, `logTerm`). */
  append: 5,
  /**
   * A peer answers an append. `index` is its last matching entry, and `commit` its commit index.
   * With `reject`, (`rejectHint`, `logTerm`) is the entry that the leader should probe next.
   */
  appendResponse: 6,
  /**
   * The leader tells a peer that it is alive. `context` is the heartbeat round, which the response
   * repeats. `reject` is set if the peer is a spare (see `RaftConfig.isSpare`). (`index`,
   * `logTerm`) is the last entry that the peer has acknowledged. If the peer has lost it, the
   * response has `reject` and that `index`.
   */
  heartbeat: 7,
  heartbeatResponse: 8,
  /** The leader sends a snapshot to a peer whose next entry has been compacted. */
  snapshot: 9,
  /** The leader tells the target of a leadership transfer to campaign at once. */
  timeoutNow: 10,
  /**
   * A node asks the leader for the index at which a read may run. `term` is 0. `logTerm` is the
   * sender's term if the sender may count toward the quorum that confirms the read.
   */
  readIndex: 11,
  readIndexResponse: 12,
  /** A node asks the leader to transfer the leadership to node `context`. `term` is 0. */
  transferLeader: 13,
  /** A member asks the voters for their terms, to confirm the read request `context`. `term` is 0. */
  termCheck: 15,
  /** The leader's response has the index at which the reads may run, or 0 if it cannot tell. */
  termCheckResponse: 16,
} as const
export type MessageType = (typeof MessageType)[keyof typeof MessageType]

/**
 * `context` of a vote request that overrides leader stickiness, because it belongs to a leadership
 * transfer.
 */
export const CAMPAIGN_TRANSFER = 1

/**
 * The `context` of a rejected append whose receiver has no configuration yet, and therefore needs a
 * snapshot.
 */
export const NEEDS_SNAPSHOT = 1

/** How far a node can rely on its own log. The numbers are part of the wire format. */
export const LogTrust = {
  trusted: 0,
  /** The node has just started, and its peers have had no time to notice a rollback. */
  probation: 1,
  /** The node has lost entries that it had acknowledged, and has not caught up since. */
  rolledBack: 2,
  /**
   * Only in elections: the node is trusted, and followed a leader until a moment ago. Its marks
   * would show any rollback, so the votes of nodes on probation count.
   */
  witness: 3,
} as const
export type LogTrust = (typeof LogTrust)[keyof typeof LogTrust]

export interface Message {
  type: MessageType
  from: NodeId
  to: NodeId
  /**
   * The sender's term. A pre-vote and its grant carry the requested term instead, and `readIndex`,
   * `transferLeader` and `termCheck` carry 0.
   */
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
  /** How far the sender relies on its own log. */
  trust: LogTrust
  /** High-water marks that the sender knows. They accompany elections, heartbeats and probes. */
  marks: readonly HighWaterMark[]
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
    trust: LogTrust.trusted,
    marks: NO_MARKS,
  }
}
