import type { Clock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { PeerNetwork } from '../raft/peer-network.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'

/** A removed node shuts down after this time without a connection to another voter. */
const DISCONNECTED_MS = 10_000
/**
 * A removed node shuts down this long after the first refusal at the latest. The node that refused
 * has told the other voters by then. Otherwise two removed nodes that are still connected would
 * keep each other running.
 */
const REFUSED_MS = 60_000

/**
 * Shuts a removed node down. Voters that do not know yet that the removal is committed still count
 * on its vote, and may learn of it only from this node. So it runs until a majority of the others
 * refuses its connection, which means that they know.
 */
export class Decommission {
  readonly #nodeId: number
  readonly #state: StateMachine
  readonly #network: PeerNetwork
  readonly #clock: Clock
  readonly #onRemoved: (error: QuorumliteError) => void
  readonly #refusedBy = new Set<number>()
  #refusedSinceMs = Infinity
  #isExpected = false
  #isComplete = false
  /** When another voter was connected last; undefined while this node is a member. */
  #connectedMs: number | undefined

  constructor(
    nodeId: number,
    state: StateMachine,
    network: PeerNetwork,
    clock: Clock,
    onRemoved: (error: QuorumliteError) => void,
  ) {
    this.#nodeId = nodeId
    this.#state = state
    this.#network = network
    this.#clock = clock
    this.#onRemoved = onRemoved
  }

  /** Whether this node was removed, and the others do not need it any more. */
  get isComplete(): boolean {
    return this.#isComplete
  }

  /** According to the log of this node, or to another member. */
  get isRemoved(): boolean {
    return this.#refusedSinceMs < Infinity || this.#state.members.isRemoved(this.#nodeId)
  }

  /** An earlier run has learned of the removal, which the log of this node may lack. */
  resume(): void {
    this.#refusedSinceMs = Math.min(this.#refusedSinceMs, this.#clock.nowMs())
  }

  /** The node leaves at its own request, and stops by itself: its removal is no failure. */
  expectRemoval(): void {
    this.#isExpected = true
  }

  /** A member has refused the connection because this node was removed. This node may not have applied that yet. */
  onRefused(nodeId: number): void {
    this.#refusedSinceMs = Math.min(this.#refusedSinceMs, this.#clock.nowMs())
    this.#refusedBy.add(nodeId)
    this.tick()
  }

  tick(): void {
    if (!this.isRemoved) return
    const voters = this.#state.confState.voters.filter((voter) => voter !== this.#nodeId)
    const nowMs = this.#clock.nowMs()
    const isConnected = voters.some((voter) => this.#network.isConnected(voter))
    if (this.#connectedMs === undefined || isConnected) this.#connectedMs = nowMs
    const informed = voters.filter((voter) => this.#refusedBy.has(voter))
    const isKnown = informed.length * 2 > voters.length
    const isOverdue =
      nowMs - this.#connectedMs > DISCONNECTED_MS || nowMs - this.#refusedSinceMs > REFUSED_MS
    this.#isComplete ||= isKnown || isOverdue
    if (this.#isComplete && !this.#isExpected) this.#onRemoved(removed())
  }
}

export function removed(): QuorumliteError {
  return new QuorumliteError('REMOVED', 'this node was removed from the cluster', {
    hint: 'To become a member again, it has to join with an empty directory.',
  })
}
