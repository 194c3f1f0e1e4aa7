import type { Client } from '@quorumlite/client'
import type { Transport } from '@quorumlite/transport'
import {
  InlineCluster,
  type InlineClusterOptions,
  type InlineNodeOptions,
} from './inline-cluster.ts'
import type { Instance, Instances } from './instances.ts'

/**
 * The option `peers` of the copies: the address of each, a name for all, or the name `db` of the
 * originals, which leads to the copies in their namespace.
 */
export type CopyNaming = 'addresses' | 'own name' | 'namespace'

/** Copies of the disks of some instances, on other machines of the same network, with the same secret. */
export class DiskCopies {
  readonly inline: InlineCluster
  /** The addresses outside the copies that they or their clients have dialled. */
  readonly strayDials: string[] = []
  readonly #originals: Instances
  readonly #name: string
  readonly #naming: CopyNaming
  readonly #running = new Set<number>()
  #peers: readonly string[] | undefined
  #clients = 0

  /** @param name names the machines of the copies, and their namespace */
  constructor(
    originals: Instances,
    name: string,
    naming: CopyNaming,
    options: InlineClusterOptions,
  ) {
    this.#originals = originals
    this.#name = name
    this.#naming = naming
    this.inline = new InlineCluster({
      ...options,
      nodes: 0,
      beside: originals.inline,
      prefix: `${name}-`,
      namespace: naming === 'namespace' ? name : undefined,
      observer: {
        onTransport: (_, transport) => this.#watch(transport),
        onStorage: () => undefined,
        onNode: () => undefined,
      },
    })
  }

  get isReady(): boolean {
    return [...this.#running].every(
      (i) => this.inline.machines[i]!.node && this.inline.machines[i]!.health?.ready,
    )
  }

  /** Takes a snapshot of the disk of an instance, which may be running. Returns the new machine. */
  copy({ machine }: Instance): number {
    const { disk, peerId } = this.#originals.inline.machines[machine]!
    const { machines } = this.inline
    const i = this.inline.addMachine()
    machines[i] = { ...machines[i]!, disk: disk.copy(), keyOf: peerId }
    return i
  }

  /** Does not advance the clock. `peers` has the addresses of the machines that the first start finds. */
  async start(i: number, options: InlineNodeOptions = {}): Promise<void> {
    const { inline } = this
    const hosts = inline.machines.map(({ peerId }) => peerId)
    inline.network.setName(`db.${this.#name}`, hosts)
    const peers = (this.#peers ??= {
      addresses: hosts.map((host) => `/memory/${host}`),
      'own name': [`db.${this.#name}:4100`],
      namespace: ['db:4100'],
    }[this.#naming])
    const all = { bootstrap: false, peers, size: Math.max(peers.length, 3), joinOnly: true }
    this.#running.add(i)
    await inline.launchNode(i, { ...all, ...options }, (cause) => {
      // A killed process cannot fail.
      if (this.#running.has(i) && inline.machines[i]!.clock === clock)
        inline.failures.push({ machine: i, cause })
    })
    const { clock } = inline.machines[i]!
  }

  kill(i: number): void {
    if (!this.#running.delete(i)) return
    this.inline.crash(i)
    this.inline.machines[i]!.engine = undefined
  }

  killAll(): void {
    for (const i of this.#running) this.kill(i)
  }

  /**
   * Connects a client to one copy. If that runs, the client also gets the addresses that the node gives
   * to the clients in its process. The caller has to advance the clock.
   */
  connecting(i: number, timeoutMs: number): Promise<Client> {
    const { network, machines } = this.inline
    const { peerId, node } = machines[i]!
    const name = `${this.#name}-service-${this.#clients++}`
    const transport = network.createTransport(name, { listen: false })
    this.#watch(transport)
    const members = node?.info.members.flatMap(({ addresses }) => addresses) ?? []
    const addresses = [`/memory/${peerId}`, ...members]
    return this.inline.connecting({ addresses, transport, timeoutMs, waitForMajority: true })
  }

  #watch(transport: Transport): void {
    const open = transport.open.bind(transport)
    transport.open = (address, ...rest) => {
      if (!address.startsWith(`/memory/${this.#name}-`)) this.strayDials.push(address)
      return open(address, ...rest)
    }
  }
}
