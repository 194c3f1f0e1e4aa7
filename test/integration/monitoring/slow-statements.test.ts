import type { Client } from '@quorumlite/client'
import type { SlowStatement } from '@quorumlite/wire'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

let cluster: InlineCluster
let client: Client

beforeAll(async () => {
  // Each poll of SQLite takes a millisecond, so the duration of a statement depends on its steps.
  let nowMs = 0
  cluster = await InlineCluster.start({
    seed: 1,
    nodes: 1,
    engineNowMs: () => nowMs++,
    node: { limits: { slowStatementMs: 20 } },
  })
  client = await cluster.connect()
  await cluster.run(
    client.execute(`create table t (id integer primary key, a);
    with n(i) as (select 1 union all select i + 1 from n limit 10000) insert into t select i, i from n`),
  )
})

afterAll(async () => {
  await cluster.run(client.close())
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

async function slowAfter(call: Promise<unknown>): Promise<readonly SlowStatement[]> {
  await cluster.run(call)
  await cluster.clock.advance(10)
  return (await cluster.run(client.metrics(1))).slowStatements
}

test('runs that differ in their values are one entry, with its plan and without the values', async () => {
  const find = (literal: string): Promise<unknown> =>
    client.query(`select id from t where a in (:a, '${literal}')`, { a: 'secret' })
  const [slow] = await slowAfter(
    Promise.all([find('secret 1'), find('secret 2'), client.query('select a from t where id = 1')]),
  )
  expect(slow).toMatchObject({
    database: 'main',
    sql: 'select id from t where a in (:a, ?)',
    plan: ['SCAN t'],
    count: 2,
  })
  expect(cluster.events.at(-1)?.event).toMatchObject({ kind: 'slowStatement', plan: ['SCAN t'] })
  expect(JSON.stringify(cluster.events)).not.toContain('secret')
})

test('the time slices of a query add up', async () => {
  const [slow] = await slowAfter(client.query('select a from t'))
  expect(slow).toMatchObject({ sql: 'select a from t', count: 1 })
})

test('a write in a transaction is explained, and runs once', async () => {
  const sql = 'update t set a = -a where a = ?'
  const [slow] = await slowAfter(client.transaction((tx) => tx.execute(sql, [5])))
  expect(slow).toMatchObject({ sql, plan: ['SCAN t'], count: 1 })
  expect(await cluster.run(client.query('select id from t where a < 0'))).toEqual([{ id: 5 }])
})

test('a statement that is interrupted is listed', async () => {
  const sql = 'select sum(x.a * y.a) from t x, t y'
  const [slow] = await slowAfter(expect(client.query(sql)).rejects.toThrow('interrupted'))
  expect(slow).toMatchObject({ sql, plan: ['SCAN x', 'SCAN y'] })
  expect(slow!.maxMs).toBeGreaterThanOrEqual(1_000)
})

test('a statement that does not compile any more is listed without a plan', async () => {
  const sql = 'insert into gone select a from t'
  const slow = await slowAfter(client.batch(['create table gone (a)', sql, 'drop table gone']))
  expect(slow.find((each) => each.sql === sql)).toMatchObject({ plan: [] })
})

test('the list is limited', async () => {
  const calls = Array.from({ length: 40 }, (_, i) => client.query(`select sum(a) as c${i} from t`))
  expect(await slowAfter(Promise.all(calls))).toHaveLength(32)
})
