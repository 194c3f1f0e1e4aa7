// The options of a Raft node, with the cost of wrong values and a recommendation.

import type { Index, NodeId } from './log/entry.ts'
import { InvalidConfigError } from './errors.ts'
import type { RaftStorage } from './log/storage.ts'

export interface RaftConfig {
  /** The id of this node. Reusing an id for a second node or after losing the disk loses acknowledged entries. */
  readonly id: NodeId

  readonly storage: RaftStorage

  /**
   * Returns a number in [0, 1), like `Math.random()`. Nodes that draw equal numbers split their
   * votes repeatedly. A seeded generator makes a run reproducible.
   */
  readonly random: () => number

  /**
   * Index that the state machine has applied durably, from the last run; 0 if it starts from the
   * snapshot in storage, or from nothing. Too low applies entries again, too high skips some.
   */
  readonly applied?: Index

  /**
   * Ticks without a message of the leader before a follower campaigns; the actual timeout is drawn
   * anew for each term from `[electionTicks, 2 * electionTicks)`, and is longer after many terms
   * without a leader. Too small and a pause of the garbage collector costs a leader, too large and
   * every crash costs that much time without one. Must be greater than `heartbeatTicks`;
   * recommended and default: 10.
   */
  readonly electionTicks?: number

  /**
   * Ticks between heartbeats of a leader. Close to `electionTicks`, one lost heartbeat makes an
   * election; small costs messages. Recommended and default: 1.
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
   * Bytes of entry data in one append; a larger entry is sent alone. A small value costs messages
   * and round trips. A large one delays heartbeats and makes retransmission expensive. Default: 1
   * MiB.
   */
  readonly maxBytesPerMessage?: number

  /**
   * Unacknowledged appends to one peer. Below bandwidth times delay, throughput falls with
   * distance; a large value fills the buffers of a slow peer. Default: 256.
   */
  readonly maxInflightMessages?: number

  /**
   * Unacknowledged bytes of entry data to one peer; at least `maxBytesPerMessage`. Bounds memory
   * when messages are large. Default: 16 MiB.
   */
  readonly maxInflightBytes?: number

  /**
   * Bytes of entry data that a leader accepts ahead of what it has committed and handed out to be
   * applied; beyond, `propose` throws `ProposalDroppedError` (`uncommittedLimit`). A single larger
   * proposal is accepted when no other is uncommitted. Without a limit, a leader without a quorum
   * fills its memory and disk. Default: 64 MiB.
   */
  readonly maxUncommittedBytes?: number

  /**
   * Bytes of committed entries returned and not yet acknowledged as applied; always at least one
   * entry. A large value causes long pauses when a node catches up; a small one costs more Readys.
   * Default: 4 MiB.
   */
  readonly maxCommittedBytesPerReady?: number

  /**
   * Unacknowledged writes. With 1, everything that arrives during a write forms the next one (group
   * commit). More helps only storage that writes in parallel; `Number.MAX_SAFE_INTEGER` removes the
   * limit. Recommended and default: 1.
   */
  readonly maxAppendsInFlight?: number

  /**
   * The leader sends the commit index with its next entries, with a heartbeat, or when
   * `shareCommit()` is called, and not in a message of its own, unless a configuration change was
   * committed. Sequential writes then need half the messages. Without the call, followers learn of
   * the last commit with the next heartbeat. Recommended: true, with a timer that calls
   * `shareCommit()`; default, which needs none: false.
   */
  readonly deferCommits?: boolean

  /**
   * Whether a learner is a spare at the moment. The leader sends it heartbeats, which have `reject`
   * set, but neither entries nor snapshots. Never called for voters. Default: there are no spares.
   */
  readonly isSpare?: (id: NodeId) => boolean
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
  }
  check(resolved)
  return resolved
}

function check(config: ResolvedConfig): void {
  demand(isInteger(config.id, 1), 'id must be a safe integer from 1')
  demand(isInteger(config.applied, 0), 'applied must be a safe integer from 0')
  demand(isInteger(config.heartbeatTicks, 1), 'heartbeatTicks must be a safe integer from 1')
  demand(isInteger(config.electionTicks, 1), 'electionTicks must be a safe integer from 1')
  demand(
    config.electionTicks > config.heartbeatTicks,
    'electionTicks must be greater than heartbeatTicks',
  )
  demand(isInteger(config.maxBytesPerMessage, 0), 'maxBytesPerMessage must be from 0')
  demand(isInteger(config.maxInflightMessages, 1), 'maxInflightMessages must be from 1')
  demand(isInteger(config.maxInflightBytes, 1), 'maxInflightBytes must be from 1')
  demand(
    config.maxInflightBytes >= config.maxBytesPerMessage,
    'maxInflightBytes must be at least maxBytesPerMessage',
  )
  demand(isInteger(config.maxUncommittedBytes, 1), 'maxUncommittedBytes must be from 1')
  demand(isInteger(config.maxCommittedBytesPerReady, 0), 'maxCommittedBytesPerReady: from 0')
  demand(isInteger(config.maxAppendsInFlight, 1), 'maxAppendsInFlight must be from 1')
}

function isInteger(value: number, least: number): boolean {
  return Number.isSafeInteger(value) && value >= least
}

function demand(condition: boolean, message: string): void {
  if (!condition) {
    throw new InvalidConfigError(message)
  }
}
