import type { RawNode } from '@quorumlite/raft'
import type { Clock } from '@quorumlite/runtime'
import { withoutPeer } from '@quorumlite/transport'
import type { PeerNetwork } from '../raft/peer-network.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import { hasCaughtUp, type MembershipChanges } from './membership-changes.ts'
import { planMembership, type MembershipStep, type ObservedMember } from './membership-plan.ts'

export interface MembershipReconcilerOptions {
  readonly raft: RawNode
  readonly state: StateMachine
  readonly network: PeerNetwork
  readonly membership: MembershipChanges
  readonly clock: Clock
  /** Entries and size of the list in the options of this node. */
  readonly peers: readonly string[]
  readonly size: number
  readonly electionTimeoutMs: number
  readonly joinExpiryMs: number
}

/** A new leader has heard from all nodes that run after this many election timeouts. */
const SUPERSEDED_TIMEOUTS = 2
/** Longer than a usual restart. */
const VOTER_TIMEOUTS = 10

/** On the leader: observes the members, and makes the changes that `planMembership` decides. */
export class MembershipReconciler {
  readonly #options: MembershipReconcilerOptions
  /** When each member has answered last in this leadership, or was observed first. */
  #heardMs = new Map<number, number>()
  #isChanging = false

  constructor(options: MembershipReconcilerOptions) {
    this.#options = options
  }

  tick(): void {
    if (!this.#plan() || this.#isChanging) return
    this.#isChanging = true
    void this.#options.membership
      .execute(() => this.#plan())
      // The next tick, or the next leader, plans again.
      .catch(() => undefined)
      .finally(() => {
        this.#isChanging = false
      })
  }

  #plan(): MembershipStep | undefined {
    const { raft, state, size, electionTimeoutMs, joinExpiryMs } = this.#options
    if (raft.role !== 'leader') {
      this.#heardMs.clear()
      return undefined
    }
    const members = this.#observe()
    if (state.confState.votersOutgoing.length > 0) return undefined
    return planMembership(members, {
      voterTarget: state.members.voterTarget,
      size,
      supersededMs: SUPERSEDED_TIMEOUTS * electionTimeoutMs,
      voterMs: VOTER_TIMEOUTS * electionTimeoutMs,
      provisionalMs: joinExpiryMs,
    })
  }

  #observe(): ObservedMember[] {
    const { raft, state, network, clock } = this.#options
    const { peers, commit } = raft.status()
    const nowMs = clock.nowMs()
    const before = this.#heardMs
    this.#heardMs = new Map()
    return state.members.all().map((member) => {
      const { nodeId } = member
      const peer = peers.find(({ id }) => id === nodeId)
      const isSelf = nodeId === raft.id
      const answers = isSelf || (peer?.recentlyActive === true && network.isConnected(nodeId))
      const heardMs = answers ? nowMs : (before.get(nodeId) ?? nowMs)
      this.#heardMs.set(nodeId, heardMs)
      return {
        ...member,
        isVoter: state.confState.voters.includes(nodeId),
        isListed: this.#options.peers.some((entry) => member.entry.endsWith(withoutPeer(entry))),
        silentMs: answers ? 0 : Math.max(nowMs - heardMs, 1),
        hasCaughtUp: isSelf || (peer !== undefined && hasCaughtUp(peer, commit)),
      }
    })
  }
}
