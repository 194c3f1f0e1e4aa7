// A data directory that was bootstrapped, for example by a build step, runs on several machines.

import { clusterOf } from '@quorumlite/cluster'
import { createSeededRandom } from '@quorumlite/runtime'
import { expect, onTestFinished, test } from 'vitest'
import { InlineCluster, type InlineNodeOptions } from '../../support/inline-cluster.ts'
import { SEED } from '../../support/seed.ts'

const HOSTS = ['host-0', 'host-1', 'host-2']
const LISTED = { peers: HOSTS.map((host) => `/memory/${host}`) }
const SHARED_NAME = { peers: ['db:4100'], size: 3 }
const REFUSAL = { code: 'SPLIT_BRAIN', hint: expect.stringContaining('empty data directory') }

/** Machines 0 to 2 get a bootstrapped directory. Machines 3 to 5 are the same hosts with empty ones. */
async function build(how: 'copied' | 'separate', options: InlineNodeOptions = LISTED) {
  const inline = new InlineCluster({ seed: SEED, nodes: 6 })
  const { machines, network } = inline
  onTestFinished(() => {
    for (const i of machines.keys()) inline.crash(i)
    expect(inline.failures).toEqual([])
  })
  for (const i of HOSTS.keys()) {
    if (how === 'copied' && i > 0) {
      machines[i] = { ...machines[i]!, disk: machines[0]!.disk.copy(), keyOf: machines[0]!.peerId }
    } else {
      await inline.startNode(i, { bootstrap: true, peers: [] })
      await inline.awaitLeader()
      await inline.stopNode(i)
    }
  }
  for (const [i, machine] of machines.entries()) machine.host = HOSTS[i % 3]!
  network.setName('db', HOSTS)
  const start = (i: number) => inline.startNode(i, options)
  const connect = (i: number) => inline.connect({ addresses: [`/memory/${machines[i]!.host}`] })
  const write = async (i: number) => {
    const client = await connect(i)
    const writing = client.execute('create table if not exists t (v)')
    await inline.run(writing.finally(() => client.close()))
  }
  const wait = (ms: number) => inline.clock.advance(ms)
  const untilReady = (...some: number[]) =>
    inline.until(() => some.every((i) => machines[i]!.health?.ready), 'readiness')
  return { inline, start, connect, write, wait, untilReady }
}

test.for([
  ['copied', LISTED],
  ['copied', SHARED_NAME],
  ['separate', LISTED],
  ['separate', SHARED_NAME],
] as const)('single nodes refuse writes until one is left (%s, %j)', async ([how, options]) => {
  const { inline, start, connect, write, wait, untilReady } = await build(how, options)
  const random = createSeededRandom(SEED)
  await start(0)
  await write(0)
  for (const i of [1, 2]) {
    await wait(random.next() * 40_000)
    await start(i)
    await expect(write(i)).rejects.toMatchObject(REFUSAL)
  }
  await wait(2_000)
  for (const i of HOSTS.keys()) {
    await expect(write(i)).rejects.toMatchObject(REFUSAL)
    const explanation = expect.stringMatching(/split brain.*empty data directory/)
    expect(inline.machines[i]!.health).toMatchObject({ ready: false, reason: explanation })
    const client = await connect(i)
    const { healthy, problems } = await inline.run(clusterOf(client).status())
    expect([healthy, problems[0]]).toEqual([false, explanation])
    expect(await inline.run(client.query('select 1 as n'))).toEqual([{ n: 1 }])
    await inline.run(client.close())
  }

  // The first empty node must not join, because it could choose the side that is to be discarded.
  inline.crash(1)
  await inline.launchNode(4, options)
  await wait(3_000)
  expect(inline.running()).toEqual([0, 2])
  inline.crash(2)
  await start(5)
  await untilReady(0, 4, 5)
  await write(5)
})

test('a copy accepts no write before its first survey has ended', async () => {
  const { inline, start, write } = await build('copied')
  await start(0)
  inline.network.setDelay({ minMs: 100, maxMs: 100 })
  await inline.launchNode(1, LISTED)
  await inline.until(() => inline.machines[1]!.health?.leader === true, 'its election')
  expect(inline.machines[1]!.health?.reason).toContain('split brain')
  await expect(write(1)).rejects.toMatchObject(REFUSAL)
})

test('a transaction cannot commit after a copy has appeared', async () => {
  const { inline, start, connect, write, wait } = await build('copied')
  await start(0)
  await write(0)
  const client = await connect(0)
  const transaction = await inline.run(client.begin())
  await inline.run(transaction.execute('insert into t values (1)'))
  await start(1)
  await wait(1_500)
  await expect(inline.run(transaction.commit())).rejects.toThrow('split brain')
  const retry = client.transaction((tx) => tx.execute('insert into t values (1)'))
  await expect(inline.run(retry)).rejects.toMatchObject(REFUSAL)
  expect(await inline.run(client.query('select * from t'))).toEqual([])
})

test('writes resume when the copy has stopped, but not while it restarts or is partitioned', async () => {
  const { inline, start, write, wait, untilReady } = await build('copied')
  for (const i of [0, 1]) await start(i)
  await wait(2_000)
  inline.crash(1)
  await wait(5_000)
  await expect(write(0)).rejects.toMatchObject(REFUSAL)
  await start(1)
  inline.network.freeze('peer-1')
  await wait(20_000)
  await expect(write(0)).rejects.toMatchObject(REFUSAL)
  inline.network.thaw('peer-1')
  inline.crash(1)
  await untilReady(0)
  await write(0)
})

test.for(['copied', 'separate'] as const)(
  'a stray node does not stop a larger cluster (%s)',
  async (how) => {
    const { inline, start, write, wait, untilReady } = await build(how, SHARED_NAME)
    for (const i of [0, 4, 5]) await start(i)
    const { state } = inline.node(0).server.replica
    await inline.until(() => state.confState.voters.length === 3, 'three voters')
    inline.machines[1]!.host = 'stray'
    // At first, the stray node finds only members that it has never known.
    inline.network.setName('db', ['stray', 'host-1', 'host-2'])
    await start(1)
    await expect(write(1)).rejects.toMatchObject(REFUSAL)
    inline.network.setName('db', ['stray', ...HOSTS])
    for (const i of [4, 0]) {
      inline.crash(i)
      await wait(5_000)
      await write(5)
      await start(i)
      await untilReady(0, 4, 5)
      await write(i)
    }
    const exits = how === 'copied' ? [{ machine: 1, cause: { code: 'DUPLICATE_NODE' } }] : []
    expect(inline.failures.splice(0)).toMatchObject(exits)
  },
)
