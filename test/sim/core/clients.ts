// Sends proposals and reads to random nodes.

import type { Machine } from './machine.ts'
import type { SimulatedCluster } from './simulated-cluster.ts'

export class Clients {
  readonly #cluster: SimulatedCluster
  #proposals = 0
  #reads = 0

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster
  }

  begin(): void {
    const { plan } = this.#cluster
    this.#repeat(plan.proposalMs, () => this.#propose())
    this.#repeat(plan.readMs, () => this.#read())
  }

  #repeat(meanMs: number, act: () => void): void {
    const cluster = this.#cluster
    cluster.call(cluster.random.next() * 2 * meanMs, () => {
      if (cluster.isHealed) {
        return
      }
      act()
      this.#repeat(meanMs, act)
    })
  }

  /** Mostly to a leader. That includes one that was replaced and does not know it yet. */
  #propose(): void {
    const { random, leaders } = this.#cluster
    const machine = leaders.length > 0 && random.chance(0.8) ? random.pick(leaders) : this.#any()
    if (machine?.isRunning) {
      this.proposeAt(machine)
    }
  }

  /** Returns the index of the first proposal, or 0 if they were refused. */
  proposeAt(machine: Machine): number {
    const { random, coverage, plan } = this.#cluster
    const list = Array.from({ length: 1 + random.below(plan.burst) }, () => this.#payload())
    let index = 0
    if (this.#cluster.attempt(machine, () => (index = machine.node.raw.propose(list)))) {
      coverage.count('proposal accepted')
    }
    return index
  }

  #payload(): Uint8Array {
    const text = `p${++this.#proposals}`
    return new TextEncoder().encode(
      this.#cluster.random.chance(0.05) ? text.padEnd(300, '.') : text,
    )
  }

  /** Often at a node that considers itself the leader: if it was replaced, its state is old. */
  #read(): void {
    const { random, leaders } = this.#cluster
    const machine = leaders.length > 0 && random.chance(0.4) ? random.pick(leaders) : this.#any()
    if (!machine?.isRunning) {
      return
    }
    const context = ++this.#reads
    const { invariants } = this.#cluster
    invariants.readAsked(context)
    const outcome = machine.node.raw.readIndex(context)
    this.#cluster.coverage.count(outcome === 'accepted' ? 'read asked' : 'read without leader')
    this.#cluster.update(machine)
  }

  #any(): Machine | undefined {
    const { random, ids } = this.#cluster
    return this.#cluster.machine(random.pick(ids))
  }
}
