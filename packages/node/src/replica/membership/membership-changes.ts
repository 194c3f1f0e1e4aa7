import {
  ConfChangeRefusedError,
  ConfChangeTransition,
  ConfChangeType,
  NotLeaderError,
  ProposalDroppedError,
  type ConfChange,
  type PeerStatus,
  type RawNode,
} from '@quorumlite/raft'
import type { Clock } from '@quorumlite/runtime'
import type { PublishedIndex } from '@quorumlite/sql'
import {
  MEMBERS_MAX,
  MESSAGE_OVERHEAD_BYTES_MAX,
  QuorumliteError,
  encodeMemberChange,
  refuseOutdatedNode,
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
import { isSameNode, isUpToDate, type Applicant } from '../state-machine/member-table.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { WriteService } from '../writes/write-service.ts'
import type { AdminQueue } from './admin-queue.ts'
import { VOTER_TARGET_MAX, voterTargetFor, type MembershipStep } from './membership-plan.ts'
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
  /** The number of nodes according to the options of this one. */
  readonly size: number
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

  constructor(options: MembershipChangesOptions) {
    this.#options = options
  }

  /** Makes the step that `plan` returns when the changes that were queued before are done. */
  execute(plan: () => MembershipStep | undefined): Promise<void> {
    return this.#run(async () => {
      const step = plan()
      if (!step) return
      const { nodeId } = step
      if (step.kind === 'remove') return this.#change([{ type: ConfChangeType.remove, nodeId }])
      const member = { ...this.#options.state.members.require(nodeId), provisional: false }
      if (step.kind === 'confirm') return this.#put(ConfChangeType.update, member)
      if (step.replaces === undefined) return this.#put(ConfChangeType.addVoter, member)
      const promotion = { type: ConfChangeType.addVoter, nodeId }
      const demotion = { type: ConfChangeType.addLearner, nodeId: step.replaces }
      await this.#change([promotion, demotion], this.#encode(member))
    })
  }

  /**
   * Adds a node with an empty directory as a learner, or updates key, name, entry and addresses of a member. A repeated request returns
   * the same id.
   */
  async join(applicant: Applicant): Promise<Member> {
    const { state, writes, network, size } = this.#options
    if (!writes.isOpen) throw this.#notLeader()
    // Limits the number of addresses before they are dialled.
    this.#encode({ ...applicant, nodeId: 0, provisional: true })
    const { addresses, protocol } = await network.checkAddresses(applicant)
    return this.#run(async () => {
      const outdated = refuseOutdatedNode(state.clusterVersion, protocol)
      if (outdated) throw outdated
      const { members } = state
      const known = members
        .all()
        .find((member) =>
          isSameNode({ ...member, peerId: network.currentKeyOf(member) }, applicant),
        )
      if (known) {
        if (isUpToDate(known, applicant)) return known
        // The role stays: the options of a restarted node do not undo a later promotion or demotion.
        const moved = {
          ...known,
          peerId: applicant.peerId,
          name: applicant.name,
          entry: applicant.entry,
          addresses,
        }
        await this.#put(ConfChangeType.update, moved)
        return moved
      }
      const voterTarget = members.voterTarget > 1 ? members.voterTarget : voterTargetFor(size)
      if (voterTarget === 1) throw singleNode()
      if (members.all().length >= MEMBERS_MAX) {
        const message = `the cluster already has ${MEMBERS_MAX} members`
        throw new QuorumliteError('TOO_MANY_MEMBERS', message)
      }
      const member = { ...applicant, addresses, nodeId: members.nextNodeId, provisional: true }
      await this.#put(ConfChangeType.addLearner, member, voterTarget)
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
        await this.#change([{ type: ConfChangeType.remove, nodeId }])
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
    const changed = { ...member, staysLearner }
    if (isLearner === staysLearner) return this.#put(ConfChangeType.update, changed)
    if (role === 'learner') return this.#put(ConfChangeType.addLearner, changed)
    this.#assertCaughtUp(nodeId)
    // A fourth voter is usually there to replace another. A fifth means that the cluster has grown.
    const hasGrown = state.confState.voters.length + 1 >= VOTER_TARGET_MAX
    const voterTarget = hasGrown ? VOTER_TARGET_MAX : state.members.voterTarget
    await this.#put(ConfChangeType.addVoter, { ...changed, provisional: false }, voterTarget)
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
    if (!state.confState.voters.includes(nodeId)) return
    // A voter that has just failed still counts as active. Only those that acknowledge a new entry are up.
    await this.#put(ConfChangeType.update, state.members.require(nodeId))
    const index = state.appliedIndex
    const findRisk = (): string | undefined => {
      if (raft.role !== 'leader') throw this.#notLeader()
      const up = raft
        .status()
        .peers.filter(({ id, match }) => match >= index && network.isConnected(id))
      const isUp = new Set([raft.id, ...up.map(({ id }) => id)])
      return findRemovalRisk(nodeId, state.confState.voters, isUp)
    }
    if (await queue.waitUntil(() => findRisk() === undefined, VOTERS_TIMEOUT_MS)) return
    const risk = findRisk()
    if (risk !== undefined) throw new QuorumliteError('LOWER_AVAILABILITY', risk)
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

  #put(type: ConfChangeType, member: Member, voterTarget?: number): Promise<void> {
    return this.#change([{ type, nodeId: member.nodeId }], this.#encode(member, voterTarget))
  }

  #encode(member: Member, voterTarget = this.#options.state.members.voterTarget): Uint8Array {
    const context = encodeMemberChange({ member, voterTarget })
    if (context.length > MESSAGE_OVERHEAD_BYTES_MAX) throw tooLong(context.length)
    return context
  }

  /** Resolves when the change is applied and published here. */
  async #change(
    changes: ConfChange['changes'],
    context: Uint8Array = new Uint8Array(0),
  ): Promise<void> {
    const index = await this.#propose({ transition: ConfChangeTransition.auto, changes, context })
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

  /** Raft refuses a change until the previous one is applied and its joint configuration has ended: tries again until then. */
  async #propose(change: ConfChange): Promise<number> {
    const { raft, queue, clock, limits } = this.#options
    const deadlineMs = clock.nowMs() + limits.requestTimeoutMs
    for (;;) {
      try {
        return raft.proposeConfChange(change)
      } catch (cause) {
        if (cause instanceof NotLeaderError) throw this.#notLeader()
        const isRetryable =
          cause instanceof ProposalDroppedError ||
          (cause instanceof ConfChangeRefusedError && (cause.retryable || cause.reason === 'joint'))
        if (!isRetryable || clock.nowMs() >= deadlineMs) throw refused(cause)
      }
      await queue.pause()
    }
  }

  #notLeader(): QuorumliteError {
    return notLeader(this.#options.raft, this.#options.state)
  }
}

export function hasCaughtUp({ state, match }: PeerStatus, commit: number): boolean {
  return state === 'replicate' && match + PROMOTION_LAG_ENTRIES_MAX >= commit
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

/** A node that founds its cluster alone would do so again after the loss of its disk, beside the other members. */
function singleNode(): QuorumliteError {
  return new QuorumliteError(
    'UNAVAILABLE',
    'it runs as a cluster of one node: start it with the list of all peers instead of bootstrap, so that it accepts members',
  )
}

function refused(cause: unknown): QuorumliteError {
  const message = cause instanceof Error ? cause.message : String(cause)
  return new QuorumliteError('CONFIG_CHANGE_IN_PROGRESS', message, { cause })
}
