import type { InlineNode } from '@quorumlite/node'
import {
  InlineCluster,
  type InlineClusterOptions,
  type InlineNodeOptions,
} from './inline-cluster.ts'

/** One instance of a service, with its disk. */
export interface Instance {
  readonly name: string
  readonly machine: number
  readonly options: InlineNodeOptions
  isUp: boolean
}

/** `peers` has one name for all instances, or the names of the first three. */
export type Naming = 'shared name' | 'listed'

/** Simulated instances of a service that come and go, each with the options of the README. */
export class Instances {
  readonly inline: InlineCluster
  readonly all: Instance[] = []
  readonly #peers: readonly string[]

  constructor(options: Omit<InlineClusterOptions, 'nodes'>, naming: Naming) {
    this.inline = new InlineCluster({ ...options, nodes: 0 })
    this.#peers = naming === 'listed' ? [0, 1, 2].map((i) => `db-${i}:4100`) : ['db:4100']
  }

  get running(): Instance[] {
    return this.all.filter(({ isUp }) => isUp)
  }

  /** The state of the leader; undefined without one. */
  get state(): InlineNode['server']['replica']['state'] | undefined {
    const leader = this.inline.leader()
    return leader === undefined ? undefined : this.inline.node(leader).server.replica.state
  }

  /** The running instances that vote, according to the leader. Empty during a joint change. */
  get voters(): Instance[] {
    const { voters = [], votersOutgoing = [] } = this.state?.confState ?? {}
    if (votersOutgoing.length > 0) return []
    return this.running.filter((each) => voters.includes(this.nodeOf(each)?.info.nodeId ?? 0))
  }

  nodeOf({ machine }: Instance): InlineNode | undefined {
    return this.inline.machines[machine]!.node
  }

  isReady(instance: Instance): boolean {
    return !!this.nodeOf(instance) && !!this.inline.machines[instance.machine]!.health?.ready
  }

  /** Starts instances with empty disks, and does not advance the clock. */
  async add(
    names: number | readonly string[],
    options: InlineNodeOptions = {},
  ): Promise<Instance[]> {
    const added: Instance[] = []
    for (const name of typeof names === 'number'
      ? Array.from<undefined>({ length: names })
      : names) {
      const machine = this.inline.addMachine()
      const instance = { name: name ?? `db-${machine}`, machine, options, isUp: false }
      this.all.push(instance)
      added.push(instance)
      await this.start(instance)
    }
    return added
  }

  async start(instance: Instance, overrides: InlineNodeOptions = {}): Promise<void> {
    const { inline } = this
    const { name, machine: i, options } = instance
    const machine = inline.machines[i]!
    machine.host = `host-${i}`
    instance.isUp = true
    const all = { bootstrap: false, peers: this.#peers, size: 3, name, ...options, ...overrides }
    await inline.launchNode(i, all, (cause) => {
      // A killed process cannot fail.
      if (instance.isUp && machine.clock === clock) inline.failures.push({ machine: i, cause })
    })
    const { clock } = machine
    this.publishNames()
  }

  /** Lets the names lead to these instances only. */
  publishNames(visible: readonly Instance[] = this.running): void {
    const hostsOf = (some: readonly Instance[]): string[] => some.map((it) => `host-${it.machine}`)
    const { network } = this.inline
    network.setName('db', hostsOf(visible))
    for (const name of ['db-0', 'db-1', 'db-2'])
      network.setName(name, hostsOf(visible.filter((each) => each.name === name)))
  }

  /** Stops an instance as `close()` does. The caller has to advance the clock. */
  async close(instance: Instance, onDrained?: () => void): Promise<void> {
    const node = this.nodeOf(instance)!
    await node.drain()
    onDrained?.()
    await node.stop()
    this.kill(instance)
  }

  kill(instance: Instance, loss?: 'any'): void {
    if (!instance.isUp) return
    instance.isUp = false
    this.inline.crash(instance.machine, loss)
    this.inline.machines[instance.machine]!.engine = undefined
    this.publishNames()
  }

  /** Waits until all running instances are ready. */
  whenReady(): Promise<void> {
    return this.inline.until(() => this.running.every((each) => this.isReady(each)), 'readiness')
  }
}
