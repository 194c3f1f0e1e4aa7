import type { Machines } from '../cluster/machines.ts'
import type { NodeObserver } from '../cluster/node-observer.ts'

/** Checks that replicas with the same applied index have the same checksums. */
export class ReplicaChecksums {
  readonly #machines: Machines
  readonly #observer: NodeObserver
  /** By applied index: the checksums of the first replica that reached it. */
  readonly #checksums = new Map<number, string>()
  /** Last known applied index of each machine. */
  readonly #applied: number[] = []

  constructor(machines: Machines, observer: NodeObserver) {
    this.#machines = machines
    this.#observer = observer
  }

  /** Call this at every event. */
  compare(): void {
    for (const [i, { node }] of this.#machines.cluster.machines.entries()) {
      const index = node?.server.replica.state.appliedIndex
      if (index === undefined || index === this.#applied[i]) continue
      this.#applied[i] = index
      this.#observer.onApplied(i)
      const { checksums } = this.#machines.replicaState(i)
      const known = this.#checksums.get(index)
      if (known === undefined) this.#checksums.set(index, checksums)
      else if (known !== checksums) {
        const what = `machine ${i} has ${checksums} at index ${index}, others had ${known}`
        this.#machines.violations.push(what)
      }
    }
  }
}
