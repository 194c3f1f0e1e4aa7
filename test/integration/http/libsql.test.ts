// What the clients of test/http-clients do not reach.

import type { Database } from 'quorumlite'
import { createGateway } from 'quorumlite/http'
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest'
import {
  CLOSE,
  type GatewayFixture,
  HranaStream,
  send,
  startGateway,
  transactionOf,
} from './gateway-fixture.ts'

let fixture: GatewayFixture
let token: string
const stream = (): HranaStream => new HranaStream(fixture.url, token)
const count = async (table: string): Promise<unknown> =>
  (await fixture.ql.db.query(`select count(*) as n from ${table}`))[0]!['n']
const sequence = (sql: string): object => ({ type: 'sequence', sql })

beforeAll(async () => {
  fixture = await startGateway({ url: 'https://gateway-1.example.com' })
  token = await fixture.tokenFor('write', 'main')
})
afterAll(() => fixture.close())
beforeEach(async () => {
  await fixture.ql.db.execute(`
    drop table if exists child; drop table if exists parent;
    create table parent (id integer primary key, name text default ',(');
    create table child (parent references parent on delete cascade deferrable initially deferred);
    insert into parent values (1, null); insert into child values (1)`)
})

describe('settings', () => {
  test('belong to their stream, and its baton takes them to any gateway', async () => {
    const [own, other] = [stream(), stream()]
    await own.run('pragma foreign_keys = off')
    expect(await other.run('pragma foreign_keys', 'insert into child values (7)')).toEqual([
      '1',
      'SQLITE_CONSTRAINT',
    ])
    await using second = createGateway({ addresses: fixture.ql.node.addresses })
    const requests = [{ type: 'execute', stmt: { sql: 'drop table parent' } }]
    const body = JSON.stringify({ baton: own.baton, requests })
    const headers = { authorization: `Bearer ${token}` }
    const response = await second.fetch(
      new Request('http://any/v2/pipeline', { method: 'POST', headers, body }),
    )
    expect(await response.json()).toMatchObject({ results: [{ type: 'ok' }] })
    expect(await count('child')).toBe(1)
  })

  const DROP = 'drop table parent'

  test.each([
    ['alone', [DROP]],
    ['before a comment without an end', [`${DROP} /* old`]],
    ['in a transaction', ['begin', DROP, 'commit']],
    ['in a batch', [transactionOf('select 1', DROP)]],
    ['in a script', [sequence(`select 1; ${DROP}`)]],
    [
      'after an OFF that the transaction ignores',
      ['begin', 'pragma foreign_keys = off', DROP, 'commit'],
    ],
  ])('DROP TABLE leaves no orphans %s', async (_, requests) => {
    expect(JSON.stringify(await stream().send(...requests, CLOSE))).toContain('still reference it')
    expect([await count('parent'), await count('child')]).toEqual([1, 1])
  })

  test('a batch with DROP TABLE reports an error at its step', async () => {
    const [batch] = await stream().send(transactionOf('select 7', DROP, 'nonsense'))
    const { step_results: results, step_errors: errors } = batch!.response!.result!
    expect([results[1]!.rows[0]![0]!.value, errors.findIndex(Boolean)]).toEqual(['7', 3])
  })

  test('after an unused foreign_keys = OFF, only what would cascade is refused', async () => {
    await stream().run('pragma foreign_keys = off', CLOSE)
    for (const sql of ['delete from parent', 'replace into parent values (1, 1)']) {
      for (const requests of [[sql], [transactionOf(sql)], ['begin', sql, 'commit']])
        expect(JSON.stringify(await stream().send(...requests))).toContain('only for itself')
    }
    const harmless = [
      'insert into parent values (2, 2)',
      'update parent set name = 1',
      'delete from parent where id = 2',
    ]
    expect(await stream().run(...harmless)).toEqual(['ok', 'ok', 'ok'])
    expect([await count('parent'), await count('child')]).toEqual([1, 1])
    await stream().run('pragma foreign_keys = on', 'delete from parent')
    expect(await count('child')).toBe(0)
  })

  test.each([
    ['"Ärzte"', 'cascade', ['delete from "Ärzte"']],
    ['"a""b"', 'cascade', ['delete from "a""b"']],
    ['p', 'set default', ['replace into p values (1)']],
    ['p', 'cascade', ['insert into p values (3)', 'delete from p where id < last_insert_rowid()']],
  ])('after an unused OFF, %s is protected from %s by %j', async (parent, action, statements) => {
    await fixture.ql.db.execute(`drop table if exists c; drop table if exists ${parent};
      create table ${parent} (id integer primary key); insert into ${parent} values (1), (2);
      create table c (id default 2 references ${parent} on delete ${action}); insert into c values (1)`)
    await stream().run('pragma foreign_keys = off', CLOSE)
    expect((await stream().run(...statements)).at(-1)).toBe('STATEMENT_REFUSED')
    await stream().run('pragma foreign_keys = on', 'drop table c')
  })

  test('an unused OFF protects child rows in all gateways, for its token only', async () => {
    await using second = createGateway({ addresses: fixture.ql.node.addresses })
    const post = async (requests: (string | object)[], as = token): Promise<string> => {
      const body = JSON.stringify({
        requests: [...requests, CLOSE].map((sql) =>
          typeof sql === 'string' ? { type: 'execute', stmt: { sql } } : sql,
        ),
      })
      const headers = { authorization: `Bearer ${as}` }
      const request = new Request('http://any/v2/pipeline', { method: 'POST', headers, body })
      return (await second.fetch(request)).text()
    }
    const DELETE = 'delete from parent'
    await stream().run('pragma foreign_keys = off', CLOSE)
    const ways = [
      [DELETE],
      [`${DELETE} /* ${'x'.repeat(600_000)} */`],
      [transactionOf('select 1', DELETE)],
      [sequence(`select 1; ${DELETE}`)],
      ['begin', DELETE, 'commit'],
      ['begin concurrent', DELETE, 'commit'],
      [
        'begin',
        'insert into parent (id) values (9)',
        'replace into parent (id) values (last_insert_rowid() - 8)',
      ],
    ]
    for (const requests of ways) expect(await post(requests)).toContain('only for itself')
    const together = await Promise.all(Array.from({ length: 20 }, () => post([DELETE])))
    for (const text of together) expect(text).toContain('only for itself')
    expect(await count('child')).toBe(1)

    await post([DELETE], await fixture.tokenFor('write', 'main'))
    expect(await count('child')).toBe(0)
    await fixture.ql.db.execute('insert into parent (id) values (1); insert into child values (1)')
    await post(['pragma foreign_keys = on'])
    await stream().run(DELETE, 'pragma foreign_keys = on')
    expect(await count('child')).toBe(0)
  })

  test('an OFF that is alone in its transaction, as gorqlite sends it, is unused too', async () => {
    await stream().run(transactionOf('pragma foreign_keys = off'), CLOSE)
    expect(await stream().run('delete from parent', 'pragma foreign_keys = on')).toEqual([
      'STATEMENT_REFUSED',
      'ok',
    ])
  })

  test('the check after an unused OFF does not change last_insert_rowid()', async () => {
    await stream().run('pragma foreign_keys = off', CLOSE)
    const outcomes = await stream().run(
      'begin',
      'insert into parent (id) values (70)',
      'insert into child (parent) values (last_insert_rowid())',
      'select max(parent) from child',
      'rollback',
      'pragma foreign_keys = on',
    )
    expect(outcomes[3]).toBe('70')
  })

  test('foreign_keys is ignored within a transaction', async () => {
    const statements = ['pragma foreign_keys = off', 'pragma foreign_keys', 'delete from parent']
    const outcomes = await stream().run('begin', ...statements, 'commit', CLOSE)
    expect(outcomes).toEqual(['ok', 'ok', '1', 'ok', 'ok', 'ok'])
    expect(await count('child')).toBe(0)
  })
})

describe('transactions', () => {
  test('one that is sent as a whole needs no writer between its statements, and is one commit', async () => {
    const { sequence: before } = (await fixture.ql.client.databases())[0]!
    const inserts = Array.from({ length: 100 }, () => 'insert into child values (1)')
    await stream().send(transactionOf(...inserts), CLOSE)
    expect((await fixture.ql.client.databases())[0]!.sequence).toBe(before + 1)
    expect(await count('child')).toBe(101)
  })

  test('a deferred constraint fails at COMMIT, after the results of the statements', async () => {
    const [batch] = await stream().send(
      transactionOf('insert into child values (7) returning parent'),
    )
    const { step_results: results, step_errors: errors } = batch!.response!.result!
    expect(results.map((result) => result && result.rows)).toEqual([
      [],
      [[{ type: 'integer', value: '7' }]],
      null,
      [],
    ])
    expect(errors.map((error) => error?.code)).toEqual([
      undefined,
      undefined,
      'SQLITE_CONSTRAINT',
      undefined,
    ])
  })

  test.each([[[]], [['rollback']]])('a failed COMMIT ends it, and %j may follow', async (next) => {
    const own = stream()
    await own.run('begin', 'insert into child values (7)')
    expect(await own.run('commit')).toEqual(['SQLITE_CONSTRAINT'])
    expect(await own.run(...next, 'select count(*) from child')).toEqual([
      ...next.map(() => 'ok'),
      '1',
    ])
  })

  test('a dump with more statements than a batch takes is one batch', async () => {
    const dump = (last: string): object =>
      sequence(`begin; ${'insert into child values (1) -- note\n;'.repeat(5000)} ${last}; commit`)
    using begin = vi.spyOn(
      Object.getPrototypeOf(fixture.ql.client.database('main')) as Database,
      'begin',
    )
    expect(await stream().run(dump('nonsense; delete from child'), CLOSE)).toEqual([
      'SQLITE_ERROR',
      'ok',
    ])
    expect(
      await stream().run(dump('delete from child where rowid < 3'), 'select changes()'),
    ).toEqual(['ok', '2'])
    expect([await count('child'), begin.mock.calls.length]).toEqual([4999, 0])
  })

  test('last_insert_rowid() is known after a write of the stream, and its column has its name', async () => {
    const own = stream()
    const query = 'select Last_Insert_Rowid( ), changes() + 1'
    expect(await own.run(query)).toEqual(['STATEMENT_REFUSED'])
    await own.run(transactionOf('insert into parent values (-9223372036854775807, 1)'))
    expect((await own.send(query))[0]!.response!.result).toMatchObject({
      cols: [{ name: 'Last_Insert_Rowid( )' }, { name: 'changes() + 1' }],
      rows: [[{ value: '-9223372036854775807' }, { value: '2' }]],
    })
  })

  test('after a failed BEGIN, the rest of its request does not run', async () => {
    await fixture.ql.client.createDatabase('other')
    const own = new HranaStream(`${fixture.url}/d/other`, await fixture.tokenFor('read', 'other'))
    expect(await own.run('begin immediate', 'select 1')).toEqual([
      'PERMISSION_DENIED',
      'TRANSACTION_ROLLED_BACK',
    ])
    expect(await own.run('select 1', 'begin', 'select 2', 'commit')).toEqual(['1', 'ok', '2', 'ok'])
  })

  test('SAVEPOINT begins one, and its RELEASE commits', async () => {
    const own = stream()
    await own.run(
      'savepoint "A"',
      'delete from child',
      'savepoint b',
      'delete from parent',
      'rollback to b',
      'release b',
    )
    expect(await count('child')).toBe(1)
    await own.run('release savepoint a')
    expect([await count('child'), await count('parent'), own.baseUrl]).toEqual([0, 1, null])
  })

  test('a baton is valid once, and names its gateway', async () => {
    const own = stream()
    await own.run('begin', 'delete from child')
    expect(own.baseUrl).toBe('https://gateway-1.example.com/d/main/')
    const replay = Object.assign(stream(), { baton: own.baton })
    await own.run('select 1')
    for (const sql of ['delete from parent', 'delete from parent', 'commit'])
      expect(await replay.run(sql)).toEqual(['STREAM_EXPIRED'])
    expect(await replay.run('select count(*) from child')).toEqual(['1'])
    await own.run('commit')
    expect([await count('child'), await count('parent')]).toEqual([0, 1])
  })
})

describe('ALTER COLUMN', () => {
  test('changes nothing if a row does not fit, and leaves foreign keys on', async () => {
    const alter = 'alter table parent alter column name to name text not null on conflict ignore'
    const results = await stream().run(
      'begin',
      alter,
      'select count(*) from parent',
      'pragma foreign_keys',
      'commit',
      alter,
    )
    expect(results).toEqual(['ok', 'SQLITE_CONSTRAINT', '1', '1', 'ok', 'SQLITE_CONSTRAINT'])
    expect([await count('parent'), await count('child')]).toEqual([1, 1])
  })

  test.each(['name text, more text', 'name text) strict', 'name ('])(
    'refuses %s',
    async (definition) => {
      expect(await stream().run(`alter table parent alter column name to ${definition}`)).toEqual([
        'SQLITE_ERROR',
      ])
      expect(await count('parent')).toBe(1)
    },
  )
})

test('stored SQL lasts for its stream', async () => {
  const own = stream()
  const stored = { type: 'execute', stmt: { sql_id: 1 } }
  const store = { type: 'store_sql', sql_id: 1, sql: 'select 5' }
  expect(await own.run(store, store, stored)).toEqual(['ok', 'SQL_STORE_EXISTS', '5'])
  expect(await stream().run(stored)).toEqual(['SQL_NOT_FOUND'])
  expect(await own.run(stored, { type: 'close_sql', sql_id: 1 }, stored)).toEqual([
    '5',
    'ok',
    'SQL_NOT_FOUND',
  ])
})

test('describe has parameters and columns', async () => {
  const [described] = await stream().send({
    type: 'describe',
    sql: 'delete from parent where id in (?, :b) returning name',
  })
  expect(described!.response!.result).toEqual({
    params: [{ name: null }, { name: ':b' }],
    cols: [{ name: 'name', decltype: 'TEXT' }],
    is_explain: false,
    is_readonly: false,
  })
})

test('of several statements, describe takes the first, and execute refuses them', async () => {
  const sql = 'select 1 as first; select 2 as second'
  const [described, executed] = await stream().send({ type: 'describe', sql }, sql, CLOSE)
  expect(described!.response!.result).toMatchObject({ cols: [{ name: 'first' }] })
  expect(executed!.error!.code).toBe('SQL_MANY_STATEMENTS')
})

test('describe within a transaction knows the tables that it has created', async () => {
  const results = await stream().send(
    'begin',
    'create table fresh (n integer)',
    { type: 'describe', sql: 'select n from fresh' },
    CLOSE,
  )
  expect(results[2]!.response!.result).toMatchObject({ cols: [{ name: 'n' }] })
})

describe('the conditions of a batch', () => {
  const holds = { type: 'ok', step: 0 }
  const fails = { type: 'error', step: 0 }
  const batchWith = (condition: object): object => ({
    type: 'batch',
    batch: { steps: [{ stmt: { sql: 'select 1' } }, { stmt: { sql: 'select 2' }, condition }] },
  })

  test.each([
    ['and', [holds, holds], true],
    ['and', [holds, fails], false],
    ['and', [], true],
    ['or', [fails, holds], true],
    ['or', [fails, fails], false],
    ['or', [], false],
  ])('%s of %j is %s', async (type, conds, runs) => {
    const [batch] = await stream().send(batchWith({ type, conds }), CLOSE)
    expect(batch!.response!.result!.step_results[1] !== null).toBe(runs)
  })

  test('may not refer to a later step, however deep', async () => {
    const conds = [holds, { type: 'not', cond: { type: 'ok', step: 1 } }]
    const [batch] = await stream().send(batchWith({ type: 'or', conds }), CLOSE)
    expect(batch!.error!.code).toBe('BATCH_COND_BAD_STEP')
  })

  test('a transaction whose steps also check is_autocommit commits as a whole or not at all', async () => {
    const isOpen = { type: 'not', cond: { type: 'is_autocommit' } }
    const run = (id: number): Promise<unknown> => {
      const inserts = [2, id].map((each) => `insert into parent (id) values (${each})`)
      const steps = ['begin', ...inserts, 'commit'].map((sql, i) => ({
        stmt: { sql },
        condition: i > 0 ? { type: 'and', conds: [{ type: 'ok', step: i - 1 }, isOpen] } : null,
      }))
      const condition = { type: 'not', cond: { type: 'ok', step: 3 } }
      const rollback = { stmt: { sql: 'rollback' }, condition }
      return stream().send({ type: 'batch', batch: { steps: [...steps, rollback] } }, CLOSE)
    }
    await run(1)
    expect(await count('parent')).toBe(1)
    await run(3)
    expect(await count('parent')).toBe(3)
  })
})

describe('a cursor', () => {
  const cursor = (...steps: object[]): Promise<Response> =>
    send(`${fixture.url}/v3/cursor`, token, { batch: { steps } })

  test('has the entries of each step that runs', async () => {
    const response = await cursor(
      { stmt: { sql: 'insert into parent values (2, null)' } },
      { stmt: { sql: 'select missing' } },
      { stmt: { sql: 'select 0' }, condition: { type: 'ok', step: 1 } },
      { stmt: { sql: 'select id from parent' }, condition: { type: 'error', step: 1 } },
    )
    const lines = (await response.text()).trimEnd().split('\n')
    expect(lines.map((line) => JSON.parse(line) as unknown)).toMatchObject([
      { baton: expect.any(String) },
      { type: 'step_begin', step: 0 },
      { type: 'step_end', affected_row_count: 1, last_insert_rowid: '2' },
      { type: 'step_error', step: 1, error: { code: 'SQLITE_ERROR' } },
      { type: 'step_begin', step: 3, cols: [{ name: 'id', decltype: 'INTEGER' }] },
      { type: 'row', row: [{ value: '1' }] },
      { type: 'row', row: [{ value: '2' }] },
      { type: 'step_end' },
      { type: 'replication_index' },
    ])
  })

  test('streams an endless query, which ends with its client', async () => {
    const sql = 'with recursive n(i) as (values (1) union all select i + 1 from n) select i from n'
    const reader = (await cursor({ stmt: { sql } })).body!.getReader()
    const running = async (): Promise<number> =>
      (await fixture.ql.cluster.activity()).activities.filter((each) =>
        each.sql?.includes('recursive'),
      ).length
    await reader.read()
    expect(await running()).toBe(1)
    await reader.cancel()
    await expect.poll(running, { timeout: 30_000 }).toBe(0)
  })
})
