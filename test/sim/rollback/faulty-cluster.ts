import assert from 'node:assert/strict'
import type { Client } from '@quorumlite/client'
import type { InlineNode } from '@quorumlite/node'
import { QuorumliteError } from '@quorumlite/wire'
import { ListedCluster, type Server } from '../../support/listed-cluster.ts'
import { MachineClock } from '../full/cluster/machine-clock.ts'
import { createSharedMemory } from '../full/cluster/shared-memory.ts'
import { createTracedClock } from '../full/cluster/traced-clock.ts'
import type { SeededRandom } from '../random.ts'
import type { Note } from '../recovery/application.ts'
import type { Trace } from '../trace.ts'

/** Three or five servers, and the ordinary faults with which a restored disk is combined. */
export class FaultyCluster extends ListedCluster {
  /** The servers that have stopped with DIVERGED, and were not started since. */
  readonly diverged = new Set<Server>()
  readonly #random: SeededRandom
  readonly #note: Note

  constructor(seed: number, random: SeededRandom, trace: Trace, note: Note) {
    const diskMs = random.scale(0.1, 20)
    super(
      {
        seed,
        nodes: random.pick([3, 3, 5]),
        clock: createTracedClock(trace, () => undefined),
        machineClock: (clock) => new MachineClock(clock, 1),
        createMemory: createSharedMemory,
        diskDelayMs: () => random.next() * diskMs,
        node: { limits: { trailingEntries: random.pick([1, 200]) } },
      },
      'addresses',
    )
    this.inline.network.setDelay({ minMs: 0.1, maxMs: random.scale(0.5, 20) })
    this.#random = random
    this.#note = note
  }

  replicaOf({ machine }: Server): InlineNode['server']['replica'] | undefined {
    return this.inline.machines[machine]!.node?.server.replica
  }

  isPaused(server: Server): boolean {
    return server.isUp && this.#clockOf(server).isPaused
  }

  override async start(server: Server): Promise<void> {
    if (server.isUp) return
    this.#note('start', server.name)
    this.diverged.delete(server)
    await super.start(server)
  }

  /** Kills the process, or cuts the power. */
  crash(server: Server): void {
    if (!server.isUp) return
    this.#note('crash', server.name)
    this.inline.network.thaw(this.#peerIdOf(server))
    this.kill(server, this.#random.pick([undefined, 'any'] as const))
  }

  async injectFault(): Promise<void> {
    const random = this.#random
    const server = random.pick(this.servers)
    const other = random.pick(this.servers.filter((each) => each !== server))
    await random.pick<() => unknown>([
      () => this.crash(server),
      () => this.start(this.servers.find(({ isUp }) => !isUp) ?? server),
      () => this.isolate(server),
      () => this.#cutLink(server, other),
      () => this.#pause(server),
      () => this.heal(),
      () => this.checkpoint(),
      () => this.#transferLeadership(server),
    ])()
  }

  /** With a short log, a node that is behind then needs a snapshot. */
  checkpoint(): void {
    this.#note('checkpoint')
    for (const server of this.servers)
      this.replicaOf(server)
        ?.checkpoint()
        .catch(() => undefined)
  }

  isolate(server: Server): void {
    for (const other of this.servers.filter((each) => each !== server)) {
      this.#cutLink(server, other)
      this.#cutLink(other, server)
    }
  }

  /** Ends partitions and pauses. */
  heal(): void {
    this.#note('heal')
    this.inline.network.heal()
    for (const server of this.servers.filter((each) => this.isPaused(each))) {
      this.inline.network.thaw(this.#peerIdOf(server))
      this.#clockOf(server).resume()
    }
  }

  /** Advances the clock by `durationMs`, or until the condition holds. */
  async advance(durationMs: number, isDone = (): boolean => false): Promise<void> {
    let isOver = false
    this.inline.clock.setTimer(durationMs, () => (isOver = true))
    await this.inline.until(() => {
      this.#collectFailures()
      return isOver || isDone()
    }, 'end of a pause')
  }

  async withClient<T>(timeoutMs: number, use: (client: Client) => Promise<T>): Promise<T> {
    const options = { addresses: this.peers, timeoutMs, outcomeGraceMs: 100, waitForMajority: true }
    const client = await this.inline.connect(options)
    try {
      return await this.inline.run(use(client))
    } finally {
      void client.close()
    }
  }

  #collectFailures(): void {
    for (const { machine, cause } of this.inline.failures.splice(0)) {
      const server = this.servers.find((each) => each.machine === machine)!
      const hasDiverged = cause instanceof QuorumliteError && cause.code === 'DIVERGED'
      assert(hasDiverged, `${server.name} has failed: ${cause.stack}`)
      this.#note('stopped as diverged', server.name)
      this.crash(server)
      this.diverged.add(server)
    }
  }

  #cutLink(from: Server, to: Server): void {
    this.#note('link cut', `${from.name} to ${to.name}`)
    this.inline.network.partition(this.#peerIdOf(from), this.#peerIdOf(to))
  }

  #pause(server: Server): void {
    if (!this.replicaOf(server)) return
    this.#note('pause', server.name)
    this.#clockOf(server).pause()
    this.inline.network.freeze(this.#peerIdOf(server))
  }

  #transferLeadership(target: Server): void {
    const leader = this.inline.leader()
    if (leader === undefined) return
    this.#note('leadership transfer', target.name)
    const { transfers } = this.inline.node(leader).server.replica.leadership
    transfers.transfer(this.nodeIdOf(target) ?? 0).catch(() => undefined)
  }

  #peerIdOf({ machine }: Server): string {
    return this.inline.machines[machine]!.peerId
  }

  #clockOf({ machine }: Server): MachineClock {
    return this.inline.machines[machine]!.clock as MachineClock
  }
}
