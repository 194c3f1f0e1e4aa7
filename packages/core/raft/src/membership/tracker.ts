// The current configuration, the progress of each member, and the votes of the current election.

import type { ConfState, Index, NodeId } from '../entry.ts'
import { LogTrust } from '../message.ts'
import { isVoter, members } from './membership.ts'
import { Progress } from './progress.ts'
import { jointIndex, jointVote, trustedIndex, type VoteResult } from './quorum.ts'

export interface TrackerLimits {
  readonly maxInflightMessages: number
  readonly maxInflightBytes: number
}

export interface Vote {
  readonly isGranted: boolean
  /** Evaluated at each tally, because a later message can show that the voter was rolled back. */
  readonly trust: () => LogTrust
}

export class Tracker {
  readonly #limits: TrackerLimits
  readonly #progress = new Map<NodeId, Progress>()
  readonly #votes = new Map<NodeId, Vote>()
  #conf: ConfState
  /** All members, sorted by id. */
  #peers: readonly Progress[] = []

  // These four lookup functions are created only once, because most of them are needed for every
  // acknowledgement.
  readonly #matchOf = (id: NodeId): Index => this.#progress.get(id)?.match ?? 0
  readonly #roundOf = (id: NodeId): number => this.#progress.get(id)?.acknowledgedRound ?? 0
  readonly #commitOf = (id: NodeId): Index => this.#progress.get(id)?.commit ?? 0
  readonly #voteOf = (id: NodeId): boolean | undefined => this.#votes.get(id)?.isGranted

  constructor(conf: ConfState, next: Index, limits: TrackerLimits) {
    this.#limits = limits
    this.#conf = conf
    this.configure(conf, next, 0)
  }

  get conf(): ConfState {
    return this.#conf
  }

  get peers(): readonly Progress[] {
    return this.#peers
  }

  get(id: NodeId): Progress | undefined {
    return this.#progress.get(id)
  }

  isVoter(id: NodeId): boolean {
    return isVoter(this.#conf, id)
  }

  /** Switches to `conf`. Remaining members keep their progress; new ones are probed from `next`. */
  configure(conf: ConfState, next: Index, tick: number): void {
    this.#conf = conf
    const ids = members(conf)
    for (const id of this.#progress.keys()) {
      if (!ids.includes(id)) {
        this.#progress.delete(id)
      }
    }
    for (const id of ids) {
      const isLearner = conf.learners.includes(id)
      const known = this.#progress.get(id)
      if (known !== undefined) {
        known.isLearner = isLearner
      } else {
        this.#progress.set(id, this.#createProgress(id, isLearner, next, tick))
      }
    }
    this.#peers = ids.map((id) => this.#progress.get(id)!)
  }

  /** Resets votes and progress for a new term. */
  reset(next: Index, tick: number): void {
    this.#votes.clear()
    for (const progress of this.#peers) {
      progress.reset(next, tick)
    }
  }

  /** The highest index that a quorum has stored. */
  committedIndex(): Index {
    return this.#quorumIndex(this.#matchOf)
  }

  /** The highest commit index that a quorum knows. */
  knownCommit(): Index {
    return this.#quorumIndex(this.#commitOf)
  }

  /** The last heartbeat round that a quorum has acknowledged. */
  confirmedRound(): number {
    return this.#quorumIndex(this.#roundOf)
  }

  isQuorum(ids: readonly NodeId[]): boolean {
    return this.#quorumIndex((id) => (ids.includes(id) ? 1 : 0)) > 0
  }

  resetVotes(): void {
    this.#votes.clear()
  }

  /** Records a vote. Only the first vote of each node counts. */
  recordVote(id: NodeId, vote: Vote): void {
    if (!this.#votes.has(id)) {
      this.#votes.set(id, vote)
    }
  }

  hasVoted(id: NodeId): boolean {
    return this.#votes.has(id)
  }

  tallyVotes(): VoteResult {
    const result = jointVote(this.#conf, this.#voteOf)
    if (result !== 'won') {
      return result
    }
    const granted = (id: NodeId): number => (this.#voteOf(id) ? 1 : 0)
    const hasWitness = [...this.#votes.values()].some(({ trust }) => trust() === LogTrust.witness)
    const isTrusted = (id: NodeId): boolean => {
      const trust = this.#votes.get(id)?.trust()
      return trust === LogTrust.probation ? hasWitness : trust !== LogTrust.rolledBack
    }
    return trustedIndex(this.#conf, granted, isTrusted) > 0 ? 'won' : 'pending'
  }

  /** Whether `self` and the members that responded after tick `since` form a quorum. */
  isQuorumActive(self: NodeId, since: number): boolean {
    const isActive = (id: NodeId): boolean =>
      id === self || (this.#progress.get(id)?.lastActiveTick ?? -1) > since
    return this.#quorumIndex((id) => (isActive(id) ? 1 : 0)) > 0
  }

  /** The highest value that a quorum has reached. Rolled-back voters count only if all agree. */
  #quorumIndex(valueOf: (id: NodeId) => number): number {
    return this.#peers.some(isRolledBack)
      ? trustedIndex(this.#conf, valueOf, (id) => !this.#progress.get(id)?.isRolledBack)
      : jointIndex(this.#conf, valueOf)
  }

  #createProgress(id: NodeId, isLearner: boolean, next: Index, tick: number): Progress {
    const { maxInflightMessages, maxInflightBytes } = this.#limits
    const progress = new Progress(id, isLearner, next, tick, maxInflightMessages, maxInflightBytes)
    // A new member counts as active: the leader must not lose its quorum before that member could
    // respond.
    progress.hasResponded = true
    return progress
  }
}

function isRolledBack(progress: Progress): boolean {
  return progress.isRolledBack
}
