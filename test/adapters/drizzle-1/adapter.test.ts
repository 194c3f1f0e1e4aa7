// Compiled and then run, so that it also checks the types that an application sees.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { defineRelations, eq, sql, TransactionRollbackError } from 'drizzle-orm'
import { blob, integer, numeric, real, sqliteTable, text } from 'drizzle-orm/sqlite-core'
import { drizzle } from 'quorumlite/orms/drizzle'
import { createTestDatabase } from 'quorumlite/testing'

const port = sqliteTable('port', { id: integer().primaryKey(), name: text().notNull() })
const ship = sqliteTable('ship', {
  id: integer().primaryKey(),
  portId: integer(),
  isActive: integer({ mode: 'boolean' }),
  built: integer({ mode: 'timestamp' }),
  seen: integer({ mode: 'timestamp_ms' }),
  length: real(),
  doc: text({ mode: 'json' }),
  packed: blob({ mode: 'json' }),
  photo: blob({ mode: 'buffer' }),
  huge: blob({ mode: 'bigint' }),
  price: numeric(),
})
const relations = defineRelations({ port, ship }, (r) => ({
  port: { ships: r.many.ship({ from: r.port.id, to: r.ship.portId }) },
}))

const client = await createTestDatabase()
after(() => client.close())
const db = drizzle(client, { relations, timeoutMs: 60_000 })
await db.run(`create table port (id integer primary key, name text not null);
  create table ship (id integer primary key, portId integer, isActive integer, built integer,
    seen integer, length real, doc text, packed blob, photo blob, huge blob, price numeric)`)

const SHIP = {
  id: 1,
  portId: 1,
  isActive: true,
  built: new Date(1e12),
  seen: new Date(1e12 + 1),
  length: 1.5,
  doc: { a: [1] },
  packed: { b: null },
  photo: Buffer.of(0, 255),
  huge: 2n ** 80n,
  price: '12.5',
}

void test('each type round-trips, also in a related row', async () => {
  assert.equal((await db.insert(port).values({ name: 'Oslo' })).lastInsertRowid, 1)
  assert.deepEqual(await db.insert(ship).values(SHIP).returning(), [SHIP])
  for (const each of [db, drizzle(client, { relations, jit: true })]) {
    const found = await each.query.port.findFirst({ with: { ships: true } })
    assert.deepEqual(found, { id: 1, name: 'Oslo', ships: [SHIP] })
    // @ts-expect-error The result has a type.
    assert.equal(found?.ships[0]?.missing, undefined)
  }
})

void test('raw and prepared queries', async () => {
  assert.deepEqual(await db.all(sql`select 1 as a`), [{ a: 1 }])
  assert.deepEqual(await db.get(sql`select 1 as a`), { a: 1 })
  assert.deepEqual(await db.values(sql`select 1 as a`), [[1]])
  const byId = db
    .select()
    .from(port)
    .where(eq(port.id, sql.placeholder('id')))
    .prepare()
  assert.deepEqual(
    [await byId.get({ id: 1 }), await byId.get({ id: 9 })],
    [{ id: 1, name: 'Oslo' }, undefined],
  )
  assert.equal(await db.$count(port), 1)
})

void test('a batch returns each result, or changes nothing', async () => {
  const [inserted, rows, first, raw] = await db.batch([
    db.insert(port).values({ name: 'Riga' }),
    db.select({ name: port.name }).from(port),
    db.query.port.findFirst(),
    db.get(sql`select 1 as a`),
  ])
  assert.deepEqual(
    [inserted.changes, rows, first?.name, raw],
    [1, [{ name: 'Oslo' }, { name: 'Riga' }], 'Oslo', { a: 1 }],
  )
  const failing = db.batch([db.delete(port), db.insert(ship).values({ id: 1 })])
  await assert.rejects(failing, { code: 'CONSTRAINT_PRIMARYKEY' })
  assert.equal(await db.$count(port), 2)
})

void test('a nested transaction rolls back by itself', async () => {
  await db.transaction(
    async (tx) => {
      await tx.insert(port).values({ name: 'Kiel' })
      const nested = tx.transaction(async (inner) => {
        await inner.delete(port)
        inner.rollback()
      })
      await assert.rejects(nested, TransactionRollbackError)
      assert.equal((await tx.query.port.findMany()).length, 3)
    },
    { retries: 3 },
  )
  assert.equal(await db.$count(port), 3)
})

void test('a large integer in a related row is never rounded', async () => {
  await db.run('insert into ship (id, portId) values (9007199254740993, 2)')
  const query = { where: { id: 2 }, with: { ships: true } } as const
  await assert.rejects(db.query.port.findFirst(query), { code: 'INTEGER_OUT_OF_RANGE' })
  const found = await drizzle(client, { relations, integers: 'mixed' }).query.port.findFirst(query)
  assert.equal(found?.ships[0]?.id, 9007199254740993n)
})
