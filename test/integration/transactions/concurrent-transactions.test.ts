// Concurrent transactions on the leader, and the confirmation of what a transaction has read.

import type { Database, OpenTransaction, Transaction } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import {
  type QuorumliteError,
  real,
  type SqlParameter,
  type SqlValue,
  type Statement,
} from '@quorumlite/wire'
import { describe, expect, test } from 'vitest'
import { SeededRandom } from '../../sim/random.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { seeds } from '../../support/seed.ts'
import { type ClusterContext, useSharedCluster } from '../../support/shared-cluster.ts'
import { UNREPEATABLE } from '../../support/unrepeatable.ts'

const SCHEMA = `
  create table account (id integer primary key, balance integer not null check (balance >= 0));
  create table note (text unique);
  create table child (parent references account deferrable initially deferred);
  insert into account values (1, 100), (2, 100), (3, 100)`
const CONCURRENT = { concurrent: true }
const BALANCE = 'select balance from account where id = 1'
const DEPOSIT = 'update account set balance = balance + 1 where id = 1'

const runOnCluster = useSharedCluster(33)

function run(body: (db: Database, context: ClusterContext) => Promise<void>): Promise<void> {
  return runOnCluster(async (context) => {
    await context.db.execute(SCHEMA)
    await body(context.db, context)
  })
}

const pause = ({ clock }: InlineCluster, ms: number): Promise<void> =>
  new Promise((resolve) => clock.setTimer(ms, resolve))

async function valuesOf(db: Database | Transaction, sql: string): Promise<SqlValue[]> {
  return (await db.query(sql, [], { values: true })).flat()
}

/** Whether a write of the same client completes while the transaction is open. */
async function yields(db: Database, tx: OpenTransaction, cluster: InlineCluster): Promise<boolean> {
  const write = db.execute('update account set balance = balance + 1 where id = 3')
  const isDone = await Promise.race([write.then(() => true), pause(cluster, 200)])
  await tx.commit()
  await write
  return isDone === true
}

describe('a concurrent transaction', () => {
  test('lets others write between its statements, and shows them nothing before its commit', () =>
    run(async (db) => {
      const [first, second] = [await db.begin(CONCURRENT), await db.begin(CONCURRENT)]
      await first.execute(DEPOSIT)
      await second.execute(DEPOSIT)
      await first.execute("insert into note values ('first')")
      await db.execute(DEPOSIT)
      expect(await valuesOf(second, 'select * from note')).toEqual([])
      expect(await valuesOf(db, BALANCE)).toEqual([101])
      await second.commit()
      await first.commit()
      expect(await valuesOf(db, BALANCE)).toEqual([103])
      expect(await valuesOf(db, 'select * from note')).toEqual(['first'])
    }))

  test.each([
    ['a row', BALANCE, DEPOSIT],
    ['an empty range', 'select * from note', "insert into note values ('new')"],
    ['a count of changes', 'delete from note', "insert into note values ('new')"],
    ['a success', "insert into note values ('new')", "insert into note values ('new')"],
    ['an error', 'insert into account values (2, 0)', 'delete from account where id = 2'],
    ['its columns', 'select * from note', 'alter table note add column more'],
  ])('conflicts when another write changes %s', (_, seen, other) =>
    run(async (db) => {
      const [stepping, committing] = [await db.begin(CONCURRENT), await db.begin(CONCURRENT)]
      for (const tx of [stepping, committing]) {
        await tx.execute('update account set balance = 0 where id = 3')
        await tx.execute(seen).catch(() => undefined)
      }
      await db.execute(other)
      const conflict = { code: 'TRANSACTION_CONFLICT', retryable: true }
      // A schema change takes the write lock, and so replays the log before the commit does.
      await expect(stepping.execute('create table more (a)')).rejects.toMatchObject(conflict)
      await expect(stepping.commit()).rejects.toMatchObject(conflict)
      await expect(committing.commit()).rejects.toMatchObject({
        ...conflict,
        message: expect.stringContaining('statement 2'),
      })
      expect(await valuesOf(db, 'select balance from account where id = 3')).toEqual([100])
    }),
  )

  test('runs its function again after a conflict, the third time with the write lock held', () =>
    run(async (db, { cluster }) => {
      const other = (await cluster.connecting()).database(db.name)
      const writes: Promise<unknown>[] = []
      let runs = 0
      await db.transaction(async (tx) => {
        runs++
        const [balance] = await valuesOf(tx, BALANCE)
        writes.push(other.execute(DEPOSIT))
        await pause(cluster, 100)
        // A function that hides the conflict cannot commit.
        await tx.execute('insert into note values (?)', [balance!]).catch(() => undefined)
      }, CONCURRENT)
      await Promise.all(writes)
      expect(runs).toBe(3)
      expect(await valuesOf(db, 'select * from note')).toEqual([102])
    }))

  test('completes in each of more callers than a node admits, on one hot row', () =>
    run(async (db) => {
      const increment = (): Promise<void> =>
        db.transaction(async (tx) => {
          const [balance] = await valuesOf(tx, BALANCE)
          await tx.execute('update account set balance = ? where id = 1', [Number(balance) + 1])
        }, CONCURRENT)
      await Promise.all(Array.from({ length: 100 }, increment))
      expect(await valuesOf(db, BALANCE)).toEqual([200])
    }))

  test('keeps the time and the random values of each statement, and gives them to no other', () =>
    run(async (db, { cluster }) => {
      const INSERT =
        "insert into note values (hex(randomblob(64)) || unixepoch('subsec')) returning text"
      const insert = async (on: Pick<Transaction, 'execute'>): Promise<string> =>
        (await on.execute<{ text: string }>(INSERT)).rows[0]!.text
      const tx = await db.begin(CONCURRENT)
      const own = await insert(tx)
      const afterFirstRun = await insert(db)
      await pause(cluster, 10)
      await tx.commit()
      const afterSecondRun = await insert(db)
      expect(await valuesOf(db, 'select * from note order by rowid')).toEqual([
        afterFirstRun,
        own,
        afterSecondRun,
      ])
      expect(afterFirstRun).not.toContain(afterSecondRun.slice(0, 16))
    }))

  test('keeps its savepoints and settings', () =>
    run(async (db) => {
      const tx = await db.begin(CONCURRENT)
      const between = async (sql: string): Promise<void> => {
        await tx.execute(sql)
        await db.execute(DEPOSIT)
        await expect(db.execute('insert into child values (9)')).rejects.toThrow('FOREIGN KEY')
      }
      await between('pragma foreign_keys = off')
      await between('insert into child values (7)')
      await between('savepoint inner')
      await between('insert into child values (8)')
      await between('rollback to inner')
      await tx.commit()
      expect(await valuesOf(db, 'select * from child')).toEqual([7])
    }))

  test('reports the rowid only of tables with an INTEGER PRIMARY KEY', () =>
    run(async (db) => {
      await db.execute(
        'create table "a ""b" (id integer, primary key (id)); create virtual table f using fts5(a)',
      )
      const rowids = await db.transaction(async (tx) => {
        const texts = [
          "insert into note values ('a')",
          'insert or ignore into main."a ""b" values (null)',
          'REPLACE /* into note */ INTO [account] values (null, 1)',
          "insert into `note` values ('b')",
          "insert into f values ('c')",
        ]
        const results = await Promise.all(texts.map((sql) => tx.execute(sql)))
        return results.map(({ lastInsertRowid }) => lastInsertRowid)
      }, CONCURRENT)
      expect(rowids).toEqual([undefined, 1, 4, undefined, 1])
    }))

  const COUNT =
    'with recursive n(i) as (select 1 union all select i + 1 from n limit ?) select max(i) from n'
  test.each<[string, boolean, string, SqlParameter[], number?]>([
    ['an id of the client', true, 'insert into account values (?, 0)', [50]],
    ['the same as a text', true, 'insert into account values (?, 0)', ['50']],
    ['the same as a REAL', true, 'insert into account values (?, 0)', [real(50)]],
    ['the same as a literal', true, 'insert into account values (50, 0)', []],
    ['savepoints and settings', true, 'pragma foreign_keys = off; savepoint a; release a;', []],
    ['a script that begins with one', false, 'savepoint a; create table more (a)', []],
    ['a short query', true, COUNT, [100]],
    ['a generated id', true, 'insert into account values (null, ?)', [50]],
    [
      'a script of data changes',
      true,
      'delete from note; insert into account values (null, 1)',
      [],
    ],
    ['a long query', true, COUNT, [20_000]],
    ['a large result', true, 'select zeroblob(200000)', []],
    ['a large parameter', true, 'select length(?)', [new Uint8Array(200_000)]],
    ['200 statements', true, 'select 1', [], 200],
    ['a change of the schema', false, 'create table more (a)', []],
    ['a temporary table', false, 'create temp table more (a)', []],
    ['results above 4 MiB', false, 'select zeroblob(2200000)', [], 2],
    ['parameters above 1 MiB', false, 'select length(?)', [new Uint8Array(600_000)], 2],
  ])('after %s yields the write lock: %s', (_, expected, sql, params, times = 1) =>
    run(async (db, { cluster }) => {
      const tx = await db.begin(CONCURRENT)
      for (let i = 0; i < times; i++) await tx.execute(sql, params)
      expect(await yields(db, tx, cluster)).toBe(expected)
    }),
  )

  test('goes on without the write lock after a statement that does not compile', () =>
    run(async (db, { cluster }) => {
      const tx = await db.begin(CONCURRENT)
      await expect(tx.query('select * from missing')).rejects.toMatchObject({ code: 'SQL_ERROR' })
      expect(await yields(db, tx, cluster)).toBe(true)
    }))

  test('counts all bytes of a statement that it keeps', () =>
    run(async (db, { cluster }) => {
      const tx = await db.begin(CONCURRENT)
      const parameters = { cells: new Uint8Array(0), names: ['x'.repeat(1_100_000)] }
      await (tx as unknown as { send(it: Statement): Promise<unknown> }).send({
        sql: 'select 1',
        parameters,
      })
      expect(await yields(db, tx, cluster)).toBe(false)
    }))

  test('can begin after as many as the node admits were forgotten', () =>
    run(async (db) => {
      const forget = async (): Promise<unknown> =>
        (await db.begin({ ...CONCURRENT, durationMs: 200 })).query('select 1')
      await Promise.all(Array.from({ length: 64 }, forget))
      await db.transaction((tx) => tx.execute(DEPOSIT), CONCURRENT)
      expect(await valuesOf(db, BALANCE)).toEqual([101])
    }))

  test('fails if its second run gets rows that the first one has used up', () =>
    run(async (db, { cluster }) => {
      const other = (await cluster.connecting()).database(db.name)
      const rows = [['a'], ['b']].values()
      const loading = db.transaction(async (tx) => {
        await tx.query(BALANCE)
        await tx.executeMany('insert into note values (?)', rows)
        await other.execute(DEPOSIT)
      }, CONCURRENT)
      await expect(loading).rejects.toMatchObject({
        code: 'INVALID_ARGUMENT',
        hint: expect.stringContaining('more than once'),
      })
    }))

  test('is shown as the blocker of a write only if it keeps the write lock', () =>
    run(async (db, { cluster, client }) => {
      const [keeping, yielding] = [await db.begin(CONCURRENT), await db.begin(CONCURRENT)]
      await yielding.query('select 1')
      await keeping.execute('create table more (a)')
      const waiting = yielding.execute('insert into account values (null, 1)')
      await pause(cluster, 50)
      const { activities: records } = await clusterOf(client).activity()
      const holder = records.find(
        ({ kind, sql }) => kind === 'transaction' && /more/.test(sql ?? ''),
      )!
      const step = records.find(({ kind }) => kind === 'write')!
      expect(step).toMatchObject({ waitsFor: 'writer', blockedBy: holder.id })
      await clusterOf(client).cancel(step.id)
      await expect(waiting).rejects.toMatchObject({ code: 'CANCELLED' })
      await keeping.commit()
      await expect(yielding.commit()).rejects.toMatchObject({ code: 'CANCELLED' })
      expect(await valuesOf(db, BALANCE)).toEqual([100])
    }))

  test('ends with its database, also while its COMMIT waits', () =>
    run(async (db, { cluster, client }) => {
      const [idle, committing] = [await db.begin(CONCURRENT), await db.begin(CONCURRENT)]
      await idle.execute(DEPOSIT)
      await committing.execute(DEPOSIT)
      await using holder = await db.begin()
      const commit = committing.commit().catch((error: QuorumliteError) => error.code)
      await pause(cluster, 50)
      await client.dropDatabase(db.name)
      expect(await commit).toBe('DATABASE_NOT_FOUND')
      await expect(idle.execute(DEPOSIT)).rejects.toMatchObject({ code: 'DATABASE_NOT_FOUND' })
      await holder.rollback()
      await idle.rollback().catch(() => undefined)
    }))

  test('is the default of a client with that option, except for long ones', () =>
    run(async ({ name }, { cluster }) => {
      const db = (await cluster.connecting(CONCURRENT)).database(name)
      for (const [options, expected] of [
        [{}, true],
        [{ timeoutMs: 60_000 }, true],
        [{ long: true }, false],
        [{ concurrent: false }, false],
      ] as const) {
        const tx = await db.begin(options)
        await tx.execute(DEPOSIT)
        expect(await yields(db, tx, cluster)).toBe(expected)
      }
    }))
})

describe('what a transaction has read from a leader that is cut off', () => {
  const INSUFFICIENT = new Error('the balance is too low')
  type End = (tx: Transaction, pauseFor: (ms: number) => Promise<void>) => Promise<unknown>
  const ends: [string, End][] = [
    ['an error of its function', () => Promise.reject(INSUFFICIENT)],
    ['a rollback', (tx) => tx.rollback()],
    ['a rollback whose error is ignored', (tx) => tx.rollback().catch(() => undefined)],
    [
      'an error after a rollback that is not awaited',
      async (tx, pauseFor) => {
        tx.rollback().catch(() => undefined)
        await pauseFor(1)
        throw INSUFFICIENT
      },
    ],
    [
      'a commit after an error that has ended it',
      async (tx) => {
        await tx.execute('insert or rollback into account values (1, 0)').catch(() => undefined)
        await tx.query('select 1').catch(() => undefined)
      },
    ],
    ['a commit without writes', async () => undefined],
    ['an error that ends it', (tx) => tx.execute('insert or rollback into account values (1, 0)')],
    [
      'an error that is not awaited',
      async (tx) => void tx.execute('insert into account values (1, 0)'),
    ],
  ]

  test.each(ends)('is not passed on by %s', (_, end) =>
    run(async ({ name }, { cluster }) => {
      await using other = await cluster.connecting()
      const leader = cluster.leader()!
      const client = await cluster.connecting()
      const db = client.database(name)
      await db.transaction((tx) => tx.execute(DEPOSIT))
      await db.execute(DEPOSIT)
      let write: Promise<unknown> | undefined
      const seen: SqlValue[] = []
      const stop = new Error('the callback runs again')
      const outcome = db.transaction(async (tx) => {
        if (write) throw stop
        await tx.query(UNREPEATABLE)
        for (const [i, { peerId }] of cluster.machines.entries())
          if (i !== leader) cluster.network.partition(cluster.machines[leader]!.peerId, peerId)
        write = other.database(name).execute('update account set balance = 0')
        await pause(cluster, 10)
        seen.push(...(await valuesOf(tx, BALANCE)))
        await end(tx, (ms) => pause(cluster, ms))
      }, CONCURRENT)
      const error = await outcome.catch((error: unknown) => error as QuorumliteError)
      cluster.network.heal()
      // On the next leader, the log has another outcome. If SQLite has ended it, it is not replayed.
      if (error !== stop) expect(error).toMatchObject({ code: 'TRANSACTION_LOST' })
      expect(seen).toEqual([102])
      await write
      await client.close()
    }),
  )

  test.each(ends)('is not passed on by %s of a default transaction', (_, end) =>
    run(async ({ name }, { cluster }) => {
      const leader = cluster.leader()!
      const client = await cluster.connecting()
      const db = client.database(name)
      await db.transaction((tx) => tx.execute(DEPOSIT))
      for (const [i, { peerId }] of cluster.machines.entries())
        if (i !== leader) cluster.network.partition(cluster.machines[leader]!.peerId, peerId)
      let seen: SqlValue[] = []
      const outcome = db.transaction(async (tx) => {
        await tx.query(UNREPEATABLE)
        seen = await valuesOf(tx, BALANCE)
        await end(tx, (ms) => pause(cluster, ms))
      })
      await expect(outcome).rejects.toMatchObject({ code: 'TRANSACTION_LOST' })
      expect(seen).toHaveLength(1)
      cluster.network.heal()
      await client.close()
    }),
  )

  test('is not passed on by the rollback of one that was lost', () =>
    run(async (db, { cluster }) => {
      const tx = await db.begin(CONCURRENT)
      await tx.query(UNREPEATABLE)
      cluster.crash(cluster.leader()!)
      await expect(tx.query(BALANCE)).rejects.toMatchObject({ code: 'TRANSACTION_CONFLICT' })
      await expect(tx.rollback()).rejects.toMatchObject({ code: 'TRANSACTION_CONFLICT' })
    }))

  test('is passed on while the leader has its majority, and later reads see it', () =>
    run(async (db, { client }) => {
      const before = client.position!.index
      const refuse = (tx: Transaction): Promise<unknown> =>
        tx.query(BALANCE).then(() => Promise.reject(INSUFFICIENT))
      await expect(db.transaction(refuse, CONCURRENT)).rejects.toBe(INSUFFICIENT)
      expect(client.position!.index).toBeGreaterThan(before)
      const collide = (tx: Transaction): Promise<unknown> =>
        tx.execute('insert or rollback into account values (1, 0)')
      await expect(db.transaction(collide, CONCURRENT)).rejects.toMatchObject({
        code: 'CONSTRAINT_PRIMARYKEY',
      })
    }))
})

describe('the function of a transaction', () => {
  test('sees committed data only', () =>
    run(async (db, { cluster }) => {
      const other = (await cluster.connecting()).database(db.name)
      await other.execute(DEPOSIT)
      const write = other.execute(DEPOSIT)
      const { writes } = cluster.node(cluster.leader()!).server.replica
      while (writes.pendingCount === 0) await pause(cluster, 0.01)
      await db.transaction(async (tx) => {
        const rows = await tx.query(BALANCE)
        expect(rows).toEqual([{ balance: 102 }])
        expect(rows.position.index).toBeGreaterThanOrEqual((await write).position.index)
      })
    }))

  test('needs no node if it is concurrent, and sends no statement', () =>
    run(async (db, { client }) => {
      const { index } = client.position!
      expect(await db.transaction(async () => 7, CONCURRENT)).toBe(7)
      expect(client.position!.index).toBe(index)
    }))

  test('fails with the error of BEGIN, also if it hides that', () =>
    run(async (_, { client }) => {
      const db = client.database('missing')
      const hiding = (tx: Transaction): Promise<unknown> => tx.execute(DEPOSIT).catch(() => 0)
      const wrapping = (tx: Transaction): Promise<unknown> =>
        tx.execute(DEPOSIT).catch(() => Promise.reject(new Error('wrapped')))
      for (const work of [hiding, wrapping])
        await expect(db.transaction(work)).rejects.toMatchObject({ code: 'DATABASE_NOT_FOUND' })
    }))

  test('that fails while its BEGIN waits leaves the write lock free', () =>
    run(async (db, { cluster }) => {
      const holder = await (await cluster.connecting()).database(db.name).begin()
      const error = new Error('the function failed')
      const work = async (tx: Transaction): Promise<void> => {
        void tx.execute(DEPOSIT)
        await pause(cluster, 50)
        throw error
      }
      // Only a concurrent transaction calls its function before BEGIN has completed.
      await expect(db.transaction(work, CONCURRENT)).rejects.toBe(error)
      await holder.commit()
      await db.execute(DEPOSIT, [], { timeoutMs: 500 })
      expect(await valuesOf(db, BALANCE)).toEqual([101])
    }))
})

test.each(seeds(3))(
  'random transactions get what they would get one after the other (seed %i)',
  (seed) =>
    run(async (db, { cluster, client }) => {
      const random = new SeededRandom(seed)
      const key = (): number => 1 + random.below(6)
      const statements: (() => [string, SqlValue[]])[] = [
        () => ['select balance from account where id = ?', [key()]],
        () => ['select count(*) from note where text < ?', [key()]],
        () => [
          'update account set balance = balance + ? where id = ?',
          [60 - random.below(120), key()],
        ],
        () => [
          'update account set balance = ? where id = ? returning id',
          [random.below(9), key()],
        ],
        () => ['insert into account values (?, 50)', [key()]],
        () => ['insert or fail into note values (?), (?)', [key(), key()]],
        () => ['delete from note where text = ?', [key()]],
        () => ['delete from account where id = ?', [key()]],
        () => [random.pick(['savepoint s', 'rollback to s', 'release s']), []],
      ]
      const outcomeOf = (tx: Transaction, [sql, params]: [string, SqlValue[]]): Promise<unknown> =>
        tx.execute(sql, params).then(
          ({ rows, changes }) => ({ rows, changes }),
          (error: QuorumliteError) => (error.retryable ? Promise.reject(error) : error.message),
        )
      await db.execute(`create table journal (number)`)
      await client.copyDatabase(db.name, `${db.name}-serial`)
      const all = Array.from({ length: 60 }, () => ({
        texts: Array.from({ length: 1 + random.below(5) }, () => random.pick(statements)()),
        outcomes: [] as unknown[],
      }))
      let runs = 0
      await Promise.all(
        all.map(async (each, number) => {
          await pause(cluster, random.below(150))
          await db.transaction(
            async (tx) => {
              runs++
              each.outcomes = []
              await tx.execute('insert into journal values (?)', [number])
              for (const text of each.texts) {
                each.outcomes.push(await outcomeOf(tx, text))
                await pause(cluster, random.below(5))
              }
            },
            { concurrent: random.chance(0.9) },
          )
        }),
      )
      expect(runs).toBeGreaterThan(all.length)

      const serial = client.database(`${db.name}-serial`)
      const order = await valuesOf(db, 'select number from journal order by rowid')
      expect(order).toHaveLength(all.length)
      for (const { texts, outcomes } of order.map((number) => all[Number(number)]!)) {
        const expected = await serial.transaction((tx) =>
          Promise.all(texts.map((it) => outcomeOf(tx, it))),
        )
        expect(outcomes).toEqual(expected)
      }
      for (const sql of ['select * from account', 'select * from note'])
        expect(await valuesOf(db, sql)).toEqual(await valuesOf(serial, sql))
    }),
)

test('a concurrent transaction keeps its snapshot during a very large write', async () => {
  const node = { limits: { transactionPagesMax: 8, shortWriteSteps: 1_000 } }
  const cluster = await InlineCluster.start({ seed: 1, nodes: 1, node })
  const [db, other] = [await cluster.connect(), await cluster.connect()]
  await cluster.run(db.execute(SCHEMA))
  const large = `with recursive n(i) as (values (1) union all select i + 1 from n where i < 500)
    insert into note select hex(randomblob(200)) from n`
  const seen: SqlValue[] = []
  const work = async (tx: Transaction): Promise<void> => {
    seen.push(...(await valuesOf(tx, 'select count(*) from note')))
    await other.execute(large)
    seen.push(...(await valuesOf(tx, 'select count(*) from note')))
    await tx.rollback()
  }
  await cluster.run(db.transaction(work, CONCURRENT))
  expect(seen).toEqual([0, 0])
  await cluster.close()
})
