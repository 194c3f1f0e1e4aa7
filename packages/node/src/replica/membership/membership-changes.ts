import type { RawNode } from '@quorumlite/raft'
import {
  MEMBERS_MAX,
  MESSAGE_OVERHEAD_BYTES_MAX,
  QuorumliteError,
  encodeMemberChange,
  refuseOutdatedNode,
  type ChangeRoleRequest,
  type Member,
  type RemoveNodeRequest,
  ROLES_VERSION,
  fixedRoleOf,
  requireClusterVersion,
  roleOf,
  toPlacement,
  type FixedRole,
  type SetPolicyRequest,
  limitExceeded,
} from '@quorumlite/wire'
import type { RaftTiming } from '../../api/options.ts'
import { notLeader } from '../raft/not-leader.ts'
import type { PeerNetwork } from '../raft/peer-network.ts'
import {
  isSameNode,
  isUpToDate,
  type Applicant,
  toRecordable,
} from '../state-machine/member-table.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { WriteService } from '../writes/write-service.ts'
import type { AdminQueue } from './admin-queue.ts'
import { WAIT_TIMEOUT_MS, type ConfChangeProposer } from './conf-change-proposer.ts'
import type { MemberObserver } from './member-observer.ts'
import {
  candidatesFor,
  chooseSpread,
  type Assignment,
  type MembershipStep,
  type ObservedMember,
} from './membership-plan.ts'
import { findRemovalRisk } from './removal-risk.ts'
import { checkPolicy, DEFAULT_VOTERS_MAX, roleSettingsOf, voterTargetFor } from './role-policy.ts'

export interface MembershipChangesOptions {
  readonly raft: RawNode
  readonly state: StateMachine
  readonly adminQueue: AdminQueue
  readonly proposer: ConfChangeProposer
  readonly observer: MemberObserver
  /** To any other voter. */
  readonly transferLeadership: () => Promise<void>
  readonly timing: RaftTiming
  readonly writes: WriteService
  readonly network: PeerNetwork
  /** The number of nodes according to the options of this one. */
  readonly size: number
}

/** A new leader needs some time to hear from all voters. */
const VOTERS_TIMEOUT_MS = 2_000

const REQUESTED = 'this was requested'

/** Adds, promotes and removes members, on the leader. */
export class MembershipChanges {
  readonly #options: MembershipChangesOptions
  readonly #proposer: ConfChangeProposer

  constructor(options: MembershipChangesOptions) {
    this.#options = options
    this.#proposer = options.proposer
  }

  /** Makes the step that `plan` returns when the changes that were queued before are done. */
  execute(plan: () => MembershipStep | undefined): Promise<void> {
    return this.#run(async () => {
      const step = plan()
      if (!step) return
      const member = this.#options.state.members.require(step.nodeId)
      if (step.kind === 'confirm') return this.#proposer.put({ ...member, provisional: false })
      await this.#proposer.put(member, step.replaces ? [step, step.replaces] : [step])
    })
  }

  /**
   * Adds a node with an empty directory as a standby or spare, or updates the record of a member. A
   * repeated request returns the same id.
   */
  async join(node: Applicant): Promise<Member> {
    const { state, writes, network, size } = this.#options
    if (!writes.isOpen) throw this.#notLeader()
    const applicant = toRecordable(node, state.clusterVersion)
    // Limits the number of addresses before they are dialled.
    checkSize({ ...applicant, nodeId: 0, provisional: true })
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
        // The role stays: the options of a restarted node do not undo a later promotion or
        // demotion.
        const { peerId, name, entry, failureDomain = '' } = applicant
        const moved = { ...known, peerId, name, entry, addresses, failureDomain }
        await this.#proposer.put(moved)
        return moved
      }
      const voterTarget = members.voterTarget > 1 ? members.voterTarget : voterTargetFor(size)
      if (voterTarget === 1) throw singleNode()
      if (members.all().length >= MEMBERS_MAX) {
        const message = `the cluster already has ${MEMBERS_MAX} members`
        throw limitExceeded('TOO_MANY_MEMBERS', 'membersMax', message)
      }
      const member = { ...applicant, addresses, nodeId: members.nextNodeId, provisional: true }
      if (node.staysSpare) requireClusterVersion(state, ROLES_VERSION, 'spares')
      await this.#proposer.put(member, [this.#firstRole(member)], { voterTarget })
      return member
    })
  }

  /** Resolves when the cluster tolerates the loss of any minority of its new voters. */
  async changeRole({ nodeId, role, force }: ChangeRoleRequest): Promise<void> {
    const { state } = this.#options
    if (role === 'spare') {
      await this.#run(async () => requireClusterVersion(state, ROLES_VERSION, 'spares'))
    }
    const fixedRole = role === 'standby' || role === 'spare' ? role : undefined
    if (fixedRole && !force) await this.#handOverVote(nodeId, fixedRole)
    return this.#run(async () => {
      if (fixedRole && !force) await this.#assertAvailableWithout(nodeId)
      const known = state.members.require(nodeId)
      const member = { ...known, ...toPlacement(fixedRole) }
      if (role === 'auto' || role === roleOf(known, state.confState.voters)) {
        if (fixedRoleOf(known) !== fixedRole) await this.#proposer.put(member)
      } else if (role === 'voter') await this.#promote(member)
      else await this.#proposer.put(member, [{ nodeId, to: role, reason: REQUESTED }])
      await this.#proposer.waitUntilSpread()
    })
  }

  /** Resolves when the machine of the node is not needed any more. */
  async remove({ nodeId, force }: RemoveNodeRequest): Promise<void> {
    if (!force) await this.#handOverVote(nodeId, 'standby')
    return this.#run(async () => {
      const { members } = this.#options.state
      if (!members.isRemoved(nodeId)) {
        const member = members.require(nodeId)
        if (!force) await this.#assertAvailableWithout(nodeId)
        await this.#proposer.put(member, [{ nodeId, to: 'none', reason: REQUESTED }])
      }
      await this.#proposer.waitUntilSpread()
    })
  }

  /** Surplus voters become standbys in the same change. `MembershipReconciler` does everything else that the policy asks for. */
  setPolicy(request: SetPolicyRequest): Promise<void> {
    return this.#run(async () => {
      const { raft, state, timing } = this.#options
      requireClusterVersion(state, ROLES_VERSION, 'a policy for roles')
      if (state.members.voterTarget === 1) {
        throw new QuorumliteError(
          'INVALID_ARGUMENT',
          'a cluster of one node has no policy: add members first',
        )
      }
      const before = roleSettingsOf(state.members, timing)
      const voterTarget = request.voters ?? state.members.voterTarget
      const roleSettings = {
        standbys: request.standbys ?? before.standbys,
        replaceAfterMs: request.replaceAfterMs ?? before.replaceAfterMs,
      }
      checkPolicy(voterTarget, roleSettings, timing)
      const demotions = request.voters ? await this.#surplusVoters(voterTarget) : []
      await this.#proposer.put(state.members.require(raft.id), demotions, {
        voterTarget,
        roleSettings,
      })
      await this.#proposer.waitUntilSpread()
    })
  }

  #run<T>(change: () => Promise<T>): Promise<T> {
    const { adminQueue, writes } = this.#options
    return adminQueue.run(() => (writes.isOpen ? change() : Promise.reject(this.#notLeader())))
  }

  /** Under a limit of standbys, a new node gets no data before the policy needs it. */
  #firstRole(member: Member): Assignment {
    const { state, timing } = this.#options
    const { nodeId } = member
    const fixedRole = fixedRoleOf(member)
    if (fixedRole) return { nodeId, to: fixedRole, reason: 'that is its fixed role' }
    return roleSettingsOf(state.members, timing).standbys < MEMBERS_MAX
      ? { nodeId, to: 'spare', reason: 'the policy limits the number of standbys' }
      : { nodeId, to: 'standby', reason: 'it is new' }
  }

  /** @throws QuorumliteError UNAVAILABLE until the node has caught up */
  async #promote(member: Member): Promise<void> {
    const { raft, state, observer } = this.#options
    const { nodeId } = member
    if (member.spare)
      await this.#proposer.put(member, [{ nodeId, to: 'standby', reason: REQUESTED }])
    if (!observer.observe().some((each) => each.nodeId === nodeId && each.isCurrent)) {
      const match = raft.status().peers.find(({ id }) => id === nodeId)?.match ?? 0
      const message = `node ${nodeId} is at ${match} of ${raft.commit} and cannot be a voter before it has caught up`
      throw new QuorumliteError('UNAVAILABLE', message)
    }
    // A fourth voter is usually there to replace another. A fifth means that the cluster has grown.
    const hasGrown = state.confState.voters.length + 1 >= DEFAULT_VOTERS_MAX
    const voterTarget = Math.max(state.members.voterTarget, hasGrown ? DEFAULT_VOTERS_MAX : 0)
    await this.#proposer.put(member, [{ nodeId, to: 'voter', reason: REQUESTED }], { voterTarget })
  }

  /**
   * Has the reconciler swap a voter for another member, if one can take its vote: the cluster then
   * never lacks a voter.
   * @throws QuorumliteError UNAVAILABLE while that member catches up
   */
  async #handOverVote(nodeId: number, fixedRole: FixedRole): Promise<void> {
    const { raft, state, observer, adminQueue, network, timing, transferLeadership } = this.#options
    // A transfer waits for open transactions. The client then repeats its request at the next
    // leader.
    if (nodeId === raft.id) await transferLeadership().catch(() => undefined)
    const findSuccessor = (): number | undefined => {
      const { voters } = state.confState
      if (!voters.includes(nodeId) || voters.length > state.members.voterTarget) return undefined
      const members = observer.observe()
      const others = members.filter((each) => each.role === 'voter' && each.nodeId !== nodeId)
      if (others.some(({ silentMs }) => silentMs > 0)) return undefined
      return candidatesFor(members, others)[0]?.nodeId
    }
    await this.#run(async () => {
      const member = state.members.get(nodeId)
      if (!member || member.staysLearner || !state.confState.voters.includes(nodeId)) return
      // A new leader has not heard from all connected members yet.
      const isKnown = (each: ObservedMember): boolean =>
        each.silentMs === 0 || !network.isConnected(each.nodeId)
      await adminQueue.waitUntil(() => observer.observe().every(isKnown), timing.electionTimeoutMs)
      if (findSuccessor()) await this.#proposer.put({ ...member, ...toPlacement(fixedRole) })
    })
    if (await adminQueue.waitUntil(() => !findSuccessor(), WAIT_TIMEOUT_MS)) return
    const message = `node ${findSuccessor()} is catching up, to take over the vote of node ${nodeId}`
    throw new QuorumliteError('UNAVAILABLE', message)
  }

  /** The voters that remain are up, spread over their failure domains, and include the leader. */
  async #surplusVoters(count: number): Promise<Assignment[]> {
    const { raft, state, adminQueue } = this.#options
    const { voters } = state.confState
    if (voters.length <= count) return []
    const isUp = await this.#proposer.probe()
    await adminQueue.waitUntil(() => voters.every(isUp), VOTERS_TIMEOUT_MS)
    const up = [raft.id, ...voters.filter((id) => id !== raft.id && isUp(id))]
    if (up.length < count) {
      throw new QuorumliteError(
        'LOWER_AVAILABILITY',
        `${count} voters are to remain, but only ${up.length} are up`,
        { hint: 'Start the other voters, or remove them.' },
      )
    }
    const kept = chooseSpread(
      up.map((id) => state.members.require(id)),
      count,
    )
    return voters
      .filter((id) => !kept.some(({ nodeId }) => nodeId === id))
      .map((nodeId) => ({ nodeId, to: 'standby', reason: `the policy asks for ${count} voters` }))
  }

  /** @throws QuorumliteError LOWER_AVAILABILITY, after it has waited for voters that may just be connecting */
  async #assertAvailableWithout(nodeId: number): Promise<void> {
    const { state, adminQueue } = this.#options
    const { voters } = state.confState
    if (!voters.includes(nodeId)) return
    const isUp = await this.#proposer.probe()
    const findRisk = (...alsoUp: number[]): string | undefined =>
      findRemovalRisk(nodeId, voters, new Set([...voters.filter(isUp), ...alsoUp]))
    // The node itself may only be the last to acknowledge. Removing one that is down has no risk.
    if (await adminQueue.waitUntil(() => findRisk(nodeId) === undefined, VOTERS_TIMEOUT_MS)) return
    const risk = findRisk()
    if (risk !== undefined) throw new QuorumliteError('LOWER_AVAILABILITY', risk)
  }

  #notLeader(): QuorumliteError {
    return notLeader(this.#options.raft, this.#options.state)
  }
}

/** Lists of all members have to fit into a frame. */
function checkSize(member: Member): void {
  const bytes = encodeMemberChange({ member, voterTarget: 0 }).length
  if (bytes <= MESSAGE_OVERHEAD_BYTES_MAX) return
  const message = `name and addresses of a node take ${bytes} bytes; at most ${MESSAGE_OVERHEAD_BYTES_MAX}`
  throw new QuorumliteError('INVALID_ARGUMENT', message)
}

/** A node that founds its cluster alone would do so again after the loss of its disk, beside the other members. */
function singleNode(): QuorumliteError {
  return new QuorumliteError(
    'UNAVAILABLE',
    'it runs as a cluster of one node: start it with the list of all peers instead of bootstrap, or with a higher size, so that it accepts members',
  )
}
