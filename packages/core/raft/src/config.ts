// The options of a Raft node. Their comments say what a wrong value costs, and recommend one.

import type { Index, NodeId } from './entry.ts'
import { InvalidConfigError } from './errors.ts'
import type { RaftStorage } from './log/storage.ts'
import { NO_MARKS, type RollbackState } from './high-water-marks.ts'

export interface RaftConfig {
  /**
   * The id of this node. Reusing an id for a second node or after losing the disk loses
   * acknowledged entries.
   */
  readonly id: NodeId

  readonly storage: RaftStorage

  /**
   * Returns a number in [0, 1), like `Math.random()`. Nodes that draw equal numbers split their
   * votes repeatedly. A seeded generator makes a run reproducible.
   */
  readonly random: () => number

  /**
   * The last index that the state machine applied durably in its previous run. It is 0 if the state
   * machine starts empty or from the snapshot in storage. A value that is too low applies entries
   * again, and one that is too high skips entries.
   */
  readonly applied?: Index

  /**
   * The last stored result of `rollbackState()`. Without it, this node cannot tell whether a peer
   * was rolled back while both were down.
   */
  readonly rollbackState?: RollbackState

  /**
   * Until this node has caught up from a leader, its vote counts only in a unanimous election for
   * this many ticks after startup, and after the first `reportReachable` of each voter. If the value
   * is too small, a rolled-back node and a lagging one can elect a leader before the intact node has
   * started. A large value delays a cold start while a voter is down. Recommended: 4 times
   * `electionTicks`, and 0 for a storage that was just created. Default: 0.
   */
  readonly probationTicks?: number

  /**
   * The number of ticks without a message from the leader after which a follower campaigns. The
   * actual timeout is drawn for each term from `[electionTicks, 2 * electionTicks)`, and grows
   * after many terms without a leader. If the value is too small, a pause of the garbage collector
   * causes an election. If it is too large, the cluster has no leader for a long time after a
   * crash. Must be greater than `heartbeatTicks`. Recommended and default: 10.
   */
  readonly electionTicks?: number

  /**
   * The number of ticks between two heartbeats of a leader. If it is close to `electionTicks`, a
   * single lost heartbeat causes an election. A small value costs more messages. Recommended and
   * default: 1.
   */
  readonly heartbeatTicks?: number

  /**
   * Asks a majority for pre-votes before an election. Without it, a node that was partitioned
   * returns with a high term and deposes a healthy leader. Recommended and default: true, on all
   * nodes.
   */
  readonly preVote?: boolean

  /**
   * A leader without messages from a quorum for `electionTicks` steps down, and voters ignore vote
   * requests while they receive messages from a leader. Without it, a partitioned leader accepts
   * proposals that it cannot commit, and a removed node disrupts the others. Recommended and
   * default: true, on all nodes.
   */
  readonly checkQuorum?: boolean

  /**
   * The maximum size of the entries in one append message, in bytes. A larger entry is sent alone.
   * A small value costs messages and round trips. A large one delays heartbeats and makes
   * retransmission expensive. Default: 1 MiB.
   */
  readonly maxBytesPerMessage?: number

  /**
   * The maximum number of unacknowledged appends to one peer. If they hold less than the
   * bandwidth-delay product of the link, throughput falls as latency grows. A large value fills the
   * buffers of a slow peer. Default: 256.
   */
  readonly maxInflightMessages?: number

  /**
   * The maximum size of the unacknowledged entries sent to one peer, in bytes. It bounds memory
   * when messages are large, and must be at least `maxBytesPerMessage`. Default: 16 MiB.
   */
  readonly maxInflightBytes?: number

  /**
   * The maximum bytes of entry data that a leader has accepted, but not yet committed and handed
   * out to be applied. Above it, `propose` throws `ProposalDroppedError` (`uncommittedLimit`). A
   * single larger proposal is accepted when no other is uncommitted. Without a limit, a leader
   * without a quorum fills its memory and disk. Default: 64 MiB.
   */
  readonly maxUncommittedBytes?: number

  /**
   * The maximum bytes of committed entries that have been handed to the caller and are not yet
   * acknowledged as applied. At least one entry is always handed out. A large value causes long
   * pauses when a node catches up, and a small one costs more Readys. Default: 4 MiB.
   */
  readonly maxCommittedBytesPerReady?: number

  /**
   * The maximum number of log writes that the caller has not acknowledged yet. With 1, everything
   * that arrives during a write forms the next write (group commit). A higher value helps only if
   * the storage writes in parallel. `Number.MAX_SAFE_INTEGER` removes the limit. Recommended and
   * default: 1.
   */
  readonly maxAppendsInFlight?: number

  /**
   * If true, the leader does not send a new commit index in a message of its own, unless a
   * configuration change was committed. It sends the index with its next entries, with a heartbeat,
   * or when `shareCommit()` is called. Sequential writes then need half the messages. Without that
   * call, followers learn of the last commit only with the next heartbeat. Recommended: true, with
   * a timer that calls `shareCommit()`. Default: false, which needs no timer.
   */
  readonly deferCommits?: boolean

  /**
   * Tells whether a learner is currently a spare, that is, a member that receives no data. The
   * leader sends a spare heartbeats with `reject` set, but neither entries nor snapshots. The
   * function is never called for voters. By default there are no spares.
   */
  readonly isSpare?: (id: NodeId) => boolean
  /**
   * Tells the leader whether another member holds a read lease. The leader commits no entry that a
   * holder has not acknowledged, and sends it each commit index at once. Call `retryCommit` when a
   * lease has ended. By default there are no leases.
   */
  readonly holdsLease?: (id: NodeId) => boolean
  /**
   * Tells a new leader whether a read lease of an earlier leader may still be valid. It then commits
   * nothing until all members have responded in its term. Call `retryCommit` while `heldBackIndex`
   * is set. The function is ignored once the leader has committed an entry.
   */
  readonly mayEarlierLeasesLast?: () => boolean
  /**
   * Whether members confirm their reads in one round trip instead of two. Return true only if all
   * members know the message `termCheck`. The default is false.
   */
  readonly hasDirectReads?: () => boolean
}

/** The validated options with all defaults. */
export type ResolvedConfig = Required<RaftConfig>

const MIB = 1024 * 1024

export function resolveConfig(config: RaftConfig): ResolvedConfig {
  const maxBytesPerMessage = config.maxBytesPerMessage ?? MIB
  const resolved: ResolvedConfig = {
    id: config.id,
    storage: config.storage,
    random: config.random,
    applied: config.applied ?? 0,
    rollbackState: config.rollbackState ?? { marks: NO_MARKS, isRolledBack: false },
    probationTicks: config.probationTicks ?? 0,
    electionTicks: config.electionTicks ?? 10,
    heartbeatTicks: config.heartbeatTicks ?? 1,
    preVote: config.preVote ?? true,
    checkQuorum: config.checkQuorum ?? true,
    maxBytesPerMessage,
    maxInflightMessages: config.maxInflightMessages ?? 256,
    maxInflightBytes: config.maxInflightBytes ?? Math.max(16 * MIB, maxBytesPerMessage),
    maxUncommittedBytes: config.maxUncommittedBytes ?? 64 * MIB,
    maxCommittedBytesPerReady: config.maxCommittedBytesPerReady ?? 4 * MIB,
    maxAppendsInFlight: config.maxAppendsInFlight ?? 1,
    deferCommits: config.deferCommits ?? false,
    isSpare: config.isSpare ?? (() => false),
    holdsLease: config.holdsLease ?? (() => false),
    mayEarlierLeasesLast: config.mayEarlierLeasesLast ?? (() => false),
    hasDirectReads: config.hasDirectReads ?? (() => false),
  }
  check(resolved)
  return resolved
}

function check(config: ResolvedConfig): void {
  demand(isInteger(config.id, 1), 'id must be a positive safe integer')
  demand(isInteger(config.applied, 0), 'applied must be a non-negative safe integer')
  demand(isInteger(config.probationTicks, 0), 'probationTicks must be a non-negative safe integer')
  demand(isInteger(config.heartbeatTicks, 1), 'heartbeatTicks must be a positive safe integer')
  demand(isInteger(config.electionTicks, 1), 'electionTicks must be a positive safe integer')
  demand(
    config.electionTicks > config.heartbeatTicks,
    'electionTicks must be greater than heartbeatTicks',
  )
  demand(
    isInteger(config.maxBytesPerMessage, 0),
    'maxBytesPerMessage must be a non-negative safe integer',
  )
  demand(
    isInteger(config.maxInflightMessages, 1),
    'maxInflightMessages must be a positive safe integer',
  )
  demand(isInteger(config.maxInflightBytes, 1), 'maxInflightBytes must be a positive safe integer')
  demand(
    config.maxInflightBytes >= config.maxBytesPerMessage,
    'maxInflightBytes must be at least maxBytesPerMessage',
  )
  demand(
    isInteger(config.maxUncommittedBytes, 1),
    'maxUncommittedBytes must be a positive safe integer',
  )
  demand(
    isInteger(config.maxCommittedBytesPerReady, 0),
    'maxCommittedBytesPerReady must be a non-negative safe integer',
  )
  demand(
    isInteger(config.maxAppendsInFlight, 1),
    'maxAppendsInFlight must be a positive safe integer',
  )
}

function isInteger(value: number, least: number): boolean {
  return Number.isSafeInteger(value) && value >= least
}

function demand(condition: boolean, message: string): void {
  if (!condition) {
    throw new InvalidConfigError(message)
  }
}
