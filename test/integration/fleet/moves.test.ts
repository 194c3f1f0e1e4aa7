import { changes, enableChanges, liveQuery } from '@quorumlite/feed'
import { expect, test, vi } from 'vitest'
import { Copier } from '../../../packages/extensions/fleet/src/agent/copier.ts'
import { startFleet } from './start-fleet.ts'

test('moves under writes, transactions and reads fail no call and double nothing', async () => {
  const { world, fleet, run, create, copiesOf } = await startFleet({ nodes: 3 })
  await create('a', 'c1')
  const db = (await world.connect()).database('a')
  await run(db.execute('insert into t values (randomblob(1000000))'))
  world.network.setDelay({ minMs: 2, maxMs: 6 })
  let [written, isRunning] = [0, true]
  const repeat = async (work: () => Promise<unknown>): Promise<void> => {
    while (isRunning) await work()
  }
  const count = async (consistency: 'linearizable' | 'session'): Promise<void> => {
    const before = written
    const [row] = await db.query<{ n: number }>('select count(*) - 1 n from t', [], { consistency })
    expect(row!.n).toBeGreaterThanOrEqual(before)
  }
  const load = Promise.all([
    repeat(() => db.execute('insert into t values (1)').then(() => written++)),
    repeat(() =>
      db.transaction((tx) => tx.execute('insert into t values (2)')).then(() => written++),
    ),
    repeat(() => count('linearizable')),
    repeat(() => count('session')),
  ])
  for (const cluster of ['c2', 'c1', 'c2', 'c1']) {
    await run(Promise.race([load, fleet.move('a', cluster)]))
    expect((await run(fleet.locate('a'))).cluster).toBe(cluster)
  }
  isRunning = false
  await run(load)
  expect(await run(db.query('select count(*) - 1 n from t'))).toEqual([{ n: written }])
  await world.until(() => copiesOf('a').length === 1, 'drop of the released copies')
  expect(copiesOf('a')).toEqual(['c1:active'])
  expect(world.problems).toEqual([])
})

test('a change feed and a live query follow a database through its moves', async () => {
  const { world, fleet, run, create } = await startFleet()
  await create('a', 'c1')
  const db = (await world.connect()).database('a')
  await run(enableChanges(db))
  const [feed, live] = [changes(db, { after: 'snapshot' }), liveQuery(db, 'select max(v) v from t')]
  const seen: unknown[] = []
  let latest: unknown
  const following = Promise.all([
    (async () => {
      for await (const batch of feed)
        for (const change of batch.changes) if (change.op === 'insert') seen.push(change.after['v'])
    })(),
    (async () => {
      for await (const rows of live) latest = rows[0]!['v']
    })(),
  ])
  for (let v = 1; v <= 6; v++) {
    await run(fleet.move('a', v % 2 ? 'c2' : 'c1'))
    await run(fleet.database('a').execute('insert into t values (?)', [v]))
    await world.until(() => latest === v && seen.length >= v, 'the change', 2_000)
  }
  expect(seen).toEqual([1, 2, 3, 4, 5, 6])
  await run(Promise.all([feed.close(), live.close(), following]))
})

test('a move waits for a transaction, and only `force` ends it', async () => {
  const { world, fleet, run, codeOf, create, copiesOf } = await startFleet()
  await create('a', 'c1')
  const tx = await run(fleet.database('a').begin({ timeoutMs: 600_000 }))
  await run(tx.execute('insert into t values (1)'))
  expect(await codeOf(fleet.move('a', 'c2'))).toBe('MOVE_FAILED')
  expect(copiesOf('a')).toEqual(['c1:active', 'c2:failed'])
  await run(fleet.move('a', 'c2', { force: true }))
  expect(await codeOf(tx.commit())).not.toBe('ok')
  expect(await run(fleet.database('a').query('select * from t'))).toEqual([])
  await world.until(() => copiesOf('a').length === 1, 'drop of the hidden copies')
})

test('a read-only transaction outlasts a move, until the former copy is dropped', async () => {
  const { world, fleet, run, codeOf, create, copiesOf } = await startFleet()
  await create('a', 'c1')
  const tx = await run(fleet.database('a').begin({ readOnly: true, timeoutMs: 600_000 }))
  await run(fleet.move('a', 'c2'))
  await run(fleet.database('a').execute('insert into t values (1)'))
  expect(await run(tx.query('select * from t'))).toEqual([])
  await world.clock.advance(2_000)
  world.skipAgentTime(60_000)
  await world.until(() => copiesOf('a').length === 1, 'drop of the released copy')
  await world.clock.advance(10)
  expect(await codeOf(tx.query('select * from t'))).toBe('SNAPSHOT_TOO_OLD')
})

test('a copy succeeds although its template moves meanwhile', async () => {
  const { world, fleet, run, create } = await startFleet({ clusters: 3 })
  await create('template', 'c1')
  await run(fleet.database('template').execute('insert into t values (randomblob(1000000))'))
  world.network.setDelay({ minMs: 5, maxMs: 10 })
  // With each delay, the template leaves at another step of the copy.
  for (let round = 0; round < 8; round++) {
    const moving = fleet.move('template', round % 2 ? 'c1' : 'c2')
    await world.clock.advance(round * 40)
    const name = `copy-${round}`
    await run(Promise.all([moving, fleet.copyDatabase('template', name, { cluster: 'c3' })]))
    const rows = await run(fleet.database(name).query('select length(v) n from t'))
    expect(rows).toEqual([{ n: 1_000_000 }])
  }
})

test('a copy looks for its template again if that has left before its pages are read', async () => {
  const { fleet, run, create } = await startFleet({ clusters: 3 })
  await create('template', 'c1')
  await run(fleet.database('template').execute('insert into t values (1)'))
  // Delays rarely meet this moment, so the first round of pages makes the moves itself. The
  // template returns with another id, and replaces the hidden copy that it has left in c1.
  using copyPages = vi.spyOn(Copier.prototype, 'copyPages')
  copyPages.mockImplementationOnce(async function (this: Copier, isFresh) {
    await fleet.move('template', 'c2')
    await fleet.move('template', 'c1')
    await this.copyPages(isFresh)
  })
  await run(fleet.copyDatabase('template', 'copy', { cluster: 'c3' }))
  expect(await run(fleet.database('copy').query('select v from t'))).toEqual([{ v: 1 }])
})

test('a target without room refuses a move before it copies anything', async () => {
  const { world, fleet, run, codeOf, create, copiesOf } = await startFleet({
    node: { limits: { diskReserveBytes: 1_000_000 } },
  })
  await create('a', 'c1')
  await run(fleet.database('a').execute('insert into t values (randomblob(3000000))'))
  world.cluster('c2').machines[0]!.disk.freeBytes = 2_500_000
  await world.clock.advance(30_000)
  expect(await codeOf(fleet.move('a', 'c2'))).toBe('DISK_LOW')
  expect(copiesOf('a')).toEqual(['c1:active'])
})

test('a drain moves all databases away, and the cluster may then stop', async () => {
  const { world, fleet, run, codeOf, create } = await startFleet({ clusters: 3 })
  const names = Array.from({ length: 20 }, (_, i) => `tenant-${i}`)
  for (const name of names) await create(name, 'c2')
  await run(fleet.move('tenant-0', 'c2', { pin: true }))
  expect(await codeOf(fleet.drain('c2'))).toBe('INVALID_ARGUMENT')
  await run(fleet.move('tenant-0', 'c2', { pin: false }))
  const idle = await world.connect()
  for (const name of names) await run(idle.database(name).execute('insert into t values (1)'))
  await run(fleet.drain('c2'), 300_000)
  world.cluster('c2').crash(0)
  for (const name of names)
    expect(await run(idle.database(name).query('select v from t'))).toEqual([{ v: 1 }])
  const { clusters, problems } = await run(fleet.overview())
  expect(clusters.map(({ state }) => state)).toEqual(['serving', 'drained', 'serving'])
  expect([...problems, ...world.problems]).toEqual([])
})
