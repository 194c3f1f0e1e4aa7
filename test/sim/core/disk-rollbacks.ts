// Restores one disk at a time to a random earlier point. A restore happens only if every majority
// has a member that has seen the node get further, so all invariants of Raft have to hold. The
// rollback layer also covers the restores that nobody can notice.

import { LogTrust } from '@quorumlite/raft'
import type { Machine } from './machine.ts'
import type { MembershipChanges } from './membership-changes.ts'
import type { SimulatedCluster } from './simulated-cluster.ts'
import type { DiskImage } from './simulated-node.ts'

export class DiskRollbacks {
  readonly #cluster: SimulatedCluster
  readonly #membership: MembershipChanges
  readonly #images = new Map<Machine, DiskImage[]>()
  /** The last restored machine, and the index that it has to apply before the next restore. */
  #last: { readonly machine: Machine; readonly catchUpIndex: number } | undefined

  constructor(cluster: SimulatedCluster, membership: MembershipChanges) {
    this.#cluster = cluster
    this.#membership = membership
  }

  /** Whether a restored node has not caught up yet. */
  #isInProgress(): boolean {
    if (this.#last === undefined) {
      return false
    }
    const { machine, catchUpIndex } = this.#last
    const { state, rollbackState, raw } = machine.node
    const isTrusted = raw.trust === LogTrust.trusted && !rollbackState.isRolledBack
    return !machine.isUp || !isTrusted || state.index < catchUpIndex
  }

  takeImage(machine: Machine): void {
    this.#images.set(machine, [...(this.#images.get(machine) ?? []), machine.node.copyDisk()])
  }

  restore(machine: Machine): void {
    const cluster = this.#cluster
    const { random, invariants, coverage } = cluster
    const images = this.#images.get(machine)?.filter((image) => this.#isNoticeable(machine, image))
    if (!images?.length || this.#isInProgress()) {
      return
    }
    const image = random.pick(images)
    coverage.count('disk restored')
    cluster.log(`the disk of ${machine.id} is restored to ${image.storage.lastIndex()}`)
    if (machine.isUp) {
      cluster.crash(machine)
    }
    // `committedCount` only covers applied entries. Any other entry of the lost log may be committed
    // too, and a second restore could then erase its last copy.
    const catchUpIndex = Math.max(invariants.committedCount, machine.node.storage.lastIndex())
    invariants.beforeRollback(machine.node)
    machine.node.restoreDisk(image)
    machine.restoredAtMs = cluster.queue.nowMs
    this.#last = { machine, catchUpIndex }
    if (random.chance(0.5)) {
      cluster.crashAll()
    }
  }

  #isNoticeable({ id }: Machine, { storage, confState }: DiskImage): boolean {
    const index = storage.lastIndex()
    const term = storage.term(index)
    const isWitness = (voter: number): boolean =>
      voter !== id &&
      this.#cluster
        .machine(voter)
        .node.rollbackState.marks.some(
          (mark) => mark.id === id && (mark.term - term || mark.index - index) > 0,
        )
    return [confState, ...this.#membership.configurations()]
      .flatMap(({ voters, votersOutgoing }) => [voters, votersOutgoing])
      .every((voters) => voters.filter(isWitness).length >= voters.length / 2)
  }
}
