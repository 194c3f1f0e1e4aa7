import type { Client } from '@quorumlite/client'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

const MIB = 2 ** 20
const NAMES = Array.from({ length: 24 }, (_, i) => `tenant-${i}`)

let cluster: InlineCluster
let client: Client

/** Databases of 1.5 MB. A third of them fits into memory. */
async function start(checkpointIntervalMs: number): Promise<void> {
  const limits = { memoryBytesMax: 32 * MIB, checkpointIntervalMs }
  cluster = await InlineCluster.start({ seed: 1, node: { limits } })
  client = await cluster.connect({ timeoutMs: 30_000 })
  for (const name of NAMES) {
    await cluster.run(client.createDatabase(name))
    const inserts = 'insert into t values (zeroblob(1500000))'
    await cluster.run(client.database(name).batch(['create table t (v)', inserts]))
    await cluster.clock.advance(500)
  }
}

async function insertIntoAll(pauseMs: number): Promise<void> {
  for (const name of NAMES) {
    await cluster.run(client.database(name).execute('insert into t values (1)'))
    if (pauseMs > 0) await cluster.clock.advance(pauseMs)
  }
}

async function expectRows(readFrom: number): Promise<void> {
  for (const name of NAMES) {
    const count = client.database(name).query('select count(*) as n from t', [], { readFrom })
    expect(await cluster.run(count)).toEqual([{ n: 2 }])
  }
}

async function end(): Promise<void> {
  await cluster.run(client.close())
  await cluster.close()
  expect(cluster.failures).toEqual([])
}

test('a node catches up with a log that changes more databases than fit into memory', async () => {
  await start(1_000)
  const absent = cluster.running().find((i) => i !== cluster.leader())!
  cluster.crash(absent)
  await insertIntoAll(500)
  await cluster.startNode(absent)
  await expectRows(cluster.node(absent).info.nodeId)
  await end()
})

test(
  'writes continue although they change more databases than fit into memory between two checkpoints',
  { tags: ['nightly'] },
  async () => {
    await start(300_000)
    await insertIntoAll(0)
    for (const { node } of cluster.machines) await expectRows(node!.info.nodeId)
    await end()
  },
)
