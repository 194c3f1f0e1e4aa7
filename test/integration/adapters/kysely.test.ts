import type { Database } from '@quorumlite/client'
import { QuorumliteDialect, type QuorumliteDialectConfig } from '@quorumlite/orms/kysely'
import { CompiledQuery, type Generated, Kysely, ParseJSONResultsPlugin, sql } from 'kysely'
import { jsonArrayFrom } from 'kysely/helpers/sqlite'
import { Migrator } from 'kysely/migration'
import { describe, expect, test } from 'vitest'
import { QuorumliteConnection } from '../../../packages/extensions/orms/src/kysely/connection.ts'
import { TableRebuilds } from '../../../packages/extensions/orms/src/kysely/table-rebuilds.ts'
import { toCallOptions } from '../../../packages/extensions/orms/src/shared/run-statement.ts'
import { type ClusterContext, useSharedCluster } from '../../support/shared-cluster.ts'
import { UNREPEATABLE } from '../../support/unrepeatable.ts'

interface Tables {
  port: { id: Generated<number>; name: string; chart: Buffer | null }
  ship: { name: string; home: number; tons: number }
}

const runOnCluster = useSharedCluster(73)

function kyselyOf(
  database: Database,
  options: Partial<QuorumliteDialectConfig> = {},
): Kysely<Tables> {
  return new Kysely({ dialect: new QuorumliteDialect({ database, ...options }) })
}

function run(body: (db: Kysely<Tables>, context: ClusterContext) => Promise<void>): Promise<void> {
  return runOnCluster(async (context) => {
    await context.db.execute(`
      create table port (id integer primary key, name text not null unique, chart blob);
      create table ship (name text primary key, home references port on delete cascade, tons integer);
      insert into port (name) values ('Oslo'), ('Riga');
      insert into ship values ('Fram', 1, 400), ('Maud', 1, 290)`)
    await body(kyselyOf(context.db), context)
  })
}

const addPort = (db: Kysely<Tables>, name: string) =>
  db.insertInto('port').values({ name }).executeTakeFirstOrThrow()

async function addedPorts(db: Kysely<Tables>): Promise<string[]> {
  const ports = await db
    .selectFrom('port')
    .select('name')
    .where('id', '>', 2)
    .orderBy('id')
    .execute()
  return ports.map(({ name }) => name)
}

describe('queries', () => {
  test('writes report ids, counts and returned rows', () =>
    run(async (db) => {
      expect(await addPort(db, 'Kiel')).toEqual({ insertId: 3n, numInsertedOrUpdatedRows: 1n })
      const again = db.insertInto('port').values({ name: 'Kiel' })
      expect(await again.onConflict((on) => on.doNothing()).execute()).toEqual([
        { numInsertedOrUpdatedRows: 0n },
      ])
      const chart = Buffer.of(1, 2)
      const upsert = again.onConflict((on) => on.column('name').doUpdateSet({ chart }))
      expect(await upsert.returningAll().execute()).toEqual([{ id: 3, name: 'Kiel', chart }])
      expect(await db.updateTable('ship').set({ home: 2 }).execute()).toEqual([
        { numUpdatedRows: 2n },
      ])
      const light = db.with('light', (q) =>
        q.selectFrom('ship').select('name').where('tons', '<', 300),
      )
      const scrap = light
        .deleteFrom('ship')
        .where('name', 'in', (q) => q.selectFrom('light').select('name'))
      expect(await scrap.execute()).toEqual([{ numDeletedRows: 1n }])
      await expect(addPort(db, 'Oslo')).rejects.toMatchObject({ code: 'CONSTRAINT_UNIQUE' })
    }))

  test('joins, aggregates, unions, JSON and EXPLAIN are reads, which add nothing to the log', () =>
    run(async (db, { client }) => {
      const before = client.position
      const totals = db
        .with('fleet', (q) => q.selectFrom('ship').selectAll())
        .selectFrom('port')
        .leftJoin('fleet', 'home', 'id')
        .select(({ fn }) => ['id', fn.sum('tons').as('tons')])
        .groupBy('id')
      expect(await totals.execute()).toEqual([
        { id: 1, tons: 690 },
        { id: 2, tons: null },
      ])
      expect(await totals.explain()).not.toHaveLength(0)
      const names = db.selectFrom('port').select('name').union(db.selectFrom('ship').select('name'))
      expect(await names.orderBy('name').limit(2).offset(1).execute()).toEqual([
        { name: 'Maud' },
        { name: 'Oslo' },
      ])
      const nested = db
        .withPlugin(new ParseJSONResultsPlugin())
        .selectFrom('port')
        .select((q) =>
          jsonArrayFrom(q.selectFrom('ship').select('tons').whereRef('home', '=', 'id')).as(
            'ships',
          ),
        )
      expect(await nested.executeTakeFirst()).toEqual({ ships: [{ tons: 400 }, { tons: 290 }] })
      expect(await sql`/* raw */ select ${true} as yes;`.execute(db)).toEqual({
        rows: [{ yes: 1 }],
      })
      expect(client.position).toEqual(before)
    }))

  test('values are bound and returned as by better-sqlite3', () =>
    run(async (db, { db: database }) => {
      const large = 2n ** 53n + 1n
      const query = sql`select 7 / ${2} half, 7 / ${2n} whole, ${undefined} none, ${Int16Array.of(1, 2).subarray(1)} bytes, ${large} large`
      expect((await query.execute(kyselyOf(database, { integers: 'mixed' }))).rows).toEqual([
        { half: 3.5, whole: 3, none: null, bytes: Buffer.of(2, 0), large },
      ])
      await expect(query.execute(db)).rejects.toMatchObject({ code: 'INTEGER_OUT_OF_RANGE' })
    }))

  test('introspection shows what the schema builder has made', () =>
    run(async (db) => {
      await db.schema.dropTable('ship').execute()
      await db.schema.alterTable('port').renameColumn('chart', 'map').execute()
      await db.schema.createView('ids').as(db.selectFrom('port').select('id')).execute()
      expect(await db.introspection.getTables()).toMatchObject([
        { name: 'ids', isView: true },
        {
          name: 'port',
          columns: [
            { isAutoIncrementing: true },
            { isNullable: false },
            { name: 'map', dataType: 'BLOB' },
          ],
        },
      ])
    }))

  test('an endless result is streamed, and leaving the loop ends it on the node', () =>
    run(async (db, { cluster }) => {
      const endless = sql<{
        i: number
      }>`(with n(i) as (select 1 union all select i + 1 from n) select i from n)`
      let sum = 0
      for await (const { i } of db.selectFrom(endless.as('n')).select('i').stream()) {
        sum += i
        if (i === 3000) break
      }
      expect(sum).toBe(4_501_500)
      await addPort(db, 'Kiel')
      expect(cluster.pins(cluster.leader()!)).toBe(0)
    }))

  test('the signal of the dialect, and the cancellation of Kysely 0.29, abort a query', () =>
    run(async (_, { db: database }) => {
      const aborted = kyselyOf(database, { signal: AbortSignal.abort() })
      await expect(addPort(aborted, 'Kiel')).rejects.toMatchObject({
        code: 'ABORTED',
        outcome: 'not-executed',
      })
      const connection = new QuorumliteConnection(
        database,
        toCallOptions(database, {}),
        new TableRebuilds(),
      )
      const running = connection.executeQuery(CompiledQuery.raw('select 1'), new AbortController())
      await connection.cancelQuery()
      await expect(running).rejects.toMatchObject({ code: 'ABORTED' })
    }))
})

describe('transactions', () => {
  test('overlap with `concurrent`, and fail if another one changes what they have read', () =>
    run(async (db, { db: database }) => {
      const concurrent = kyselyOf(database, { concurrent: true })
      const load = (name: string): Promise<void> =>
        concurrent.transaction().execute(async (tx) => {
          const ship = await tx.selectFrom('ship').select('tons').where('name', '=', name).execute()
          if (++reads === 3) onAllRead()
          await allRead
          await tx
            .updateTable('ship')
            .set({ tons: ship[0]!.tons + 1 })
            .where('name', '=', name)
            .execute()
        })
      let onAllRead!: () => void
      const allRead = new Promise<void>((resolve) => (onAllRead = resolve))
      let reads = 0
      const outcomes = await Promise.allSettled(['Fram', 'Maud', 'Fram'].map(load))
      expect(outcomes.filter(({ status }) => status === 'rejected')).toMatchObject([
        { reason: { code: 'TRANSACTION_CONFLICT' } },
      ])
      expect(await db.selectFrom('ship').select('tons').execute()).toEqual([
        { tons: 401 },
        { tons: 291 },
      ])
    }))

  test('that are concurrent and cannot confirm what they have read replace the error of their function', () =>
    run(async (_, { db: database, cluster }) => {
      const failing = kyselyOf(database, { concurrent: true })
        .transaction()
        .execute(async (tx) => {
          await sql.raw(UNREPEATABLE).execute(tx)
          cluster.crash(cluster.leader()!)
          throw new Error('no such ship')
        })
      await expect(failing).rejects.toMatchObject({ code: 'TRANSACTION_CONFLICT' })
    }))

  test('see their own changes, also in streams, which others see after the commit', () =>
    run(async (db) => {
      await db.transaction().execute(async (tx) => {
        await addPort(tx, 'Kiel')
        const streamed = []
        for await (const { name } of tx.selectFrom('port').select('name').stream())
          streamed.push(name)
        expect(streamed).toContain('Kiel')
        expect(await addedPorts(db)).toEqual([])
      })
      expect(await addedPorts(db)).toEqual(['Kiel'])
    }))

  test('roll back to savepoints', () =>
    run(async (db) => {
      const tx = await db.startTransaction().execute()
      await addPort(tx, 'Kiel')
      const saved = await tx.savepoint('a "name"').execute()
      await addPort(tx, 'Hull')
      await saved.rollbackToSavepoint('a "name"').execute()
      await addPort(tx, 'Cork')
      await saved.releaseSavepoint('a "name"').execute()
      await tx.commit().execute()
      expect(await addedPorts(db)).toEqual(['Kiel', 'Cork'])
    }))

  test('that are read only keep their snapshot and block no writer', () =>
    run((db) =>
      db
        .transaction()
        .setAccessMode('read only')
        .execute(async (tx) => {
          await addPort(db, 'Kiel')
          expect(await addedPorts(tx)).toEqual([])
          await expect(addPort(tx, 'Hull')).rejects.toMatchObject({ code: 'STATEMENT_REFUSED' })
        }),
    ))

  test('that fail do not commit the queries that were queued or come late', () =>
    run(async (db) => {
      let inserts: Promise<unknown>[] = []
      let leaked = db
      const failing = db.transaction().execute((tx) => {
        leaked = tx
        inserts = ['Kiel', 'Oslo', 'Hull', 'Cork', 'Vigo', 'Bari'].map((name) => addPort(tx, name))
        return Promise.all(inserts)
      })
      await expect(failing).rejects.toMatchObject({ code: 'CONSTRAINT_UNIQUE' })
      await Promise.allSettled([...inserts, addPort(leaked, 'Sète')])
      expect(await addedPorts(db)).toEqual([])
    }))

  test('that are left open are rolled back when their connection ends', () =>
    run(async (db, context) => {
      // Kysely 0.28 releases such a connection, whereas 0.29 waits for its transaction.
      const driver = new QuorumliteDialect({ database: context.db }).createDriver()
      const connection = await driver.acquireConnection()
      await driver.beginTransaction(connection, {})
      await connection.executeQuery(CompiledQuery.raw("insert into port (name) values ('Kiel')"))
      await driver.releaseConnection(connection)
      await addPort(db, 'Hull')
      await expect(driver.commitTransaction(connection)).rejects.toMatchObject({ code: 'CLOSED' })
      expect(await addedPorts(db)).toEqual(['Hull'])
    }))

  test('that are lost do not commit the queries that were queued', () =>
    run((db, { cluster }) =>
      db.connection().execute(async (connection) => {
        let inserts: Promise<unknown>[] = []
        const lost = connection.transaction().execute(async (tx) => {
          await sql.raw(UNREPEATABLE).execute(tx)
          cluster.crash(cluster.leader()!)
          inserts = Array.from({ length: 20 }, (_, i) => addPort(tx, `port ${i}`))
          return Promise.all(inserts)
        })
        await expect(lost).rejects.toMatchObject({ code: 'TRANSACTION_LOST' })
        await Promise.allSettled(inserts)
        expect(await addedPorts(connection)).toEqual([])
      }),
    ))

  test('continue on the next leader', () =>
    run(async (db, { cluster }) => {
      await db.transaction().execute(async (tx) => {
        await addPort(tx, 'Hull')
        cluster.crash(cluster.leader()!)
        await addPort(tx, 'Kiel')
      })
      expect(await addedPorts(db)).toEqual(['Hull', 'Kiel'])
    }))
})

test('a migration runs in a write thread, and may take longer than other transactions', () =>
  run(async (db, { cluster }) => {
    const up = async (): Promise<void> => {
      expect(cluster.machines[cluster.leader()!]!.scratch!.openFiles).toBeGreaterThan(0)
      await new Promise<void>((resolve) => cluster.clock.setTimer(40_000, resolve))
    }
    const provider = { getMigrations: async () => ({ slow: { up } }) }
    expect((await new Migrator({ db, provider }).migrateToLatest()).error).toBeUndefined()
  }))

describe('a write through the outer object', () => {
  const WITHIN = { code: 'INVALID_ARGUMENT', message: expect.stringContaining('use `tx`') }

  test.each<[string, (db: Kysely<Tables>, database: Database) => Promise<unknown>]>([
    ['a query', (db) => addPort(db, 'Hull')],
    ['a query whose error is caught', (db) => addPort(db, 'Hull').catch(() => undefined)],
    ['a transaction', (db) => db.transaction().execute((tx) => addPort(tx, 'Hull'))],
    ['the driver', (_, database) => database.execute("insert into port (name) values ('Hull')")],
  ])('fails the transaction and leaves nothing: %s', (_, write) =>
    run(async (db, { db: database }) => {
      const failing = db.transaction().execute(async (tx) => {
        await addPort(tx, 'Kiel')
        await write(db, database)
      })
      await expect(failing).rejects.toMatchObject(WITHIN)
      await addPort(db, 'Cork')
      expect(await addedPorts(db)).toEqual(['Cork'])
    }),
  )

  test('is not executed while a controlled transaction waits for it', () =>
    run(async (db) => {
      const tx = await db.startTransaction().execute()
      await addPort(tx, 'Kiel')
      await expect(addPort(db, 'Hull')).rejects.toMatchObject({
        code: 'NOT_EXECUTED',
        outcome: 'not-executed',
      })
      await tx.rollback().execute()
      expect(await addedPorts(db)).toEqual([])
    }))

  test('does not wait forever for a transaction that is never ended', () =>
    run(async (db, { db: database }) => {
      await kyselyOf(database, { timeoutMs: 2_000 }).startTransaction().execute()
      await expect(addPort(db, 'Hull')).rejects.toMatchObject({ code: 'NOT_EXECUTED' })
      // Answered after the question whether the transaction is still open.
      await addedPorts(db)
      await addPort(db, 'Cork')
      expect(await addedPorts(db)).toEqual(['Cork'])
    }))

  test.each(['commits', 'throws', 'is lost'])(
    'of another caller succeeds after a transaction that %s',
    (end) =>
      run(async (db, { cluster }) => {
        let onOpen!: () => void
        const others = new Promise<void>((resolve) => (onOpen = resolve)).then(() =>
          Promise.all([addPort(db, 'Hull'), db.transaction().execute((tx) => addPort(tx, 'Cork'))]),
        )
        const transaction = db.transaction().execute(async (tx) => {
          onOpen()
          await addPort(tx, 'Kiel')
          await sql.raw(UNREPEATABLE).execute(tx)
          if (end === 'is lost') cluster.crash(cluster.leader()!)
          if (end === 'throws') throw new Error('undo')
        })
        await Promise.all([others, transaction.catch(() => undefined)])
        const expected = end === 'commits' ? ['Cork', 'Hull', 'Kiel'] : ['Cork', 'Hull']
        expect((await addedPorts(db)).toSorted()).toEqual(expected)
      }),
  )
})

test("Kysely's Migrator runs each migration once for three processes, and can turn foreign keys off", () =>
  run(async (db, { db: database }) => {
    async function up(tx: Kysely<Tables>): Promise<void> {
      await sql`pragma foreign_keys = off`.execute(tx)
      await sql`create table copy (id integer primary key, name text unique)`.execute(tx)
      await sql`insert into copy select id, name from port`.execute(tx)
      await tx.schema.dropTable('port').execute()
      await tx.schema.alterTable('copy').renameTo('port').execute()
      await addPort(tx, 'Kiel')
    }
    const provider = { getMigrations: async () => ({ rebuild: { up } }) }
    const all = await Promise.all(
      [1, 2, 3].map(() => new Migrator({ db: kyselyOf(database), provider }).migrateToLatest()),
    )
    expect(all.filter(({ error }) => error)).toEqual([])
    expect(await addedPorts(db)).toEqual(['Kiel'])
    expect(await db.selectFrom('ship').selectAll().execute()).toHaveLength(2)
  }))

test('a migration may give its own transaction the settings that SQLite has anyway', () =>
  run(async (db) => {
    const up = async (migrating: Kysely<Tables>): Promise<void> => {
      const builder = migrating
        .transaction()
        .setIsolationLevel('serializable')
        .setAccessMode('read write')
      await builder.execute((trx) => addPort(trx, 'Kiel'))
    }
    const provider = { getMigrations: async () => ({ first: { up } }) }
    expect((await new Migrator({ db, provider }).migrateToLatest()).error).toBeUndefined()
    expect(await addedPorts(db)).toEqual(['Kiel'])
  }))
