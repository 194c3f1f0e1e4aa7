import { setTimeout as pause } from 'node:timers/promises'
import { clusterOf } from '@quorumlite/cluster'
import { MAIN } from '@quorumlite/harness/command-line'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { freeAddresses } from 'quorumlite'
import { expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'

const FORMATION_ROUNDS = scaled(1, { nightly: 100 })
const MOVE_ROUNDS = scaled(2, { nightly: 20 })
const ROUND_TIMEOUT_MS = 120_000

test(
  'three processes form one cluster, with random delays and a kill',
  { timeout: FORMATION_ROUNDS * ROUND_TIMEOUT_MS },
  async () => {
    const random = createSeededRandom(SEED)
    for (let round = 0; round < FORMATION_ROUNDS; round++) {
      await using cluster = await ProcessCluster.prepare(3)
      const victim = randomInteger(random, 0, 2)
      const lifeMs = randomInteger(random, 100, 2_000)
      const starts = cluster.peers.map(async (_, i) => {
        await pause(randomInteger(random, 0, 600))
        if (i === victim) {
          await using child = Subprocess.node([MAIN, 'start', ...cluster.argumentsOf(i)])
          await pause(lifeMs)
          await child.kill()
          expect(child.status).toBe('SIGKILL')
        }
        return (await cluster.startNode(i)).ready.clusterId
      })
      expect(new Set(await Promise.all(starts)).size).toBe(1)
      const client = await cluster.connect()
      await client.execute('create table t (a)')
      expect(await clusterOf(client).nodes({ timeoutMs: 60_000 })).toMatchObject(
        [1, 2, 3].map((nodeId) => ({ nodeId, voter: true })),
      )
      expect(new Set(await cluster.checksums(client)).size).toBe(1)
    }
  },
)

test(
  'processes that restart at permuted or new addresses serve again',
  { timeout: (MOVE_ROUNDS + 1) * ROUND_TIMEOUT_MS },
  async () => {
    await using cluster = await ProcessCluster.start()
    for (let round = 0; round < MOVE_ROUNDS; round++) {
      await Promise.all(cluster.nodes.map((node) => node.kill()))
      const host = round % 4 === 1 ? 'localhost' : '127.0.0.1'
      if (round % 2 === 0) cluster.peers.push(cluster.peers.shift()!)
      else cluster.peers = (await freeAddresses(3)).map((each) => each.replace('127.0.0.1', host))
      await Promise.all(cluster.peers.map((_, i) => cluster.startNode(i)))
      await using client = await cluster.connect({ addresses: cluster.peers })
      await client.execute(`create table t${round} (a)`)
      expect(await client.query('select * from sqlite_schema')).toHaveLength(round + 1)
      expect(new Set(await cluster.checksums(client)).size).toBe(1)
    }
  },
)

test(
  'a process reports what it waits for, and stops at SIGTERM',
  { tags: ['posix'], timeout: 2 * ROUND_TIMEOUT_MS },
  async () => {
    await using cluster = await ProcessCluster.prepare(3)
    await using child = Subprocess.node([MAIN, 'start', ...cluster.argumentsOf(0)])
    await child.waitForOutput(/WARN {2}waiting: not all peers are reachable/, 'stderr')
    expect(await child.stop()).toBe(0)
  },
)

test(
  'a process reports the end of its wait',
  { tags: ['posix'], timeout: 2 * ROUND_TIMEOUT_MS },
  async () => {
    await using cluster = await ProcessCluster.prepare(2)
    await using child = Subprocess.node([MAIN, 'start', ...cluster.argumentsOf(0)])
    await child.waitForOutput(/not all peers are reachable/, 'stderr')
    const isReady = child.waitForOutput(/the node is ready\n/, 'stderr')
    const [status] = await Promise.all([isReady.then(() => child.stop()), cluster.startNode(1)])
    expect(status).toBe(0)
  },
)
