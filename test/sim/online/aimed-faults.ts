// Injects each fault of a plan when a long write is in the fault's phase, and ends it a little later.

import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { sleep } from '@quorumlite/runtime'
import type { ObservedThread } from '../../support/write-phases.ts'
import type { Coverage } from '../coverage.ts'
import { describe, type Machines, PLENTY_BYTES } from '../full/cluster/machines.ts'
import { disconnect, reconnect } from '../full/faults/scenario.ts'
import type { SeededRandom } from '../random.ts'
import { type AimedFault, DISK_CHECK_MS, type Fault, type OnlinePlan } from './plan.ts'

export interface AimedFaultsOptions {
  readonly machines: Machines
  readonly plan: OnlinePlan
  readonly random: SeededRandom
  readonly coverage: Coverage
  readonly operator: Client
  /** Makes the clients abort their long writes to a database. */
  readonly abort: (database: string) => void
}

/** A write stays in its phase for this long, so that a request of the operator arrives in time. */
const REQUEST_MS = 25
/** The node ends a write this long after its client's timeout. */
const GRACE_MS = 1_000

export class AimedFaults {
  /** The number of faults that have begun, and of those that have not ended yet. */
  injected = 0
  active = 0
  readonly #options: AimedFaultsOptions
  readonly #machines: Machines
  readonly #random: SeededRandom
  readonly #waiting: AimedFault[]
  /** The machines that a fault has crashed, and will start again. */
  readonly #crashed = new Set<number>()

  constructor(options: AimedFaultsOptions) {
    this.#options = options
    this.#machines = options.machines
    this.#random = options.random
    this.#waiting = [...options.plan.faults]
  }

  /** Called before a write thread gets a command of a long write. */
  onCommand(machine: number, thread: ObservedThread): void {
    const at = this.#waiting.findIndex(({ phase }) => phase === thread.phase)
    // A transaction has many statements, and a draft has many parts.
    const isRepeated = thread.phase === 'sending' || (thread.phase === 'building' && !thread.sql[0])
    if (at < 0 || (isRepeated && this.#random.chance(0.4))) return
    const [{ fault }] = this.#waiting.splice(at, 1) as [AimedFault]
    this.injected++
    this.active++
    void this.#inject(fault, machine, thread)
      .catch((error: unknown) => this.#machines.violations.push(describe(error)))
      .finally(() => this.active--)
  }

  async #inject(fault: Fault, leader: number, thread: ObservedThread): Promise<void> {
    const { cluster } = this.#machines
    const { node } = cluster.machines[leader]!
    const holdMs = this.#holdMsOf(fault)
    if (thread.phase !== 'adoption') thread.holdFor(holdMs)
    else if (holdMs >= REQUEST_MS) void this.#hangWorker(leader, holdMs)
    await this.#sleep(0, 2)
    if (!node || cluster.machines[leader]!.node !== node) return
    const hasDraft = node.server.replica.state.databases.encodeDrafts().drafts.length > 0
    const phase = thread.phase === 'adoption' && !hasDraft ? undefined : thread.phase
    this.#machines.log(`${fault} in ${phase ?? 'no phase'}`)
    if (phase) this.#options.coverage.count(`${fault} in ${phase}`)
    await this.#strike(fault, leader, thread.database)
  }

  #holdMsOf(fault: Fault): number {
    if (fault === 'timeout')
      return this.#options.plan.longTimeoutMs + this.#random.below(2 * GRACE_MS)
    if (fault === 'full disk') return DISK_CHECK_MS + REQUEST_MS
    if (fault === 'cancellation' || fault === 'abort') return REQUEST_MS
    return this.#random.between(1, 5)
  }

  async #strike(fault: Fault, leader: number, database: string): Promise<void> {
    const { cluster } = this.#machines
    const running = cluster.running()
    const followers = running.filter((i) => i !== leader)
    const follower = followers.length > 0 ? this.#random.pick(followers) : leader
    switch (fault) {
      case 'leader crash':
        return this.#restart([leader], this.#random.pick([undefined, 'any'] as const))
      case 'power loss':
        return this.#restart(running, 'any')
      case 'follower restart':
        await Promise.race([this.#checkpoint(follower), this.#sleep(0, 20)])
        return this.#restart([follower], this.#random.pick([undefined, 'any'] as const))
      case 'transfer': {
        const { transfers } = cluster.node(leader).server.replica.leadership
        return void transfers.transfer(cluster.node(follower).info.nodeId).catch(() => undefined)
      }
      case 'isolated leader':
        return this.#isolate(leader, () => this.#sleep(100, 3_000))
      case 'lagging follower':
        void this.#checkpoint(follower)
        return this.#isolate(follower, async () => {
          await this.#sleep(30, 250)
          await Promise.race([this.#checkpoint(leader), this.#sleep(50, 100)])
          // Messages that the network still holds would make the snapshot unnecessary.
          const own = cluster.machines[follower]!.peerId
          for (const { peerId } of cluster.machines) cluster.network.resetConnections(peerId, own)
        })
      case 'full disk':
        return this.#fillDisk(this.#random.pick([leader, leader, follower]))
      case 'full scratch disk':
        return this.#fillScratchDisk(leader)
      case 'cancellation':
        return this.#cancel(database)
      case 'abort':
        return this.#options.abort(database)
      case 'timeout':
        return this.#sleep(0, 1)
    }
  }

  async #hangWorker(machine: number, durationMs: number): Promise<void> {
    this.active++
    this.#machines.hang(machine, 'hung worker')
    await this.#sleep(durationMs, durationMs)
    this.#machines.endHang(machine)
    this.active--
  }

  async #restart(all: readonly number[], loss: 'any' | undefined): Promise<void> {
    const machines = all.filter((i) => !this.#crashed.has(i))
    for (const i of machines) {
      this.#crashed.add(i)
      this.#machines.crash(i, loss)
    }
    await this.#sleep(5, 400)
    for (const i of machines) this.#crashed.delete(i)
  }

  /** The machines to start. Starting takes real time, so it cannot happen while the clock runs. */
  get due(): number[] {
    return this.#machines.down.filter((i) => !this.#crashed.has(i))
  }

  async #isolate(machine: number, meanwhile: () => Promise<void>): Promise<void> {
    const peers = this.#machines.cluster.machines.map(({ peerId }) => peerId)
    disconnect(this.#machines, peers, [peers[machine]!])
    await meanwhile()
    reconnect(this.#machines, peers, [peers[machine]!])
  }

  async #fillDisk(machine: number): Promise<void> {
    const { disk, node } = this.#machines.cluster.machines[machine]!
    const { diskReserveBytes } = node!.server.replica.limits
    disk.freeBytes = diskReserveBytes + this.#random.pick([-1 << 20, 16 << 10])
    await this.#sleep(2 * DISK_CHECK_MS, 400)
    disk.freeBytes = PLENTY_BYTES
    await this.#sleep(DISK_CHECK_MS, DISK_CHECK_MS)
  }

  /** The disk fills up after a few more writes. */
  async #fillScratchDisk(machine: number): Promise<void> {
    const scratch = this.#machines.cluster.machines[machine]!.scratch!
    let writesLeft = this.#random.pick([0, 1, 2, 5, 12])
    scratch.onOperation = (operation) => {
      if (operation === 'read' || writesLeft-- > 0) return
      this.#options.coverage.count('scratch write refused')
      throw Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' })
    }
    await this.#sleep(10, 200)
    scratch.onOperation = undefined
  }

  async #cancel(database: string): Promise<void> {
    const { operator, coverage } = this.#options
    const cluster = clusterOf(operator)
    const listed = await cluster.activity().catch(() => undefined)
    const ofDatabase = listed?.activities.filter((it) => it.database === database) ?? []
    const long = ofDatabase.find(({ phase }) => phase !== undefined)
    const outcome = long && (await cluster.cancel(long.id).catch(() => undefined))
    if (outcome) coverage.count(`cancel answered '${outcome}'`)
  }

  async #checkpoint(machine: number): Promise<void> {
    const { node } = this.#machines.cluster.machines[machine]!
    await node?.server.replica.checkpoint().catch(() => undefined)
  }

  async #sleep(minMs: number, maxMs: number): Promise<void> {
    await sleep(this.#machines.clock, this.#random.between(minMs, maxMs))
  }
}
