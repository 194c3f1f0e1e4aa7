import { AsyncResource } from 'node:async_hooks'
import { drizzle, type QuorumliteDatabase } from '@quorumlite/orms/drizzle'
import { eq, gt, relations, sql, sum, TransactionRollbackError } from 'drizzle-orm'
import { blob, integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
import { describe, expect, expectTypeOf, test } from 'vitest'
import { type ClusterContext, useSharedCluster } from '../../support/shared-cluster.ts'
import { UNREPEATABLE } from '../../support/unrepeatable.ts'

const port = sqliteTable('port', { id: integer().primaryKey(), name: text().notNull() })
const ship = sqliteTable('ship', {
  name: text().primaryKey(),
  homePort: integer(),
  tons: integer(),
})
const schema = {
  port,
  ship,
  ofPort: relations(port, ({ many }) => ({ ships: many(ship) })),
  ofShip: relations(ship, ({ one }) => ({
    home: one(port, { fields: [ship.homePort], references: [port.id] }),
  })),
}
type Db = QuorumliteDatabase<typeof schema>

const runOnCluster = useSharedCluster(74)

function run(body: (db: Db, context: ClusterContext) => Promise<void>): Promise<void> {
  return runOnCluster(async (context) => {
    await context.db.execute(`
      create table port (id integer primary key, name text not null unique);
      create table ship (name text primary key, home_port references port on delete cascade, tons integer);
      insert into port (name) values ('Oslo'), ('Riga');
      insert into ship values ('Fram', 1, 400), ('Maud', 1, 290)`)
    await body(drizzle(context.db, { schema, casing: 'snake_case' }), context)
  })
}

const addPort = (db: Pick<Db, 'insert'>, name: string) => db.insert(port).values({ name })

async function addedPorts(db: Pick<Db, 'select'>): Promise<string[]> {
  return (await db.select().from(port).where(gt(port.id, 2)).orderBy(port.id)).map(
    ({ name }) => name,
  )
}

describe('queries', () => {
  test('writes report ids, counts and returned rows', () =>
    run(async (db) => {
      expect(await addPort(db, 'Kiel')).toMatchObject({ changes: 1, lastInsertRowid: 3 })
      const upsert = addPort(db, 'Kiel').onConflictDoUpdate({ target: port.name, set: { id: 9 } })
      expect(await upsert.returning().get()).toEqual({ id: 9, name: 'Kiel' })
      expect(await db.update(ship).set({ homePort: 2 })).toMatchObject({ changes: 2 })
      expect(
        await db.delete(ship).orderBy(ship.tons).limit(1).returning({ name: ship.name }),
      ).toEqual([{ name: 'Maud' }])
      await expect(addPort(db, 'Oslo')).rejects.toMatchObject({
        cause: { code: 'CONSTRAINT_UNIQUE' },
      })
    }))

  test('all modes of columns are read as they were written', () =>
    run(async (db) => {
      await db.run(sql`create table modes (flag, at, doc, bytes, big)`)
      const modes = sqliteTable('modes', {
        flag: integer({ mode: 'boolean' }),
        at: integer({ mode: 'timestamp_ms' }),
        doc: blob({ mode: 'json' }),
        bytes: blob({ mode: 'buffer' }),
        big: blob({ mode: 'bigint' }),
      })
      const row = {
        flag: true,
        at: new Date(1e12),
        doc: { a: [1] },
        bytes: Buffer.of(0, 255),
        big: 2n ** 70n,
      }
      await db.insert(modes).values(row)
      expect(await db.select().from(modes)).toEqual([row])
    }))

  test('numbers are bound as REAL, as by better-sqlite3, also in a batch', () =>
    run(async (db) => {
      const divide = db
        .update(ship)
        .set({ tons: sql`tons / ${32}` })
        .where(eq(ship.name, 'Fram'))
        .returning({ tons: ship.tons })
      expect(await divide).toEqual([{ tons: 12.5 }])
      expect(await db.batch([db.get(sql`select 7 / ${2} as half`)])).toEqual([{ half: 3.5 }])
    }))

  test('joins keep columns with the same name apart', () =>
    run(async (db) => {
      const joined = db.select().from(port).leftJoin(ship, eq(ship.homePort, port.id))
      expect(await joined.orderBy(ship.tons).limit(2)).toMatchObject([
        { port: { name: 'Riga' }, ship: null },
        { port: { name: 'Oslo' }, ship: { name: 'Maud' } },
      ])
    }))

  test('relations, subqueries, aggregates and placeholders', () =>
    run(async (db) => {
      const first = await db.query.port.findFirst({
        columns: {},
        with: { ships: { columns: { name: true } } },
      })
      expectTypeOf(first).toEqualTypeOf<{ ships: { name: string }[] } | undefined>()
      expect(first).toEqual({ ships: [{ name: 'Fram' }, { name: 'Maud' }] })
      const fleet = db.$with('fleet').as(db.select().from(ship))
      expect(
        await db
          .with(fleet)
          .select({ tons: sum(fleet.tons) })
          .from(fleet),
      ).toEqual([{ tons: '690' }])
      const byId = db
        .select()
        .from(port)
        .where(eq(port.id, sql.placeholder('id')))
        .prepare()
      expect(await byId.get({ id: 2 })).toEqual({ id: 2, name: 'Riga' })
      expect(await byId.get({ id: 7 })).toBeUndefined()
    }))

  test('have the same results alone and in a batch', () =>
    run(async (db) => {
      const raw = sql`select id from port order by id`
      const queries = [
        db.all(raw),
        db.get(raw),
        db.values(raw),
        db.query.port.findFirst(),
        db.query.port.findFirst({ where: sql`false` }),
      ] as const
      const expected = [
        [{ id: 1 }, { id: 2 }],
        { id: 1 },
        [[1], [2]],
        { id: 1, name: 'Oslo' },
        undefined,
      ]
      expect(await Promise.all(queries)).toEqual(expected)
      expect(await db.batch(queries)).toEqual(expected)
    }))

  test('a batch is one transaction', () =>
    run(async (db) => {
      await expect(db.batch([addPort(db, 'Hull'), addPort(db, 'Oslo')])).rejects.toThrow('UNIQUE')
      expect(await db.batch([addPort(db, 'Kiel'), addPort(db, 'Cork').returning()])).toMatchObject([
        { changes: 1 },
        [{ id: 4 }],
      ])
      expect(await addedPorts(db)).toEqual(['Kiel', 'Cork'])
    }))
})

describe('transactions', () => {
  test('overlap with `concurrent`, and run again after a conflict', () =>
    run(async (db) => {
      let onAllRead!: () => void
      const allRead = new Promise<void>((resolve) => (onAllRead = resolve))
      let reads = 0
      const load = (name: string): Promise<void> =>
        db.transaction(
          async (tx) => {
            const { tons } = (await tx.select().from(ship).where(eq(ship.name, name)).get())!
            if (++reads === 3) onAllRead()
            await allRead
            await tx
              .update(ship)
              .set({ tons: tons! + 1 })
              .where(eq(ship.name, name))
          },
          { concurrent: true },
        )
      await Promise.all(['Fram', 'Maud', 'Fram'].map(load))
      expect(reads).toBe(4)
      expect(await db.select().from(ship)).toMatchObject([{ tons: 402 }, { tons: 291 }])
    }))

  test('nest, and are not visible before their commit', () =>
    run(async (db) => {
      await db.transaction(async (tx) => {
        await tx.transaction((inner) => addPort(inner, 'Kiel'))
        const undone = tx.transaction(async (inner) => {
          await addPort(inner, 'Hull')
          inner.rollback()
        })
        await expect(undone).rejects.toThrow(TransactionRollbackError)
        expect(await addedPorts(tx)).toEqual(['Kiel'])
        expect(await addedPorts(db)).toEqual([])
      })
      expect(await addedPorts(db)).toEqual(['Kiel'])
    }))

  test('leave nothing after a write through the outer object, also if its error is ignored', () =>
    run(async (db) => {
      const failing = db.transaction(async (tx) => {
        await addPort(tx, 'Kiel')
        await tx.transaction(() => addPort(db, 'Hull')).catch(() => undefined)
      })
      await expect(failing).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
      expect(await addedPorts(db)).toEqual([])
    }))

  test('leave nothing after such a write that has lost its async context', () =>
    run(async (db) => {
      const inOtherContext = AsyncResource.bind(async () => await addPort(db, 'Hull'))
      const failing = db.transaction(async (tx) => {
        await addPort(tx, 'Kiel')
        await inOtherContext()
      })
      await expect(failing).rejects.toMatchObject({ cause: { code: 'NOT_EXECUTED' } })
      expect(await addedPorts(db)).toEqual([])
    }))

  test('with `retries` run again when they cannot continue on the next leader', () =>
    run(async (db, { cluster }) => {
      let attempts = 0
      await db.transaction(
        async (tx) => {
          await addPort(tx, `attempt ${++attempts}`)
          await tx.run(sql.raw(UNREPEATABLE))
          if (attempts === 1) cluster.crash(cluster.leader()!)
          await addPort(tx, 'Kiel')
        },
        { retries: 1 },
      )
      expect(await addedPorts(db)).toEqual(['attempt 2', 'Kiel'])
    }))
})
