import type { NodeStorage, Rival } from '@quorumlite/storage'
import { withoutPeer } from '@quorumlite/transport'
import { MEMBERS_MAX, type Member } from '@quorumlite/wire'
import type { NodeEventListener } from '../api/events.ts'
import { DIVERGENCE_GUIDE } from '../replica/raft/history-check.ts'
import type { MemberTable } from '../replica/state-machine/member-table.ts'

/**
 * The nodes that may have acknowledged writes which this node lacks, because they are on another
 * timeline or their logs have diverged. They are stored, so that `status` reports each conflict
 * until an operator has resolved it.
 */
export class Rivals {
  readonly #storage: NodeStorage
  readonly #peers: string
  readonly #onEvent: NodeEventListener
  #rivals: readonly Rival[]
  #write: Promise<void> = Promise.resolve()

  /** @param peers the `peers` option */
  constructor(storage: NodeStorage, peers: readonly string[], onEvent: NodeEventListener) {
    this.#storage = storage
    this.#peers = peers.join()
    this.#onEvent = onEvent
    this.#rivals = storage.identity!.rivals ?? []
  }

  /** Resolves when the conflict is durable. */
  add(rival: Omit<Rival, 'peers'>): Promise<void> {
    if (this.#rivals.some(({ storageId }) => storageId === rival.storageId)) return this.#write
    this.#onEvent({ kind: 'timelineConflict', message: rival.problem })
    return this.#store([...this.#rivals, { ...rival, peers: this.#peers }].slice(-MEMBERS_MAX))
  }

  /** Like `add`, for a member of this timeline. */
  addDiverged({ nodeId, name, peerId, storageId, entry, addresses }: Member): Promise<void> {
    const problem = `the log of node ${nodeId} (${name}) has diverged from that of another member, probably because a disk in the cluster was restored from a snapshot. Whichever node exits with DIVERGED may have the only copy of acknowledged writes. To export them and let it rejoin, see ${DIVERGENCE_GUIDE}`
    return this.add({ nodeId, peerId, storageId, entry, addresses, problem })
  }

  /** Describes the unresolved conflicts for the node's status. */
  problems(members: MemberTable): string[] {
    return this.#unresolved(members).map(({ problem }) => problem)
  }

  forgetResolved(members: MemberTable): void {
    this.#keepOnly(this.#unresolved(members))
  }

  /** Called when a member agrees with this node again, as after a stray copy had taken its place. */
  forgetDiverged(nodeId: number): void {
    this.#keepOnly(this.#rivals.filter((rival) => rival.nodeId !== nodeId))
  }

  #keepOnly(unresolved: readonly Rival[]): void {
    // A failed write fails the storage, and the next tick of the replica then stops the node.
    if (unresolved.length < this.#rivals.length) this.#store(unresolved).catch(() => undefined)
  }

  #store(rivals: readonly Rival[]): Promise<void> {
    this.#rivals = rivals
    this.#write = this.#storage.updateIdentity({ rivals })
    return this.#write
  }

  /** A conflict lasts until the rival's machine has rejoined, or an operator has given it up. */
  #unresolved(members: MemberTable): Rival[] {
    const isGivenUp = ({ nodeId, peers }: Rival): boolean =>
      nodeId === undefined
        ? peers !== this.#peers
        : members.isRemoved(nodeId) && !members.mayRejoin(nodeId)
    return this.#rivals.filter(
      (rival) => !isGivenUp(rival) && !members.all().some((member) => succeeds(member, rival)),
    )
  }
}

function succeeds(member: Member, rival: Rival): boolean {
  if (member.storageId === rival.storageId || member.nodeId < (rival.nodeId ?? 0)) return false
  const addresses = rival.addresses.map(withoutPeer)
  return (
    member.peerId === rival.peerId ||
    member.entry === rival.entry ||
    member.addresses.some((address) => addresses.includes(withoutPeer(address)))
  )
}
