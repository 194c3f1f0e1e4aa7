// An inline cluster whose machines run the sources of this build or those of the previous release.

import { join } from 'node:path'
import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { createSeededRandom } from '@quorumlite/runtime'
import type { GroupStorage } from '@quorumlite/storage'
import { createSimulatedDisk, type SimulatedDisk } from '@quorumlite/testing'
import { expect } from 'vitest'
import { InlineCluster, type InlineClusterOptions } from '../support/inline-cluster.ts'

export type Release = 'old' | 'new'

/** Small, so that a checkpoint takes several writes, and a node that was down needs a snapshot. */
const LIMITS = { checkpointPagesPerBatch: 16, trailingEntries: 2, keptEntriesMax: 2 }

export class TwoReleases {
  readonly inline: InlineCluster
  /** By machine: the storage of its last process, of either release. */
  readonly groups: GroupStorage[] = []
  readonly #old: InlineCluster
  #client: Client | undefined

  private constructor(OldCluster: typeof InlineCluster) {
    const options: InlineClusterOptions = {
      seed: 1,
      // A new node would found the cluster at a version that the old release cannot join.
      node: { limits: { ...LIMITS, clusterVersionMax: 2 } },
      fanOut: 8,
      observer: {
        onTransport: () => undefined,
        onStorage: (machine, storage) => (this.groups[machine] = storage.group(1)),
        onNode: () => undefined,
      },
    }
    this.inline = new InlineCluster(options)
    const { clock, network, machines, failures, events } = this.inline
    this.#old = new OldCluster({ ...options, clock })
    Object.assign(this.#old, { network, machines, failures, events })
  }

  /** `checkout` has the previous release. */
  static async start(checkout: string, releases: readonly Release[]): Promise<TwoReleases> {
    const old = (await import(join(checkout, 'test/support/inline-cluster.ts'))) as {
      InlineCluster: typeof InlineCluster
    }
    const cluster = new TwoReleases(old.InlineCluster)
    for (const [i, release] of releases.entries()) await cluster.of(release).startNode(i)
    const { state } = cluster.inline.node(0).server.replica
    await cluster.inline.until(() => state.confState.voters.length === 3, 'three voters')
    cluster.#client = await cluster.inline.connect()
    return cluster
  }

  /** The cluster whose methods start nodes of this release. */
  of(release: Release): InlineCluster {
    return release === 'old' ? this.#old : this.inline
  }

  call<T>(use: (client: Client) => Promise<T>): Promise<T> {
    return this.inline.run(use(this.#client!))
  }

  async execute(database: string, ...statements: string[]): Promise<void> {
    for (const sql of statements)
      await this.call((client) => client.database(database).execute(sql))
  }

  /** Waits until the machine has applied all that the leader has. */
  async catchUp(i: number): Promise<void> {
    const indexOf = (machine: number): number =>
      this.inline.node(machine).server.replica.state.appliedIndex
    const index = indexOf(await this.inline.awaitLeader())
    await this.inline.until(() => indexOf(i) >= index, `entry ${index} on machine ${i}`)
  }

  async checkpoint(i: number): Promise<void> {
    await this.catchUp(i)
    await this.inline.run(this.inline.node(i).server.replica.checkpoint())
  }

  /** The power fails at the given step of the disk, counted from 1 while `counts` holds. */
  async crashWhen(i: number, counts: () => boolean, step: number): Promise<void> {
    const { disk } = this.inline.machines[i]!
    let left = step
    disk.onStep = () => {
      if (counts() && --left === 0) this.inline.crash(i, 'all')
    }
    await this.inline.until(() => left <= 0, 'crash')
    disk.onStep = undefined
  }

  /** Compares the table `t` of every database with that on machine 0. */
  async expectSameContent(i: number): Promise<void> {
    await this.catchUp(i)
    // Makes the client connect to all members.
    await this.call((client) => clusterOf(client).status())
    for (const { name } of await this.call((client) => client.databases())) {
      const read = (machine: number, sql: string): Promise<unknown> => {
        const options = { values: true, readFrom: this.inline.node(machine).info.nodeId } as const
        return this.call((client) => client.database(name).query(sql, [], options))
      }
      const dump = 'select id, length(v), hex(substr(v, -8)) from t'
      expect(await read(i, dump)).toEqual(await read(0, dump))
      expect(await read(i, 'pragma integrity_check')).toEqual([['ok']])
    }
    expect(this.inline.events.filter(({ event }) => event.kind === 'damaged')).toEqual([])
    expect(this.inline.failures).toEqual([])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.call((client) => client.close())
    for (const i of this.inline.running()) this.inline.crash(i)
  }
}

/** Copies what would survive a crash of a disk that nothing writes to. `seed` decides what the copy loses in crashes. */
export async function copyDisk(disk: SimulatedDisk, seed = 1): Promise<SimulatedDisk> {
  const copy = createSimulatedDisk({ random: createSeededRandom(seed) })
  for (const part of ['level', 'blocks'] as const) {
    const level = copy.openLevel(part)
    await level.open()
    const batch = level.batch()
    disk.corrupt((key, value) => void batch.put(key, value), part)
    await batch.write({ sync: true })
    await level.close()
  }
  for (const [number, file] of disk.journal) copy.journal.set(number, structuredClone(file))
  return copy
}
