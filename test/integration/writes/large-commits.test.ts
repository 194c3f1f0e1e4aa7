// Commits that are many times `transactionBytesMax`, which the leader replicates as drafts.

import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { loadRecoverySteps, type InlineNode } from '@quorumlite/node'
import { createEngine } from '@quorumlite/sqlite'
import { openStorage } from '@quorumlite/storage'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { flipInMemory, storeOf } from '../../support/page-damage.ts'
import { SEED } from '../../support/seed.ts'

const LIMITS = {
  transactionPagesMax: 8,
  fragmentBytesMax: 16 << 10,
  trailingEntries: 4,
  checkpointPagesPerBatch: 2,
  scrubBytesPerSecond: 0,
}
/** Each takes a page. */
const ROWS = 100
const rows = (table: string): string =>
  `insert into ${table} select null, 0, randomblob(3000) from (with recursive n (i) as
     (select 1 union all select i + 1 from n where i < ${ROWS}) select i from n)`
const INCREMENT = 'update t set n = n + 1'

let cluster: InlineCluster
let client: Client
let leader: number
let follower: number

beforeEach(async () => {
  cluster = await InlineCluster.start({ seed: SEED, fanOut: 4, node: { limits: LIMITS } })
  client = await cluster.connect({ timeoutMs: 60_000 })
  leader = await cluster.awaitLeader()
  follower = (leader + 1) % 3
  for (const table of ['t', 'unchanged']) {
    await cluster.run(client.execute(`create table ${table} (id integer primary key, n, filler)`))
    await cluster.run(client.execute(rows(table)))
  }
  await cluster.run(client.createDatabase('other'))
  await cluster.run(client.database('other').execute('create table log (x)'))
  await expectSum(0)
  await checkpointAll()
})

afterEach(async () => {
  expect(cluster.failures).toEqual([])
  await cluster.run(client.close())
  await cluster.close()
})

const replica = (i: number): InlineNode['server']['replica'] => cluster.node(i).server.replica
const draftsOf = (i: number): { sequence: number }[] =>
  replica(i).state.databases.encodeDrafts().drafts
const pagesWritten = (i: number): number => replica(i).status().storage.checkpointPages

async function checkpointAll(): Promise<void> {
  for (const i of cluster.running()) await cluster.run(replica(i).checkpoint())
}

function untilParts(i: number, parts: number): Promise<void> {
  return cluster.until(() => (draftsOf(i)[0]?.sequence ?? 0) >= parts, `${parts} parts`)
}

/** On each node that runs. None has a draft left. */
async function expectSum(increments: number): Promise<void> {
  for (const i of cluster.running()) {
    const options = { readFrom: replica(i).nodeId, values: true } as const
    const sql = 'select sum(n), (select * from pragma_integrity_check) from t'
    expect(await cluster.run(client.query(sql, [], options))).toEqual([[increments * ROWS, 'ok']])
    await cluster.until(() => draftsOf(i).length === 0, 'end of all drafts')
  }
}

async function restartAll(): Promise<void> {
  for (const i of cluster.running()) cluster.crash(i, 'suffix')
  for (const i of [0, 1, 2]) await cluster.launchNode(i)
  await cluster.until(() => cluster.running().length === 3, 'start of all nodes')
}

test('a statement, an index, a table rebuild and VACUUM are one commit each', async () => {
  const reader = await cluster.run(
    client.begin({ readOnly: true, readFrom: replica(follower).nodeId }),
  )
  await cluster.run(reader.query('select 1 from unchanged limit 1'))
  const main = replica(leader).state.databases.find('main')!
  const { sequence } = main
  expect(await cluster.run(client.execute(INCREMENT))).toMatchObject({ changes: ROWS })
  await cluster.run(client.execute('create index fillers on t (filler)'))
  await cluster.run(
    client.batch([
      'create table new (id integer primary key, n not null, filler)',
      'insert into new select * from t',
      'drop table t',
      'alter table new rename to t',
    ]),
  )
  const { pageCount } = main
  await cluster.run(client.execute('vacuum'))
  expect(main.pageCount).toBeLessThan(pageCount - ROWS)
  expect(main.sequence).toBe(sequence + 4)
  const sum = 'select sum(n) as sum from t'
  expect(await cluster.run(reader.query(sum))).toEqual([{ sum: 0 }])
  await cluster.run(reader.rollback())
  await expectSum(1)
  await restartAll()
  await expectSum(1)
  await checkpointAll()
  await restartAll()
  await expectSum(1)
})

test('reads and other databases continue, long writes to the target wait, and nothing shows the draft', async () => {
  const writing = client.execute(INCREMENT)
  await untilParts(leader, 1)
  const behind = client.execute(INCREMENT)
  const [, sum, databases, status, { activities }] = await cluster.run(
    Promise.all([
      client.database('other').execute('insert into log values (1)'),
      client.query('select sum(n) as sum from t'),
      client.databases(),
      client.status(replica(leader).nodeId),
      clusterOf(client).activity(),
    ]),
  )
  expect(draftsOf(leader)).toHaveLength(1)
  expect(sum).toEqual([{ sum: 0 }])
  for (const list of [databases, status.databases])
    expect(list.map(({ name }) => name)).toEqual(['main', 'other'])
  const { id, progress, phase } = activities.find((each) => each.progress)!
  expect(phase).toBe('replicating')
  expect(progress!.pagesDone).toBeGreaterThan(0)
  expect(progress!.pagesDone).toBeLessThan(progress!.pagesTotal)
  expect(activities).toContainEqual(expect.objectContaining({ waitsFor: 'writer', blockedBy: id }))
  await cluster.run(Promise.all([writing, behind]))
  await expectSum(2)
})

test('parts go one at a time while another database is written', async () => {
  const other = client.database('other')
  const writing = client.execute(INCREMENT)
  await untilParts(leader, 1)
  let writes = 0
  for (; draftsOf(leader)[0]!.sequence < 21; writes++)
    await cluster.run(other.execute('insert into log values (1)'))
  // Otherwise each of them waits for four parts or more.
  expect(writes).toBeGreaterThan(8)
  await cluster.run(writing)
  await expectSum(1)
})

test('near its size limit, a database can be updated, emptied and vacuumed', async () => {
  const { pageCount } = replica(leader).state.databases.find('main')!
  await cluster.run(client.setSizeLimit((pageCount + 2) * 4096, { database: 'main' }))
  await cluster.run(client.execute(INCREMENT))
  await expect(cluster.run(client.execute(rows('t')))).rejects.toMatchObject({
    code: 'DATABASE_FULL',
  })
  await cluster.run(client.execute('delete from unchanged where id > 0'))
  await cluster.run(client.execute('vacuum'))
  await expectSum(1)
})

test('it runs once if the leader is killed during the draft, or when it has applied the adoption', async () => {
  const first = client.execute(INCREMENT)
  await untilParts(follower, 5)
  await cluster.run(replica(follower).checkpoint())
  cluster.crash(leader, 'any')
  await cluster.run(first)
  await cluster.startNode(leader)
  await expectSum(1)

  leader = await cluster.awaitLeader()
  const second = client.execute(INCREMENT)
  await untilParts(leader, 1)
  await cluster.until(() => draftsOf(leader).length === 0, 'adoption')
  cluster.crash(leader, 'any')
  expect(await cluster.run(second)).toMatchObject({ changes: ROWS })
  await cluster.startNode(leader)
  await expectSum(2)
})

test('checkpoints during the draft and after its adoption lose no page, and write each once', async () => {
  const before = [0, 1, 2].map(pagesWritten)
  const writing = client.execute(INCREMENT)
  // The checkpoint of the first node ends before the adoption, that of the second one after it.
  await untilParts(leader, 8)
  await cluster.run(replica(leader).checkpoint())
  await untilParts(follower, 32)
  let onAdopted!: () => void
  const adopted = new Promise<void>((resolve) => (onAdopted = resolve))
  cluster.machines[follower]!.disk.onStep = ({ part }) => (part === 'blocks' ? adopted : undefined)
  const checkpoint = replica(follower).checkpoint()
  await cluster.until(() => draftsOf(follower).length === 0, 'adoption')
  expect(replica(follower).status().storage.checkpointRunning).toBe(true)
  onAdopted()
  await cluster.run(writing)
  await cluster.run(checkpoint)
  await expectSum(1)
  await checkpointAll()
  // The pages of a checkpoint that the adoption overtakes are written again.
  for (const i of [leader, (leader + 2) % 3])
    expect(pagesWritten(i) - before[i]!).toBeLessThan(ROWS + 5)
  await restartAll()
  await expectSum(1)
})

test.each([
  ['replays the log over its checkpoint of the draft', false],
  ['gets only the adopted pages in a snapshot', true],
])('a follower that crashes during the draft %s', async (_, isTrimmed) => {
  const writing = client.execute(INCREMENT)
  await untilParts(leader, 3)
  await cluster.run(replica(leader).checkpoint())
  await cluster.run(replica(follower).checkpoint())
  expect(draftsOf(follower)).toHaveLength(1)
  cluster.crash(follower, 'suffix')
  await cluster.run(writing)
  if (isTrimmed) await checkpointAll()
  await cluster.startNode(follower)
  await expectSum(1)
  const sent = cluster.routineEvents.filter(({ event }) => event.kind === 'snapshotSent')
  const bytes = Number(/of (\d+) bytes/.exec(sent.at(-1)!.event.message)![1])
  if (isTrimmed) expect(bytes).toSatisfy((n: number) => n > 2500 * ROWS && n < 4000 * ROWS)
  expect(cluster.events.map(({ event }) => event.kind)).not.toContain('snapshotFailed')
  await checkpointAll()
  await restartAll()
  await expectSum(1)
})

test('a node that gets a snapshot with an open draft adopts it from the log', async () => {
  const third = (follower + 1) % 3
  await cluster.stopNode(follower)
  const writing = client.execute(INCREMENT)
  await untilParts(leader, 12)
  cluster.crash(third)
  await cluster.run(replica(leader).checkpoint())
  const { term, firstIndex } = replica(leader).raft.status()
  await cluster.startNode(follower)
  await cluster.run(writing)
  expect(replica(leader).raft.term).toBe(term)
  expect(replica(follower).status().firstIndex).toBeGreaterThan(firstIndex)
  await expectSum(1)
  await cluster.startNode(third)
  await expectSum(1)
})

test('a repair replays a draft from the log', async () => {
  await cluster.run(client.execute(INCREMENT))
  await expectSum(1)
  flipInMemory(storeOf(cluster.machines[follower]!.stores), 1)
  void replica(follower).checkpoint()
  await cluster.until(() => cluster.events.some(({ event }) => event.kind === 'repaired'), 'repair')
  await expectSum(1)
})

test('a recovery keeps an adopted draft of the log, and drops an open one', async () => {
  const first = client.execute(INCREMENT)
  await untilParts(follower, 5)
  await cluster.run(replica(follower).checkpoint())
  await cluster.run(first)
  // In the log, small commits precede and follow the next adoption.
  await cluster.run(client.execute('update t set n = n + 1 where id = 1'))
  await cluster.run(client.execute('update t set n = n + 1 where id > 1'))
  await cluster.run(client.execute('update t set n = n + 100 where id = 1'))
  await cluster.until(
    () => replica(follower).state.appliedIndex === replica(leader).raft.lastIndex,
    'apply',
  )
  const controller = new AbortController()
  const second = client.execute(INCREMENT, [], { signal: controller.signal }).catch(() => undefined)
  await untilParts(follower, 5)
  for (const i of [0, 1, 2]) cluster.crash(i)
  controller.abort()
  await cluster.run(Promise.all([second, client.close()]))
  const { disk, random } = cluster.machines[follower]!
  const { beginTimeline } = await loadRecoverySteps()
  using engine = await createEngine()
  const storage = await cluster.run(openStorage({ ...disk.open(), random }))
  const state = await cluster.run(beginTimeline(storage, engine, random, { keepTokens: false }))
  expect(state.databases.stored().map(({ name }) => name)).toEqual(['main', 'other'])
  await cluster.run(storage.close())
  await cluster.startNode(follower)
  client = await cluster.connect()
  await expectSum(3)
})

test('a cancelled one, and one for which a follower lacks the disk, change nothing', async () => {
  const writing = client.execute(INCREMENT).catch((error: unknown) => error)
  const hasProgress = (each: { progress?: unknown }): boolean => each.progress !== undefined
  await untilParts(leader, 1)
  const { activities } = await cluster.run(clusterOf(client).activity())
  const outcome = clusterOf(client).cancel(activities.find(hasProgress)!.id)
  expect(await cluster.run(outcome)).toBe('cancelled')
  expect(await cluster.run(writing)).toMatchObject({ code: 'CANCELLED' })
  await expectSum(0)

  const { diskReserveBytes, diskCheckMs } = replica(follower).limits
  // Enough for the pages, but not for their log.
  cluster.machines[follower]!.disk.freeBytes = diskReserveBytes + 1.5 * ROWS * 4096
  await cluster.clock.advance(2 * diskCheckMs)
  await expect(cluster.run(client.execute(INCREMENT))).rejects.toMatchObject({
    code: 'DISK_LOW',
    retryable: false,
    message: expect.stringContaining(
      `node ${replica(follower).nodeId} has only 0.6 MiB`,
    ) as unknown,
  })
  await cluster.run(client.execute('update t set n = 0 where id = 1'))
  await expectSum(0)
})
