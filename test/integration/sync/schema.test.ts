import { disableChanges, enableChanges, changeSettings, trimChanges } from '@quorumlite/feed'
import { createSeededRandom } from '@quorumlite/runtime'
import { defineMutations, type SyncStatus } from '@quorumlite/sync'
import { describe, expect, test } from 'vitest'
import {
  COLLATED_SCHEMA,
  COLLATED_TABLES,
  randomCollatedWrites,
} from '../../support/key-collations.ts'
import { SEED } from '../../support/seed.ts'
import { useSharedCluster } from '../../support/shared-cluster.ts'
import { countSnapshots, SyncService } from './sync-service.ts'
import { SEATS, THEATRE } from './theatre.ts'

const run = useSharedCluster(SEED)

const numbers = (count: number): string =>
  `(with recursive n (i) as (select 1 union all select i + 1 from n where i < ${count}) select i from n)`

describe('a change of the schema', () => {
  test('of columns, indexes and triggers arrives without a snapshot, under a pending mutation', () =>
    run(async (context) => {
      await using service = await SyncService.start(context, THEATRE)
      const [online, offline] = [await service.device('ann'), await service.device('bob')]
      offline.setOnline(false)
      const { settled } = await offline.mutate.book({ seat: 1 })
      for (const sql of [
        "alter table wallet add column tier text default 'basic'",
        'create index by_tier on wallet (tier)',
        'alter table wallet add column gone',
        'create index by_gone on wallet (gone)',
        "update wallet set tier = 'gold', gone = 1 where owner = 'ann'",
        'drop index by_gone; alter table wallet drop column gone',
        'alter table wallet rename column tier to level',
        'drop trigger count_sale',
        'create trigger double_sale after insert on booking begin update sales set count = count + 2; end',
        'create unique index one_each on booking (owner)',
      ])
        await service.db.execute(sql)
      offline.setOnline(true)
      expect(await settled).toEqual({ status: 'applied' })

      for (const device of [online, offline]) {
        await service.untilEqual(device, 'select * from wallet')
        await service.untilEqual(
          device,
          "select name from sqlite_schema where type = 'index' and sql not null order by 1",
        )
        expect(countSnapshots(device)).toBe(1)
      }
      await online.mutate.book({ seat: 2 })
      expect(await online.query('select * from sales')).toEqual([{ count: 4 }])
      await expect(online.mutate.book({ seat: 3 })).rejects.toMatchObject({
        code: 'CONSTRAINT_UNIQUE',
      })
    }))

  test('to decimal columns reaches devices, which leave their checks to the server', () =>
    run(async (context) => {
      await using service = await SyncService.start(context, THEATRE)
      const early = await service.device('ann')
      await service.db.execute(`
        alter table wallet add column old text collate decimal default '9.5' check (old < '10');
        alter table wallet add column cap text constraint "type decimal" default '9.5' check (cap + 0 < 1_000);
        create index by_cap on wallet (cap collate decimal)`)
      for (const device of [early, await service.device('bob')]) {
        await service.untilEqual(device, 'select * from wallet')
        await service.untilEqual(device, "select name from sqlite_schema where name = 'by_cap'")
      }
      expect(await (await early.mutate.book({ seat: 1 })).settled).toEqual({ status: 'applied' })
    }))

  test('that rebuilds a table leads to a snapshot, and keeps the queue', () =>
    run(async (context) => {
      await using service = await SyncService.start(context, THEATRE)
      const ann = await service.device('ann')
      await (
        await ann.mutate.book({ seat: 1 })
      ).settled
      ann.setOnline(false)
      const queued = [await ann.mutate.book({ seat: 99 }), await ann.mutate.book({ seat: 2 })]
      await service.db
        .execute(`create table new (id text primary key, seat unique check (seat < 50), owner);
        insert into new select * from booking; drop table booking; alter table new rename to booking;
        drop trigger if exists count_sale`)
      ann.setOnline(true)
      expect(await Promise.all(queued.map(({ settled }) => settled))).toMatchObject([
        { error: { code: 'CONSTRAINT_CHECK' } },
        { status: 'applied' },
      ])
      expect(await service.untilEqual(ann, SEATS)).toHaveLength(2)
      expect(countSnapshots(ann)).toBe(2)
    }))

  test('that a device cannot compile stops its pull with UPGRADE_REQUIRED, and loses nothing', () =>
    run(async (context) => {
      await using service = await SyncService.start(context, THEATRE)
      const ann = await service.device('ann', { retryMaxMs: 500 })
      // wa-sqlite has no JSONB.
      await service.db.execute("alter table sales add column packed as (jsonb('1'))")
      await service.until(() => ann.status.error?.code === 'UPGRADE_REQUIRED')
      expect(ann.status.error!.message).toContain('jsonb')
      expect(String(service.errors[0])).toContain("table 'sales' cannot be synced")
      const { settled } = await ann.mutate.book({ seat: 1 })
      expect(await ann.query(SEATS)).toHaveLength(1)

      await service.db.execute('alter table sales drop column packed')
      expect(await settled).toEqual({ status: 'applied' })
      expect(await ann.query('select * from sales')).toEqual([{ count: 1 }])
    }))
})

describe('a new release', () => {
  test('of the device stops its push with UPGRADE_REQUIRED until the server has the mutation', () =>
    run(async (context) => {
      const mutations = defineMutations({
        ...THEATRE.mutations,
        gift: (tx) => tx.execute('update wallet set balance = balance + 1'),
      })
      await using service = await SyncService.start(context, { ...THEATRE, mutations })
      await service.deploy({ mutations: THEATRE.mutations })
      const ann = await service.device('ann', { retryMaxMs: 500 })
      const queued = [
        await ann.mutate.book({ seat: 1 }),
        await ann.mutate.gift(),
        await ann.mutate.book({ seat: 2 }),
      ]
      await service.until(
        () => ann.status.error?.code === 'UPGRADE_REQUIRED' && ann.status.pending === 2,
      )
      expect(await service.db.query(SEATS)).toHaveLength(1)

      await service.deploy({ mutations })
      for (const { settled } of queued) expect(await settled).toEqual({ status: 'applied' })
    }))

  test('of the service that syncs other tables makes devices get and forget them', () =>
    run(async (context) => {
      await using service = await SyncService.start(context, { ...THEATRE, tables: ['sales'] })
      const ann = await service.device('ann')
      await service.deploy({ tables: ['WALLET'] })
      await service.untilEqual(ann, 'select * from wallet')
      await expect(ann.query('select * from sales')).rejects.toMatchObject({ code: 'SQL_ERROR' })
    }))

  test('with a local schema has its triggers run for the feed and for mutations', () =>
    run(async (context) => {
      await using service = await SyncService.start(context, THEATRE)
      let ann = await service.device('ann')
      await (
        await ann.mutate.book({ seat: 1 })
      ).settled
      ann = await ann.restart({
        localSchema: `create table seen (seat); create index by_owner on booking (owner);
          create trigger see after insert on booking begin insert into seen values (new.seat); end`,
      })
      await service.db.execute(
        "insert into booking values ('b', 2, 'bob'); create index other on sales (count)",
      )
      await service.untilEqual(ann, SEATS)
      const { settled } = await ann.mutate.book({ seat: 3 })
      const seen = [{ seat: 1 }, { seat: 2 }, { seat: 3 }]
      expect(await ann.query('select * from seen order by 1')).toEqual(seen)
      await settled
      expect(await ann.query('select * from seen order by 1')).toEqual(seen)
      expect(await ann.query("select 1 from sqlite_schema where name = 'by_owner'")).toHaveLength(1)
    }))
})

describe('a snapshot', () => {
  test.for([
    ['trimmed', trimChanges],
    ['turned off', disableChanges],
  ] as const)('replaces the copy after the feed was %s, and keeps the queue', ([, endCursors]) =>
    run(async (context) => {
      await using service = await SyncService.start(context, THEATRE)
      const ann = await service.device('ann')
      ann.setOnline(false)
      const { settled } = await ann.mutate.book({ seat: 1 })
      await service.db.execute("insert into booking values ('b', 2, 'bob')")
      await service.db.execute('update wallet set balance = 50')
      await endCursors(service.db)
      // A handler keeps recent changes for a while by itself.
      await service.deploy({})
      ann.setOnline(true)
      expect(await settled).toEqual({ status: 'applied' })
      expect(await service.untilEqual(ann, SEATS)).toHaveLength(2)
      expect(countSnapshots(ann)).toBe(2)
    }),
  )

  test('reports its progress, and has the writes that are made meanwhile', () =>
    run(async (context) => {
      const schema = `create table item (id integer primary key, version);
        insert into item select i, 0 from ${numbers(10_000)}`
      await using service = await SyncService.start(context, {
        ...THEATRE,
        schema,
        tables: ['item'],
      })
      const ann = await service.open('ann', {}, true)
      const steps: SyncStatus['progress'][] = []
      ann.onStatus(({ progress }) => progress && steps.push(progress))
      while (!ann.status.syncedAt)
        await service.db.execute('update item set version = version + 1 where id % 1000 = 0')
      await service.untilEqual(ann, 'select count(*), sum(version) from item')
      expect(new Set(steps.map((it) => it!.rows)).size).toBeGreaterThanOrEqual(3)
      expect(steps[0]).toEqual({ rows: 0, totalRows: 10_000 })
      expect(ann.status.progress).toBeUndefined()
    }))

  test('is not needed after a reload of another table', () =>
    run(async (context) => {
      await using service = await SyncService.start(context, { ...THEATRE, tables: ['wallet'] })
      const ann = await service.device('ann')
      await service.db.execute('create table other as select 1; update sales set count = 1')
      ann.setOnline(false)
      await service.db.execute('update wallet set balance = 1')
      ann.setOnline(true)
      await service.untilEqual(ann, 'select * from wallet')
      expect(ann.received.at(-1)).not.toContain('other')
      expect(countSnapshots(ann)).toBe(1)
    }))
})

test('a large commit appears on a device as a whole', () =>
  run(async (context) => {
    const schema = 'create table item (text); create table other (text)'
    await using service = await SyncService.start(context, { ...THEATRE, schema, tables: ['item'] })
    const ann = await service.device('ann')
    const counts = ann.live('select count(*) as it from item')[Symbol.asyncIterator]()
    await counts.next()
    const startMs = service.clock.nowMs()
    const rows = `select printf('%.*c', 100000, 'x') from ${numbers(25)}`
    await service.db.execute(`insert into item ${rows}; insert into other ${rows}`)
    expect((await counts.next()).value).toEqual([{ it: 25 }])
    // The end of the commit has nothing for the device, and must not wait for the end of the pull.
    expect(service.clock.nowMs() - startMs).toBeLessThan(10_000)
    expect(countSnapshots(ann)).toBe(1)
  }))

test('the handler adds what it needs to a feed of selected tables, and keeps its settings', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, {
      ...THEATRE,
      tables: ['wallet', 'later'],
    })
    await enableChanges(service.db, { tables: ['sales'], keepMs: 5000 })
    const ann = await service.device('ann')
    await service.untilEqual(ann, 'select * from wallet')
    const { tables, keepMs } = (await changeSettings(service.db))!
    expect(tables!.toSorted()).toEqual(['sales', 'sync_device', 'sync_rejected', 'wallet'])
    expect(keepMs).toBe(5000)

    await service.db.execute('create table later (it); insert into later values (1)')
    await service.untilEqual(ann, 'select * from later')
  }))

describe('values', () => {
  const LITERALS = [
    '9223372036854775807',
    '-9223372036854775808',
    '9007199254740992',
    '-9007199254740991',
    '4294967296',
    '-2147483649',
    '2.0',
    '-0.0',
    '0.1',
    '1e300',
    '5e-324',
    '9e999',
    '-9e999',
    "x''",
    "x'00ff'",
    "''",
    "'a' || char(0) || 'b'",
    'char(65279, 128512, 10, 8232)',
    "cast(x'ff61' as text)",
    '\'{"$blob":"00"}\'',
    'null',
  ]
  const EXACT = `select rowid, typeof(it) as type, iif(typeof(it) in ('text', 'blob'), hex(it), it) as value from any order by 1`

  test('arrive exactly, in a snapshot and in the feed', () =>
    run(async (context) => {
      const insert = `insert into any values ${LITERALS.map((it) => `(${it})`).join()}`
      const schema = `create table any (it); ${insert}`
      await using service = await SyncService.start(context, {
        ...THEATRE,
        schema,
        tables: ['any'],
      })
      const ann = await service.device('ann')
      await service.db.execute(
        `${insert}; update any set it = 2 where typeof(it) = 'real' and it = 2 and rowid > 10`,
      )
      const rows = await service.untilEqual(ann, EXACT)
      expect(await ann.query(EXACT)).toEqual(rows)
      const texts = "select it from any where typeof(it) in ('text', 'blob')"
      expect(await ann.query(texts)).toEqual(
        [...(await service.db.query(texts))].map((row) =>
          typeof row['it'] === 'string' ? row : { it: Uint8Array.from(row['it'] as Uint8Array) },
        ),
      )
      expect(countSnapshots(ann)).toBe(1)
    }))

  test('in arguments are stored alike by the device and by the server', () =>
    run(async (context) => {
      const schema = 'create table any (it)'
      await using service = await SyncService.start(context, {
        ...THEATRE,
        schema,
        tables: ['any'],
      })
      const ann = await service.device('ann')
      ann.setOnline(false)
      const values = [
        2n ** 63n - 1n,
        -(2n ** 63n),
        5n,
        2 ** 53 - 1,
        -(2 ** 40),
        2 ** 60,
        0.1,
        Infinity,
        new Uint8Array(),
        Uint8Array.of(0, 255),
        'a\0b',
        null,
        true as never,
      ]
      for (const value of values) await ann.mutate.sql(['insert into any values (?)', value])
      const optimistic = await ann.query(EXACT)
      ann.setOnline(true)
      await service.until(() => ann.status.pending === 0)
      expect(await service.untilEqual(ann, EXACT)).toEqual(optimistic)
      expect(optimistic[0]).toMatchObject({ value: 2n ** 63n - 1n })
    }))

  test('of tables with unusual keys and columns stay equal without a snapshot', () =>
    run(async (context) => {
      const tables = {
        'no key': '(a, b)',
        aliased: '(a integer primary key autoincrement, b)',
        descending: '(a integer primary key desc, b)',
        nullable: '(a text primary key, b unique on conflict replace)',
        compound: '(a, b, primary key (b, a)) without rowid',
        generated:
          '(a, b, c as (a + b) stored, d as (a * b), "rowid" default 7, "__proto__" default 1)',
      }
      const each = (sql: string): string =>
        Object.keys(tables)
          .map((it) => sql.replaceAll('TABLE', `"${it}"`))
          .join(';')
      const schema = Object.entries(tables)
        .map(([name, it]) => `create table "${name}" ${it}`)
        .join(';')
      await using service = await SyncService.start(context, {
        ...THEATRE,
        schema,
        tables: Object.keys(tables),
      })
      await service.db.execute(each('insert into TABLE (a, b) values (10, 1), (20, 2)'))
      const ann = await service.device('ann')
      await service.db.execute(`${each(`insert into TABLE (a, b) values (5, 3), (30, 4);
        update TABLE set a = a + 1 where b < 4; update TABLE set b = b; delete from TABLE where b = 2`)};
        insert into nullable values (null, 8), (null, 9); update nullable set b = 1 where b = 9;
        update "no key" set rowid = rowid + 100`)
      for (const table of Object.keys(tables))
        await service.untilEqual(
          ann,
          `select ${table === 'compound' ? '' : 'oid as id, '}* from "${table}"`,
        )
      expect(countSnapshots(ann)).toBe(1)
    }))
})

test('a change reaches only its row if a key has another collation than its columns', () =>
  run(async (context) => {
    const random = createSeededRandom(SEED)
    const setup = { ...THEATRE, schema: COLLATED_SCHEMA, tables: COLLATED_TABLES }
    await using service = await SyncService.start(context, setup)
    const device = await service.device('ann')
    for (let i = 0; i < 60; i++) await service.db.execute(randomCollatedWrites(random))
    for (const table of COLLATED_TABLES)
      await service.untilEqual(device, `select * from ${table} order by hex(k), hex(u)`)
    expect(countSnapshots(device)).toBe(1)
  }))
