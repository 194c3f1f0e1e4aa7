// A callback sees only committed data and its own changes, even on top of earlier transactions.

import type { Client, Transaction, TransactionOptions } from '@quorumlite/client'
import type { QuorumliteError } from '@quorumlite/wire'
import { describe, expect, test } from 'vitest'
import { ObservedPageCache } from '../../support/observed-page-cache.ts'
import { type LocalCluster, valuesOf, withLocalCluster } from './local-cluster.ts'

const SCHEMA = `create table payment (id integer primary key, code unique, amount);
  create table counted (id integer primary key autoincrement); create table plain (v);
  create table checked (id integer primary key autoincrement, v check (v > 0)); create table copied (v);
  create trigger copying after update on checked begin
    insert into copied select amount from payment where id = 1 and amount > 0;
  end;
  create virtual table search using fts5(text);
  insert into payment values (1, 'a', 10), (2, 'b', 20)`
const PAY = "insert into payment (code, amount) values ('c', 30)"

/** What an application can learn from a statement. */
const seenBy = (tx: Transaction, sql: string): Promise<unknown> =>
  tx.execute(sql, [], { values: true }).then(
    ({ rows, changes, lastInsertRowid }) => [rows.flat(), changes, lastInsertRowid],
    (error: QuorumliteError) => (error.retryable ? Promise.reject(error) : error.code),
  )

async function withCache({ cluster, pause }: LocalCluster): Promise<Client> {
  const cache = new ObservedPageCache(256)
  const db = await cluster.connecting(cache.options)
  while (cache.paths.at(-1) !== 'local') {
    await db.transaction((tx) =>
      tx.query('select * from payment, counted, plain, search, checked, copied'),
    )
    await pause(10)
  }
  return db
}

/** Returns what `second` sees at once while the commit of `first` cannot reach a majority. */
async function seenEarly(
  { cluster, pause }: LocalCluster,
  db: Client,
  [first, second]: readonly [string, string],
  options: TransactionOptions = {},
): Promise<{ early: unknown; late: unknown; runs: number }> {
  const [leader, ...others] = cluster.machines
  let seen: unknown = 'nothing'
  let runs = 0
  const both = Promise.all([
    db.transaction(async (tx) => {
      await tx.execute(first)
      for (const { peerId } of others) cluster.network.partition(leader!.peerId, peerId)
    }),
    db.transaction(async (tx) => {
      runs++
      await tx.query('select 1')
      const statements = second.split('; ')
      for (const sql of statements.slice(0, -1)) await tx.execute(sql)
      seen = await seenBy(tx, statements.at(-1)!)
    }, options),
  ])
  await pause(100)
  const early = seen
  cluster.network.heal()
  await both
  return { early, late: seen, runs }
}

describe.each([
  ['the memory of a node', (context: LocalCluster) => context.cluster.connectingEmbedded(0)],
  ['a page cache', withCache],
])('on %s, a transaction behind an unconfirmed one', (_, connect) => {
  test('waits for an outcome that would reveal it', () =>
    withLocalCluster(SCHEMA, async (context) => {
      const db = await connect(context)
      const cases: [string, string, unknown][] = [
        [PAY, 'select code from payment where amount = 30', [['c'], 0, undefined]],
        ['delete from payment where id = 3', 'select count(*) from payment', [[2], 0, undefined]],
        [PAY, 'update payment set amount = 0 where amount > 20', [[], 1, undefined]],
        [
          "update payment set code = 'd' where id = 3",
          "insert into payment (code) values ('d')",
          'CONSTRAINT_UNIQUE',
        ],
        ['delete from payment where id = 3', "insert into payment values (9, 'd', 0)", [[], 1, 9]],
        [
          "insert into search values ('paid')",
          "select text from search('paid')",
          [['paid'], 0, undefined],
        ],
        ['insert into counted values (700)', 'insert into counted values (null)', [[], 1, 701]],
        [
          'insert into counted values (800), (null)',
          'insert into counted values (null)',
          [[], 1, 802],
        ],
        [
          'insert into counted values (null)',
          'select seq from sqlite_sequence',
          [[803], 0, undefined],
        ],
        [
          'insert or ignore into checked values (900, 0)',
          'insert into checked values (null, 1)',
          [[], 1, 901],
        ],
        [
          'update payment set amount = 77 where id = 1',
          'insert into plain select amount from payment where id = 1; select v from plain where rowid = 1',
          [[77], 0, undefined],
        ],
        ['delete from plain', 'select count(*) from plain', [[0], 0, undefined]],
        // Only the run on committed data inserts the row.
        [
          'update payment set amount = 0 where id = 1',
          'update checked set v = 2 where id = 901; select count(*) from copied',
          [[0], 0, undefined],
        ],
        [
          'update payment set amount = 5 where id = 1',
          'update checked set v = 3 where id = 901; insert into copied values (0)',
          [[], 1, 2],
        ],
      ]
      for (const [first, second, late] of cases)
        expect(await seenEarly(context, db, [first, second]), second).toEqual({
          early: 'nothing',
          late,
          runs: 1,
        })
    }))

  test('gets an outcome at once if committed data gives the same', () =>
    withLocalCluster(SCHEMA, async (context) => {
      const db = await connect(context)
      const cases: [string, string, unknown][] = [
        [PAY, 'select amount from payment where id = 1', [[10], 0, undefined]],
        [
          'update payment set amount = amount + 1',
          'update payment set amount = amount + 1 where id = 1',
          [[], 1, undefined],
        ],
        [
          'insert into counted values (null), (null)',
          'insert into counted values (null) returning id',
          [[3], 1, 3],
        ],
        ['insert into plain values (1)', 'insert into plain values (2)', [[], 1, 2]],
        [
          'update payment set amount = 1 where id = 2',
          'insert into copied values (8); select v from copied, payment where id = 2',
          [[8], 0, undefined],
        ],
        [
          'insert into plain values (3)',
          "insert into payment (code) values ('a')",
          'CONSTRAINT_UNIQUE',
        ],
      ]
      for (const [first, second, seen] of cases)
        expect(await seenEarly(context, db, [first, second]), second).toEqual({
          early: seen,
          late: seen,
          runs: 1,
        })
    }))

  test('never sees it if it fails for lack of space', () =>
    withLocalCluster(SCHEMA, async (context) => {
      const db = await connect(context)
      await db.setSizeLimit(64 * 1024, { database: 'main' })
      const [paying, seen] = await Promise.allSettled([
        db.transaction((tx) =>
          tx.execute("insert into payment values (7, 'large', zeroblob(100000))"),
        ),
        db.transaction((tx) => valuesOf(tx, 'select id from payment')),
      ])
      expect(paying).toMatchObject({ reason: { code: 'DATABASE_FULL' } })
      expect(seen).toEqual({ status: 'fulfilled', value: [1, 2] })
    }))
})

test('a statement that waits for an unconfirmed transaction keeps its timeout', () =>
  withLocalCluster(SCHEMA, async ({ cluster, db }) => {
    const [leader, ...others] = cluster.machines
    const options = { timeoutMs: 400 }
    const paying = db.transaction(async (tx) => {
      await tx.execute(PAY)
      for (const { peerId } of others) cluster.network.partition(leader!.peerId, peerId)
    }, options)
    let seen: unknown
    const reading = db.transaction(
      async (tx) => (seen = await valuesOf(tx, 'select id from payment')),
      options,
    )
    const [, read] = await Promise.allSettled([paying, reading])
    expect(read.status).toBe('rejected')
    expect(seen).toBeUndefined()
    cluster.network.heal()
  }))

test.each([
  ['in the calling thread', true, 'select 1'],
  ['on the leader', false, 'select 1'],
  ['after it has taken the write lock', false, 'create table more (a)'],
])('a concurrent transaction sees no unconfirmed write %s', (_, isEmbedded, first) =>
  withLocalCluster(SCHEMA, async ({ cluster, remote, pause }) => {
    const db = await (isEmbedded ? cluster.connectingEmbedded(0) : cluster.connecting())
    await db.query('select 1').then(() => pause(100))
    const tx = await db.begin({ concurrent: true })
    // BEGIN is sent with the first statement.
    await tx.query('select 1')
    const [leader, ...others] = cluster.machines
    for (const { peerId } of others) cluster.network.partition(leader!.peerId, peerId)
    const write = remote.execute('update payment set amount = 0')
    await pause(20)
    const read = () => valuesOf(tx, 'select amount from payment where id = 1')
    const reading = tx.execute(first).then(read)
    expect(await Promise.race([reading, pause(100)])).not.toEqual([0])
    cluster.network.heal()
    await Promise.all([write, reading])
    await tx.rollback()
  }),
)
