// Clones share the blocks of their source on disk, whenever they were made.

import type { Client } from '@quorumlite/client'
import type { NodeLimits } from '@quorumlite/node'
import { afterEach, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { countBlocks, rootsOnDisk } from '../../support/page-damage.ts'
import { recoverMachine } from '../recovery/support.ts'

/** Each fills one page. */
const ROWS = 300
const CONTENT = 'select count(*) as n, sum(v) as sum, max(filler) as top from t'

let cluster: InlineCluster
let client: Client

async function start(limits: Partial<NodeLimits> = {}, rows = ROWS): Promise<void> {
  const node = { limits: { scrubBytesPerSecond: 0, ...limits } }
  cluster = await InlineCluster.start({ seed: 3, nodes: 1, node })
  client = await cluster.connect()
  await cluster.run(client.createDatabase('source'))
  await execute('source', 'create table t (id integer primary key, v, filler)')
  await execute(
    'source',
    `insert into t with recursive n(i) as (select 1 union all select i + 1 from n where i < ${rows})
    select i, 2, randomblob(8) || zeroblob(3000) from n`,
  )
}

afterEach(async () => {
  await cluster.run(client.close())
  await cluster.close()
  expect(cluster.failures).toEqual([])
  expect(cluster.events.filter(({ event }) => /damaged|Failed/.test(event.kind))).toEqual([])
})

const replica = (i = 0) => cluster.node(i).server.replica
const execute = (name: string, sql: string) => cluster.run(client.database(name).execute(sql))
const change = (name: string, id: number) =>
  execute(name, `update t set v = v + 1 where id = ${id}`)
const clone = (source: string, name: string) => cluster.run(client.copyDatabase(source, name))
const checkpoint = () => cluster.run(replica().checkpoint())
async function restart(): Promise<void> {
  cluster.crash(0, 'all')
  await cluster.startNode(0)
}

async function expectSameAfterRestart(): Promise<void> {
  const names = [...replica().state.databases.all()].map(({ name }) => name).slice(1)
  const read = () =>
    cluster.run(Promise.all(names.map((name) => client.database(name).query(CONTENT))))
  const before = await read()
  await restart()
  expect(await read()).toEqual(before)
}

const CASES: Record<string, () => Promise<unknown>> = {
  'a source that is not on disk yet': async () => {
    await clone('source', 'a')
    await change('a', 1)
  },
  'an unchanged source': async () => {
    await checkpoint()
    await clone('source', 'a')
  },
  'a source that changed before': async () => {
    await checkpoint()
    await change('source', 100)
    await clone('source', 'a')
    await change('a', 200)
  },
  'a source that changed before and afterwards': async () => {
    await checkpoint()
    await change('source', 100)
    await clone('source', 'a')
    await change('source', 200)
  },
  'a source that is dropped afterwards': async () => {
    await checkpoint()
    await change('source', 100)
    await clone('source', 'a')
    await clone('source', 'b')
    await cluster.run(client.dropDatabase('source'))
  },
  'a new clone that changes afterwards': async () => {
    await checkpoint()
    await clone('source', 'a')
    await change('a', 100)
    await clone('a', 'b')
    await change('a', 200)
    await change('source', 300)
  },
  'a source that has shrunk': async () => {
    await execute('source', 'create table u as select zeroblob(20000)')
    await checkpoint()
    await execute('source', 'drop table u')
    await execute('source', 'pragma incremental_vacuum')
    await clone('source', 'a')
    await change('source', 100)
  },
  'a source that is only on disk': async () => {
    await checkpoint()
    await restart()
    await clone('source', 'a')
    await change('a', 100)
  },
  'a source that was only on disk, and changes before and afterwards': async () => {
    await checkpoint()
    await restart()
    await change('source', 100)
    await clone('source', 'a')
    await change('source', 200)
  },
}

test.each(Object.keys(CASES))('a clone shares the blocks of %s', async (name) => {
  await start()
  await CASES[name]!()
  await checkpoint()
  expect(replica().status().storage.checkpointPages).toBeLessThan(ROWS + 30)
  expect(countBlocks(cluster.machines[0]!.disk)).toBeLessThan(ROWS + 50)
  await expectSameAfterRestart()
})

test('a clone of a new source that has changed since is written as a whole', async () => {
  await start({}, 20)
  await clone('source', 'a')
  await change('source', 1)
  await checkpoint()
  await expectSameAfterRestart()
})

test('100 clones take at most 1.1 times the data, also on a node that joins later', async () => {
  await start({ trailingEntries: 2 }, 1_000)
  for (let i = 0; i < 100; i++) await clone(i % 3 === 2 ? `clone-${i - 1}` : 'source', `clone-${i}`)
  await checkpoint()
  for (let i = 0; i < 100; i += 5) await change(`clone-${i}`, 1 + i * 9)
  await checkpoint()
  await cluster.startNode(cluster.addMachine())
  await cluster.until(() => replica(1).published.index === replica(0).published.index, 'the join')
  const { pageCount } = replica().state.databases.find('source')!
  for (const { disk } of cluster.machines) {
    expect(rootsOnDisk(disk).size).toBe(102)
    expect(countBlocks(disk)).toBeLessThan(1.1 * pageCount)
  }
})

test('a recovery writes only the pages that the log changes, and clones stay shared', async () => {
  await start()
  await clone('source', 'a')
  await checkpoint()
  await change('source', 100)
  await clone('source', 'dropped')
  await change('dropped', 150)
  await clone('dropped', 'b')
  await cluster.run(client.dropDatabase('dropped'))
  await change('source', 200)
  await change('b', 300)
  cluster.crash(0, 'all')
  await recoverMachine(cluster, 0)
  expect(countBlocks(cluster.machines[0]!.disk)).toBeLessThan(ROWS + 50)
  await cluster.startNode(0)
  await cluster.run(client.close())
  client = await cluster.connect()
  const changed = (name: string) => client.database(name).query('select id from t where v > 2')
  const found = await cluster.run(Promise.all(['source', 'a', 'b'].map(changed)))
  expect(found.map((rows) => rows.map(({ id }) => id))).toEqual([[100, 200], [], [100, 150, 300]])
})

test('the scrubber reads the blocks that clones share once in a cycle', async () => {
  await start({ scrubBytesPerSecond: 1 << 20, scrubCycleMs: 0 })
  await checkpoint()
  for (let i = 0; i < 20; i++) await clone('source', `clone-${i}`)
  await checkpoint()
  const scrubbed = (): number => replica().status().integrity.diskPagesScrubbed
  const before = scrubbed()
  await cluster.clock.advance(10_500)
  // A cycle takes two slices, of which one is full.
  expect(scrubbed() - before).toBeGreaterThan(4 * ROWS)
  expect(scrubbed() - before).toBeLessThan(6 * ROWS)
})
