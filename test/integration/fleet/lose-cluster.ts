// The ways in which a cluster of an inline fleet goes back to an earlier state, or loses all.

import { backup, openArchive } from '@quorumlite/archive'
import type { Seed } from '@quorumlite/node'
import { systemClock } from '@quorumlite/runtime'
import { createEngine } from '@quorumlite/sqlite'
import { seedStorage } from '../../../packages/core/node/src/recovery/seed-directory.ts'
import { toSeed } from '../../../packages/quorumlite/src/archive/restore-cluster.ts'
import { directoryForTest } from '../../support/directories.ts'
import { FakeS3 } from '../../support/fake-s3.ts'
import type { InlineCluster } from '../../support/inline-cluster.ts'
import { recoverMachine, withStorage } from '../recovery/support.ts'

const engine = await createEngine()

/**
 * Destroys the cluster, and starts it with the state that it had when this function was made. A
 * restore can go `into` another cluster instead, which leaves the original alone.
 */
export type Rewind = (options?: {
  readonly withoutFleet?: true
  readonly into?: InlineCluster
}) => Promise<void>

/** Copies the disks of all nodes, from which the cluster is later started. */
export function prepareOlderDisks(cluster: InlineCluster): Promise<Rewind> {
  const copies = cluster.machines.map((machine) => ({ ...machine, disk: machine.disk.copy() }))
  const running = cluster.running()
  return Promise.resolve(() =>
    startOn(
      cluster,
      copies.map((it) => ({ ...it, disk: it.disk.copy() })),
      running,
    ),
  )
}

/** Stops the cluster. The result later starts it from these disks, in place of whatever runs then. */
export function takeOffline(cluster: InlineCluster): () => Promise<void> {
  const [machines, running] = [[...cluster.machines], cluster.running()]
  for (const i of running) cluster.crash(i)
  return () => startOn(cluster, machines, running)
}

async function startOn(
  cluster: InlineCluster,
  machines: InlineCluster['machines'],
  running: number[],
): Promise<void> {
  for (const i of cluster.running()) cluster.crash(i)
  cluster.machines.splice(0, Infinity, ...machines.map((it) => ({ ...it, node: undefined })))
  for (const i of running) await cluster.startNode(i)
}

/** Stops a follower of three nodes, from whose log the cluster is later recovered. */
export async function prepareRecovery(cluster: InlineCluster): Promise<Rewind> {
  await cluster.clock.advance(300)
  const survivor = cluster.running().find((i) => i !== cluster.leader())!
  await cluster.stopNode(survivor)
  return async (options) => {
    for (const i of cluster.running()) cluster.crash(i)
    await recoverMachine(cluster, survivor, options)
    await cluster.startNode(survivor)
  }
}

/** Makes a backup, from which the cluster is later restored at the address of its first node. */
export async function prepareRestore(cluster: InlineCluster): Promise<Rewind> {
  const { clock } = cluster
  const s3 = new FakeS3(clock)
  const client = await cluster.connect()
  await cluster.run(backup(client, s3.url, { ...s3.options, clock }).finally(() => client.close()))
  return async (options = {}) => {
    const store = s3.copy()
    const realTime = { ...systemClock, wallMs: () => clock.wallMs() }
    const archive = await openArchive(store.url, { ...store.options, clock: realTime })
    await using source = await archive.readCluster({ scratchDirectory: directoryForTest() })
    const seed = await readAhead(toSeed(source, engine, options))
    const { into = cluster } = options
    const { peerId } = replaceMachines(into)
    await withStorage(into, 0, (storage) => seedStorage(storage, peerId, seed, {}))
    await into.startNode(0, { bootstrap: false })
  }
}

/** Destroys the cluster, and bootstraps a new one at the address of its first node. */
export async function replaceByEmptyNode(cluster: InlineCluster): Promise<void> {
  replaceMachines(cluster)
  await cluster.startNode(0, { bootstrap: true })
}

/** Crashes all nodes, and gives the first machine an empty disk. */
function replaceMachines(cluster: InlineCluster): { readonly peerId: string } {
  const { machines } = cluster
  for (const i of cluster.running()) cluster.crash(i)
  cluster.addMachine()
  return (machines[0] = { ...machines.pop()!, peerId: machines[0]!.peerId })
}

/** Pages are read from files in real time, in which a virtual clock would run far ahead. */
async function readAhead(seed: Seed): Promise<Seed> {
  type Batch = ReturnType<Seed['readPages']> extends AsyncIterable<infer T> ? T : never
  const batches = new Map<number, Batch[]>(seed.databases.map(({ id }) => [id, []]))
  for (const [id, list] of batches) {
    for await (const pages of seed.readPages(id))
      list.push(
        pages.map((it) => ({ ...it, data: Buffer.from(it.data), hash: Buffer.from(it.hash) })),
      )
  }
  return {
    ...seed,
    async *readPages(id) {
      yield* batches.get(id)!
    },
  }
}
