import {
  QuorumliteError,
  type Member,
  type ReplicatedState,
  ROLES_VERSION,
  type MemberChange,
  type RoleChange,
  type RoleSettings,
} from '@quorumlite/wire'

/** Older changes of roles are forgotten. */
const ROLE_CHANGES_MAX = 64

/** Members of the group, removed nodes and the next node id. Changes only when entries are applied. */
export class MemberTable {
  /** The number of voters that the leader maintains. With 1, the cluster accepts no members. */
  voterTarget = 1
  /** Undefined until the policy is set. */
  roleSettings: RoleSettings | undefined
  /** The oldest first. */
  roleChanges: readonly RoleChange[] = []
  readonly #members = new Map<number, Member>()
  readonly #removed = new Set<number>()
  #nextNodeId = 1

  get nextNodeId(): number {
    return this.#nextNodeId
  }

  get(nodeId: number): Member | undefined {
    return this.#members.get(nodeId)
  }

  /** @throws QuorumliteError NOT_A_MEMBER */
  require(nodeId: number): Member {
    const member = this.#members.get(nodeId)
    if (member) return member
    throw new QuorumliteError('NOT_A_MEMBER', `node ${nodeId} is not a member of the cluster`)
  }

  all(): Member[] {
    return [...this.#members.values()]
  }

  removed(): number[] {
    return [...this.#removed]
  }

  isRemoved(nodeId: number): boolean {
    return this.#removed.has(nodeId)
  }

  /** Adds or updates a member. Node ids are never reused. */
  put(member: Member): void {
    this.#members.set(member.nodeId, member)
    this.#nextNodeId = Math.max(this.#nextNodeId, member.nodeId + 1)
  }

  /** Applies the context of the configuration change at `index`. */
  apply(
    { member, voterTarget, roleSettings, roleChanges = [] }: MemberChange,
    index: number,
  ): void {
    this.put(member)
    this.voterTarget = voterTarget
    this.roleSettings = roleSettings ?? this.roleSettings
    const recorded = roleChanges.map((change) => ({ ...change, index }))
    this.roleChanges = [...this.roleChanges, ...recorded].slice(-ROLE_CHANGES_MAX)
  }

  remove(nodeId: number): void {
    if (this.#members.delete(nodeId)) this.#removed.add(nodeId)
  }

  static decode(state: ReplicatedState): MemberTable {
    const { members, removedNodes, nextNodeId } = state
    const table = new MemberTable()
    table.voterTarget = state.voterTarget
    table.roleSettings = state.roleSettings
    table.roleChanges = state.roleChanges ?? []
    for (const member of members) table.put(member)
    for (const nodeId of removedNodes) table.#removed.add(nodeId)
    table.#nextNodeId = Math.max(table.#nextNodeId, nextNodeId)
    return table
  }
}

/** A node as it presents itself to the cluster. */
export type Applicant = Omit<Member, 'nodeId' | 'provisional'>

/** A key with another data directory is another node: it does not have the votes and log entries of the first. */
export function isSameNode(a: Applicant, b: Applicant): boolean {
  return a.peerId === b.peerId && a.storageId === b.storageId
}

/** Leaves out what a cluster of this version cannot record. */
export function toRecordable(applicant: Applicant, clusterVersion: number): Applicant {
  if (clusterVersion >= ROLES_VERSION) return applicant
  const { staysSpare: _staysSpare, failureDomain: _failureDomain, ...recordable } = applicant
  return recordable
}

/** Whether the record of a member has the key, name, entry, addresses and failure domain that its node has now. */
export function isUpToDate(member: Member, node: Applicant): boolean {
  return (
    member.addresses.toSorted().join() === node.addresses.toSorted().join() &&
    member.peerId === node.peerId &&
    member.name === node.name &&
    member.entry === node.entry &&
    member.failureDomain === node.failureDomain
  )
}
