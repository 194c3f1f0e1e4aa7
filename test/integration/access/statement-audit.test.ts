import type { Client } from '@quorumlite/client'
import { forwarding } from '@quorumlite/client/internal'
import { clusterOf } from '@quorumlite/cluster'
import type { AuditEvent } from '@quorumlite/node'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { ObservedPageCache } from '../../support/observed-page-cache.ts'

let cluster: InlineCluster
let root: Client
let support: Client

const INSERT = 'insert into t (v) values (?)'
const pause = (ms: number) => new Promise<void>((resolve) => cluster.clock.setTimer(ms, resolve))
const ignore = () => undefined

async function connectAs(name: string, role: 'read' | 'write' | 'admin', audit = true, more = {}) {
  const { access } = clusterOf(root)
  await access.grant(name, role, 'main')
  await access.setAudit(name, audit)
  const { token } = await access.createToken(name)
  return cluster.connecting({ secret: undefined, token, ...more })
}

async function eventsOf(work: () => Promise<unknown>): Promise<AuditEvent[]> {
  await cluster.run(root.execute('delete from t'))
  const start = cluster.events.length
  await cluster.run(work().then(() => pause(50)))
  const events = cluster.events.slice(start).map(({ event }) => event)
  expect(JSON.stringify(events)).not.toMatch(/private/i)
  return events.filter((event) => event.kind === 'audit' && event.action === 'statement')
}

const brief = (events: AuditEvent[]) =>
  events.map(({ details, outcome, code }) =>
    [details['sql'], details['rows'], code ?? outcome, 'position' in details ? '#' : []]
      .flat()
      .join(' | '),
  )

beforeAll(async () => {
  cluster = await InlineCluster.start({ seed: 1 })
  root = await cluster.connect()
  await cluster.run(
    root.execute(`create table t (id integer primary key, v unique);
      create table big as with n(i) as (select 1 union all select i + 1 from n limit 20000)
        select i, zeroblob(200) as filler from n`),
  )
  support = await cluster.run(connectAs('support', 'write'))
})

afterAll(async () => {
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

test('a write names its principal, token, address, rows and position, and no value', async () => {
  let position
  const events = await eventsOf(async () => {
    ;({ position } = await support.execute("insert into t (v) values ('private'), (?)", [
      'Private',
    ]))
    await root.query('select 1')
  })
  expect(events).toEqual([
    {
      kind: 'audit',
      message: expect.stringMatching(/^statement sql="insert .* by support: succeeded, from /),
      principal: 'support',
      tokenId: expect.stringMatching(/^[0-9a-f]{16}$/),
      peer: expect.any(String),
      address: expect.stringMatching(/./),
      action: 'statement',
      details: {
        sql: 'insert into t (v) values (?), …',
        database: 'main',
        rows: 2,
        position: position.index,
        timeline: Buffer.from(position.timelineId).toString('hex'),
      },
      outcome: 'succeeded',
    },
  ])
})

test('queries, streams, batches, scripts and large requests are logged', async () => {
  const large = 'private'.repeat(2_000_000)
  const events = await eventsOf(async () => {
    for (const readFrom of [1, 1, 1, 2]) await support.query('select 1', [], { readFrom })
    for await (const _ of support.stream('select * from big'));
    await support.batch([{ sql: INSERT, params: [1] }, 'select * from big'])
    await support.executeMany(INSERT, [[2], [3]])
    await support.execute('delete from t where v = 2; delete from t where v = 3')
    await support.execute(`/*${' '.repeat(50_000)}*/ update t set v = length(?)`, [large])
    await support.transaction((tx) => tx.query('select length(?), * from big', [large]))
  })
  expect(brief(events)).toEqual([
    ...Array(4).fill('select ? | 1 | succeeded'),
    'select * from big | 20000 | succeeded',
    `${INSERT} | 1 | succeeded | #`,
    'select * from big | 20000 | succeeded | #',
    `${INSERT} | 2 | succeeded | #`,
    'delete from t where v = ?; delete from t where v = ? | 2 | succeeded | #',
    'update t set v = length(?) | 1 | succeeded | #',
    'BEGIN | 0 | succeeded',
    'select length(?), * from big | 20000 | succeeded',
    'COMMIT | 0 | succeeded | #',
  ])
})

test('a stream that is abandoned is logged with the rows that were sent', async () => {
  const [event] = await eventsOf(async () => {
    for await (const _ of support.stream('select * from big a, big b')) break
  })
  expect(event).toMatchObject({ outcome: 'failed', code: 'ABORTED' })
  expect(event!.details['rows']).toBeGreaterThan(0)
})

test('each coalesced write has its own outcome and the address of its HTTP client', async () => {
  const events = await eventsOf(() =>
    Promise.all(
      Array.from({ length: 12 }, (_, i) =>
        forwarding(support, `203.0.113.${i >> 2}`)
          .execute(`insert into t (v) select ? as c${i}`, [i === 6 ? 5 : i])
          .catch(ignore),
      ),
    ),
  )
  const seen = events.map(
    (it) => `${it.details['sql']} ${it.address.split(' via')[0]} ${it.outcome}`,
  )
  const expected = (i: number) =>
    `insert into t (v) select ? as ${i === 6 ? '?' : `c${i}`} 203.0.113.${i >> 2} ${i === 6 ? 'failed' : 'succeeded'}`
  expect(seen.sort()).toEqual(Array.from({ length: 12 }, (_, i) => expected(i)).sort())
})

test.each([{}, { concurrent: true }, { long: true }])('transactions with %o', async (options) => {
  const events = await eventsOf(async () => {
    const db = forwarding(support, '203.0.113.9')
    await db.transaction((tx) => tx.execute(INSERT, ['private']), options)
    await db.transaction((tx) => tx.execute(INSERT, ['private']), options).catch(ignore)
  })
  expect(brief(events)).toEqual([
    'BEGIN | 0 | succeeded',
    `${INSERT} | 1 | succeeded`,
    'COMMIT | 0 | succeeded | #',
    'BEGIN | 0 | succeeded',
    `${INSERT} | 0 | CONSTRAINT_UNIQUE`,
    'ROLLBACK | 0 | succeeded',
  ])
  const ids = events.map(({ details }) => details['transaction'])
  expect(ids).toEqual([...Array(3).fill(ids[0]), ...Array(3).fill(ids[3])])
  expect(new Set(ids).size).toBe(2)
  for (const event of events)
    expect(event).toMatchObject({
      address: expect.stringMatching(/^203/),
      details: { database: 'main' },
    })
})

test('failed statements are logged, and denied ones without a rate limit', async () => {
  const reader = await cluster.run(connectAs('reader', 'read'))
  const events = await eventsOf(async () => {
    await support.query("select 'O'Private', 'O'Private'").catch(ignore)
    await support.execute('delete from t where v = "private"').catch(ignore)
    await support.batch([{ sql: INSERT, params: [1] }, 'delete from missing']).catch(ignore)
    await reader.execute('delete from big').catch(ignore)
    for (let i = 0; i < 15; i++)
      await reader.database('bank').query('select * from t').catch(ignore)
  })
  expect(brief(events)).toEqual([
    'select ?… | 0 | SQL_ERROR',
    'delete from t where v = ? | 0 | SQL_ERROR',
    `${INSERT} | 0 | SQL_ERROR`,
    'delete from ? | 0 | SQL_ERROR',
    'delete from big | 0 | PERMISSION_DENIED',
    ...Array(15).fill('select * from ? | 0 | PERMISSION_DENIED'),
  ])
})

test('a principal with table grants is audited and counted like any other', async () => {
  const { access } = clusterOf(root)
  await cluster.run(access.grant('bi', 'read', 'main', { table: 't', columns: ['id'] }))
  await cluster.run(access.setAudit('bi', true))
  const { token } = await cluster.run(access.createToken('bi'))
  const bi = await cluster.connect({ secret: undefined, token })
  const events = await eventsOf(async () => {
    await clusterOf(root).resetStatements()
    await bi.query('select id from t')
    await bi.query('select v from t').catch(ignore)
    await expect(clusterOf(bi).statements()).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
  })
  expect(brief(events)).toEqual([
    'select id from t | 0 | succeeded',
    'select v from t | 0 | PERMISSION_DENIED',
  ])
  const { statements } = await cluster.run(clusterOf(root).statements({ sort: 'errors' }))
  expect(statements).toMatchObject([
    { sql: 'select v from t', calls: 1, errors: 1 },
    { sql: 'select id from t', calls: 1, errors: 0 },
  ])
})

test('a page cache stops working when auditing is enabled, also within a transaction', async () => {
  const cache = new ObservedPageCache(64)
  const admin = await cluster.run(connectAs('admin', 'admin', false, cache.options))
  while (!cache.paths.includes('local'))
    await cluster.run(admin.transaction((tx) => tx.execute(INSERT, [null])))
  const events = await eventsOf(async () => {
    await admin.transaction(async (tx) => {
      await tx.execute(INSERT, [1])
      await clusterOf(root).access.setAudit('admin', true)
    })
    cache.reset()
    await admin.transaction((tx) => tx.query('select v from t'))
  })
  expect(brief(events)).toEqual(
    expect.arrayContaining([`${INSERT} | 1 | succeeded`, 'select v from t | 1 | succeeded']),
  )
  expect([cache.updates, cache.fetchedPages]).toEqual([[], 0])
  await cluster.run(clusterOf(root).access.setAudit('admin', false))
  expect(await eventsOf(() => admin.query('select 1'))).toEqual([])
})

test('long statements are logged in full and in order, over several turns', async () => {
  const padded = `select ${'(1),'.repeat(900)} ${'case '.concat('when 1 then 1 '.repeat(20_000))} end from big limit 1`
  const events = await eventsOf(async () => {
    await support.query(padded)
    await support.query('select 2 as last')
  })
  expect(events.map(({ details }) => String(details['sql']).slice(-16))).toEqual([
    'from big limit ?',
    'select ? as last',
  ])
})
