// Reserved keys can commit out of order. The result must still be that of a serial order, in which
// plain SQLite generates keys in the same order.

import type { Client, Database, Transaction } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { enableChanges } from '@quorumlite/feed'
import { sleep } from '@quorumlite/runtime'
import { describe, expect, test } from 'vitest'
import { SeededRandom } from '../../sim/random.ts'
import type { InlineCluster } from '../../support/inline-cluster.ts'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'
import { useSharedCluster } from '../../support/shared-cluster.ts'
import { valuesOf } from './local-cluster.ts'
import { hasSerialOrder, type Step } from './serial-order.ts'

const CONCURRENT = { concurrent: true }
const TABLES = ['ledger', 'job', 'log', 'wallet', 'setting']
const SCHEMA = `${TABLES.map((table) => `drop table if exists ${table};`).join('')}
  create table ledger (id integer primary key, tag, balance check (balance >= 0), ledger_key, job_key);
  create table job (id integer primary key autoincrement, tag text unique collate nocase, n default 0, job_key, ledger_key);
  create index job_n on job (n);
  create table log (tag);
  create table wallet (id integer primary key, trail);
  create table setting (name primary key, tag) without rowid;
  insert into ledger (tag, balance) values ('start', 100);
  insert into wallet values (0, ''), (1, '')`
const LEDGER = 'returning id as ledger_new, tag'
const JOB = 'returning id as job_new, tag'
const FINAL = [
  'select tag, balance, ledger_key, job_key from ledger order by id',
  'select tag, n, job_key, ledger_key from job order by id',
  'select tag from log order by rowid',
  'select * from wallet',
  'select * from setting',
]
const PAY =
  'insert into ledger (balance) select balance - ? from ledger order by id desc limit 1 returning id'

const runOnCluster = useSharedCluster(131)

interface Context {
  readonly cluster: InlineCluster
  readonly client: Client
  /** A remote client, whose concurrent transactions run on the leader. */
  readonly remote: Database
  /** Clients in the processes of two nodes. */
  readonly embedded: readonly [Database, Database]
  readonly pause: (ms: number) => Promise<void>
}

function run(body: (context: Context) => Promise<void>): Promise<void> {
  return runOnCluster(async ({ cluster, client, db: remote }) => {
    await remote.execute(SCHEMA)
    await using first = await cluster.connectingEmbedded((cluster.leader()! + 1) % 3)
    await using second = await cluster.connectingEmbedded((cluster.leader()! + 2) % 3)
    const embedded = [first.database(remote.name), second.database(remote.name)] as const
    const pause = (ms: number) => sleep(cluster.clock, ms)
    for (const db of embedded) await db.query('select 1')
    await pause(100)
    await body({ cluster, client, remote, embedded, pause })
  })
}

const addJob = async (on: Pick<Transaction, 'execute'>, tag: string | null = null) =>
  Number((await on.execute('insert into job (tag) values (?)', [tag])).lastInsertRowid)

function randomStatements(random: SeededRandom, name: string): string[] {
  const plain = [
    (tag: string) => `insert into job (tag) values ('${tag}') ${JOB}`,
    (tag: string) => `insert into ledger (tag, balance) values ('${tag}', 90) ${LEDGER}`,
    () => `update job set n = n + 1 where tag = '${name}-0'`,
  ]
  const others = [
    (tag: string) =>
      `insert into ledger (tag, balance) select '${tag}', balance - ${random.below(70)} from ledger order by id desc limit 1 ${LEDGER}`,
    (tag: string) =>
      `insert into ledger (tag, balance, ledger_key) select '${tag}', 50, max(id) from ledger ${LEDGER}`,
    (tag: string) => `insert into job (tag, job_key) select '${tag}', max(id) from job ${JOB}`,
    (tag: string) =>
      `insert into job (tag, job_key) values ('${tag}', (select seq from sqlite_sequence where name = 'job')) ${JOB}`,
    (tag: string) =>
      `insert into ledger (tag, balance, job_key) select '${tag}', 70, max(id) from job ${LEDGER}`,
    (tag: string) => `insert into job (tag, n) select '${tag}', count(*) from job ${JOB}`,
    (tag: string) =>
      `insert into job (tag) select '${tag}' || value from json_each('[1, 2]') ${JOB}`,
    (tag: string) => `insert into log values ('${tag}')`,
    (tag: string) => `update wallet set trail = trail || '${tag}' where id = ${random.below(2)}`,
    (tag: string) => `replace into setting values ('last', '${tag}')`,
    () => 'update job set n = n + 10 where id = (select max(id) from job)',
    () => 'update job set n = n + 100 where n = 0',
    () => 'delete from job where id = (select max(id) from job)',
    () => 'select tag from ledger order by id desc limit 1',
  ]
  return Array.from({ length: 1 + random.below(3) }, (_, i) =>
    random.pick(random.chance(0.5) ? plain : others)(`${name}-${i}`),
  )
}

/** Resolves with the statements of the run that has committed, if any has. */
async function transact(
  { remote, embedded, pause }: Context,
  random: SeededRandom,
  name: string,
): Promise<Step[] | undefined> {
  const statements = randomStatements(random, name)
  const db = random.pick([remote, embedded[0], embedded[0], embedded[1]])
  const work = async (tx: Transaction) => {
    const steps: Step[] = []
    for (const sql of statements) {
      const outcome = await tx.execute(sql).then(
        ({ rows }) => rows,
        (error) => (error.code.startsWith('CONSTRAINT') ? 'constraint' : Promise.reject(error)),
      )
      steps.push({ sql, outcome })
      await pause(random.pick([0, 0, 10, 40]))
    }
    // A statement that cannot be replayed makes the transaction take the write lock early.
    if (random.chance(0.1)) await tx.execute('create table if not exists log (tag)')
    return steps
  }
  const inBatch = async () =>
    (await db.batch(statements)).map(({ rows }, i) => ({ sql: statements[i]!, outcome: rows }))
  await pause(random.below(30))
  const options = random.pick([{}, { long: true }, ...Array(8).fill(CONCURRENT)])
  return (random.chance(0.15) ? inBatch() : db.transaction(work, options)).catch((error) => {
    if (!/^(CONSTRAINT|TRANSACTION_LOST)/.test(error.code)) throw error
    return undefined
  })
}

test.each(seeds(scaled(2, { nightly: 60 })))(
  'overlapping transactions equal a serial order on plain SQLite with its own keys (seed %i)',
  (seed) =>
    run(async (context) => {
      const { client, remote, pause } = context
      const random = new SeededRandom(seed)
      if (seed % 2) await enableChanges(remote)
      let committed = 0
      for (let round = 0; round < 40; round++) {
        await remote.execute(SCHEMA)
        const failOver = () =>
          pause(random.below(60)).then(() => clusterOf(client).transferLeadership())
        const [all] = await Promise.all([
          Promise.all(Array.from('abcde', (name) => transact(context, random, name))),
          random.chance(0.2) && failOver(),
        ])
        const transactions = all.filter((steps) => steps !== undefined)
        committed += transactions.length
        const final = []
        for (const sql of FINAL) final.push({ sql, outcome: [...(await remote.query(sql))] })
        const history = { schema: SCHEMA, transactions, final }
        expect(hasSerialOrder(history), JSON.stringify({ transactions, final }, null, 1)).toBe(true)
      }
      expect(committed).toBeGreaterThan(160)
    }),
)

describe.each([
  ['in the calling thread', ({ embedded }: Context) => embedded[0]],
  ['on the leader', ({ remote }: Context) => remote],
])('a concurrent transaction %s', (_, choose) => {
  test('conflicts if it has read a row with a higher key than its own', () =>
    run(async (context) => {
      const slow = await choose(context).begin(CONCURRENT)
      await slow.execute(PAY, [80])
      await context.embedded[1].transaction((tx) => tx.execute(PAY, [1]), CONCURRENT)
      await expect(slow.commit()).rejects.toMatchObject({ code: 'TRANSACTION_CONFLICT' })
      expect(await valuesOf(context.remote, 'select balance from ledger')).toEqual([100, 99])
    }))

  test('conflicts if its keys are above and below those of another', () =>
    run(async (context) => {
      const [a, b] = [
        await choose(context).begin(CONCURRENT),
        await context.remote.begin(CONCURRENT),
      ]
      const sql = 'insert into ledger (balance) values (1)'
      await addJob(a)
      await addJob(b)
      await b.execute(sql)
      await a.execute(sql)
      await b.commit()
      await expect(a.commit()).rejects.toMatchObject({ code: 'TRANSACTION_CONFLICT' })
    }))

  test.each([
    ['an explicit key', 'insert into job (id) values (500)'],
    ['a changed key', 'update job set id = 500 where id = 1'],
    ['an ignored row', "insert or ignore into job (tag) values ('first')"],
  ])('comes before %s, and so before what has seen it', (_, sql) =>
    run(async (context) => {
      const { remote } = context
      await addJob(remote, 'first')
      const tx = await choose(context).begin(CONCURRENT)
      await addJob(tx)
      await remote.batch([sql, 'insert into log select max(id) from job'])
      await addJob(remote)
      await expect(tx.commit()).rejects.toMatchObject({ code: 'TRANSACTION_CONFLICT' })
    }),
  )

  test.each([false, true])(
    'never conflicts if all only insert into one table, and update their own rows (feed: %s)',
    (hasFeed) =>
      run(async (context) => {
        const { remote, embedded, pause } = context
        const random = new SeededRandom(7)
        if (hasFeed) await enableChanges(remote)
        const insert = async (db: Database, number: number) => {
          await pause(random.below(100))
          if (number % 5 === 4) return addJob(db)
          const tx = await db.begin(number % 10 === 3 ? { long: true } : CONCURRENT)
          for (let i = random.below(4); i >= 0; i--) {
            const id = await addJob(tx, `Job ${number}.${i}`)
            await pause(random.below(20))
            await tx.execute('update job set n = ? where id = ?', [number, id])
          }
          await tx.execute("insert into job (n) select value from json_each('[1, 2]')")
          return tx.commit()
        }
        const clients = [choose(context), choose(context), embedded[1]]
        await Promise.all(Array.from({ length: 40 }, (_, i) => insert(random.pick(clients), i)))
      }),
  )

  test('takes its keys for several tables at once, after an earlier one has used them', () =>
    run(async (context) => {
      const db = choose(context)
      const addEntry = (tx: Transaction) => tx.execute('insert into ledger (balance) values (1)')
      await db.transaction((tx) => addJob(tx).then(() => addEntry(tx)), CONCURRENT)
      const [a, b] = [await db.begin(CONCURRENT), await db.begin(CONCURRENT)]
      await addJob(a)
      await addJob(b)
      for (const tx of [b, a]) await addEntry(tx).then(() => tx.commit())
      expect(await valuesOf(db, 'select id from ledger')).toEqual([1, 2, 3, 35])
    }))

  test('commits after another, if both insert thousands of rows', () =>
    run(async (context) => {
      const sql = `with recursive each(i) as (select 1 union all select i + 1 from each where i < 2000)
        insert into job (n) select i from each`
      const tx = await choose(context).begin(CONCURRENT)
      await tx.execute(sql)
      await context.remote.execute(sql)
      await tx.commit()
      expect(await valuesOf(context.remote, 'select count(*) from job')).toEqual([4000])
    }))

  test('does not reuse an AUTOINCREMENT key after a failover', () =>
    run(async (context) => {
      const { client, remote } = context
      const tx = await choose(context).begin(CONCURRENT)
      const key = await addJob(tx)
      await clusterOf(client).transferLeadership()
      expect(await addJob(remote)).toBe(key)
      await remote.execute('delete from job')
      await expect(tx.commit()).rejects.toMatchObject({ code: 'TRANSACTION_CONFLICT' })
    }))

  test.each(['commit', 'rollback'] as const)('reserves no keys after its %s', (end) =>
    run(async (context) => {
      const db = choose(context)
      const all = await Promise.all(Array.from({ length: 8 }, () => db.begin(CONCURRENT)))
      for (const tx of all) await addJob(tx)
      await Promise.all(all.map((tx) => tx[end]()))
      await db.execute('delete from job; delete from sqlite_sequence')
      const keys = [await addJob(db), await db.transaction(addJob)]
      for (let i = 0; i < 3; i++) keys.push(await db.transaction(addJob, CONCURRENT))
      expect([...keys, await addJob(db)]).toEqual([1, 2, 3, 4, 5, 6])
    }),
  )

  test.each([false, true])('reserves no keys of a table that is dropped (long: %s)', (long) =>
    run(async (context) => {
      const { remote } = context
      await using tx = await choose(context).begin(CONCURRENT)
      await addJob(tx)
      const first = await remote.transaction((it) => it.execute(SCHEMA).then(() => addJob(it)), {
        long,
      })
      expect([first, await addJob(remote)]).toEqual([1, 2])
      await expect(tx.commit()).rejects.toMatchObject({ code: 'TRANSACTION_CONFLICT' })
    }),
  )
})

test('a conflict of keys costs the other transactions of a grant nothing', () =>
  run(async ({ embedded: [db], remote, pause }) => {
    const [before, slow] = [await db.begin(CONCURRENT), await db.begin(CONCURRENT)]
    await addJob(before)
    await slow.execute(PAY, [80])
    await remote.execute(PAY, [1])
    // The result is the same with both transactions and with neither, but not with only one.
    const sql = 'select (select count(*) from ledger) - (select count(*) from job)'
    const read = () => db.transaction((tx) => valuesOf(tx, sql))
    const holder = await remote.begin()
    const ends = Promise.allSettled([read(), before.commit(), slow.commit(), pause(10).then(read)])
    await pause(20)
    await holder.rollback()
    const outcomes = (await ends).map((it) => ('reason' in it ? it.reason.code : it.value))
    expect(outcomes).toEqual([[2], undefined, 'TRANSACTION_CONFLICT', [1]])
  }))

test('a transaction that is left out is never reported as committed', () =>
  run(async ({ cluster, remote, pause }) => {
    const controller = new AbortController()
    // The first caller stops waiting while the second transaction is replayed in their grant.
    await using client = await cluster.connectingEmbedded(
      (cluster.leader()! + 1) % 3,
      { outcomeGraceMs: 0 },
      (writer) => ({
        run(statement, clock) {
          if (statement.sql.includes('job')) controller.abort()
          return writer.run(statement, clock)
        },
      }),
    )
    const db = client.database(remote.name)
    await db.query('select 1').then(() => pause(100))
    const slow = await db.begin({ ...CONCURRENT, signal: controller.signal })
    const other = await db.begin(CONCURRENT)
    await slow.execute(PAY, [80])
    await addJob(other)
    await remote.execute(PAY, [1])
    const [error] = await Promise.all([slow.commit().catch((it) => it), other.commit()])
    // The other caller may already have let the cluster delete the outcome.
    const answer = await error.ask().catch((it) => it)
    expect(answer.kind ?? answer.code).toMatch(/^(not-executed|NUMBER_TOO_OLD)$/)
    const rows = await valuesOf(remote, 'select balance from ledger union all select n from job')
    expect(rows).toEqual([100, 99, 0])
  }))
