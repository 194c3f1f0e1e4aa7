// Statement statistics on a node with real threads, through the API, the gateway and the command.

import { open, type Quorumlite } from 'quorumlite'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { quorumlite } from '../../support/command-line.ts'

const dataDir = makeDirectory('statements')
const events: object[] = []
let ql: Quorumlite

const COUNT = (rows: number) =>
  `with n(i) as (select 1 union all select i + 1 from n limit ${rows})`

async function counts() {
  const { statements } = await ql.cluster.statements()
  return Object.fromEntries(statements.map((it) => [it.sql, [it.calls, it.rows, it.errors]]))
}

beforeAll(async () => {
  const http = { listen: '127.0.0.1:0' }
  const limits = { slowStatementMs: 30 }
  ql = await open({ dataDir, bootstrap: true, http, limits, onEvent: (it) => events.push(it) })
  await ql.db.execute(`create table orders (id integer primary key, customer);
    ${COUNT(100_000)} insert into orders select i, i from n`)
})
beforeEach(() => ql.cluster.resetStatements())

afterAll(async () => {
  await ql.close({ drainMs: 0 })
  removeDirectory(dataDir)
})

test('a missing index behind a frequent query comes first, with its plan', async () => {
  for (let i = 0; i < 40; i++) {
    await ql.db.query(`select id from orders where customer = ${i + 1}`)
    for (let j = 1; j <= 10; j++) await ql.db.query('select * from orders where id = ?', [j])
  }
  await ql.db.query('select count(distinct customer % 100) from orders')
  const { out } = await quorumlite('statements', '-d', dataDir)
  expect(out.split('\n').slice(2, 5)).toEqual([
    expect.stringMatching(/^main +40 /),
    '    select id from orders where customer = ?',
    '      SCAN orders',
  ])
  const byCalls = await quorumlite('statements', '-d', dataDir, '--sort', 'calls', '-n1', '--json')
  expect(JSON.parse(byCalls.out).statements).toMatchObject([{ calls: 400, rows: 400 }])
  await quorumlite('statements', '-d', dataDir, '--reset')
  expect((await quorumlite('statements', '-d', dataDir)).out).toMatch(/^no statements since/)
})

test('every method of db.local counts', async () => {
  const { local } = ql.db
  const sql = 'select id from orders where id <= ?'
  local.query(sql, [3])
  local.get(sql, [3])
  local.snapshot(() => local.prepare(sql).all([5]))
  expect([...local.prepare(sql).iterate([1_000])]).toHaveLength(1_000)
  expect(() => local.query(sql)).toThrow('parameters')
  expect(() => local.query('select json(?)', ['{'])).toThrow('malformed')
  expect(() => local.query('select * from missing')).toThrow('no such table')
  expect(await counts()).toEqual({
    [sql]: [5, 1_009, 1],
    'select json(?)': [1, 0, 1],
    'select * from ?': [1, 0, 1],
  })
})

test('writes that run in a write thread count once', async () => {
  await ql.db.execute('create index by_customer on orders (customer)')
  await ql.db.transaction((tx) => tx.execute('delete from orders where id > 99990'), { long: true })
  await ql.db.execute(
    `${COUNT(2_000_000)} delete from orders where id = (select count(*) / 100 from n)`,
  )
  await ql.db.execute('drop index by_customer')
  const { statements } = await ql.cluster.statements({ sort: 'rows' })
  expect(statements.map(({ calls, rows, errors }) => [calls, rows, errors])).toEqual([
    [1, 10, 0],
    [1, 1, 0],
    [1, 0, 0],
    [1, 0, 0],
  ])
  for (const { totalMs, writeLockMs } of statements)
    expect(writeLockMs / totalMs).toBeGreaterThan(0.999)
})

test('the gateway lists and resets statistics, and a slow statement names its principal', async () => {
  await ql.cluster.access.grant('analyst', 'admin', 'main')
  const { token } = await ql.cluster.access.createToken('analyst')
  const call = async (method: string, path: string, body?: unknown) => {
    const headers = { authorization: `Bearer ${token}` }
    const init = { method, headers, ...(body ? { body: JSON.stringify(body) } : {}) }
    const response = await fetch(new URL(path, ql.http!.url), init)
    return { status: response.status, ...((await response.json()) as object) }
  }
  await call('POST', '/db/query', [`${COUNT(1_000_000)} select max(i), 'secret' from n`])
  const slow = { kind: 'slowStatement', principal: 'analyst' }
  await expect.poll(() => events).toContainEqual(expect.objectContaining(slow))
  const listed = await call('GET', '/api/statements?database=main&sort=max&limit=5')
  expect(listed).toMatchObject({ statements: [{ calls: 1, rows: 1 }], unanswered: [] })
  expect(JSON.stringify([listed, events])).not.toContain("secret'")
  expect(await call('GET', '/api/statements?limit=0')).toMatchObject({ status: 400 })
  expect(await call('DELETE', '/api/statements')).toMatchObject({ status: 403 })
  expect(await call('DELETE', '/api/statements?database=main')).toMatchObject({ status: 200 })
  expect(await counts()).toEqual({})
  expect((await ql.metrics()).slowStatements).toEqual([])
})

test('top shows a statement that is not slow', async () => {
  let top: { out: string } | undefined
  void quorumlite('top', '-d', dataDir, '-i', '100ms').then((outcome) => (top = outcome))
  for (;;) {
    await ql.db.query('select id from orders where customer = ?', [1])
    if (top) break
  }
  expect(top.out).toMatch(/busiest statements\n\d+x, .* in total, main: select id from orders/)
})
