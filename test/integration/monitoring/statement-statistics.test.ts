import type { Client } from '@quorumlite/client'
import { SqlSession } from '@quorumlite/client/internal'
import { clusterOf } from '@quorumlite/cluster'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { ObservedPageCache } from '../../support/observed-page-cache.ts'

let cluster: InlineCluster
let root: Client
const clients: Record<string, Client> = {}
const cache = new ObservedPageCache(64)

const INSERT = 'insert into t (a) values (?)'
const SELECT = 'select a from fixed where id <= ?'
const pause = (ms: number) => new Promise<void>((resolve) => cluster.clock.setTimer(ms, resolve))
const times = <T>(count: number, call: (i: number) => Promise<T>) =>
  Promise.all(Array.from({ length: count }, (_, i) => call(i)))

async function connectAs(name: string, role: 'read' | 'write' | 'admin', database: string) {
  const { access } = clusterOf(root)
  await access.grant(name, role, database)
  const { token } = await access.createToken(name)
  return cluster.connecting({ secret: undefined, token })
}

/** Returns the statistics of what `work` runs, by SQL. */
async function statisticsOf(work: () => Promise<unknown>) {
  await cluster.run(root.execute('delete from t').then(() => clusterOf(root).resetStatements()))
  await cluster.run(work())
  const { statements, unanswered } = await cluster.run(clusterOf(root).statements())
  expect(unanswered).toEqual([])
  return Object.fromEntries(statements.map((statement) => [statement.sql, statement]))
}

async function countsOf(work: () => Promise<unknown>) {
  const statistics = Object.values(await statisticsOf(work))
  return Object.fromEntries(statistics.map((it) => [it.sql, [it.calls, it.rows, it.errors]]))
}

beforeAll(async () => {
  cluster = await InlineCluster.start({ seed: 1 })
  root = clients['a remote client'] = await cluster.connect()
  await cluster.run(
    root.execute(`create table t (id integer primary key, a unique);
      create table fixed (id integer primary key, a);
      with n(i) as (select 1 union all select i + 1 from n limit 3000) insert into fixed select i, i from n`),
  )
  clients['a token'] = await cluster.run(connectAs('app', 'write', 'main'))
  clients['a page cache'] = await cluster.connect(cache.options)
  clients['the leader'] = await cluster.run(cluster.connectingEmbedded(0))
  clients['a follower'] = await cluster.run(cluster.connectingEmbedded(1))
  while (!cache.paths.includes('local'))
    await cluster.run(clients['a page cache'].transaction((tx) => tx.query(SELECT, [2])))
  await cluster.run(clients['a follower'].query('select 1').then(() => pause(100)))
})

afterAll(async () => {
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

test('the statements that a session adds to a series do not count', async () => {
  const session = new SqlSession({ database: () => root })
  const texts = ['insert into t (a) values (1)', 'insert into t (a) values (2)']
  expect(await countsOf(() => session.runSeries(texts))).toEqual({ [INSERT]: [2, 2, 0] })
})

describe.each(['a remote client', 'a token', 'a page cache', 'the leader', 'a follower'])(
  'each statement of %s counts once',
  (name) => {
    test('queries, also if they exceed the budget of a thread, and streams', async () => {
      const db = clients[name]!
      const counts = await countsOf(async () => {
        for (const last of [1, 2, 3, 2_000]) await db.query(SELECT, [last])
        await db.query('select a from fixed where id <= 4 -- a literal')
        for await (const _ of db.stream('select id from fixed'));
        const both = async (tx) => [await tx.query(SELECT, [5]), await tx.query(SELECT, [1_500])]
        await db.transaction(both, { readOnly: true })
      })
      expect(counts).toEqual({ [SELECT]: [7, 3_515, 0], 'select id from fixed': [1, 3_000, 0] })
    })

    test('a query that notices a schema change', async () => {
      const db = clients[name]!
      for (const change of ['create index by_a on fixed (a)', 'drop index by_a']) {
        await cluster.run(db.query(SELECT, [1]))
        await cluster.run(root.execute(change).then(() => pause(100)))
        expect(await countsOf(() => db.query(SELECT, [1]))).toEqual({ [SELECT]: [1, 1, 0] })
      }
    })

    test('writes, of which one fails in a group commit', async () => {
      const db = clients[name]!
      const counts = await countsOf(async () => {
        await times(20, (i) => db.execute(INSERT, [i === 10 ? 0 : i]).catch(() => undefined))
        await db.executeMany(INSERT, [[100], [101]])
        await db.batch(['update t set a = -a where a > 99', 'delete from t where a < 0; select 1'])
        await db.execute('delete from t where a < 3 returning a')
      })
      expect(counts).toEqual({
        [INSERT]: [21, 21, 1],
        'update t set a = -a where a > ?': [1, 2, 0],
        'delete from t where a < ?': [1, 2, 0],
        'select ?': [1, 1, 0],
        'delete from t where a < ? returning a': [1, 3, 0],
      })
    })

    test.each([false, true])('transactions with concurrent: %s', async (concurrent) => {
      const db = clients[name]!
      const save = (i: number, rows = 2) =>
        db.transaction(
          async (tx) => {
            await tx.query(SELECT, [2])
            await tx.execute(INSERT, [i])
            await tx.query(SELECT, [rows])
          },
          { concurrent },
        )
      const counts = await countsOf(async () => {
        await times(10, (i) => save(i))
        await save(10, 2_000)
        await expect(save(0)).rejects.toThrow('UNIQUE')
        const tx = await db.begin({ concurrent })
        await tx.execute(INSERT, [11])
        await tx.rollback()
      })
      expect(counts).toEqual({ [SELECT]: [23, 2_044, 0], [INSERT]: [13, 12, 1] })
    })

    test('statements that fail before they run', async () => {
      const db = clients[name]!
      const counts = await countsOf(async () => {
        const sql = "select 'secret' from missing"
        const calls = [
          () => db.query(sql),
          () => db.execute(sql),
          () => db.transaction((tx) => tx.query(sql)),
          () => db.transaction((tx) => tx.query(sql), { readOnly: true }),
          () => db.query(SELECT, [1, 2]),
          () => db.query("select 'O'Secret', 'O'Secret'"),
        ]
        for (const call of calls) await expect(call()).rejects.toThrow()
      })
      expect(counts).toEqual({
        'select ? from ?': [4, 0, 4],
        [SELECT]: [1, 0, 1],
        'select ?…': [1, 0, 1],
      })
    })

    test('the pause after a statement is write lock time of that statement', async () => {
      const statistics = await statisticsOf(() =>
        clients[name]!.transaction(async (tx) => {
          await tx.execute(INSERT, [1])
          await pause(400)
          await tx.query(SELECT, [1])
        }),
      )
      expect(statistics[INSERT]).toMatchObject({ calls: 1, totalMs: 0 })
      expect(statistics[INSERT]!.writeLockMs).toBeGreaterThan(300)
      expect(statistics[SELECT]!.writeLockMs).toBeLessThan(50)
    })
  },
)

test('texts that only look alike without their literals stay apart', async () => {
  const texts = [
    'select 1 as "a 1"',
    'select 1 as "a 2"',
    "select /* '' */ 1",
    "select /* ' */ 2, /* ' */ 1",
  ]
  const counts = await countsOf(() => times(texts.length, (i) => root.query(texts[i]!)))
  expect(Object.keys(counts)).toHaveLength(texts.length)
})

test('the plan follows the schema, and uses the literals without showing them', async () => {
  const find = () => root.query("select id from fixed where a = 7 and a || '' = 'secret'")
  const planOf = async () => Object.values(await statisticsOf(find))[0]!.plan
  expect(await planOf()).toEqual(['SCAN fixed'])
  await cluster.run(root.execute("create index partial on fixed (a) where a || '' = 'secret'"))
  expect(await planOf()).toEqual([expect.stringContaining('INDEX partial (a=?)')])
})

test('a principal sees and resets only the statistics that its roles allow', () =>
  cluster.run(
    (async () => {
      await root.createDatabase('other')
      const [owner, monitor, app] = [
        await connectAs('owner', 'admin', 'other'),
        await connectAs('monitor', 'read', '*'),
        clients['a token']!,
      ].map(clusterOf)
      const databasesOf = async (viewer, options?) =>
        (await viewer.statements(options)).statements.map(({ database }) => database).sort()
      await clusterOf(root).resetStatements()
      for (const name of ['main', 'other']) await root.database(name).query('select 1')
      expect(await databasesOf(monitor)).toEqual(['main', 'other'])
      expect(await databasesOf(monitor, { database: 'main' })).toEqual(['main'])
      expect(await databasesOf(owner)).toEqual(['other'])
      for (const call of [
        () => app.statements(),
        () => app.resetStatements({ database: 'main' }),
        () => owner.statements({ database: 'main' }),
        () => owner.resetStatements(),
        () => monitor.resetStatements({ database: 'main' }),
      ])
        await expect(call()).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
      await owner.resetStatements({ database: 'other' })
      expect(await databasesOf(monitor)).toEqual(['main'])

      await root.database('other').query('select 1')
      await root.dropDatabase('other')
      await root.createDatabase('other')
      await pause(200)
      expect(await databasesOf(monitor)).toEqual(['main'])
      await expect(monitor.statements({ database: 'none' })).rejects.toMatchObject({
        code: 'DATABASE_NOT_FOUND',
      })
      await expect(monitor.statements({ sort: 'time' })).rejects.toThrow('one of total, mean')
    })(),
  ))

test('the statistics of the other members are listed while one is down', async () => {
  const { nodeId } = cluster.node(2).info
  cluster.crash(2)
  const { statements, unanswered } = await cluster.run(clusterOf(root).statements())
  expect(statements).toMatchObject([{ sql: 'select ?' }])
  expect(unanswered).toMatchObject([{ nodeId }])
})
