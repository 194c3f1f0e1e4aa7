// Blocks on disk are damaged whose pages are not in memory, so that only a peer has them.

import type { Client } from '@quorumlite/client'
import { errorOf } from '@quorumlite/harness/errors'
import type { NodeEvent, NodeLimits } from '@quorumlite/node'
import { PAGE_BYTES, type QuorumliteError } from '@quorumlite/wire'
import { afterEach, describe, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { flipMapOnDisk, flipOnDisk } from '../../support/page-damage.ts'

/** Each fills one page: three map blocks at the lowest level. */
const ROWS = 300
/** In the second of them. Its row is about the same number. */
const PGNO = 200
const SUM = 'select sum(v) as sum from t'
const FLIPS = { page: flipOnDisk, 'map block': flipMapOnDisk }

let cluster: InlineCluster
let client: Client

async function start(nodes: number, limits: Partial<NodeLimits> = {}, clones = 0): Promise<void> {
  const node = { limits: { scrubBytesPerSecond: 0, pageMemoryBytes: 1 << 20, ...limits } }
  cluster = await InlineCluster.start({ seed: 7, nodes, node })
  client = await cluster.connect({ timeoutMs: 30_000 })
  await cluster.run(client.execute('create table t (id integer primary key, v, filler)'))
  const fill = `insert into t with recursive n(i) as (select ?1 union all select i + 1 from n
    where i < ?1 + 29) select i, 2, randomblob(3000) from n`
  for (let first = 1; first <= ROWS; first += 30) await cluster.run(client.execute(fill, [first]))
  await checkpointAll()
  for (let i = 0; i < clones; i++) await cluster.run(client.copyDatabase('main', `clone-${i}`))
  await checkpointAll()
  // A start leaves the pages on disk, and the database is too large to be loaded ahead.
  for (const i of cluster.running()) cluster.crash(i, 'all')
  await Promise.all(cluster.machines.map((_, i) => cluster.launchNode(i)))
  await cluster.awaitLeader()
  await cluster.clock.advance(1_000)
}

async function checkpointAll(): Promise<void> {
  await cluster.clock.advance(500)
  for (const i of cluster.running()) await cluster.run(replica(i).checkpoint())
}

/** A node that is down needs a snapshot afterwards. */
async function writeBeyondLog(sql: string): Promise<void> {
  await cluster.clock.advance(3_000)
  for (let i = 0; i < 3; i++) await cluster.run(client.execute(sql))
  await checkpointAll()
}

afterEach(async () => {
  await cluster.run(client.close())
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

const replica = (i: number) => cluster.node(i).server.replica
const diskOf = (i: number) => cluster.machines[i]!.disk
const others = (i: number): number[] => cluster.running().filter((other) => other !== i)
const eventsOf = (i: number, kind: NodeEvent['kind']): NodeEvent[] =>
  [...cluster.events, ...cluster.routineEvents].flatMap(({ machine, event }) =>
    machine === i && event.kind === kind ? event : [],
  )

function query(i: number, sql = SUM, database = 'main'): Promise<unknown> {
  const readFrom = cluster.node(i).info.nodeId
  const options = { readFrom, consistency: 'stale', timeoutMs: 5_000 } as const
  return cluster.run(client.database(database).query(sql, [], options))
}

/** The codes of the error and of its causes. */
async function codesOf(call: Promise<unknown>): Promise<string[]> {
  const codes: string[] = []
  const first = await errorOf(call)
  for (let error = first; error; error = error.cause as QuorumliteError) codes.push(error.code)
  return codes
}

/** Returns the bytes that the node has received for it. */
async function untilRepaired(i: number): Promise<number> {
  let bytes = 0
  const isRepaired = (): boolean => {
    bytes = Math.max(bytes, replica(i).status().receiving?.bytes ?? 0)
    return eventsOf(i, 'repaired').length > 0
  }
  await cluster.until(isRepaired, 'repair', 60_000)
  expect(eventsOf(i, 'repaired')).toMatchObject([{ from: 'peer' }])
  return bytes
}

describe.each(['page', 'map block'] as const)('a damaged %s', (what) => {
  test('that a write meets is repaired, and the write succeeds once', async () => {
    await start(3)
    const victim = await cluster.awaitLeader()
    FLIPS[what](diskOf(victim), PGNO)
    await cluster.run(client.execute('update t set v = v + 1 where id between 190 and 209'))
    await untilRepaired(victim)
    // The write may be in the log that follows the repaired checkpoint.
    await cluster.clock.advance(500)
    expect(await query(victim)).toEqual([{ sum: 2 * ROWS + 20 }])
  })

  test('that a follower needs for a commit is repaired', async () => {
    await start(3)
    const victim = others(await cluster.awaitLeader())[0]!
    FLIPS[what](diskOf(victim), PGNO)
    await cluster.run(client.execute('update t set v = v + 1 where id between 190 and 209'))
    expect(await untilRepaired(victim)).toBeLessThan(130 * PAGE_BYTES)
    expect(eventsOf(victim, 'damaged')).toMatchObject([{ where: 'disk' }])
    expect(await query(victim)).toEqual([{ sum: 2 * ROWS + 20 }])
  })

  test('that clones share is repaired for all of them at once, with only its pages', async () => {
    await start(3, {}, 3)
    const victim = others(await cluster.awaitLeader())[0]!
    FLIPS[what](diskOf(victim), PGNO)
    const readFrom = cluster.node(victim).info.nodeId
    const read = client.database('clone-1').query(SUM, [], { readFrom })
    const bytes = await untilRepaired(victim)
    expect(bytes).toBeGreaterThan(0)
    expect(bytes).toBeLessThan((what === 'page' ? 2 : 130) * PAGE_BYTES)
    expect(await cluster.run(read)).toEqual([{ sum: 2 * ROWS }])
    for (const name of ['main', 'clone-0', 'clone-2'])
      expect(await query(victim, SUM, name)).toEqual([{ sum: 2 * ROWS }])
    expect(eventsOf(victim, 'damaged')).toMatchObject([{ where: 'disk' }])
  })

  test('fails only the statements that need it, until a peer returns', async () => {
    await start(3)
    const victim = await cluster.awaitLeader()
    const rest = others(victim)
    for (const i of rest) cluster.crash(i)
    await cluster.clock.advance(5_000)
    FLIPS[what](diskOf(victim), PGNO)
    expect(await codesOf(query(victim))).toContain('STORAGE_DAMAGED')
    expect(await query(victim, 'select v from t where id = 1')).toEqual([{ v: 2 }])
    expect(eventsOf(victim, 'repairFailed')).toMatchObject([
      { message: expect.stringContaining('Start the other nodes') as string },
    ])
    for (const i of rest) await cluster.launchNode(i)
    await untilRepaired(victim)
    expect(await query(victim)).toEqual([{ sum: 2 * ROWS }])
  })
})

test('a transaction that meets known damage starts the repair if a peer has returned', async () => {
  await start(3)
  const victim = await cluster.awaitLeader()
  const rest = others(victim)
  for (const i of rest) cluster.crash(i)
  await cluster.clock.advance(5_000)
  flipOnDisk(diskOf(victim), PGNO)
  const stale = { readFrom: cluster.node(victim).info.nodeId, consistency: 'stale' } as const
  const read = () =>
    codesOf(cluster.run(client.transaction((tx) => tx.query(SUM), { ...stale, readOnly: true })))
  expect(await read()).toEqual(['STORAGE_DAMAGED'])
  for (const i of rest) await cluster.launchNode(i)
  await cluster.until(() => rest.every((i) => cluster.machines[i]!.node), 'the peers')
  await cluster.clock.advance(300)
  expect(eventsOf(victim, 'repaired')).toEqual([])
  expect(await read()).toEqual(['TRANSACTION_LOST', 'DIVERGED'])
  await untilRepaired(victim)
})

test('the scrubber has a page repaired that is not in memory', async () => {
  await start(3, { scrubBytesPerSecond: 1 << 20, scrubCycleMs: 0 })
  flipOnDisk(diskOf(0), PGNO)
  await untilRepaired(0)
  expect(eventsOf(0, 'damaged')).toMatchObject([{ pages: [{ database: 'main', pgno: PGNO }] }])
})

test('a map block that a checkpoint meets is repaired from a peer', async () => {
  await start(3)
  await cluster.run(client.execute('update t set v = 3 where id = 200'))
  await cluster.clock.advance(500)
  flipMapOnDisk(diskOf(0), PGNO)
  await cluster.run(replica(0).checkpoint())
  await untilRepaired(0)
  expect(await query(0)).toEqual([{ sum: 2 * ROWS + 1 }])
})

test('a node does not start if its log needs a damaged page', async () => {
  await start(1)
  await cluster.run(client.execute('update t set v = v + 1 where id between 190 and 209'))
  await cluster.run(client.execute('update t set v = v + 1 where id = 1'))
  cluster.crash(0, 'all')
  flipOnDisk(diskOf(0), PGNO)
  const error = await cluster.startNode(0).catch((cause: unknown) => cause)
  const causes = [error, ...cluster.failures.splice(0).map(({ cause }) => cause)]
  expect(causes).toContainEqual(expect.objectContaining({ code: 'STORAGE_DAMAGED' }))
})

// The commit index on disk is before that entry, so it is applied only after the node's election.
test.each(Object.entries(FLIPS))(
  'the only node fails, and waits for no peer, if its last entry needs a damaged %s',
  async (_what, flip) => {
    await start(1)
    await cluster.run(client.execute('update t set v = v + 1 where id between 190 and 209'))
    cluster.crash(0, 'all')
    flip(diskOf(0), PGNO)
    await cluster.launchNode(0)
    await cluster.until(() => cluster.failures.length > 0, 'the failure of the node')
    expect(cluster.failures.splice(0)).toMatchObject([
      { cause: { code: 'STORAGE_DAMAGED', hint: expect.stringContaining('backup') as unknown } },
    ])
  },
)

test('a page that all nodes have lost interrupts them rarely, and other statements succeed', async () => {
  await start(3)
  for (const i of cluster.running()) flipOnDisk(diskOf(i), PGNO)
  const read = client.query(SUM, [], { timeoutMs: 10_000 })
  expect(await codesOf(cluster.run(read))).not.toEqual([])
  await cluster.clock.advance(120_000)
  const term = replica(0).raft.term
  for (let second = 0; second < 60; second += 10) {
    await cluster.run(client.execute('update t set v = v + 1 where id = 1'))
    await cluster.clock.advance(10_000)
  }
  expect(replica(0).raft.term - term).toBeLessThan(4)
  for (const i of cluster.running()) {
    expect(eventsOf(i, 'repairFailed')).toHaveLength(1)
    expect(await query(i, 'select v from t where id = 1')).toEqual([{ v: 8 }])
  }
})

test('a leader that meets a damaged page in a snapshot repairs it, and the transfer completes', async () => {
  await start(3, { trailingEntries: 0, keptEntriesMax: 0 })
  const leader = await cluster.awaitLeader()
  const behind = others(leader)[0]!
  cluster.crash(behind)
  await writeBeyondLog('update t set v = 3 where id between 190 and 209')
  flipOnDisk(diskOf(leader), PGNO)
  await cluster.launchNode(behind)
  await untilRepaired(leader)
  await cluster.until(() => eventsOf(behind, 'snapshotInstalled').length > 0, 'a snapshot')
  expect(await query(behind)).toEqual([{ sum: 2 * ROWS + 20 }])
})

test('a receiver reads no unchanged page before it installs a snapshot', async () => {
  await start(3, { trailingEntries: 0, keptEntriesMax: 0 })
  const behind = others(await cluster.awaitLeader())[0]!
  cluster.crash(behind)
  flipOnDisk(diskOf(behind), PGNO)
  await writeBeyondLog('update t set v = 3 where id = 1')
  await cluster.launchNode(behind)
  await cluster.until(() => eventsOf(behind, 'snapshotInstalled').length > 0, 'a snapshot')
  await cluster.until(() => cluster.running().includes(behind), 'its start')
  expect(cluster.events.filter(({ event }) => /damaged|Failed/.test(event.kind))).toEqual([])
  expect(await query(behind)).toEqual([{ sum: 2 * ROWS + 1 }])
  await untilRepaired(behind)
})
