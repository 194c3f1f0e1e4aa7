import assert from 'node:assert/strict'
import { buffer } from 'node:stream/consumers'
import { test } from 'node:test'
import rqlite from 'rqlite-js'
import { DATABASE, GATEWAY, TOKEN } from './gateway.js'

const options = { authentication: { username: DATABASE, password: TOKEN } }
const db = new rqlite.DataApiClient(GATEWAY, options)
const column = async (sql, how) =>
  (await db.query(sql, how)).toArray().map((row) => Object.values(row)[0])

await test('all types of values', async () => {
  await db.execute('create table v (id integer primary key, value)')
  const values = [null, 0, -Number.MAX_SAFE_INTEGER, -0.5, 1e300, '', 'ü"\\😀', [0, 255]]
  const results = await db.execute(
    values.map((value) => ['insert into v (value) values (?)', value]),
  )
  assert.deepEqual([results.get(7).getLastInsertId(), results.get(7).getRowsAffected()], [8, 1])
  assert.deepEqual(await column('select value from v order by id'), values.with(-1, 'AP8='))
  assert.deepEqual(await column([['select :a + :b', { a: 1, b: 2 }]], { level: 'none' }), [3])
})

await test('statements are independent, unless they are a transaction', async () => {
  await db.execute('create table b (n unique)')
  const inserts = [1, 1, 2].map((n) => ['insert into b values (?)', n])
  const atomic = await db.execute(inserts, { transaction: true })
  assert.equal(atomic.getFirstError().message, 'UNIQUE constraint failed: b.n')
  assert.deepEqual(await column('select count(*) from b'), [0])
  assert.equal((await db.execute(inserts)).hasError(), true)
  assert.deepEqual(await column('select n from b'), [1, 2])
  assert.equal(
    (await db.execute(['delete from b', ...inserts.slice(1)], { transaction: true })).hasError(),
    false,
  )
})

await test('a long query, which the client sends in the URL', async () => {
  assert.deepEqual(await column(`select length('${'ü '.repeat(10_000)}')`), [20_000])
})

await test('errors', async () => {
  assert.equal(
    (await db.query('select * from missing')).getFirstError().message,
    'no such table: missing',
  )
  assert.match(
    (await db.query('delete from b')).getFirstError().message,
    /attempt to change database/,
  )
  await assert.rejects(new rqlite.DataApiClient(GATEWAY).query('select 1'), /401/)
})

await test('status, backup and load', async () => {
  assert.equal(
    (await new rqlite.StatusApiClient(GATEWAY, options).status()).body.store.nodes.length,
    3,
  )
  const files = new rqlite.BackupApiClient(GATEWAY, options)
  const file = await buffer(await files.backup())
  await buffer(await files.load('begin; insert into b values (3); commit;'))
  assert.deepEqual(await column('select n from b'), [1, 2, 3])
  await assert.rejects(async () => buffer(await files.load(file, 'dump')), /409/)
  assert.deepEqual(await column('select n from b'), [1, 2, 3])
  const tables = await column(
    "select name from sqlite_schema where type = 'table' and name not glob 'sqlite_*'",
  )
  await db.execute(tables.toReversed().map((name) => `drop table "${name}"`))
  await buffer(await files.load(file, 'dump'))
  assert.deepEqual(await column('select n from b'), [1, 2])
})
