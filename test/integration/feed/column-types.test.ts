// Decimals and times in the copies that follow the feed. The expected values are drawn first, and
// their stored forms are written by this file.

import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { DuckDBInstance } from '@duckdb/node-api'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { clusterOf } from '@quorumlite/cluster'
import { connect, type Database, open, type Quorumlite } from 'quorumlite'
import { applyChangeset, changes, enableChanges, toChangeset } from 'quorumlite/changes'
import { syncToDuckDB } from 'quorumlite/duckdb'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { queryFile, replicate } from '../file-replica/support.ts'

const random = createSeededRandom(SEED)
const between = (low: number, high: number) => randomInteger(random, low, high)
const digits = (count: number) => Array.from({ length: count }, () => between(0, 9)).join('')
const amount = (whole: number, scale: number) =>
  `${between(0, 1) ? '-' : ''}${between(1, 9)}${digits(between(0, whole - 1))}${scale ? `.${digits(scale)}` : ''}`
const instant = () => new Date(between(-1e9, 3e9) * 1000 + between(0, 999))
const micros = () => instant().toISOString().slice(0, -1) + digits(3)

/** A stored value, and a literal from which DuckDB reads the same value. */
type Draw = () => readonly [stored: string | number | bigint, literal: string]
const same = (draw: () => string): Draw => converted(draw, String)
function converted(draw: () => string, store: (text: string) => ReturnType<Draw>[0]): Draw {
  return () => {
    const text = between(0, 9) === 0 && draw === micros ? 'infinity' : draw()
    return [store(text), text]
  }
}
const epoch = (iso: string) => BigInt(Date.parse(iso))
const clock = () => `${instant().toISOString().slice(11, -2)}5`
const day = () => instant().toISOString().slice(0, 10)

const COLUMNS: [storage: string, type: string, inDuckDB: string, draw: Draw][] = [
  ['real', 'decimal(15,4)', 'DECIMAL(15,4)', converted(() => amount(11, 4), Number)],
  ['integer', 'decimal(18,0)', 'DECIMAL(18,0)', converted(() => amount(18, 0), BigInt)],
  ['text', 'decimal(38,18)', 'DECIMAL(38,18)', same(() => amount(20, 18))],
  ['text', 'decimal(5,-2)', 'DECIMAL(7,0)', same(() => `${amount(5, 0)}00`)],
  ['text', 'money(19,2)', 'DECIMAL(19,2)', same(() => amount(16, 2))],
  ['text', 'decimal', 'DECIMAL(38,9)', same(() => amount(20, between(0, 9)))],
  ['text', 'decimal(65,30)', 'DECIMAL(38,20)', same(() => `${amount(9, 19)}1${'0'.repeat(10)}`)],
  ['text', 'timestamp', 'TIMESTAMP', same(micros)],
  ['text', 'timestamptz', 'TIMESTAMP WITH TIME ZONE', same(() => `${micros()}Z`)],
  ['text', 'timestamptz(3)', 'TIMESTAMP WITH TIME ZONE', same(() => instant().toISOString())],
  ['text', 'date', 'DATE', same(day)],
  ['text', 'time', 'TIME', same(() => (between(0, 9) ? clock() : '24:00:00'))],
  [
    'integer',
    'timestamptz epoch-ms',
    'TIMESTAMP WITH TIME ZONE',
    converted(() => instant().toISOString(), epoch),
  ],
  ['integer', 'date epoch-s', 'DATE', converted(day, (it) => epoch(it) / 1000n)],
  ['integer', 'time epoch-ms', 'TIME', converted(clock, (it) => epoch(`1970-01-01T${it}Z`))],
]
const TYPED = COLUMNS.map(([storage, type], i) => `c${i} ${storage} constraint "type ${type}"`)
const PLAIN = COLUMNS.map(([storage], i) => `c${i} ${storage}`)

const directory = makeDirectory('column-types')
let node: Quorumlite
let count = 0

beforeAll(async () => {
  const secret = { file: join(directory, 'cluster.secret') }
  node = await open({
    dataDir: join(directory, 'node'),
    bootstrap: true,
    threads: 'inline',
    secret,
  })
})

afterAll(async () => {
  await node.close()
  removeDirectory(directory)
})

async function create(schema: string, name = `db-${count++}`): Promise<Database> {
  await node.client.createDatabase(name)
  const db = node.client.database(name)
  await db.execute(schema)
  await enableChanges(db)
  return db
}

/** Inserts rows, and returns the literals of each. */
async function fill(db: Database, firstId: number): Promise<string[][]> {
  const rows = Array.from({ length: scaled(20, { nightly: 500 }) }, () =>
    COLUMNS.map(([, , , draw]) => draw()),
  )
  await db.executeMany(
    `insert into t values (?, ${COLUMNS.map(() => '?').join()})`,
    rows.map((row, i) => [firstId + i, ...row.map(([stored]) => stored)]),
  )
  return rows.map((row) => row.map(([, literal]) => literal))
}

async function openDuckDB() {
  const instance = await DuckDBInstance.create()
  const connection = await instance.connect()
  onTestFinished(() => void [connection, instance].map((it) => it.closeSync()))
  const query = async (sql: string) => (await connection.runAndReadAll(sql)).getRows()
  const typesOf = async () =>
    (await query("describe select columns('^c\\d') from t")).map(([, type]) => type)
  const expectRows = async (rows: string[][], where = 'true') => {
    const list = rows.map((row) => `(${row.map((it, i) => `'${it}'::${COLUMNS[i]![2]}`).join()})`)
    expect(await typesOf()).toEqual(COLUMNS.map(([, , type]) => type))
    expect(await query(`select columns('^c\\d') from t where ${where} order by id`)).toEqual(
      await query(`values ${list.join()}`),
    )
  }
  return { instance, query, typesOf, expectRows }
}

test('DuckDB has its own types, with every digit', async () => {
  const db = await create(`create table t (id integer primary key, ${TYPED.join()})`)
  const { instance, expectRows } = await openDuckDB()
  const rows = await fill(db, 0)
  await syncToDuckDB(db, instance)
  rows.push(...(await fill(db, 1000)))
  await db.execute('alter table t rename column id to x; alter table t rename column x to id')
  await syncToDuckDB(db, instance)
  await expectRows(rows)
})

test('DuckDB converts the rows of a column while only some tenants declare its type', async () => {
  const { instance, query, typesOf, expectRows } = await openDuckDB()
  const sync = () =>
    syncToDuckDB(node.client, instance, { databases: (name) => name.startsWith('tenant-') })
  const typed = await create(`create table t (id integer primary key, ${TYPED.join()})`, 'tenant-a')
  const rows = await fill(typed, 0)
  await sync()
  const plain = await create(`create table t (id integer primary key, ${PLAIN.join()})`, 'tenant-b')
  rows.push(...(await fill(plain, 1000)))
  await sync()
  const names = { real: 'DOUBLE', integer: 'BIGINT', text: 'VARCHAR' } as Record<string, string>
  expect(await typesOf()).toEqual(COLUMNS.map(([storage]) => names[storage]))
  // A decimal without a fixed scale does not remember its trailing zeros.
  const exact = COLUMNS.flatMap(([, type], i) => (/^decimal(\(65|$)/.test(type) ? [] : `c${i}`))
  const select = `select ${exact.join()} from t where id < 1000 order by id`
  expect(await query(select)).toEqual([
    ...(await typed.query(select, [], { values: true, integers: 'bigint' })),
  ])
  for (const [i, [, type]] of COLUMNS.entries())
    await plain.execute(`alter table t add constraint "c${i} type ${type}" check (c${i} is c${i})`)
  await sync()
  await expectRows(rows)
})

test('DuckDB refuses decimals that no scale holds, or keeps their text', async () => {
  const db = await create(`create table t (id integer primary key, c0 text collate decimal);
    insert into t values (1, '9.50'), (2, '1e2'), (3, '1.0e-12')`)
  const { instance, query, typesOf } = await openDuckDB()
  await syncToDuckDB(db, instance)
  expect([await typesOf(), await query('select id from t order by c0')]).toEqual([
    ['DECIMAL(38,12)'],
    [[3n], [1n], [2n]],
  ])
  await db.execute(`insert into t values (4, '1${'0'.repeat(30)}'), (5, 'NaN')`)
  await expect(syncToDuckDB(db, instance)).rejects.toMatchObject({ code: 'DUCKDB_FAILED' })
  await syncToDuckDB(db, instance, { mixedTypes: true, onWarning() {} })
  expect(await query('select c0__text from t where c0 is null order by id')).toEqual([
    [`1${'0'.repeat(30)}`],
    ['NaN'],
  ])
})

const KEYED = `create table t (id integer primary key, ${TYPED.join()});
  create table price (amount text constraint "type decimal" not null check (amount + 0 < 200),
    old text collate decimal unique check (old <= '100'), at text constraint "type timestamp",
    twice as (old * 2) stored, primary key (amount collate decimal)) without rowid;
  create unique index by_old on price (old collate decimal desc) where at is null;
  insert into price (amount, old) values ('9.5', '9.5'), ('100', '100'), ('-3', '25.00')`
const CHANGE = `update price set old = '8' where amount = '9.5'; delete from price where amount = '-3';
  alter table price add column later text collate decimal check (later < '10');
  insert into price (amount, old, later) values ('20', '20', '9')`

test('a file replica has every table and value', async () => {
  const db = await create(KEYED)
  await fill(db, 0)
  const path = join(directoryForTest('column-types'), 'replica.db')
  await using replica = await replicate(db, path)
  for (const change of [CHANGE, 'delete from t where id % 2']) {
    await db.execute(change)
    await replica.catchUp()
    for (const table of ['t', 'price']) {
      const columns = queryFile(path, `select name from pragma_table_xinfo('${table}')`)
      const values = columns.map(({ name }) => `quote(${String(name)})`).join(" || ',' || ")
      const select = `select ${values} as row from ${table} order by 1`
      expect(queryFile(path, select)).toEqual([...(await db.query(select))])
    }
    expect(queryFile(path, 'pragma integrity_check')).toEqual([{ integrity_check: 'ok' }])
  }
  expect(replica.status.omitted.filter(({ type }) => type !== 'constraint')).toEqual([])
})

test('changesets apply to node:sqlite', async () => {
  const db = await create(KEYED)
  using copy = new DatabaseSync(':memory:', { enableForeignKeyConstraints: false })
  const select = 'select amount, old, later from price order by amount + 0'
  let hasChanged = false
  for await (const batch of changes(db, { after: 'snapshot', lossless: true })) {
    applyChangeset(copy, toChangeset(batch))
    if (!batch.consistent) continue
    if (batch.changes.some(({ op }) => op === 'schema')) break
    if (!hasChanged) await db.execute(CHANGE)
    hasChanged = true
  }
  expect(copy.prepare(select).all()).toEqual([...(await db.query(select))])
})

test.each([
  ['text constraint "type decimal(9,2)"', 'i * 1.25'],
  ['text constraint "type decimal" collate decimal', 'i * 1.25'],
  ['real constraint "type decimal(9,2)"', 'i * 0.01'],
  ['text constraint "type timestamptz(3)"', "datetime(0, 'unixepoch', i || ' hours')"],
  ['integer constraint "type date epoch-ms"', 'i * 86400000'],
])('a snapshot has each row once if the key is %s', async (type, value) => {
  const db = await create(`create table t (k ${type} primary key, body) without rowid;
    with recursive n(i) as (select -150 union all select i + 1 from n where i < 150)
    insert into t select ${value}, zeroblob(8000) from n`)
  const keys: string[] = []
  let batches = 0
  for await (const batch of changes(db, { after: 'snapshot' })) {
    for (const change of batch.changes)
      if (change.op === 'insert') keys.push(`${change.after.k as number}`)
    batches++
    if (batch.consistent) break
  }
  expect(batches).toBeGreaterThan(2)
  const stored = await db.query('select k from t')
  expect(keys.toSorted()).toEqual(stored.map(({ k }) => `${k as number}`).toSorted())
})

test('a principal learns only the types of its columns', async () => {
  const db = await create(`create table t (id integer primary key,
    secret text constraint "type date", total real constraint "type decimal(9,2)" check (secret not null))`)
  const { access } = clusterOf(node.client)
  await access.grant('bi', 'read', db.name, { table: 't', columns: ['id', 'total'] })
  const { token } = await access.createToken('bi')
  await using bi = await connect({ addresses: node.node.addresses, token, database: db.name })
  for await (const batch of changes(bi, { after: 'snapshot' })) {
    expect(batch.changes[0]).toMatchObject({
      tables: [{ columns: [{ name: 'id' }, { name: 'total', columnType: 'decimal(9,2)' }] }],
      schema: [{ sql: expect.stringContaining('"type decimal(9,2)"') }],
    })
    expect(JSON.stringify(batch.changes)).not.toMatch(/secret|date/)
    break
  }
})
