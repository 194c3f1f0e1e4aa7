// Hrana 1, the other endpoints of libSQL's server, and rqlite's API behind a proxy.

import { get } from 'node:http'
import { json } from 'node:stream/consumers'
import { createGateway } from 'quorumlite/http'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { terminated } from '../../../packages/extensions/http/src/libsql/dump.ts'
import { scriptToFile } from '../../../packages/cli/src/load/script-to-file.ts'
import { type GatewayFixture, send, startGateway, transactionOf } from './gateway-fixture.ts'

let fixture: GatewayFixture
let token: string
beforeAll(async () => {
  fixture = await startGateway()
  token = await fixture.tokenFor('admin', '*')
})
afterAll(() => fixture.close())

async function call(path: string, body?: unknown): Promise<[number, unknown]> {
  const response = await send(fixture.url + path, token, body)
  return [response.status, await response.json()]
}

test('Hrana 1 runs each request on a stream of its own', async () => {
  const execute = (sql: string) => call('/v1/execute', { stmt: { sql } })
  const [, batch] = await call(
    '/v1/batch',
    transactionOf('create table t (n unique)', 'insert into t values (1)'),
  )
  expect(batch).toHaveProperty('result.step_results.2.last_insert_rowid', '1')
  await call('/v1/batch', {
    batch: { steps: ['begin', 'insert into t values (2)'].map((sql) => ({ stmt: { sql } })) },
  })
  expect(await execute('insert into t values (1)')).toMatchObject([
    400,
    { code: 'SQLITE_CONSTRAINT', message: 'UNIQUE constraint failed: t.n' },
  ])
  expect(await execute('select n from t')).toMatchObject([
    200,
    { result: { rows: [[{ type: 'integer', value: '1' }]] } },
  ])
})

test('/health and /version need no token', async () => {
  expect((await fetch(`${fixture.url}/health`)).status).toBe(200)
  expect(await (await fetch(`${fixture.url}/version`)).text()).toMatch(/^quorumlite \d+\.\d+\.\d+/)
})

test('an embedded replica is told that there is no sync', async () => {
  for (const path of ['/info', '/d/main/sync/1/1/129', '/export/1', '/pull-updates'])
    expect(await call(path)).toMatchObject([400, { code: 'SYNC_NOT_SUPPORTED' }])
  const { headers } = await fetch(`${fixture.url}/wal_log.ReplicationLog/Hello`, {
    method: 'POST',
    headers: { 'content-type': 'application/grpc-web' },
  })
  expect(headers.get('grpc-message')).toContain('does not support embedded replica sync')
})

describe('/dump', () => {
  const dumpOf = async (name: string, query = ''): Promise<string> => {
    const response = await send(`${fixture.url}/d/${name}/dump${query}`, token)
    return response.ok ? response.text() : Promise.reject(new Error(await response.text()))
  }

  async function create(name: string, ...statements: string[]) {
    await fixture.ql.client.createDatabase(name)
    const db = fixture.ql.client.database(name)
    for (const sql of statements) await db.execute(sql)
    return db
  }

  test('loads into an equal database', async () => {
    const wide = Array.from({ length: 1200 }, (_, i) => `c${i} default ${i}`).join()
    const source = await create(
      'source',
      `create table "v ""1" (id integer primary key autoincrement, value, twice as (id * 2) stored);
       insert into "v ""1" (value) values (null), (-9223372036854775808), (0.1 + 0.2), (2.0), (9e999),
         (1e-310), ('it''s\n;ü'), ('a' || char(0) || 'b'), (x''), (x'00ff'), ('deleted');
       delete from "v ""1" where value = 'deleted';
       create table log (n); create table keyed (k primary key) without rowid;
       insert into keyed values ('k'); insert into log (rowid, n) values (77, 1);
       create trigger logs after insert on keyed begin insert into log values (2); end;
       create index by_value on "v ""1" (value); create view seen as select * from log;
       create virtual table words using fts5 (body); insert into words values ('brown fox');
       create table wide (${wide}); insert into wide default values;
       create table many as with recursive n(i) as (values (1) union all select i + 1 from n limit 3000)
         select i, randomblob(200) b from n;
       ${Array.from({ length: 510 }, (_, i) => `create table t${i} as select ${i} n`).join(';')}`,
      'create index commented on log (n) -- open',
      'create index unclosed on log (n) /* open',
    )
    const dump = await dumpOf('source', '?preserve_row_ids=true')
    await fixture.ql.client.importDatabase('copy', await scriptToFile(dump))
    const copy = fixture.ql.client.database('copy')
    const tables = [
      '"v ""1"',
      'keyed',
      'seen',
      'wide',
      'many',
      't509',
      'sqlite_sequence',
      "words('fox')",
    ]
    for (const sql of [
      ...tables.map((table) => `select * from ${table}`),
      'select typeof(value), hex(value) from "v ""1"',
      'select rowid from log',
      'select type, name from sqlite_schema order by name',
    ]) {
      const [copied, original] = await Promise.all(
        [copy, source].map((db) => db.query(sql, [], { integers: 'bigint' })),
      )
      expect([...copied!], sql).toEqual([...original!])
    }
  })

  test('has no carriage return in a value, because the sqlite3 shell would remove it', async () => {
    await create('lines', `create table t as select 'a' || char(13, 10) || 'b' as text`)
    expect(await dumpOf('lines')).toContain(`VALUES(CAST(X'610D0A62' AS TEXT));`)
  })

  test('has one snapshot, and /db/load takes it', async () => {
    const db = await create('bank', 'create table a as select 0 n; create table b as select 0 n')
    const writes = Promise.all(
      Array.from({ length: 5 }, async () => {
        for (let i = 0; i < 20; i++)
          await db.execute('update a set n = n + 1; update b set n = n + 1')
      }),
    )
    for (let i = 0; i < 5; i++)
      expect(await dumpOf('bank')).toMatch(
        /"a" VALUES\((\d+)\);\nINSERT INTO "b" VALUES\(\1\);\nCOMMIT;\n$/,
      )
    await writes
    const loaded = await create(
      'loaded',
      'create table s (id integer primary key autoincrement); drop table s',
    )
    expect(await dumpOf('loaded')).toBe('PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCOMMIT;\n')
    await call('/d/loaded/db/load', await dumpOf('bank'))
    expect([...(await loaded.query('select n from b'))]).toEqual([{ n: 100 }])
  })

  // The nodes no longer store such a text, but a database of release 0.3.0 can have one.
  test('leaves out a second statement that a definition hides', () => {
    const sql = `CREATE TABLE t (a, b /* x, check (a <> '*/); attach "evil.db" as x; --'))`
    expect(terminated('t', sql)).toBe(`CREATE TABLE t (a, b /* x, check (a <> '*/);\n`)
    expect(() => terminated('t', 'CREATE TABLE t (a --')).toThrow('is not exactly one statement')
  })

  test('has no line at which the sqlite3 shell would end a statement', async () => {
    const views = ['go', ' /'].map(
      (line, i) =>
        `create view v${i} as select ${i ? '1' : ''}\n${line}\n.${i ? 5 : 'shell'} from t as go`,
    )
    await create('shell', `create table t (shell); ${views.join(';')}`)
    expect(await dumpOf('shell')).not.toMatch(/^\s*(go|\/)$/m)
  })
})

describe('a client of rqlite', () => {
  test('can send a long query in the URL', async () => {
    const query = encodeURIComponent(`select length('${'ü '.repeat(20_000)}')`)
    expect(await call(`/db/query?q=${query}`)).toMatchObject([
      200,
      { results: [{ values: [[40_000]] }] },
    ])
  })

  test('learns the address of the proxy from its headers, or from the option url', async () => {
    const authorization = `Bearer ${token}`
    const headers = {
      authorization,
      host: 'upstream',
      'x-forwarded-host': 'db.example.com',
      'x-forwarded-proto': 'https',
    }
    const nodes = await json(
      await new Promise((resolve) =>
        get(`${fixture.url}/nodes?ver=2`, { headers, agent: false }, resolve),
      ),
    )
    expect(nodes).toMatchObject({ nodes: [{ api_addr: 'https://db.example.com' }] })
    await using gateway = createGateway({
      addresses: fixture.ql.node.addresses,
      url: 'https://db.example.com:8443/',
    })
    for (const path of ['/nodes', '/status']) {
      const response = await gateway.fetch(
        new Request(`http://upstream${path}`, { headers: { authorization } }),
      )
      expect(await response.text()).toMatch(/"api_addr":"(https:\/\/)?db.example.com:8443"/)
    }
  })
})

test('a writer uploads a CSV file, with its options in the query', async () => {
  const writer = await fixture.tokenFor('write', 'main')
  const upload = async (query: string) => {
    const url = `${fixture.url}/api/databases/main/csv?table=uploaded${query}`
    const response = await send(url, writer, 'day;n;note\n05/01/2027;1;a\nTotal;1;\n')
    return [response.status, await response.json()]
  }
  expect(JSON.stringify(await upload('&skipLines=3'))).toMatch(/^\[400.*line 2 .*--date-order/)
  expect(await upload('&skipLines=3&dateOrder=mdy&skipColumns=note')).toMatchObject([
    200,
    { created: true, rows: 1 },
  ])
  expect(await fixture.ql.db.query('select * from uploaded')).toEqual([{ day: '2027-05-01', n: 1 }])
  const preview = await upload('&dryRun=true&skipColumns=["note"]&types={"n":"real"}')
  expect(preview).toMatchObject([200, { created: false, questions: [{ line: 3 }, { line: 2 }] }])
  expect(JSON.stringify(await upload('&mustCreate=true'))).toMatch(/^\[400.*already exists/)
})

test('rqlite accepts double-quoted strings only as the values of an INSERT', async () => {
  const [, body] = await call('/db/execute', [
    'create table quoted (v unique)',
    'insert into "quoted" ("v") values ("Oslo"), (lower("BERN")) on conflict do nothing',
    'insert into quoted values ((select "w" from quoted))',
    'insert into quoted values ("Oslo") on conflict do update set v = "w"',
    'update quoted set v = "w"',
  ])
  const refused = { error: expect.stringContaining('single-quotes') }
  expect(body).toMatchObject({ results: [{}, { rows_affected: 2 }, refused, refused, refused] })
})

test('the error of a script names its line, and points to load for a D1 export', async () => {
  const sql = `PRAGMA defer_foreign_keys=TRUE;
    CREATE TABLE IF NOT EXISTS berth (port_id references port (id));\n
    INSERT INTO berth VALUES (1);`
  const requests = [{ type: 'sequence', sql }, { type: 'close' }]
  for (const answer of [await call('/db/load', sql), await call('/v2/pipeline', { requests })])
    expect(JSON.stringify(answer)).toMatch(/\(line 4\).*quorumlite load/)
})
