// Machines that are restored from snapshots of their disks: docs/guides/vm-snapshots.md.

import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { afterEach, beforeEach, expect, test } from 'vitest'
import {
  describeSurvivor,
  planRecovery,
} from '../../../packages/core/node/src/recovery/recovery-plan.ts'
import { ListedCluster, type Server } from '../../support/listed-cluster.ts'
import { SEED } from '../../support/seed.ts'
import { recoverMachine, withStorage } from './support.ts'

let cluster: ListedCluster
/** The first leader. */
let intact: Server
let restored: Server
let lagging: Server

beforeEach(async () => {
  cluster = new ListedCluster({ seed: SEED, node: { limits: { trailingEntries: 1 } } }, 'addresses')
  await cluster.startAll()
  await withClient((client) => client.execute('create table t (a)'))
  intact = cluster.servers[await cluster.inline.awaitLeader()]!
  ;[restored, lagging] = cluster.servers.filter((each) => each !== intact) as [Server, Server]
})

afterEach(() => killAll())

const killAll = (): void => cluster.servers.forEach((server) => cluster.kill(server, 'any'))
const replicaOf = ({ machine }: Server) => cluster.inline.node(machine).server.replica
const status = () => withClient((client) => clusterOf(client).status())

async function withClient<T>(use: (client: Client) => Promise<T>): Promise<T> {
  const client = await cluster.connect()
  const result = await cluster.inline.run(use(client))
  await cluster.inline.run(client.close())
  return result
}

function insert(value: string, times = 20): Promise<void> {
  return withClient(async (client) => {
    for (let i = 0; i < times; i++) await client.execute('insert into t values (?)', [value])
  })
}

async function count(value: string): Promise<number> {
  return (await withClient((client) => client.query('select 1 from t where a = ?', [value]))).length
}

/** Takes a snapshot, and returns the function that restores it. */
function snapshot(server: Server): () => void {
  const machine = cluster.inline.machines[server.machine]!
  const disk = machine.disk.copy()
  return () => {
    cluster.kill(server)
    Object.assign(machine, { disk })
  }
}

/** Leaves the rows 'late' only on the intact node. The lagging node cannot know of the rollback. */
async function restoreUnnoticed(): Promise<void> {
  cluster.kill(lagging)
  const restore = snapshot(restored)
  await insert('late')
  killAll()
  restore()
  await cluster.start(restored)
  await cluster.start(lagging)
}

async function awaitDivergence(server: Server): Promise<void> {
  const { inline } = cluster
  await cluster.start(server)
  await inline.until(() => inline.failures.length > 0, 'diverged node')
  expect(inline.failures.splice(0)).toMatchObject([
    { machine: server.machine, cause: { code: 'DIVERGED' } },
  ])
  cluster.kill(server)
}

test('no write is lost if a restored, a lagging and an intact node start together', async () => {
  await restoreUnnoticed()
  await cluster.inline.clock.advance(3_000)
  await cluster.startAll()
  expect(await count('late')).toBe(20)
  expect(await status()).toMatchObject({ healthy: true, problems: [] })
})

test.each(['loses power', 'shuts down'])(
  'a lagging node that has seen the restored one get further waits for the intact node: it %s',
  async (how) => {
    const { inline } = cluster
    const restore = snapshot(restored)
    await insert('early')
    await inline.clock.advance(how === 'shuts down' ? 200 : 1_500)
    if (how === 'shuts down') await inline.stopNode(lagging.machine)
    cluster.kill(lagging, 'all')
    await insert('late')
    killAll()
    restore()
    await cluster.start(restored)
    await cluster.start(lagging)
    await inline.clock.advance(30_000)
    expect(inline.leader()).toBeUndefined()
    for (const server of [restored, lagging])
      expect(cluster.healthOf(server)?.reason).toMatch(/was rolled back.*quorumlite recover/)
    killAll()
    const survivors = []
    for (const { name, machine } of [restored, lagging])
      survivors.push(
        await withStorage(inline, machine, (storage) => describeSurvivor(name, storage)!),
      )
    expect(planRecovery(survivors).hasMajority).toBe(false)
    await cluster.startAll()
    expect(await count('late')).toBe(20)
  },
)

test.each(['the log', 'a Raft snapshot'])(
  'a restored follower catches up from %s without a leader change',
  async (source) => {
    const { inline } = cluster
    const { term } = replicaOf(intact).raft
    const restore = snapshot(restored)
    await insert('late')
    if (source !== 'the log') await inline.run(replicaOf(intact).checkpoint())
    restore()
    await cluster.startAll()
    await inline.clock.advance(300)
    expect(inline.events.map(({ event }) => event.kind)).toEqual(['rolledBack', 'rollbackRepaired'])
    const hasInstalled = inline.routineEvents.some(
      ({ event }) => event.kind === 'snapshotInstalled',
    )
    expect(hasInstalled).toBe(source !== 'the log')
    expect(await status()).toMatchObject({ term, problems: [] })
    cluster.kill(intact)
    expect(await count('late')).toBe(20)
  },
)

test('a node that returns too late keeps its writes, although the leader has compacted its log', async () => {
  const { inline } = cluster
  await restoreUnnoticed()
  await insert('forked', 40)
  for (const server of [restored, lagging]) await inline.run(replicaOf(server).checkpoint())
  await awaitDivergence(intact)
  await awaitDivergence(intact)
  killAll()
  await recoverMachine(inline, intact.machine)
  await cluster.start(intact)
  expect([await count('late'), await count('forked')]).toEqual([20, 0])
})

test.each(['rejoins', 'is removed', 'returns with a disk that agrees'])(
  'status reports a divergence until the node %s',
  async (how) => {
    const nodeId = cluster.nodeIdOf(intact)!
    await cluster.inline.clock.advance(200)
    const restore = snapshot(intact)
    await restoreUnnoticed()
    await insert('forked', 1)
    await awaitDivergence(intact)
    killAll()
    await cluster.start(restored)
    await cluster.start(lagging)
    await insert('forked', 1)
    const { healthy, problems } = await status()
    expect(healthy).toBe(false)
    expect(problems[0]).toContain(`(${intact.name}) has diverged`)
    if (how !== 'is removed') {
      if (how === 'rejoins') cluster.wipe(intact, { keepsKey: true })
      else restore()
      await cluster.startAll()
      await cluster.inline.clock.advance(500)
    } else await withClient((client) => clusterOf(client).removeNode(nodeId, { force: true }))
    expect((await status()).healthy).toBe(true)
  },
)

test('three machines that are restored from snapshots seconds apart start from the newest', async () => {
  const restores = []
  for (const server of [intact, restored, lagging]) {
    await insert('before')
    await cluster.inline.clock.advance(2_000)
    restores.push(snapshot(server))
  }
  await insert('after')
  for (const restore of restores) restore()
  await cluster.startAll()
  expect([await count('before'), await count('after')]).toEqual([60, 0])
  expect((await status()).healthy).toBe(true)
})

test('an idle cluster that has reused a term detects the divergence', async () => {
  await cluster.inline.clock.advance(500)
  killAll()
  const restore = snapshot(restored)
  await cluster.start(restored)
  await cluster.start(intact)
  await insert('late')
  killAll()
  restore()
  await cluster.start(restored)
  await cluster.start(lagging)
  await cluster.inline.awaitLeader()
  await awaitDivergence(intact)
})
