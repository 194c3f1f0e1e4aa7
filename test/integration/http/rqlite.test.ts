// What the clients of test/http-clients do not reach. The texts are those that rqlite sends.

import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { SEED } from '../../support/seed.ts'
import { type GatewayFixture, send, startGateway } from './gateway-fixture.ts'

let fixture: GatewayFixture
let token: string
const text = async (path: string, body?: unknown): Promise<string> =>
  (await send(fixture.url + path, token, body)).text()
const json = async (path: string, body?: unknown): Promise<unknown> =>
  JSON.parse(await text(path, body))
const count = async (table: string): Promise<unknown> =>
  (await fixture.ql.db.query(`select count(*) as n from ${table}`))[0]!['n']

beforeAll(async () => {
  fixture = await startGateway()
  token = await fixture.tokenFor('admin', 'main')
})
afterAll(() => fixture.close())
beforeEach(async () => {
  await fixture.ql.db.execute(`
    drop table if exists child; drop table if exists parent;
    create table parent (id integer primary key, done boolean, at datetime);
    create table child (parent references parent on delete cascade deferrable initially deferred);
    insert into parent values (1, 1, '2026-01-02 03:04:05'); insert into child values (1)`)
})

test('numbers keep their type and all digits', async () => {
  const body = String.raw`[["select ? a, 7 / ? b, 7 / ? c, ? d, ? e, ? f", 9223372036854775807, 2.0, 2, "\"1.5\\", "x'00ff'", 1e19]]`
  expect(await text('/db/query?blob_array&hex_strings=blob', body)).toBe(
    String.raw`{"results":[{"columns":["a","b","c","d","e","f"],"types":["integer","real","integer","text","blob","real"],"values":[[9223372036854775807,3.5,3,"\"1.5\\",[0,255],10000000000000000000]]}]}`,
  )
})

test('a transaction ignores foreign_keys = ON also among several statements', async () => {
  const script = 'pragma foreign_keys = on; delete from parent'
  await text('/db/execute', ['pragma foreign_keys = off', 'begin', script, 'commit'])
  expect([await count('parent'), await count('child')]).toEqual([0, 1])
})

test('a dump without BEGIN shares commits, and keeps the rows before its first error', async () => {
  const rows = Array.from({ length: 5000 }, (_, i) => `insert into parent (id) values (${i + 2});`)
  rows[4500] = rows[0]!
  const indexOf = async (): Promise<number> =>
    (await fixture.ql.db.execute('update parent set done = not done where id = 1')).position.index
  const before = await indexOf()
  expect(await text('/db/load', rows.join('\n'))).toContain('UNIQUE constraint failed')
  expect(await count('parent')).toBe(4501)
  expect((await indexOf()) - before).toBeLessThan(300)
})

test('a later write of a long list does not repair a deferred violation', async () => {
  await fixture.ql.db.execute(`create table late (id integer primary key);
    create table early (id references late deferrable initially deferred)`)
  const inserts = Array.from({ length: 20 }, (_, i) => `insert into late values (${i + 2})`)
  const list = [...inserts, 'insert into early values (1)', 'insert into late values (1)']
  expect(await text('/db/execute', list)).toContain('FOREIGN KEY constraint failed')
  await fixture.ql.db.execute('drop table early; drop table late')
})

test(`a long list has the results of its statements sent one by one (seed ${SEED})`, async () => {
  const random = createSeededRandom(SEED)
  const pick = (max: number): number => randomInteger(random, 0, max)
  const statements = Array.from({ length: 120 }, (_, i) => {
    if (i === 60 || pick(60) === 0) return 'insert or fail into t values (null, 0), (1, 1)'
    return [
      ['insert into t (n) values (?)', i],
      ['insert or ignore into t values (?, ?)', pick(30), i],
      ['update t set n = n + 1 where id > ?', pick(30)],
      ['delete from t where id = ? returning n', 2 + pick(30)],
    ][pick(3)]
  })
  const run = async (lists: unknown[][]): Promise<unknown[]> => {
    await fixture.ql.db.execute(`drop table if exists t;
      create table t (id integer primary key, n); insert into t values (1, 1)`)
    const results: unknown[] = []
    for (const list of [...lists, ['select * from t']])
      results.push(...((await json('/db/request', list)) as { results: unknown[] }).results)
    return results
  }
  expect(await run([statements])).toEqual(await run(statements.map((each) => [each])))
})

test('a query attaches databases, and a write does not', async () => {
  const query = 'q=select+count(*)+from+a.parent,b.child&attach=a:main&attach=b:main'
  for (const flag of ['', '&transaction'])
    expect(await json(`/db/query?${query}${flag}`)).toMatchObject({ results: [{ values: [[1]] }] })
  for (const [path, status] of [
    ['query?attach=a:secret', 403],
    ['query?attach=main', 400],
    ['query?attach=temp:main', 400],
    ['request?attach=a:main', 400],
  ] as const)
    expect((await send(`${fixture.url}/db/${path}`, token, ['select 1'])).status, path).toBe(status)
})

test('a request has writes and queries, also with rows as objects', async () => {
  const body = [
    'insert into child values (1)',
    'select * from parent',
    'select id from parent where 0',
    '',
  ]
  const types = { id: 'integer', done: 'boolean', at: 'datetime' }
  const results = [
    { last_insert_id: 2, rows_affected: 1, rows: null },
    { types, rows: [{ id: 1, done: true, at: '2026-01-02T03:04:05Z' }] },
    { types: { id: 'integer' }, rows: [] },
  ]
  expect(await text('/db/request?associative&pretty', body)).toBe(
    `${JSON.stringify({ results }, null, 4)}\n`,
  )
  expect(
    await json('/db/query?q=select+id+from+parent+where+0&level=none&freshness=1m30s&timings'),
  ).toEqual({
    results: [{ columns: ['id'], types: ['integer'] }],
    time: expect.any(Number),
  })
})

test.each([
  'delete from child',
  'select 1; delete from child',
  'with a as (select 1) delete from child',
  'pragma user_version = 1',
])('a query cannot write: %s', async (sql) => {
  expect(await json(`/db/query?q=${encodeURIComponent(sql)}`)).toEqual({
    results: [{ error: expect.any(String), error_v2: expect.any(Object) }],
  })
  expect(await count('child')).toBe(1)
})

test.each([
  ['a deferred constraint', '?transaction', ['delete from child', 'insert into child values (7)']],
  ['a COMMIT of its own', '?transaction', ['delete from child', 'commit', 'delete from parent']],
  ['BEGIN without COMMIT', '', ['begin', 'wrong', 'delete from child']],
])(
  'a request that is rolled back for %s has an error in its last result',
  async (_, flags, body) => {
    const { results } = (await json(`/db/execute${flags}`, body)) as { results: object[] }
    expect(results.at(-1)).toEqual({ error: expect.any(String), error_v2: expect.any(Object) })
    expect(await count('child')).toBe(1)
  },
)

test('settings last for their request only', async () => {
  for (const off of [
    'pragma foreign_keys = off',
    'select 1; pragma foreign_keys = off; pragma recursive_triggers = on',
  ]) {
    await text('/db/execute', ['pragma foreign_keys = on'])
    expect(await text('/db/execute', [off])).not.toContain('error')
    expect(await text('/db/execute', ['delete from parent'])).toContain('only for itself')
  }
  await text('/db/execute', ['pragma foreign_keys = off; select 1', 'delete from parent'])
  expect([await count('parent'), await count('child')]).toEqual([0, 1])
  expect(await text('/db/execute', ['insert into child values (7)'])).toContain('FOREIGN KEY')
})

test('a backup is loaded, also in WAL mode, and overwrites tables only with ?replace', async () => {
  const file = Buffer.from(await (await send(`${fixture.url}/db/backup`, token)).arrayBuffer())
  await text('/db/execute', ['delete from child'])
  expect(await (await send(`${fixture.url}/db/load`, token, file)).text()).toContain(
    'already has tables',
  )
  expect(await count('child')).toBe(0)
  const cut = file.subarray(0, 5000)
  expect((await send(`${fixture.url}/db/load?replace`, token, cut)).status).toBe(400)
  expect(await json('/db/load?replace=true', file.fill(2, 18, 20))).toEqual({ results: [] })
  expect(await count('child')).toBe(1)
})

test('errors of the database and the token have their status', async () => {
  const root = await fixture.tokenFor('read', '*')
  expect((await send(`${fixture.url}/d/missing/db/query?q=select+1`, root)).status).toBe(404)
  expect(
    (await send(`${fixture.url}/db/execute?transaction`, root, ['delete from child'])).status,
  ).toBe(403)
})

test('the nodes name this gateway as the leader', async () => {
  expect(await json('/nodes?ver=2')).toMatchObject({
    nodes: [{ api_addr: fixture.url, leader: true, reachable: true }],
  })
  expect(await text('/readyz')).toContain('[+]leader ok')
  expect(await (await fetch(`${fixture.url}/readyz`)).text()).toBe('[+]node ok\n')
})
