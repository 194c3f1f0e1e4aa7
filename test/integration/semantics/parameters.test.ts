// Every interface binds `$N` to the Nth element of an array, and refuses NaN. The reference is
// node:sqlite, which gets the same text and its values by name.

import { DatabaseSync } from 'node:sqlite'
import { createSqlite3, sequelizeOptions, type Sqlite3Module } from '@quorumlite/orms'
import { QuorumliteDialect } from '@quorumlite/orms/kysely'
import { PrismaQuorumlite } from '@quorumlite/orms/prisma'
import * as fc from 'fast-check'
import { CompiledQuery, Kysely } from 'kysely'
import { type Client, connect, openReadReplica, type ReadReplica, real } from 'quorumlite'
import { liveQuery } from 'quorumlite/changes'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { numberedSelect, selectByName } from '../../support/numbered-parameters.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { type GatewayFixture, HranaStream, send, startGateway } from '../http/gateway-fixture.ts'

let fixture: GatewayFixture
let remote: Client
let replica: ReadReplica
let token: string

beforeAll(async () => {
  fixture = await startGateway({}, { client: { timeoutMs: 60_000 } })
  await fixture.ql.db.execute('create table account (id integer primary key, cents)')
  token = await fixture.tokenFor('admin', 'main')
  const { addresses } = fixture.ql.node
  remote = await connect({ addresses, token, timeoutMs: 60_000, pageCacheBytes: 0 })
  replica = await openReadReplica(remote, 'main')
})

afterAll(async () => {
  await replica.close()
  await remote.close()
  await fixture.close()
})

type Run = (sql: string, params: never) => Promise<unknown> | object

const allWith = (module: Sqlite3Module, sql: string, params: unknown) =>
  new Promise((resolve, reject) => {
    const connection = new module.Database('main')
    connection.all(sql, params, (error, rows) => (error ? reject(error) : resolve(rows))).close()
  })

const toObjects = (columns: readonly string[], rows: readonly (readonly unknown[])[]) =>
  rows.map((row) => Object.fromEntries(columns.map((name, i) => [name, row[i]])))

const INTERFACES: Record<string, Run> = {
  query: (sql, params) => fixture.ql.db.query(sql, params),
  'query of connect()': (sql, params) => remote.query({ sql, params }),
  execute: async (sql, params) => (await remote.execute(sql, params)).rows,
  batch: async (sql, params) => (await remote.batch(['select 1', { sql, params }]))[1]!.rows,
  stream: (sql, params) => Array.fromAsync(remote.stream(sql, params)),
  ...Object.fromEntries(
    [{}, { readOnly: true }, { concurrent: true }, { long: true }].flatMap((options) =>
      [() => fixture.ql.db, () => remote].map((db, i): [string, Run] => [
        `transaction ${JSON.stringify(options)} of ${i === 0 ? 'open()' : 'connect()'}`,
        (sql, params) => db().transaction((tx) => tx.query(sql, params), options),
      ]),
    ),
  ),
  'local.query': (sql, params) => fixture.ql.db.local.query(sql, params),
  'local.get': (sql, params) => [fixture.ql.db.local.get(sql, params)],
  'local all': (sql, params) => fixture.ql.db.local.prepare(sql).all(params),
  'local iterate': (sql, params) => [...fixture.ql.db.local.prepare(sql).iterate(params)],
  'local.waSqlite': async (sql, params) => {
    using local = await fixture.ql.db.local.waSqlite()
    const { columns, rows } = await local.sqlite3.execWithParams(local.db, sql, params)
    return toObjects(columns, rows)
  },
  'read replica': (sql, params) => replica.query(sql, params),
  liveQuery: async (sql, params) => {
    for await (const rows of liveQuery(remote, sql, params)) return rows
    return undefined
  },
  Kysely: async (sql, params) => {
    const kysely = new Kysely({ dialect: new QuorumliteDialect({ database: remote }) })
    return (await kysely.executeQuery(CompiledQuery.raw(sql, params))).rows
  },
  Prisma: async (sql, args) => {
    const adapter = await new PrismaQuorumlite(remote).connect()
    const { columnNames, rows } = await adapter.queryRaw({ sql, args, argTypes: [] })
    return toObjects(columnNames, rows)
  },
  'the driver of Knex and Sequelize': (sql, params) =>
    allWith(sequelizeOptions(remote).dialectModule, sql, params),
}

const REFUSED: [sql: string, params: unknown[], message: RegExp][] = [
  ['select ?, $1', [1, 2], /cannot mix/],
  ['select $1, ?', [1], /cannot mix/],
  ['select $2, ?1', [1, 2], /cannot mix/],
  ['select :cents, :id', [1, 2], /cannot bind the parameter :cents/],
  ['select $1, @id', [1, 2], /cannot bind the parameter @id/],
  ['select :2, :1', [1, 2], /cannot bind the parameter :2/],
  ['select $1a, $0', [1, 2], /cannot bind the parameter \$1a/],
  ['select $0', [1], /cannot bind the parameter \$0/],
  ['select #b, #a', [1, 2], /cannot bind|SQLITE_RANGE/],
  ['select $2(x), $1', [1, 2], /cannot bind/],
  ['select $2::int, $1::text', [1, 2], /cast\(/],
  ['select ?', [NaN], /is NaN/],
  ['select $2, $1', [1, NaN], /(parameter|\$?2) is NaN/],
]

describe.each(Object.entries(INTERFACES))('%s', (name, call) => {
  const run = async (sql: string, params: unknown) => [
    ...((await call(sql, params as never)) as object[]),
  ]

  test('binds $N to the Nth element', async () => {
    const numRuns = scaled(15, { nightly: 1_000 })
    for (const select of await fc.sample(numberedSelect, { seed: SEED, numRuns }))
      expect(await run(select.sql, select.values), select.sql).toEqual(selectByName(select))
  })

  test('refuses what an array cannot bind, and NaN', async () => {
    for (const [sql, params, message] of REFUSED)
      await expect(run(sql, params), sql).rejects.toThrow(message)
    // In wa-sqlite's API, omitted parameters are NULL.
    if (name === 'local.waSqlite') return
    await expect(run('select $2', [1])).rejects.toThrow('expected 2, got 1')
    await expect(run('select $2, $1', [1, 2, 3])).rejects.toThrow('expected 2, got 3')
  })
})

test('writes change the rows that plain SQLite changes', async () => {
  const { db } = fixture.ql
  using reference = new DatabaseSync(':memory:')
  const accounts = 'insert into account values (1, 0), (2, 0), (3, 0), (4, 0)'
  reference.exec(`create table account (id integer primary key, cents); ${accounts}`)
  await db.execute(accounts)
  const sql = 'update account set cents = cents * 2 + $3 where id = $1 and cents <> $3'
  const ways = [
    (row: number[]) => db.execute(sql, row),
    (row: number[]) => db.executeMany(sql, [[0, 0, 0], row], { chunkRows: 1 }),
    (row: number[]) => remote.transaction((tx) => tx.executeMany(sql, [row])),
    // The leader replays these two.
    (row: number[]) => db.transaction((tx) => tx.execute(sql, row)),
    (row: number[]) => db.transaction((tx) => tx.execute(sql, row), { concurrent: true }),
  ]
  const rows = fc.array(fc.integer({ min: 1, max: 4 }), { minLength: 3, maxLength: 3 })
  for (const [i, row] of (await fc.sample(rows, { seed: SEED, numRuns: 25 })).entries()) {
    const write = ways[i % ways.length]!
    await expect(write(row.with(2, NaN))).rejects.toThrow('parameter 3 is NaN')
    await write(row)
    reference.prepare(sql).run({ $1: row[0]!, $3: row[2]! })
    const all = 'select * from account'
    expect(await db.query(all)).toEqual(reference.prepare(all).all())
  }
})

test('an object binds $N by name, and cannot hold NaN', async () => {
  const { db } = fixture.ql
  expect(await db.query('select $2 a, $1 b', { 1: 'x', $2: 'y' })).toEqual([{ a: 'y', b: 'x' }])
  await expect(db.query('select :a', { a: real(NaN) })).rejects.toThrow("parameter 'a' is NaN")
  expect(() => db.local.query('select :a', { a: real(NaN) })).toThrow('parameter :a is NaN')
})

test('a call cannot replace the parameters of its statement', async () => {
  const { db } = fixture.ql
  const statement = { sql: 'select ? a', params: [1] }
  await expect(db.query(statement, [2])).rejects.toThrow('has its own parameters')
  expect(() => db.local.query(statement, [2])).toThrow('has its own parameters')
  expect(await db.query({ ...statement, params: [] }, [2])).toEqual([{ a: 2 }])
})

test('a Date or a promise is not a set of options', async () => {
  const { access } = fixture.ql.cluster
  for (const options of [new Date(), Promise.resolve({})])
    await expect(access.createToken('app', options as never)).rejects.toThrow('a plain object')
})

test('Sequelize binds by name, and cannot mix that with ?', async () => {
  const { dialectModule } = sequelizeOptions(remote)
  const bind = { $1: 'x', $2: 'y' }
  expect(await allWith(dialectModule, 'select $2 a, $1 b', bind)).toEqual([{ a: 'y', b: 'x' }])
  expect(await allWith(dialectModule, 'select $2 a', bind)).toEqual([{ a: 'y' }])
  await expect(allWith(dialectModule, 'select $2, $1, ?', bind)).rejects.toThrow('cannot mix')
  await expect(allWith(dialectModule, 'select $a, ?', { $a: 1 })).rejects.toThrow('has no name')
})

test('describe() lists each $N at the position of its value', async () => {
  expect((await remote.describe('select $3, $1, $3')).parameters).toEqual(['$1', null, '$3'])
})

test('a function of wa-sqlite cannot return NaN', async () => {
  using local = await fixture.ql.db.local.waSqlite()
  const { SQLite, sqlite3, db } = local
  sqlite3.create_function(db, 'f', 0, SQLite.SQLITE_UTF8, 0, (it) => sqlite3.result(it, NaN))
  await expect(sqlite3.exec(db, 'select f()')).rejects.toThrow('is NaN')
})

describe('names are bound in the order of their appearance by', () => {
  const sql = 'select $2 a, $1 b, ? c, :name d'
  const values = ['a', 'b', 'c', 'd']

  test('createSqlite3, which also stores NaN as NULL', async () => {
    const module = createSqlite3(remote)
    expect(await allWith(module, sql, values)).toEqual([{ a: 'a', b: 'b', c: 'c', d: 'd' }])
    expect(await allWith(module, 'select ? a', [NaN])).toEqual([{ a: null }])
  })

  test.each(['/db/query', '/db/request?transaction'])("rqlite's %s", async (path) => {
    const response = await send(fixture.url + path, token, [[sql, ...values]])
    expect(await response.json()).toMatchObject({ results: [{ values: [values] }] })
  })

  test("libSQL's protocol", async () => {
    const args = values.map((value) => ({ type: 'text', value }))
    const results = await new HranaStream(fixture.url, token).send(
      { type: 'execute', stmt: { sql, args } },
      { type: 'describe', sql: 'select $3, $1' },
    )
    expect(results).toMatchObject([
      { response: { result: { rows: [args] } } },
      { response: { result: { params: [{ name: '$3' }, { name: '$1' }] } } },
    ])
  })
})
