import type { Client } from '@quorumlite/client'
import type { NodeHealth, NodeOptions } from '@quorumlite/node'
import type { CrashLoss } from '@quorumlite/testing'
import { InlineCluster, type InlineClusterOptions } from './inline-cluster.ts'

/** What `peers` contains: the address of each host, a name for each server, or one name for all. */
export type ListKind = 'addresses' | 'names' | 'shared name'

/** A server of the cluster. After the loss of its disk, it is another machine of the `InlineCluster`. */
export interface Server {
  readonly name: string
  machine: number
  host: string
  /** Its process runs. It may still wait for the others. */
  isUp: boolean
}

/** Simulated servers that all start with the same `peers`. They can move to other hosts and lose their disks. */
export class ListedCluster {
  readonly inline: InlineCluster
  readonly servers: readonly Server[]
  readonly #kind: ListKind

  constructor(options: InlineClusterOptions, kind: ListKind = 'names') {
    this.inline = new InlineCluster(options)
    this.#kind = kind
    this.servers = this.inline.machines.map((_, i) => ({
      name: `db-${i}`,
      machine: i,
      host: `host-${i}`,
      isUp: false,
    }))
  }

  get peers(): string[] {
    if (this.#kind === 'shared name') return ['db:4100']
    if (this.#kind === 'names') return this.servers.map(({ name }) => `${name}:4100`)
    return this.servers.map(({ host }) => `/memory/${host}`).toSorted()
  }

  /** Node ids of the voters, according to the leader. Empty without one, and during a joint change. */
  get voters(): readonly number[] {
    const leader = this.inline.leader()
    if (leader === undefined) return []
    const { voters, votersOutgoing } = this.inline.node(leader).server.replica.state.confState
    return votersOutgoing.length > 0 ? [] : voters
  }

  /** Undefined while it does not run as a member. */
  nodeIdOf({ machine }: Server): number | undefined {
    return this.inline.machines[machine]!.node?.info.nodeId
  }

  healthOf({ machine }: Server): NodeHealth | undefined {
    return this.inline.machines[machine]!.health
  }

  /** Does not advance the clock. A start that fails is added to `inline.failures`. */
  async start(server: Server, overrides: Partial<NodeOptions> = {}): Promise<void> {
    const { inline, peers } = this
    const { name, machine: i, host } = server
    const machine = inline.machines[i]!
    machine.host = host
    server.isUp = true
    const options = { bootstrap: false, peers, size: this.servers.length, name, ...overrides }
    await inline.launchNode(i, options, (cause) => {
      // A killed process cannot fail.
      if (server.isUp && server.machine === i && machine.clock === clock)
        inline.failures.push({ machine: i, cause })
    })
    const { clock } = machine
  }

  /** Starts the servers that are down. Resolves when all are ready, and up to five of them are the voters. */
  async startAll(limitMs?: number): Promise<void> {
    for (const server of this.servers) if (!server.isUp) await this.start(server)
    this.publishNames()
    await this.inline.until(() => this.isComplete(), 'complete cluster', limitMs)
  }

  isComplete(): boolean {
    if (!this.servers.every((server) => this.healthOf(server)?.ready)) return false
    const ids = this.servers.map((server) => this.nodeIdOf(server))
    return this.voters.filter((id) => ids.includes(id)).length === Math.min(ids.length, 5)
  }

  /** Updates the names, which have the hosts of running servers only, as those of containers do. */
  publishNames(): void {
    const { network } = this.inline
    for (const { name, host, isUp } of this.servers) network.setName(name, isUp ? [host] : [])
    network.setName(
      'db',
      this.servers.flatMap(({ host, isUp }) => (isUp ? [host] : [])),
    )
  }

  kill(server: Server, loss?: CrashLoss): void {
    if (!server.isUp) return
    server.isUp = false
    this.inline.crash(server.machine, loss)
  }

  /** Kills the process and replaces the disk. */
  wipe(server: Server, { keepsKey = false } = {}): void {
    const { machines } = this.inline
    this.kill(server)
    const { peerId } = machines[server.machine]!
    server.machine = this.inline.addMachine()
    if (keepsKey) machines[server.machine]!.peerId = peerId
  }

  connect(): Promise<Client> {
    return this.inline.connect({ addresses: this.peers, waitForMajority: true })
  }
}
