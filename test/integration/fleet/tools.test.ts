// What is built on the driver works with a fleet, also across a move.

import { setImmediate } from 'node:timers/promises'
import { DuckDBInstance } from '@duckdb/node-api'
import { syncToDuckDB } from '@quorumlite/duckdb'
import { migrateAll, openReadReplica, sql } from 'quorumlite'
import { deliverMessages, enableChanges, message, OUTBOX_SCHEMA } from 'quorumlite/changes'
import { expect, onTestFinished, test } from 'vitest'
import { startFleet } from './start-fleet.ts'

const COUNT = 'select count(*) n from t'
const withCode = (code: string): unknown => expect.objectContaining({ code })

test('a read replica follows its database through moves, a drop and a new creation', async () => {
  const { world, fleet, run, create } = await startFleet()
  // The ids of the copies are equal in both clusters.
  await create('a', 'c1')
  for (const name of ['b', 'c']) await create(name, 'c2')
  const replica = await run(openReadReplica(await world.connect(), 'a'))
  const insert = () => run(fleet.database('a').execute('insert into t values (randomblob(9000))'))
  let n = 0
  for (const cluster of ['c2', 'c1', 'c2']) {
    const before = await insert()
    await run(fleet.move('a', cluster))
    const after = await insert()
    await run(replica.waitFor(before.position))
    expect(replica.get<{ n: number }>(COUNT)!.n).toBeGreaterThan(n++)
    await run(replica.waitFor(after.position))
    expect(replica.get(COUNT)).toEqual({ n: ++n })
    await insert()
    await run(replica.sync())
    expect(replica.get(COUNT)).toEqual({ n: ++n })
  }
  await run(fleet.dropDatabase('a'))
  await run(replica.sync())
  await world.clock.advance(30_000)
  expect(() => replica.get(COUNT)).toThrow(withCode('DATABASE_NOT_FOUND'))
  await create('a', 'c1')
  await run(replica.sync())
  expect(replica.get(COUNT)).toEqual({ n: 0 })
  await run(replica.close())
})

test('a read replica that cannot reach the new cluster becomes stale', async () => {
  const { world, fleet, run, create } = await startFleet()
  await create('a', 'c1')
  const replica = await run(openReadReplica(await run(world.connecting({}, 'reader')), 'a'))
  world.network.partition('reader', 'c2-peer-0')
  await run(fleet.move('a', 'c2'))
  await run(fleet.database('a').execute('insert into t values (1)'))
  await world.clock.advance(11_000)
  expect(() => replica.get(COUNT)).toThrow(withCode('STALE'))
  world.network.heal()
  await run(replica.sync({ timeoutMs: 100_000 }))
  expect(replica.get(COUNT)).toEqual({ n: 1 })
  await run(replica.close())
})

test('migrateAll migrates each database once, although ids recur and databases move', async () => {
  const { fleet, run, create } = await startFleet()
  const names = Array.from({ length: 10 }, (_, i) => `tenant-${i}`)
  for (const [i, name] of names.entries()) await create(name, i % 2 ? 'c1' : 'c2')
  const migrations = Array.from({ length: 30 }, (_, i) => ({
    name: `${100 + i}`,
    sql: 'insert into t values (1)',
  }))
  const databases = (name: string): boolean => name !== 'main'
  const [{ migrated, failed }] = await run(
    Promise.all([
      migrateAll(fleet, migrations, { databases, concurrency: 1, baseline: 'none' }),
      fleet.move('tenant-0', 'c1'),
      fleet.move('tenant-9', 'c2'),
    ]),
  )
  expect(failed).toEqual([])
  expect(migrated.map((it) => [it.database, it.applied.length])).toEqual(
    names.map((it) => [it, 30]),
  )
  for (const name of names)
    expect(await run(fleet.database(name).query(COUNT))).toEqual([{ n: 30 }])
})

test('the outbox delivers each message once and in order, while both databases move', async () => {
  const { world, fleet, run, create } = await startFleet()
  await create('from', 'c1')
  await create('to', 'c2')
  const [from, to] = [fleet.database('from'), fleet.database('to')]
  for (const db of [from, to]) await run(db.execute(OUTBOX_SCHEMA))
  const errors: unknown[] = []
  const handlers = {
    add: (v: number) => ({ database: 'to', statements: [sql`insert into t values (${v})`] }),
  }
  const start = async () =>
    run(deliverMessages(await world.connect(), handlers, { onError: (it) => errors.push(it) }))
  const deliveries = [await start(), await start()]
  const sent: number[] = []
  for (const [source, target] of ['c2 c1', 'c1 c2', 'c2 c2'].map((it) => it.split(' '))) {
    const send = async (): Promise<void> => {
      for (let i = 0; i < 60; i++)
        await from.batch([message(from, 'add', sent.push(sent.length) - 1)])
    }
    await run(Promise.all([send(), fleet.move('from', source!), fleet.move('to', target!)]))
  }
  await world.clock.advance(10_000)
  expect((await run(to.query('select v from t order by rowid'))).map(({ v }) => v)).toEqual(sent)
  expect(errors).toEqual([])
  await run(Promise.all(deliveries.map((it) => it.close())))
})

test('DuckDB keeps a tenant that moves, and gets only its new rows', async () => {
  const { world, fleet, run, create } = await startFleet()
  const duckdb = await DuckDBInstance.create()
  const reader = await duckdb.connect()
  onTestFinished(() => [reader, duckdb].forEach((it) => it.closeSync()))
  for (const [name, cluster] of Object.entries({ a: 'c1', b: 'c2' })) {
    await create(name, cluster)
    await run(fleet.database(name).execute('create table u (id integer primary key)'))
    await run(enableChanges(fleet.database(name), { tables: ['u'] }))
  }
  // DuckDB works in real time, so the virtual clock must not run far ahead of it.
  const inStep = async <T>(promise: Promise<T>): Promise<T> => {
    const isSettled = (): Promise<boolean> => Promise.race([settled, setImmediate(false)])
    const settled = Promise.allSettled([promise]).then(() => true)
    while (!(await isSettled())) await world.clock.advance(1)
    return promise
  }
  const warnings: unknown[] = []
  const options = {
    follow: true as const,
    timeoutMs: 1e9,
    onWarning: (it: unknown) => warnings.push(it),
  }
  const databases = (name: string): boolean => name !== 'main'
  const sync = await inStep(syncToDuckDB(await world.connect(), duckdb, { ...options, databases }))
  let n = 0
  for (const [first, second] of ['c2 c1', 'c1 c2'].map((it) => it.split(' '))) {
    await inStep(Promise.all([fleet.move('a', first!), fleet.move('b', second!)]))
    for (const name of ['a', 'b'])
      await inStep(fleet.database(name).execute('insert into u values (null)'))
    await inStep(sync.waitFor(undefined, { timeoutMs: 1e9 }))
    n += 2
    expect((await reader.runAndReadAll('select count(*)::int from u')).getRows()).toEqual([[n]])
    expect(sync.status.rows).toBe(n)
  }
  expect(warnings).toEqual([])
  await inStep(sync.close())
})

test('a job for all databases refuses the client of one cluster', async () => {
  const { world, run, codeOf } = await startFleet()
  const client = await world.home.connect()
  const migrations = [{ name: '001', sql: 'create table added (v)' }]
  expect(await codeOf(migrateAll(client, migrations, { databases: () => true }))).toBe(
    'FLEET_REQUIRED',
  )
  expect(
    await codeOf(deliverMessages(client, { noted: () => ({ database: 'main', statements: [] }) })),
  ).toBe('FLEET_REQUIRED')
  await run(client.close())
})
