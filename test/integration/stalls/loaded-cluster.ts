import type { Client, QueryOptions } from '@quorumlite/client'
import { clusterOf, type ClusterStatus } from '@quorumlite/cluster'
import type { NodeStorage } from '@quorumlite/storage'
import { expect, onTestFinished } from 'vitest'
import {
  type ClusterObserver,
  InlineCluster,
  type InlineNodeOptions,
} from '../../support/inline-cluster.ts'

export type Hang = 'disk' | 'SQL worker'

/** Few ticks for each election timeout, since the tests span many seconds of virtual time. */
const TIMING = { tickMs: 100, heartbeatMs: 200 }
const CALL_EVERY_MS = 400

/** Three simulated voters, a table `t` and a client with default options. Machine `i` has node id `i + 1`. It ends with the test. */
export class LoadedCluster {
  readonly inline: InlineCluster
  readonly client: Client
  readonly storages: readonly NodeStorage[]
  /** Errors of the calls of `startLoad`. */
  readonly failures: unknown[] = []
  /** The longest of its reads. */
  readMsMax = 0
  readonly #thaws = new Map<number, () => void>()
  readonly #callers: Promise<void>[] = []
  #inserted = 0
  #isLoading = true

  private constructor(inline: InlineCluster, client: Client, storages: readonly NodeStorage[]) {
    this.storages = storages
    this.inline = inline
    this.client = client
  }

  static async start(standbys: number, node: InlineNodeOptions = {}): Promise<LoadedCluster> {
    const storages: NodeStorage[] = []
    const observer: ClusterObserver = {
      onTransport: () => undefined,
      onStorage: (i, storage) => (storages[i] = storage),
      onNode: () => undefined,
    }
    const inline = await InlineCluster.start({
      seed: 1,
      observer,
      node: { timing: TIMING, ...node },
    })
    const client = await inline.connect()
    const cluster = new LoadedCluster(inline, client, storages)
    onTestFinished(() => cluster.#close())
    await inline.run(clusterOf(client).setPolicy({ voters: 3 }))
    await inline.run(client.execute('create table t (a)'))
    for (let i = 0; i < standbys; i++) await inline.startNode(inline.addMachine())
    await inline.until(() => inline.machines.every(({ health }) => health?.ready), 'readiness')
    await cluster.status()
    return cluster
  }

  get nowMs(): number {
    return this.inline.clock.nowMs()
  }

  /** Machines, according to the leader. Empty without one, and during a joint change. */
  get voters(): number[] {
    const leader = this.inline.leader()
    if (leader === undefined) return []
    const { voters, votersOutgoing } = this.inline.node(leader).server.replica.state.confState
    return votersOutgoing.length > 0 ? [] : voters.map((nodeId) => nodeId - 1)
  }

  /** The events about stalls, as `machine kind part`. */
  get stallEvents(): string[] {
    return this.inline.events.flatMap(({ machine, event }) =>
      'part' in event ? [`${machine} ${event.kind} ${event.part}`] : [],
    )
  }

  status(): Promise<ClusterStatus> {
    return this.inline.run(clusterOf(this.client).status())
  }

  hang(i: number, what: Hang): void {
    const machine = this.inline.machines[i]!
    if (what === 'SQL worker') machine.isWorkerHung = true
    else {
      const thawed = new Promise<void>((resolve) => this.#thaws.set(i, resolve))
      machine.disk.onStep = () => thawed
    }
  }

  thaw(i: number): void {
    const machine = this.inline.machines[i]!
    machine.isWorkerHung = false
    machine.disk.onStep = undefined
    this.#thaws.get(i)?.()
  }

  /** Writes, and reads of each consistency. */
  startLoad(): void {
    this.#repeat(async () => {
      await this.client.execute('insert into t values (randomblob(500))')
      this.#inserted++
    })
    this.#repeat(() => this.#read({}))
    this.#repeat(() => this.#read({ consistency: 'session', readFrom: 'any' }))
    this.#repeat(() => this.#read({ consistency: 'stale' }))
  }

  /** Expects that no call has failed. */
  async stopLoad(): Promise<void> {
    this.#isLoading = false
    await this.inline.run(Promise.all(this.#callers))
    expect(this.failures).toEqual([])
    const rows = await this.inline.run(this.client.query('select count(*) n from t'))
    expect(rows).toEqual([{ n: this.#inserted }])
  }

  async #read(options: QueryOptions): Promise<void> {
    const [beganMs, known] = [this.nowMs, this.#inserted]
    const [row] = await this.client.query<{ n: number }>('select count(*) n from t', [], options)
    if (options.consistency !== 'stale') expect(row!.n).toBeGreaterThanOrEqual(known)
    this.readMsMax = Math.max(this.readMsMax, this.nowMs - beganMs)
  }

  #repeat(call: () => Promise<void>): void {
    const repeat = async (): Promise<void> => {
      while (this.#isLoading) {
        await call().catch((error: unknown) => this.failures.push(error))
        await new Promise<void>(
          (resolve) => void this.inline.clock.setTimer(CALL_EVERY_MS, resolve),
        )
      }
    }
    this.#callers.push(repeat())
  }

  async #close(): Promise<void> {
    const { inline } = this
    this.#isLoading = false
    for (const i of inline.machines.keys()) this.thaw(i)
    await inline.run(this.client.close())
    await inline.close()
    expect(inline.failures).toEqual([])
  }
}
