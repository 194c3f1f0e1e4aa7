// What keeps calls in the thread of their application, and how the others say why they have left it.

import type { Client, Transaction } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { codeOf } from '@quorumlite/harness/errors'
import type { QuorumliteError } from '@quorumlite/wire'
import { expect, test, vi } from 'vitest'
import { NUMBERS } from '../../support/statistics.ts'
import { counted, type LocalCluster, valuesOf, withLocalCluster } from './local-cluster.ts'

const SCHEMA = `create table t (id integer primary key, v unique check (v <> 'bad'), parent references t);
  create trigger refuse before delete on t begin select raise(fail, 'kept'); end;
  insert into t values (1, 'taken', null)`

/** Returns the slow paths that the node of the application has counted during `work`. */
async function slowPathsOf(
  { cluster }: LocalCluster,
  work: () => Promise<unknown>,
): Promise<Record<string, number>> {
  const collect = async (): Promise<Map<string, number>> => {
    const { metrics } = await cluster.node(1).collectMetrics()
    const samples = metrics['quorumlite_slow_paths_total']?.samples ?? []
    return new Map(samples.map(({ labels, value }) => [Object.values(labels).join(' '), value]))
  }
  const before = await collect()
  await work()
  const increases = [...(await collect())].map(([key, sum]) => [key, sum - (before.get(key) ?? 0)])
  return Object.fromEntries(increases.filter(([, increase]) => increase !== 0))
}

test('a large schema is read within some calls, also after it has changed', () => {
  const columns = Array.from({ length: 20 }, (_, i) => `column_${i} text not null default ''`)
  const tables = Array.from({ length: 500 }, (_, i) => `create table t${i} (${columns.join()})`)
  return withLocalCluster(tables.join(';'), async (context) => {
    const { db, remote } = context
    const work = async (): Promise<void> => {
      for (let i = 0; i < 10; i++) {
        await db.transaction((tx) => tx.execute('insert into t499 default values'))
        await db.transaction((tx) => tx.query('select * from t499'), { readOnly: true })
        await db.query('select * from t499')
      }
    }
    for (const change of ['create table other (v)', 'analyze']) {
      await remote.execute(change)
      const expected = { 'query schema_unread': 5, 'transaction schema_unread': 10 }
      expect(await slowPathsOf(context, work)).toEqual(expected)
      expect(await slowPathsOf(context, work)).toEqual({})
    }
  })
})

test('violated constraints and executeMany stay local, with the outcomes of the leader', () =>
  withLocalCluster(SCHEMA, async (context) => {
    const describe = ({ code, message, hint, details }: QuorumliteError): unknown => [
      code,
      message,
      hint,
      details,
    ]
    const many = (tx: Transaction, ...values: string[]): Promise<unknown> =>
      tx
        .executeMany(
          'insert into t (v) values (?)',
          values.map((value) => [value]),
        )
        .catch(describe)
    const run = (client: Client, commits: boolean): Promise<unknown[]> =>
      client.transaction(async (tx) => {
        const outcomes = [await many(tx, 'a', 'b'), await many(tx, 'undone', 'taken')]
        for (const sql of [
          "insert into t (v) values ('undone'), ('taken')",
          "insert or fail into t (v) values ('c'), ('bad')",
          'insert into t (v, parent) values (random(), 99)',
          'delete from t',
        ])
          outcomes.push(await tx.execute(sql).catch(describe))
        outcomes.push(await valuesOf(tx, 'select * from t'))
        if (!commits) await tx.rollback()
        return outcomes
      })
    const onLeader = await run(context.remote, false)
    const locally = async (): Promise<void> => expect(await run(context.db, true)).toEqual(onLeader)
    expect(await slowPathsOf(context, locally)).toEqual({})
    expect(await counted(context, 'local_transactions')).toBe(1)
    expect(await valuesOf(context.remote, 'select v from t order by id')).toEqual([
      'taken',
      'a',
      'b',
      'c',
    ])
  }))

test('the leader verifies a violated constraint like a result', () =>
  withLocalCluster(SCHEMA, async ({ db, forged }) => {
    const insert = "insert into t (v) values ('free')"
    forged.set(insert, "insert into t (v) values ('taken')")
    expect(await codeOf(db.transaction((tx) => codeOf(tx.execute(insert))))).toBe(
      'TRANSACTION_LOST',
    )
  }))

test('each call that leaves the thread is counted once, with its reason', () =>
  withLocalCluster(SCHEMA, async (context) => {
    const { db, pause } = context
    const running =
      (sql: string, ...params: string[]) =>
      (): Promise<unknown> =>
        db.transaction((tx) => tx.execute(sql, params).then(() => tx.query('select 1')))
    const calls: Record<string, () => Promise<unknown>> = {
      'query large_result': () => db.query(`${NUMBERS} select 1 from n, n m limit 2000`),
      'query large_request': () => db.query(`select '${'x'.repeat(20_000)}'`),
      'query unsuitable_sql': () => db.query('pragma page_count'),
      'query error': () => db.query('select * from missing'),
      'query option': () => db.query('select 1', [], { readFrom: 'leader' }),
      'transaction large_result': running('select zeroblob(300000)'),
      'transaction large_request': running('select length(?)', 'x'.repeat(200_000)),
      'transaction unsuitable_sql': running('create table other (v)'),
      'transaction error': running("insert or rollback into t (v) values ('taken')"),
      'transaction option': () => db.transaction((tx) => tx.query('select 1'), { long: true }),
      'transaction open_too_long': () => db.transaction(() => pause(300)),
      'query no_lease': () => {
        context.cluster.network.partition('peer-1', 'peer-0')
        void pause(300).then(() => context.cluster.network.heal())
        return db.query('select 1')
      },
    }
    for (const [path, call] of Object.entries(calls))
      expect(await slowPathsOf(context, () => codeOf(call()))).toEqual({ [path]: 1 })
  }))

test('a slow query ends a shared snapshot only for the transactions that have it open', () =>
  withLocalCluster(
    `create table t as ${NUMBERS} select zeroblob(3000) from n, n m limit 2000`,
    async (context) => {
      const { db, cluster, pause } = context
      const work = async (): Promise<void> => {
        await using slow = await db.begin({ readOnly: true })
        await using sharing = await db.begin({ readOnly: true })
        await sharing.query('select 1')
        // The next statement has to begin a time slice, or it would wait for the real clock.
        await pause(1)
        // The time runs out while SQLite reads a page, which makes it end the transaction.
        let nowMs = cluster.clock.nowMs()
        const fastClock = vi.spyOn(cluster.clock, 'nowMs').mockImplementation(() => (nowMs += 0.6))
        const counting = valuesOf(slow, 'select count(*) from t')
        for (let microtask = 0; microtask < 10; microtask++) await Promise.resolve()
        fastClock.mockRestore()
        expect(await counting).toEqual([2000])
        await db.transaction((later) => later.query('select 2'), { readOnly: true })
        await sharing.query('select 3')
      }
      expect(await slowPathsOf(context, work)).toEqual({ 'transaction slow_statement': 2 })
    },
  ))

test('the status names the reason and its remedy while most calls take a slow path', () =>
  withLocalCluster(SCHEMA, async ({ db, remote, pause }) => {
    const problemsAfter = async (count: number, sql: string): Promise<readonly string[]> => {
      for (let i = 0; i < count; i++) await db.query(sql)
      await pause(1_001)
      return (await clusterOf(remote).status()).problems
    }
    const large = 'select length(zeroblob(300000))'
    expect(await problemsAfter(10, large)).toEqual([])
    expect(await problemsAfter(120, 'select 1')).toEqual([])
    expect(await problemsAfter(100, large)).toEqual([])
    expect(await problemsAfter(20, large)).toEqual([
      expect.stringMatching(
        /^on node 2, 13\d of 251 queries .* select fewer rows .*\(large_result\)$/,
      ),
    ])
    await pause(60_000)
    expect(await problemsAfter(0, large)).toEqual([])
  }))
