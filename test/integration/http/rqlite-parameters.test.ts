import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { type GatewayFixture, send, startGateway } from './gateway-fixture.ts'

let fixture: GatewayFixture
let token: string
const request = (path: string, body?: unknown) => send(fixture.url + path, token, body)
const stored = async () =>
  (await fixture.ql.db.query('select v from t order by rowid', [], { values: true })).flat()

beforeAll(async () => {
  // In this thread, an endless statement would keep the timer of its timeout from firing.
  fixture = await startGateway({}, { threads: 'workers' })
  token = await fixture.tokenFor('admin', 'main')
})
afterAll(() => fixture.close())
beforeEach(async () => {
  await fixture.ql.db.execute('drop table if exists t; create table t (v unique)')
})

test.each([
  ['insert into t values (?)', "x'61646d696e'"],
  ['insert into t values (:v)', { v: "X''" }],
])('a string that could be a blob fails the whole request: %s', async (...statement) => {
  const response = await request('/db/execute', ['insert into t values (1)', statement])
  expect([response.status, await response.text()]).toEqual([
    400,
    expect.stringContaining('ambiguous'),
  ])
  expect(await stored()).toEqual([])
})

test('hex_strings says what such a string means, and other values need nothing', async () => {
  const insert = (flags: string, value: unknown) =>
    request(`/db/execute${flags}`, [['insert into t values (?)', value]])
  await insert('?hex_strings=text', "x'61'")
  await insert('?hex_strings=blob', "x'61'")
  await insert('', "x'6'")
  await insert('', [98])
  expect(await stored()).toEqual(["x'61'", Uint8Array.of(97), "x'6'", Uint8Array.of(98)])
})

test.each([
  'transactoin',
  'qualify_columns',
  'q=select+1',
  'pretty=maybe',
  'db_timeout=5',
  'freshness=soon',
  'hex_strings=bytes',
  'level=none&level=strong',
])('?%s is rejected before anything is written', async (query) => {
  const response = await request(`/db/request?${query}`, ['insert into t values (1)'])
  expect(response.status).toBe(400)
  expect(await response.text()).toContain(query.split('=')[0])
  expect(await stored()).toEqual([])
})

test.each([
  '/db/backup?vacuum',
  '/readyz?sync',
  '/dump?preserve_row_ids=yes',
  '/dump?tables=t',
  '/api/me?cluster=c2',
  '/api/databases/main/changes?folow=false',
])('%s is rejected', async (path) => {
  expect((await request(path)).status).toBe(400)
})

test.each([
  ['atomic=true', []],
  ['transaction=true&redirect&retries=3&queue&wait', []],
  ['transaction=false', [1]],
])('?%s decides whether a request is a transaction', async (query, rows) => {
  const insert = 'insert into t values (1)'
  expect((await request(`/db/execute?${query}`, [insert, insert])).status).toBe(200)
  expect(await stored()).toEqual(rows)
})

test.each([
  ['query?timeout=50ms', ''],
  ['query?db_timeout=50ms&transaction', ''],
  ['execute?db_timeout=50ms', 'insert into t'],
  ['execute?db_timeout=50ms&transaction', 'insert into t'],
])('/db/%s ends an endless statement', async (path, insert) => {
  const endless =
    'with recursive n (i) as (select 1 union all select i from n) select max(i) from n'
  const response = await request(`/db/${path}`, [`${insert} ${endless}`])
  expect(await response.text()).toMatch(/timed out|TIMEOUT/)
})

test('a backup accepts a timeout', async () => {
  const response = await request('/db/backup?timeout=30s')
  expect(await response.text()).toMatch(/^SQLite format 3/)
})

test('raft_index reports a position that includes the write', async () => {
  const { position } = await fixture.ql.db.execute('insert into t values (1)')
  const response = await request('/db/execute?raft_index', ['insert into t values (2)'])
  const body = (await response.json()) as { raft_index: number }
  expect(body.raft_index).toBeGreaterThan(position.index)
})

test('/status accepts the options that rqlite-js sends', async () => {
  expect((await request('/status?q%5BuseLeader%5D=true')).status).toBe(200)
})

const UNIQUE = 'UNIQUE constraint failed: t.v'
const V1 = { error: UNIQUE }
const V2 = { error_v2: { message: UNIQUE, sqlite: { code: 19, extended_code: 2067 } } }

test.each([
  ['', { ...V1, ...V2 }],
  ['errors=v1', V1],
  ['errors=V2', V2],
  ['errors=v2&associative&transaction', V2],
  ['errors=other', { ...V1, ...V2 }],
])('errors chooses the fields of a failed statement: %s', async (query, expected) => {
  for (const endpoint of ['execute', 'request']) {
    const response = await request(`/db/${endpoint}?${query}`, ['insert into t values (1), (1)'])
    expect(await response.json()).toEqual({ results: [expected] })
  }
})

test('error_v2 has result codes only for an error of SQLite', async () => {
  const missing = await request('/db/query?errors=v2&q=select+*+from+missing')
  const sqlite = { code: 1, extended_code: 1 }
  expect(await missing.json()).toEqual({
    results: [{ error_v2: { message: 'no such table: missing', sqlite } }],
  })
  const refused = await request('/db/execute?errors=v2', ["attach 'other.db' as other"])
  expect(await refused.json()).toEqual({
    results: [{ error_v2: { message: expect.stringContaining('STATEMENT_REFUSED') } }],
  })
})
