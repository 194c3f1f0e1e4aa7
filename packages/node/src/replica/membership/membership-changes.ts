import {
  ConfChangeRefusedError,
  ConfChangeTransition,
  ConfChangeType,
  NotLeaderError,
  ProposalDroppedError,
  type PeerStatus,
  type RawNode,
} from '@quorumlite/raft'
import type { Clock } from '@quorumlite/runtime'
import type { PublishedIndex } from '@quorumlite/sql'
import {
  MEMBERS_MAX,
  MESSAGE_OVERHEAD_BYTES_MAX,
  QuorumliteError,
  encodeMember,
  type ChangeRoleRequest,
  type Member,
  type RemoveNodeRequest,
  type Role,
} from '@quorumlite/wire'
import type { NodeLimits } from '../../api/limits.ts'
import { notLeader } from '../raft/not-leader.ts'
import type { PeerNetwork } from '../raft/peer-network.ts'
import type { Proposals } from '../raft/proposals.ts'
import type { ReadyLoop } from '../raft/ready-loop.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { WriteService } from '../writes/write-service.ts'
import type { AdminQueue } from './admin-queue.ts'
import { findRemovalRisk } from './removal-risk.ts'

export interface MembershipChangesOptions {
  readonly raft: RawNode
  readonly state: StateMachine
  readonly queue: AdminQueue
  readonly writes: WriteService
  readonly proposals: Proposals
  readonly published: PublishedIndex
  readonly loop: ReadyLoop
  readonly network: PeerNetwork
  readonly clock: Clock
  readonly limits: Pick<NodeLimits, 'requestTimeoutMs'>
}

/** A learner may lag by this much when it becomes a voter. With more, commits would wait for it. */
const PROMOTION_LAG_ENTRIES_MAX = 1_024
/** Shorter than the timeout of a client's request: the client gets the error, and repeats the request. */
const SPREAD_TIMEOUT_MS = 3_000
/** A new leader needs some time to hear from all voters. */
const VOTERS_TIMEOUT_MS = 2_000

/** Adds, promotes and removes members, on the leader. */
export class MembershipChanges {
  readonly #options: MembershipChangesOptions
  #isPromoting = false

  constructor(options: MembershipChangesOptions) {
    this.#options = options
  }

  /** On the leader: makes a learner a voter that is to become one and has caught up. */
  tick(): void {
    if (this.#isPromoting || !this.#options.writes.isOpen || !this.#nextVoter()) return
    this.#isPromoting = true
    void this.#run(async () => {
      // Changes that were queued before this one may have demoted or removed it.
      const learner = this.#nextVoter()
      if (learner) await this.#changeRole(learner.id, 'voter')
    })
      .catch(() => undefined)
      .finally(() => {
        this.#isPromoting = false
      })
  }

  /**
   * Adds a node with an empty directory as a learner, or updates the addresses of a member. A repeated request returns the same
   * id. A known key with another directory is refused: the votes and entries of that node are lost, and to count on them would
   * lose writes.
   */
  join(candidate: Omit<Member, 'nodeId'>): Promise<Member> {
    return this.#run(async () => {
      const { members } = this.#options.state
      const known = members.findByPeerId(candidate.peerId)
      if (known && known.storageId !== candidate.storageId) throw otherDirectory(known)
      if (!known && members.all().length >= MEMBERS_MAX) {
        const message = `the cluster already has ${MEMBERS_MAX} members`
        throw new QuorumliteError('TOO_MANY_MEMBERS', message)
      }
      const nodeId = known?.nodeId ?? members.nextNodeId
      // The options of a restarted node do not undo a later promotion or demotion.
      const { staysLearner } = known ?? candidate
      const member: Member = { ...candidate, nodeId, staysLearner }
      if (known && hasSameAddresses(known, member)) return known
      const type = known ? ConfChangeType.update : ConfChangeType.addLearner
      const context = encodeMember(member)
      if (context.length > MESSAGE_OVERHEAD_BYTES_MAX) throw tooLong(context.length)
      await this.#change(type, nodeId, context)
      return member
    })
  }

  /** Resolves when the cluster tolerates the loss of any minority of its new voters. */
  changeRole({ nodeId, role, force }: ChangeRoleRequest): Promise<void> {
    return this.#run(async () => {
      if (role === 'learner' && !force) await this.#assertAvailableWithout(nodeId)
      await this.#changeRole(nodeId, role)
      await this.#waitUntilSpread()
    })
  }

  /** Resolves when the machine of the node is not needed any more. */
  remove({ nodeId, force }: RemoveNodeRequest): Promise<void> {
    return this.#run(async () => {
      const { members } = this.#options.state
      if (!members.isRemoved(nodeId)) {
        members.require(nodeId)
        if (!force) await this.#assertAvailableWithout(nodeId)
        await this.#change(ConfChangeType.remove, nodeId, new Uint8Array(0))
      }
      await this.#waitUntilSpread()
    })
  }

  #run<T>(change: () => Promise<T>): Promise<T> {
    const { queue, writes } = this.#options
    return queue.run(() => (writes.isOpen ? change() : Promise.reject(this.#notLeader())))
  }

  async #changeRole(nodeId: number, role: Role): Promise<void> {
    const { state } = this.#options
    const member = state.members.require(nodeId)
    const staysLearner = role === 'learner'
    const isLearner = !state.confState.voters.includes(nodeId)
    if (isLearner === staysLearner && member.staysLearner === staysLearner) return
    const context = encodeMember({ ...member, staysLearner })
    if (isLearner === staysLearner) return this.#change(ConfChangeType.update, nodeId, context)
    if (role === 'voter') this.#assertCaughtUp(nodeId)
    const type = role === 'voter' ? ConfChangeType.addVoter : ConfChangeType.addLearner
    await this.#change(type, nodeId, context)
  }

  /**
   * Waits until a majority of the voters know that the change is committed. The others still use the old configuration, and
   * might wait for votes of nodes that are gone.
   */
  async #waitUntilSpread(): Promise<void> {
    const { raft, state, queue } = this.#options
    const index = state.appliedIndex
    const isOver = (): boolean => raft.role !== 'leader' || this.#isKnownToMajority(index)
    const isInTime = await queue.waitUntil(isOver, SPREAD_TIMEOUT_MS)
    if (raft.role !== 'leader') throw this.#notLeader()
    if (!isInTime) throw notSpread()
  }

  /** Whether a majority of the voters has a durable commit index of at least `index`. */
  #isKnownToMajority(index: number): boolean {
    const { raft, state } = this.#options
    const { voters } = state.confState
    const { peers } = raft.status()
    const informed = peers.filter(({ id, commit }) => commit >= index && voters.includes(id))
    return informed.length * 2 > voters.length
  }

  /** @throws QuorumliteError LOWER_AVAILABILITY, after it has waited for voters that may just be connecting */
  async #assertAvailableWithout(nodeId: number): Promise<void> {
    const { raft, state, network, queue } = this.#options
    const findRisk = (): string | undefined => {
      if (raft.role !== 'leader') throw this.#notLeader()
      const up = raft
        .status()
        .peers.filter(({ id, recentlyActive }) => recentlyActive && network.isConnected(id))
      const isUp = new Set([raft.id, ...up.map(({ id }) => id)])
      return findRemovalRisk(nodeId, state.confState.voters, isUp)
    }
    if (await queue.waitUntil(() => findRisk() === undefined, VOTERS_TIMEOUT_MS)) return
    const risk = findRisk()
    if (risk !== undefined) throw new QuorumliteError('LOWER_AVAILABILITY', risk)
  }

  /** A learner that can be promoted now. */
  #nextVoter(): PeerStatus | undefined {
    const { state, raft } = this.#options
    const { learners } = state.confState
    if (learners.length === 0) return undefined
    const { peers, commit } = raft.status()
    return peers.find(
      (peer) =>
        learners.includes(peer.id) &&
        state.members.get(peer.id)?.staysLearner === false &&
        peer.recentlyActive &&
        hasCaughtUp(peer, commit),
    )
  }

  #assertCaughtUp(nodeId: number): void {
    const { peers, commit } = this.#options.raft.status()
    const peer = peers.find(({ id }) => id === nodeId)
    if (peer && hasCaughtUp(peer, commit)) return
    throw new QuorumliteError(
      'UNAVAILABLE',
      `node ${nodeId} is at ${peer?.match ?? 0} of ${commit} and cannot be a voter before it has caught up`,
    )
  }

  /** Resolves when the change is applied and published here. */
  async #change(type: ConfChangeType, nodeId: number, context: Uint8Array): Promise<void> {
    const index = await this.#propose({
      transition: ConfChangeTransition.auto,
      changes: [{ type, nodeId }],
      context,
    })
    const { proposals, published, loop } = this.#options
    await new Promise<void>((resolve, reject) => {
      const onLost = (): void => reject(this.#notLeader())
      const timeout = { deadlineMs: Infinity, expire: onLost }
      proposals.follow(index, {
        onApplied: () => published.whenPublished(index, resolve, timeout),
        onLost,
      })
      loop.wake()
    })
  }

  /** Raft refuses a change until the previous one is applied: tries again until then. */
  async #propose(change: Parameters<RawNode['proposeConfChange']>[0]): Promise<number> {
    const { raft, queue, clock, limits } = this.#options
    const deadlineMs = clock.nowMs() + limits.requestTimeoutMs
    for (;;) {
      try {
        return raft.proposeConfChange(change)
      } catch (cause) {
        if (cause instanceof NotLeaderError) throw this.#notLeader()
        const isRetryable =
          cause instanceof ProposalDroppedError ||
          (cause instanceof ConfChangeRefusedError && cause.retryable)
        if (!isRetryable || clock.nowMs() >= deadlineMs) throw refused(cause)
      }
      await queue.pause()
    }
  }

  #notLeader(): QuorumliteError {
    return notLeader(this.#options.raft, this.#options.state)
  }
}

function hasCaughtUp({ state, match }: PeerStatus, commit: number): boolean {
  return state === 'replicate' && match + PROMOTION_LAG_ENTRIES_MAX >= commit
}

function hasSameAddresses(a: Member, b: Member): boolean {
  return a.name === b.name && a.addresses.join() === b.addresses.join()
}

/** Lists of all members have to fit into a frame. */
function tooLong(bytes: number): QuorumliteError {
  const message = `name and addresses of a node take ${bytes} bytes; at most ${MESSAGE_OVERHEAD_BYTES_MAX}`
  return new QuorumliteError('INVALID_ARGUMENT', message)
}

function notSpread(): QuorumliteError {
  return new QuorumliteError(
    'UNAVAILABLE',
    'the members are changed, but a majority of the voters has not confirmed it: do not shut down any machine yet',
    { hint: 'Start the other voters, then repeat the request.' },
  )
}

function otherDirectory({ nodeId }: Member): QuorumliteError {
  return new QuorumliteError(
    'STORAGE_ID_MISMATCH',
    `the key of node ${nodeId} came back with another data directory`,
    {
      hint: `remove node ${nodeId} from the cluster, delete the key file and join again under a new id`,
    },
  )
}

function refused(cause: unknown): QuorumliteError {
  const message = cause instanceof Error ? cause.message : String(cause)
  return new QuorumliteError('CONFIG_CHANGE_IN_PROGRESS', message, { cause })
}
