import { QuorumliteError, type Member } from '@quorumlite/wire'

/** Members of the group, removed nodes and the next node id. Changes only when entries are applied. */
export class MemberTable {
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

  findByPeerId(peerId: string): Member | undefined {
    for (const member of this.#members.values()) if (member.peerId === peerId) return member
    return undefined
  }

  /** Adds or updates a member. Node ids are never reused. */
  put(member: Member): void {
    this.#members.set(member.nodeId, member)
    this.#nextNodeId = Math.max(this.#nextNodeId, member.nodeId + 1)
  }

  remove(nodeId: number): void {
    if (this.#members.delete(nodeId)) this.#removed.add(nodeId)
  }

  static decode(
    members: readonly Member[],
    removed: readonly number[],
    nextNodeId: number,
  ): MemberTable {
    const table = new MemberTable()
    for (const member of members) table.put(member)
    for (const nodeId of removed) table.#removed.add(nodeId)
    table.#nextNodeId = Math.max(table.#nextNodeId, nextNodeId)
    return table
  }
}
