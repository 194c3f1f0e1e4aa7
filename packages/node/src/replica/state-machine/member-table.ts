import { QuorumliteError, type Member, type ReplicatedState } from '@quorumlite/wire'

/** Members of the group, removed nodes and the next node id. Changes only when entries are applied. */
export class MemberTable {
  /** The number of voters that the leader maintains. With 1, the cluster accepts no members. */
  voterTarget = 1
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

  remove(nodeId: number): void {
    if (this.#members.delete(nodeId)) this.#removed.add(nodeId)
  }

  static decode({ members, removedNodes, nextNodeId, voterTarget }: ReplicatedState): MemberTable {
    const table = new MemberTable()
    table.voterTarget = voterTarget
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

/** Whether the record of a member has the key, name, entry and addresses that its node has now. */
export function isUpToDate(member: Member, { peerId, name, entry, addresses }: Applicant): boolean {
  const hasSameAddresses = member.addresses.toSorted().join() === addresses.toSorted().join()
  return (
    hasSameAddresses && member.peerId === peerId && member.name === name && member.entry === entry
  )
}
