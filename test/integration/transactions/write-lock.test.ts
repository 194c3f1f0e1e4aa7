// A transaction holds the write lock from its beginning to its end, unless it is read-only or
// concurrent.

import type { Client, Database, Transaction } from '@quorumlite/client'
import { parseSql, SqlSession } from '@quorumlite/client/internal'
import { clusterOf } from '@quorumlite/cluster'
import { codeOf } from '@quorumlite/harness/errors'
import { describe, expect, test } from 'vitest'
import { type LocalCluster, valuesOf, withLocalCluster } from './local-cluster.ts'

const SCHEMA = `create table account (balance); insert into account values (0); create table tag (name)`
const BALANCE = 'select balance from account'
const DEPOSIT = 'update account set balance = balance + 1'
const TAG = "insert into tag values ('a')"

const times = <T>(count: number, call: () => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, call))

/** Returns a function that runs statements in one session, and returns the values of the last. */
function sessionOf(db: Database, yieldsWhileReading = false) {
  const session = new SqlSession({ database: () => db, yieldsWhileReading })
  return async (...texts: string[]): Promise<unknown[]> => {
    let rows: readonly object[] = []
    for (const sql of texts) ({ rows } = await session.run({ parsed: parseSql(sql) }))
    return rows.flatMap((row) => Object.values(row))
  }
}

describe.each(['db', 'remote'] as const)('through `%s`', (name) => {
  const run = (body: (db: Client, context: LocalCluster) => Promise<void>): Promise<void> =>
    withLocalCluster(SCHEMA, (context) => body(context[name], context))

  test('a function has the write lock before its first statement', () =>
    run(async (db, { pause }) => {
      await times(4, () =>
        db.transaction(async (tx) => {
          const before = await valuesOf(db, BALANCE)
          await pause(700)
          await tx.execute('update account set balance = ? + 1', before)
        }),
      )
      expect(await valuesOf(db, BALANCE)).toEqual([4])
    }))

  test('a plain BEGIN keeps the write lock through a pause', () =>
    run(async (db, { pause }) => {
      await times(4, async () => {
        const send = sessionOf(db)
        await send('begin', 'select 1')
        const before = Number(await valuesOf(db, BALANCE))
        await pause(700)
        await send(`update account set balance = ${before + 1}`, 'commit')
      })
      expect(await valuesOf(db, BALANCE)).toEqual([4])
    }))

  test.each([false, true])('earlier readers do not change a plain BEGIN (yields: %s)', (yields) =>
    run(async (db, { pause }) => {
      for (let i = 0; i < 20; i++) await sessionOf(db, yields)('begin', BALANCE, 'commit')
      let creators = 0
      await times(10, async () => {
        const send = sessionOf(db, yields)
        if (Number(await send('begin', BALANCE)) === 0 && ++creators) await send(DEPOSIT)
        await send('commit')
      })
      await times(5, async () => {
        const send = sessionOf(db, yields)
        await send('begin').then(() => Promise.all([pause(30), db.query(BALANCE)]))
        await send(TAG, 'commit')
      })
      expect([creators, await valuesOf(db, 'select count(*) from tag')]).toEqual([1, [5]])
    }),
  )

  describe('a plain BEGIN that has given up the write lock', () => {
    const READS: Record<string, (db: Database) => Promise<unknown>> = {
      'a query': (db) => db.query(BALANCE),
      'a snapshot': (db) => db.transaction((tx) => tx.query(BALANCE), { readOnly: true }),
      'another transaction': (db) => sessionOf(db, true)('begin', BALANCE, 'commit'),
      'a batch': (db) => db.batch([BALANCE]),
      nothing: async () => undefined,
    }
    test.each(Object.keys(READS))('may write after %s beside it, unless both apply', (read) =>
      run(async (db, { pause }) => {
        for (const pauseMs of [0, 700])
          for (const hasCommit of [false, true]) {
            const send = sessionOf(db, true)
            // It begins on top of a transaction that is not committed yet.
            await Promise.all([db.transaction((tx) => tx.execute(TAG)), send('begin', 'select 1')])
            await pause(pauseMs).then(() => READS[read]!(db))
            await (hasCommit ? db.transaction((tx) => tx.execute(DEPOSIT)) : pause(700))
            const expected = hasCommit && read !== 'nothing' ? 'TRANSACTION_CONFLICT' : 'ok'
            expect(await codeOf(send('select 2', TAG, 'commit'))).toBe(expected)
          }
      }),
    )

    test('has seen the transaction before it, and not the one after it', () =>
      run(async (db) => {
        const send = sessionOf(db, true)
        const deposit = (): Promise<unknown> => db.transaction((tx) => tx.execute(DEPOSIT))
        await Promise.all([deposit(), send('begin')]).then(deposit)
        expect(await send(BALANCE)).toEqual([1])
        await send('commit')
      }))
  })

  describe('the calls that wait for a transaction', () => {
    const waitFor = (db: Database): Promise<string[]> =>
      Promise.all([db.execute(TAG), db.transaction((tx) => tx.execute(TAG))].map(codeOf))

    test.each([0, 300])('run when it is aborted after %d ms', (pauseMs) =>
      run(async (db, { pause }) => {
        const controller = new AbortController()
        const tx = await db.begin({ signal: controller.signal })
        await tx.execute(DEPOSIT)
        const waiting = waitFor(db)
        await pause(pauseMs).then(() => controller.abort())
        expect([await waiting, await valuesOf(db, BALANCE)]).toEqual([['ok', 'ok'], [0]])
      }),
    )

    test.each([false, true])('run when an operator cancels it (long: %s)', (long) =>
      run(async (db) => {
        const tx = await db.begin({ long })
        const waiting = waitFor(db)
        const { activities } = await clusterOf(db).activity()
        await clusterOf(db).cancel(activities.find(({ kind }) => kind.includes('transaction'))!.id)
        expect([await waiting, await codeOf(tx.commit())]).toEqual([['ok', 'ok'], 'CANCELLED'])
      }),
    )

    test('run when its function hangs beyond its time', () =>
      run(async (db, { pause }) => {
        const hanging = codeOf(db.transaction(() => pause(12_000), { durationMs: 1_000 }))
        expect(await pause(100).then(() => waitFor(db))).toEqual(['ok', 'ok'])
        expect(await hanging).toBe('TRANSACTION_TIMEOUT')
      }))
  })

  describe('transactions that take databases in a circle', () => {
    type Work = () => Promise<unknown>
    const deposit = (work: Work) => (tx: Transaction) => tx.execute(DEPOSIT).then(work)
    const WAYS = {
      function: (db: Database, work: Work) => db.transaction(deposit(work)),
      concurrent: (db: Database, work: Work) => db.transaction(deposit(work), { concurrent: true }),
      retrying: (db: Database, work: Work) => db.transaction(deposit(work), { retries: 3 }),
      write: (db: Database) => db.execute(DEPOSIT),
      async begin(db: Database, work: Work) {
        const tx = await db.begin()
        await tx.execute(DEPOSIT).then(work)
        await tx.commit()
      },
      async using(db: Database, work: Work) {
        await using tx = await db.begin()
        await work().then(() => tx.execute(DEPOSIT))
        await tx.commit()
      },
    }
    const nothing = (): Promise<void> => Promise.resolve()

    async function createDatabases(client: Client, count: number): Promise<Database[]> {
      const all = ['north', 'south', 'west'].slice(0, count).map((it) => client.database(it))
      for (const each of all)
        await client.createDatabase(each.name).then(() => each.execute(SCHEMA))
      return all
    }

    test.each([
      ['function', 'function', 2],
      ['function', 'function', 3],
      ['function', 'write', 2],
      ['function', 'concurrent', 2],
      ['function', 'retrying', 2],
      ['retrying', 'function', 2],
      ['begin', 'begin', 2],
      ['using', 'using', 2],
    ] as const)('lose one at once: %s around %s, in %d databases', (outer, inner, count) =>
      run(async (client, { pause }) => {
        const all = await createDatabases(client, count)
        const calls = all.map((db, i) =>
          WAYS[outer](db, () => pause(50).then(() => WAYS[inner](all[(i + 1) % count]!, nothing))),
        )
        const bystander = pause(30).then(() => all[0]!.execute(TAG, [], { timeoutMs: 500 }))
        const failed = (await Promise.allSettled([...calls, bystander])).flatMap((it) =>
          it.status === 'rejected' ? [it.reason as Error] : [],
        )
        expect(failed).toMatchObject(outer === 'retrying' ? [] : [{ code: 'TRANSACTION_CONFLICT' }])
        for (const { message } of failed) for (const db of all) expect(message).toContain(db.name)
        const balances = await Promise.all(all.map((db) => valuesOf(db, BALANCE)))
        expect(balances.reduce((sum, it) => sum + Number(it), 0)).toBe(2 * (count - failed.length))
      }),
    )

    test.each(['function', 'begin', 'using'] as const)('are told from bystanders of %s', (way) =>
      run(async (client, { pause }) => {
        const [north, south] = (await createDatabases(client, 2)) as [Database, Database]
        const startBoth = async (first: Database, second: Database): Promise<unknown> => {
          await pause(1)
          const running = WAYS[way](first, () => pause(100))
          await pause(50)
          return Promise.all([running, WAYS[way](second, nothing)])
        }
        await Promise.all([startBoth(north, south), startBoth(south, north)])
        // The same order never closes a circle.
        await times(5, () =>
          Promise.all([
            WAYS[way](north, () => Promise.all([WAYS.write(south), WAYS[way](south, nothing)])),
            WAYS[way](south, () => pause(10)),
          ]),
        )
        expect(await valuesOf(south, BALANCE)).toEqual([17])
      }),
    )
  })
})

test('a raised time limit leaves a transaction in the calling thread', () =>
  withLocalCluster(SCHEMA, async ({ db, ranLocally }) => {
    await db.transaction((tx) => tx.execute(DEPOSIT), { timeoutMs: 60_000 })
    await db.transaction((tx) => tx.execute(TAG), { long: true })
    expect(ranLocally).toEqual([DEPOSIT])
  }))
