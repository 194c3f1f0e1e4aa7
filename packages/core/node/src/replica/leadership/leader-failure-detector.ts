import type { RawNode } from '@quorumlite/raft'
import { randomBetween, type Clock, type Random, type Timer } from '@quorumlite/runtime'
import type { ReadyLoop } from '../raft/ready-loop.ts'

/**
 * A campaign is delayed by a random time up to this, so that followers that detect the same failure
 * do not campaign at the same moment.
 */
const JITTER_MS = 50
/**
 * This node allows at least this time for an election before it campaigns again. The time doubles
 * with each attempt, since disks, networks and processors may be slow.
 */
const ELECTION_MS = 100

/**
 * Shortens the failover if the leader is suspected: its connection has closed and a new one is
 * refused, or `HeartbeatMonitor` reports it. The follower campaigns at once instead of waiting for
 * the election timeout. It forgets the leader first, because a follower with a leader ignores
 * elections.
 */
export class LeaderFailureDetector {
  readonly #raft: RawNode
  readonly #clock: Clock
  readonly #random: Random
  readonly #loop: Pick<ReadyLoop, 'wake'>
  #timer: Timer | undefined
  /** The node id of the suspected leader; 0 if none is suspected. */
  #failedLeader = 0
  #term = 0
  #electionMs = ELECTION_MS
  #nextCampaignMs = 0

  constructor(raft: RawNode, clock: Clock, random: Random, loop: Pick<ReadyLoop, 'wake'>) {
    this.#raft = raft
    this.#clock = clock
    this.#random = random
    this.#loop = loop
  }

  /**
   * Reports that the node `nodeId` seems to have failed. Called repeatedly for as long as it does.
   */
  suspect(nodeId: number): void {
    if (nodeId === this.#raft.leader) {
      this.#failedLeader = nodeId
      this.#term = this.#raft.term
      this.#electionMs = ELECTION_MS
      this.#nextCampaignMs = 0
      this.#raft.forgetLeader()
      this.#loop.wake()
    }
    if (nodeId !== this.#failedLeader || this.#timer) return
    if (this.#clock.nowMs() < this.#nextCampaignMs) return
    this.#timer = this.#clock.setTimer(randomBetween(this.#random, 0, JITTER_MS), () => {
      this.#timer = undefined
      this.#campaign()
    })
  }

  stop(): void {
    this.#timer?.cancel()
  }

  #campaign(): void {
    if (this.#raft.leader !== 0) {
      this.#failedLeader = 0
      return
    }
    const electionMs = this.#electionMs * randomBetween(this.#random, 1, 2)
    this.#nextCampaignMs = this.#clock.nowMs() + electionMs
    this.#electionMs *= 2
    if (this.#isOtherCandidateRunning()) return
    this.#raft.campaign()
    this.#loop.wake()
  }

  /**
   * Whether another node is campaigning. A new term means that it has won the pre-vote, and so can
   * expect a majority.
   */
  #isOtherCandidateRunning(): boolean {
    const { id, term, vote } = this.#raft.status()
    const isNewTerm = term !== this.#term
    this.#term = term
    return isNewTerm && vote !== id
  }
}
