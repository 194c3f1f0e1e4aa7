// The leader keeps sqlite_stat1 current. The reference is a full ANALYZE in plain SQLite.

import { DatabaseSync } from 'node:sqlite'
import type { Transaction } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { changes, enableChanges } from '@quorumlite/feed'
import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'
import { startTenants } from '../access/tenants.ts'
import { withLocalCluster } from '../transactions/local-cluster.ts'

const SETTLE_MS = 4_000
const STATISTICS = 'select tbl, idx, stat from sqlite_stat1 order by tbl, idx'
const MESSAGES = `create table message (id integer primary key, account, remote, body);
  create index by_remote on message (remote); create index by_account on message (account)`
const LOOKUP = "select id from message where account = 1 and remote in ('m1', 'm2', 'm3')"

const numbers = (from: number, to: number): string =>
  `(with recursive n (i) as (select ${from} union all select i + 1 from n where i < ${to}) select i from n)`
const messages = (from: number, to: number): string =>
  `insert into message select i, 1, 'm' || i, '' from ${numbers(from, to)}`

async function setUp(schema: string = MESSAGES, nodes: number = 1) {
  const tenants = await startTenants({ nodes })
  const { root, run, cluster } = tenants
  const db = root.database('shop')
  const execute = (sql: string) => run(db.execute(sql))
  const rows = async (sql: string) => [...(await run(db.query(sql, [], { values: true })))]
  await execute(schema)
  return {
    ...tenants,
    db,
    execute,
    rows,
    settle: (ms: number = SETTLE_MS) => cluster.clock.advance(ms),
    hasStatistics: async () =>
      (await rows("select 1 from sqlite_schema where name = 'sqlite_stat1'")).length > 0,
    stat: async (index: string) =>
      (await rows(`select stat from sqlite_stat1 where idx = '${index}'`)).join(),
    sequence: () =>
      cluster.node(cluster.leader()!).server.replica.state.databases.find('shop')!.sequence,
  }
}

/** SQL for a column of row `i`. The frequent value sorts before, between or after the others. */
function randomColumn(integer: (min: number, max: number) => number): string {
  const hash = `(i * ${2 * integer(1e5, 1e6) + 1} % 1000003)`
  const values = [3, 40, 1_000, 1e6][integer(0, 3)]!
  const frequent = ['null', '-1', String(values >> 1), "'z'"][integer(0, 3)]!
  return [
    `${hash} % ${values}`,
    `iif(${hash} % 1000 < ${integer(500, 995)}, ${frequent}, i % ${values})`,
    `cast(1000000 / (1 + ${hash}) as int)`,
    `iif(i % 2, 'Key', 'kEY') || (${hash} % ${values})`,
    `cast(printf('%0${integer(1, 200)}d', i / ${integer(1, 500)}) as blob)`,
  ][integer(0, 4)]!
}

test.each(seeds(scaled(2, { nightly: 60 })))(
  'statistics and plans are those of a full ANALYZE, for random skews (seed %i)',
  async (seed) => {
    const random = createSeededRandom(seed)
    const integer = (min: number, max: number): number => randomInteger(random, min, max)
    const columns = ['a', 'b', 'c']
    const schema = `create table s (id integer primary key, a, b collate nocase, c) ${integer(0, 2) ? '' : 'without rowid'};
      create index a on s (a); create index b on s (b desc); create index c on s (c);
      create index pair on s (b || '', id % 7); create index part on s (id % 50) where id % 9 = 0`
    const rowCount = integer(20_000, 90_000)
    const fill = `insert into s select i, ${columns.map(() => randomColumn(integer)).join()} from ${numbers(1, rowCount)}`
    const { execute, rows, settle } = await setUp(schema)
    await execute(fill)
    await settle()
    using plain = new DatabaseSync(':memory:')
    plain.exec(
      `${schema}; ${fill}; analyze; drop table if exists sqlite_stat4; analyze sqlite_schema`,
    )
    const reference = (sql: string) => plain.prepare(sql).all().map(Object.values)

    const [expected, actual] = [reference(STATISTICS), await rows(STATISTICS)]
    expect(actual.map(([, index]) => index)).toEqual(expected.map(([, index]) => index))
    const figures = (row: readonly unknown[]): number[] => String(row[2]).split(' ').map(Number)
    for (const [i, row] of expected.entries()) {
      const ratios = figures(actual[i]!).map((figure, k) => figure / figures(row)[k]!)
      expect(ratios).toHaveLength(figures(row).length)
      const error = Math.max(...ratios, ...ratios.map((ratio) => 1 / ratio))
      expect(error, `${row.join()} was estimated as ${actual[i]!.join()}`).toBeLessThanOrEqual(2)
    }
    const average = (index: string): number => figures(expected.find((it) => it[1] === index)!)[1]!
    for (const x of columns) {
      // Between similar indexes, either choice is good.
      for (const y of columns.filter((it) => average(it) > 4 * average(x))) {
        const explain = `explain query plan select * from s where ${x} = 5 and ${y} = 5`
        expect((await rows(explain)).map((it) => it[3])).toEqual(
          reference(explain).map((it) => it[3]),
        )
      }
    }
  },
)

test('a table is measured only when its size has changed tenfold, or an index is new', async () => {
  const { execute, rows, settle, stat, hasStatistics, sequence } = await setUp()
  const after = async (sql: string): Promise<string> => {
    await execute(sql)
    await settle()
    return stat('by_account')
  }
  await execute(messages(1, 900))
  await settle()
  expect(await hasStatistics()).toBe(false)
  expect(await after(messages(901, 1_200))).toBe('1200 1200')
  expect(String(await rows(`explain query plan ${LOOKUP}`))).toContain('by_remote')
  expect(await after(messages(1_201, 10_000))).toBe('1200 1200')
  expect(await after(messages(10_001, 14_000))).toBe('14000 14000')
  expect(await after('delete from message where id > 2000')).toBe('14000 14000')
  expect(await after('create index by_body on message (body, id)')).toBe('2000 2000')
  expect(await stat('by_body')).toBe('2000 2000 1')
  expect(await after('delete from message where id > 150')).toBe('150 150')
  const idle = sequence()
  await settle(35_000)
  expect(sequence()).toBe(idle)
  expect(await rows("select 1 from sqlite_schema where name = 'sqlite_stat4'")).toEqual([])
})

test('small tables are not scanned, and the tables of a full-text index are left out', async () => {
  const { execute, rows, settle } = await setUp(`${MESSAGES}; insert into t values (1);
    create virtual table words using fts5 (w); insert into words values ('a')`)
  await execute(messages(1, 1_200))
  await settle()
  expect(await rows('select distinct tbl from sqlite_stat1 order by 1')).toEqual([
    ['message'],
    ['t'],
  ])
  expect(
    String(await rows('explain query plan select * from t where rowid between 1 and 9')),
  ).toContain('SEARCH')
})

test("a user's samples stay until they are outdated, and handwritten statistics stay", async () => {
  const { execute, rows, settle, stat } = await setUp(`${MESSAGES}; ${messages(1, 1_200)}; analyze`)
  const samples = () => rows('select * from sqlite_stat4')
  const own = await samples()
  expect(own).not.toEqual([])
  await execute(`${messages(1_201, 2_000)}; create index by_body on message (body)`)
  await settle()
  expect([await stat('by_account'), await stat('by_body')]).toEqual(['1200 1200', '1200 1200'])
  expect(await samples()).toEqual(own)
  await execute(messages(2_001, 14_000))
  await settle()
  expect([await stat('by_account'), (await samples()).length]).toEqual(['14000 14000', 0])
  await execute("update sqlite_stat1 set stat = '5 1 manual' where idx = 'by_account'")
  await execute('delete from message where id > 1100')
  await settle()
  expect(await stat('by_account')).toBe('5 1 manual')
})

test('a new leader measures an imported file', async () => {
  const { root, db, run, execute, settle, cluster } = await setUp(MESSAGES, 3)
  await execute(messages(1, 1_200))
  await run(root.importDatabase('copy', db.export(), { create: true }))
  await run(clusterOf(root).transferLeadership(2))
  await settle()
  expect(cluster.leader()).toBe(1)
  expect(await run(root.database('copy').query(STATISTICS))).toHaveLength(2)
})

test('the feed, the audit trail and the statement statistics show nothing of it', async () => {
  const { root, db, run, execute, settle, hasStatistics, audits } = await setUp()
  await run(enableChanges(db))
  await execute(messages(1, 1_200))
  const read = (after: string) => run(Array.fromAsync(changes(db, { after, follow: false })))
  const { cursor } = (await read('now'))[0]!
  const events = audits()
  await settle()
  expect(audits()).toEqual(events)
  const { statements } = await run(clusterOf(root).statements())
  expect(statements.map(({ sql }) => sql).join()).not.toMatch(/sqlite_stat|index_/i)
  expect(await hasStatistics()).toBe(true)
  await execute('insert into t values (1)')
  expect((await read(cursor)).flatMap((batch) => batch.changes)).toMatchObject([{ table: 't' }])
})

test('a database at its size limit stays as it is', async () => {
  const { root, run, execute, rows, settle, hasStatistics, sequence } = await setUp()
  await execute(messages(1, 1_200))
  await run(root.setSizeLimit(Number(await rows('pragma page_count')) * 4096, { database: 'shop' }))
  const full = sequence()
  await settle(35_000)
  expect([await hasStatistics(), sequence()]).toEqual([false, full])
  await execute('update message set account = 1 where id = 1')
})

test('an idle transaction of a token is not ended to make way, and a long one is waited for', async () => {
  const { db, run, execute, settle, tokenFor, connect, stat } = await setUp()
  const app = await connect(await tokenFor('app', 'write', 'shop'))
  for (const [begin, from, to] of [
    [() => app.begin(), 1, 1_200],
    [() => db.begin({ long: true }), 1_201, 14_000],
  ] as const) {
    await execute(messages(from, to))
    const tx = await run(begin())
    await run(tx.execute('insert into t values (1)'))
    await settle()
    await run(tx.commit())
    await settle()
    expect(await stat('by_account')).toBe(`${to} ${to}`)
  }
})

test.each(['db', 'remote'] as const)(
  'a concurrent transaction commits although its rows have another order with statistics (%s)',
  (client) =>
    withLocalCluster(`${MESSAGES}; create table log (v)`, async (context) => {
      const { remote, pause } = context
      const ids = async () => (await remote.query(LOOKUP)).map(({ id }) => id)
      await remote.execute(
        `insert into message select 1201 - i, 1, 'm' || i, '' from ${numbers(1, 1_200)}`,
      )
      const before = await ids()
      const work = async (tx: Transaction): Promise<void> => {
        await tx.query(LOOKUP)
        await tx.execute('insert into log values (1)')
        await pause(65_000)
      }
      await context[client].transaction(work, { concurrent: true, retries: 0, durationMs: 120_000 })
      await pause(SETTLE_MS)
      expect(await ids()).toEqual(before.toReversed())
    }),
)
