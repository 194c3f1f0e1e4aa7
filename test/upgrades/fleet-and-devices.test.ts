// Rolling upgrades from the previous release under load, of a fleet, and of a service with devices.
//
// @module-tag posix

import { join } from 'node:path'
import { clusterOf } from '@quorumlite/cluster'
import { NumberedWrites } from '@quorumlite/harness/numbered-writes'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { ProcessFleet } from '@quorumlite/harness/process-fleet'
import { defineMutations } from '@quorumlite/sync'
import * as devices from '@quorumlite/sync/node'
import * as handlers from '@quorumlite/sync/server'
import { CLUSTER_VERSION } from '@quorumlite/wire'
import type { Client, connect } from 'quorumlite'
import type { connectFleet } from 'quorumlite/fleet'
import { expect, test } from 'vitest'
import { ROOT } from '../architecture/sources.ts'
import { buildPreviousRelease, commandLineOf, fileOf } from './previous-release.ts'

/** Without it, no test runs. */
const release = buildPreviousRelease()
const PREVIOUS = release ?? ROOT
const OLD = { main: commandLineOf(PREVIOUS) }
const LONG = { timeout: 600_000 }
const importOld = <T>(name: string, file: string): Promise<T> =>
  import(fileOf(PREVIOUS, name, file)) as Promise<T>
const oldWire = await importOld<{ CLUSTER_VERSION: number }>('@quorumlite/wire', 'src/version.ts')

async function upgrade(cluster: ProcessCluster, i: number): Promise<void> {
  await cluster.nodes[i]!.stop()
  await cluster.startNode(i, {})
}

async function expectRaisedVersion(client: Client): Promise<void> {
  await expect
    .poll(async () => (await clusterOf(client).status()).clusterVersion)
    .toBe(CLUSTER_VERSION)
}

test.runIf(release)(
  'a fleet moves databases while it is upgraded, and fails no call',
  LONG,
  async () => {
    const old = await importOld<{ connectFleet: typeof connectFleet }>('quorumlite', 'src/fleet.ts')
    await using processes = await ProcessFleet.create()
    await processes.grow(2, OLD)
    const { addresses, secretFile: file } = processes
    await using oldFleet = await old.connectFleet({
      addresses,
      secret: { file },
      timeoutMs: 60_000,
    })
    await processes.untilJoined(oldFleet)
    for (const cluster of ['c1', 'c2'])
      await oldFleet.createDatabase(`from-${cluster}`, { cluster })
    const fleet = await processes.connect()
    const loads = [
      await NumberedWrites.start(oldFleet.database('from-c1'), 2, 10),
      await NumberedWrites.start(fleet.database('from-c2'), 2, 10),
    ]
    for (let i = 0; i < 6; i++) {
      await upgrade(processes, i)
      // With nodes 0 to 2 upgraded, c1 is a version ahead of c2 until the last node follows.
      if (i % 3 === 2) await expectRaisedVersion(await fleet.cluster(i < 3 ? 'c1' : 'c2'))
      if (i < 2 || i === 5) await oldFleet.move('from-c1', i === 1 ? 'c1' : 'c2')
      else if (CLUSTER_VERSION > oldWire.CLUSTER_VERSION)
        await expect(oldFleet.move('from-c1', 'c2')).rejects.toThrow('lower cluster version')
      if (i === 3) await oldFleet.move('from-c2', 'c1')
    }
    await fleet.move('from-c2', 'c2')
    await processes.grow()
    await processes.untilJoined(fleet)
    await fleet.move('from-c1', 'c3')
    for (const load of loads) await load.stopAndCheck()
  },
)

test.runIf(release)(
  'a device keeps its queued writes through the upgrade of its service and itself',
  LONG,
  async () => {
    const oldClients = await importOld<{ connect: typeof connect }>(
      '@quorumlite/client',
      'src/index.ts',
    )
    const oldDevices = await importOld<typeof devices>('@quorumlite/sync', 'src/node/index.ts')
    const oldHandlers = await importOld<typeof handlers>('@quorumlite/sync', 'src/server/index.ts')
    await using cluster = await ProcessCluster.start(3, () => OLD)
    const { addresses, secretFile: file } = cluster
    await using oldClient = await oldClients.connect({
      addresses,
      secret: { file },
      timeoutMs: 60_000,
    })
    const client = await cluster.connect()
    await client.execute('create table note (n)')
    const load = await NumberedWrites.start(oldClient, 2, 10)

    const mutations = defineMutations({
      add: (tx, n: number) => tx.execute('insert into note values (?)', [n]),
    })
    const options = {
      mutations,
      tables: ['note'],
      authorize: () => ({ database: 'main', user: 'ann', canWrite: true }),
    }
    await using oldHandler = oldHandlers.createSyncHandler(oldClient, options)
    await using newHandler = handlers.createSyncHandler(client, options)
    let handler: handlers.SyncHandler | undefined = oldHandler
    let losesAnswers = false
    const openDevice = ({ openSynced, file: inFiles }: typeof devices) =>
      openSynced({
        url: 'http://service/sync',
        name: 'notes',
        mutations,
        storage: inFiles(join(cluster.directory, 'device')),
        retryMaxMs: 200,
        async fetch(url, init) {
          const response = await handler!.fetch(new Request(url, init))
          if (losesAnswers) throw await response.body!.cancel()
          return response
        },
      })
    let count = 0
    const stored = async (): Promise<unknown[]> =>
      (await client.query('select n from note')).map(({ n }) => n)

    const before = await openDevice(oldDevices)
    await (
      await before.mutate.add(++count)
    ).settled
    handler = undefined
    before.reconnect()
    for (let i = 0; i < 3; i++) {
      await before.mutate.add(++count)
      await upgrade(cluster, i)
    }
    handler = newHandler
    await expect.poll(() => before.status.pending).toBe(0)
    // The server gets one write without its device hearing of that, and then lacks another.
    losesAnswers = true
    before.reconnect()
    await before.mutate.add(++count)
    await expect.poll(stored).toHaveLength(count)
    handler = undefined
    await before.mutate.add(++count)
    await before.close()

    ;[handler, losesAnswers] = [oldHandler, false]
    await using after = await openDevice(devices)
    await after.mutate.add(++count)
    await expect.poll(() => after.status).toMatchObject({ pending: 0 })
    handler = newHandler
    await expect.poll(() => after.status.pending).toBe(0)
    const all = Array.from({ length: count }, (_, i) => i + 1)
    expect(await stored()).toEqual(all)
    expect((await after.query('select n from note')).map(({ n }) => n)).toEqual(all)
    expect(await after.rejections()).toEqual([])
    await after.close()
    await expectRaisedVersion(client)
    await load.stopAndCheck()
  },
)
