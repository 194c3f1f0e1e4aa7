import type { PeerStatus, RawNode } from '@quorumlite/raft'
import type { Clock } from '@quorumlite/runtime'
import { withoutPeer } from '@quorumlite/transport'
import { fixedRoleOf, roleOf, type Member, type Role } from '@quorumlite/wire'
import type { RaftTiming } from '../../api/options.ts'
import type { RaftMessageReceiver } from '../raft/message-receiver.ts'
import type { PeerNetwork } from '../raft/peer-network.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { WriteService } from '../writes/write-service.ts'
import { hasSuccessor, type ObservedMember } from './role-assignment.ts'

export interface MemberObserverOptions {
  readonly raft: RawNode
  readonly state: StateMachine
  readonly network: PeerNetwork
  readonly messages: RaftMessageReceiver
  readonly writes: Pick<WriteService, 'term' | 'logClockMs'>
  readonly clock: Clock
  readonly timing: RaftTiming
  /** The option `peers` of this node. */
  readonly peers: readonly string[]
}

/**
 * A standby may lag by this many entries when it becomes a voter. With a larger lag, commits would
 * wait for it.
 */
const PROMOTION_LAG_ENTRIES_MAX = 1_024
/**
 * A member is stable after it has been current in the same role for this many election timeouts.
 */
const STABLE_TIMEOUTS = 30

interface History {
  readonly role: Role
  /** When the member last answered or, if it never has, when it was first observed. */
  readonly heardMs: number
  readonly currentSinceMs: number
  /** The commit index when the member was last a spare. It has to catch up at least to there. */
  readonly missedIndex: number
}

/**
 * On the leader: keeps track of how long each member has been silent, or stable. A stalled member
 * counts as silent since its last progress.
 */
export class MemberObserver {
  readonly #options: MemberObserverOptions
  readonly #entries: readonly string[]
  #histories = new Map<number, History>()

  constructor(options: MemberObserverOptions) {
    this.#options = options
    this.#entries = options.peers.map(withoutPeer)
  }

  get hasPeers(): boolean {
    return this.#entries.length > 0
  }

  /** Whether an entry of this node's option `peers` stands for the member. */
  isListed({ entry }: Member): boolean {
    return this.#entries.some((listed) => entry.endsWith(listed))
  }

  /**
   * Returns the members that do not answer and are not expected back, such as the former instances
   * of a deployment: they have no vote, and no address of their own in `peers`. Empty on a follower,
   * and without `peers`.
   */
  departed(): number[] {
    const { raft, state, network } = this.#options
    if (raft.role !== 'leader' || this.#entries.length === 0) return []
    const { peers } = raft.status()
    const { voters, votersOutgoing } = state.confState
    const answers = (nodeId: number): boolean =>
      network.isConnected(nodeId) &&
      peers.some(({ id, recentlyActive }) => id === nodeId && recentlyActive)
    return state.members
      .all()
      .filter(({ entry }) => !this.#entries.includes(entry))
      .map(({ nodeId }) => nodeId)
      .filter(
        (id) =>
          id !== raft.id && !voters.includes(id) && !votersOutgoing.includes(id) && !answers(id),
      )
  }

  /** Whether this node votes, and is connected to a member that could take its vote. Works on any node. */
  seesSuccessor(): boolean {
    const { raft, state, network, messages } = this.#options
    const members = state.members.all().map((member) => ({
      nodeId: member.nodeId,
      role: roleOf(member, state.confState.voters),
      fixedRole: fixedRoleOf(member),
      isListed: this.isListed(member),
      isStopping: messages.isStopping(member.nodeId),
      silentMs: network.isConnected(member.nodeId) ? 0 : Infinity,
    }))
    const self = members.find(({ nodeId }) => nodeId === raft.id)
    return self?.role === 'voter' && hasSuccessor(self, members)
  }

  /**
   * Returns the members as this leader sees them, or nothing unless this node leads. Has to be
   * called at each tick.
   */
  observe(): ObservedMember[] {
    const { raft, state, network, messages, writes, clock, timing } = this.#options
    const histories = this.#histories
    this.#histories = new Map()
    if (raft.role !== 'leader') return []
    const { peers, commit } = raft.status()
    const nowMs = clock.nowMs()
    return state.members.all().map((member) => {
      const { nodeId } = member
      const before = histories.get(nodeId)
      const peer = peers.find(({ id }) => id === nodeId)
      const role = roleOf(member, state.confState.voters)
      const isLeader = nodeId === raft.id
      const isHeard = peer?.recentlyActive === true && network.isConnected(nodeId)
      const stalledMs = isHeard && !isLeader ? messages.stalledMsOf(nodeId) : 0
      const answers = isLeader || (isHeard && stalledMs === 0)
      const missedIndex = role === 'spare' ? commit : (before?.missedIndex ?? 0)
      const required = Math.max(missedIndex, commit - PROMOTION_LAG_ENTRIES_MAX)
      const isCurrent = answers && (isLeader || role === 'spare' || hasReached(peer, required))
      const heardMs = answers ? nowMs : Math.min(before?.heardMs ?? nowMs, nowMs - stalledMs)
      const currentSinceMs = isCurrent && before?.role === role ? before.currentSinceMs : nowMs
      this.#histories.set(nodeId, { role, heardMs, currentSinceMs, missedIndex })
      return {
        ...member,
        role,
        fixedRole: fixedRoleOf(member),
        isLeader,
        isListed: this.isListed(member),
        hasOwnEntry: this.#entries.includes(member.entry),
        isStopping: answers && messages.isStopping(nodeId),
        mayBeLeaving: messages.mayBeLeaving(nodeId),
        isGone: messages.isGone(nodeId),
        awayMs: member.awaySinceMs && writes.term > 0 ? writes.logClockMs - member.awaySinceMs : 0,
        silentMs: answers ? 0 : Math.max(nowMs - heardMs, 1),
        isStalled: stalledMs > 0,
        isCurrent,
        isStable: nowMs - currentSinceMs >= STABLE_TIMEOUTS * timing.electionTimeoutMs,
      }
    })
  }
}

function hasReached(peer: PeerStatus | undefined, index: number): boolean {
  return peer?.state === 'replicate' && peer.match >= index
}
