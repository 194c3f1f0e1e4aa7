// Concurrent transactions hold no lock while they wait, in the calling thread and on the leader alike.

import type { Client, Database, Transaction } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { sleep } from '@quorumlite/runtime'
import type { QuorumliteError, SqlValue } from '@quorumlite/wire'
import { describe, expect, onTestFinished, test } from 'vitest'
import { SeededRandom } from '../../sim/random.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'
import { useSharedCluster } from '../../support/shared-cluster.ts'
import { StockSqlite } from '../../support/stock-sqlite.ts'
import { valuesOf } from './local-cluster.ts'

const CONCURRENT = { concurrent: true }
const SCHEMA = `
  create table invoice (id integer primary key autoincrement, code unique, total default 0);
  create table line (id integer primary key, invoice references invoice on delete cascade, amount);
  create table history (what);
  create virtual table search using fts5(text);
  create trigger added after insert on line begin
    update invoice set total = total + new.amount where id = new.invoice;
    insert into history values ('line ' || new.id);
  end;
  create trigger removed after delete on line begin insert into history values ('removed ' || old.id); end`
const INVOICE = 'insert into invoice default values'

const runOnCluster = useSharedCluster(114)
let tokens = 0

interface Context {
  readonly cluster: InlineCluster
  /** The database, for a client of the kind under test, and for a remote one with the secret. */
  readonly db: Database
  readonly other: Database
  readonly client: Client
  readonly pause: (ms: number) => Promise<void>
}

type Connect = (cluster: InlineCluster, root: Client, name: string) => Promise<Client>

const embedded: Connect = async (cluster, _, name) => {
  const client = await cluster.connectingEmbedded((cluster.leader()! + 1) % 3)
  await client.database(name).query('select 1')
  await sleep(cluster.clock, 100)
  return client
}
const withToken: Connect = async (cluster, root, name) => {
  const { access } = clusterOf(root)
  const principal = `writer-${++tokens}`
  await access.grant(principal, 'write', name)
  return cluster.connecting({
    secret: undefined,
    token: (await access.createToken(principal)).token,
  })
}

function run(connect: Connect, body: (context: Context) => Promise<void>): Promise<void> {
  return runOnCluster(async ({ cluster, client, db: other }) => {
    await other.execute(SCHEMA)
    await using own = await connect(cluster, client, other.name)
    const pause = (ms: number): Promise<void> => sleep(cluster.clock, ms)
    await body({ cluster, db: own.database(other.name), other, client, pause })
  })
}

const keyOf = async (on: Pick<Transaction, 'execute'>, sql = INVOICE): Promise<number> =>
  Number((await on.execute(sql)).lastInsertRowid)

describe.each([
  ['in the calling thread', embedded],
  ['with a write token', withToken],
])('a concurrent transaction %s', (where, connect) => {
  test('keeps its keys, which every other kind of insert skips', () =>
    run(connect, async ({ cluster, db, other, client, pause }) => {
      await using local = await embedded(cluster, client, db.name)
      const inserts = [
        () => keyOf(other),
        () => other.transaction(keyOf),
        () => other.transaction(keyOf, { long: true }),
        () => other.transaction(keyOf, CONCURRENT),
        () => local.database(db.name).transaction(keyOf),
        () => local.database(db.name).transaction(keyOf, CONCURRENT),
      ]
      const keys: number[] = []
      for (const insert of inserts) {
        const tx = await db.begin(CONCURRENT)
        keys.push(await keyOf(tx), await insert())
        await pause(300)
        await tx.execute('update invoice set total = 1 where id = ?', [keys.at(-2)!])
        await tx.commit()
      }
      // Each transaction has a block of 32 keys, and the next one follows the other insert.
      expect(keys).toEqual([1, 33, 34, 66, 67, 99, 100, 132, 133, 165, 166, 198])
      expect(await valuesOf(other, 'select id from invoice where total = 1')).toEqual([
        1, 34, 67, 100, 133, 166,
      ])
    }))

  test('appears in activity while it waits, and can be cancelled', () =>
    run(connect, async ({ db, other, client, pause }) => {
      const listed = async () =>
        (await clusterOf(client).activity()).activities.filter(
          ({ kind, database }) => kind.includes('transaction') && database === db.name,
        )
      const [cancelled, committed] = [await db.begin(CONCURRENT), await db.begin(CONCURRENT)]
      await keyOf(cancelled)
      await pause(300)
      const [activity] = await listed()
      const key = await keyOf(committed)
      await clusterOf(client).cancel(activity!.id)
      await pause(300)
      await expect(cancelled.commit()).rejects.toMatchObject({ code: 'CANCELLED' })
      await committed.commit()
      expect(await valuesOf(other, 'select id from invoice')).toEqual([key])
      expect(await listed()).toEqual([])
    }))

  test.each(['TIMEOUT', 'ABORTED'])('ends a waiting statement with its own %s', (code) =>
    run(connect, async ({ db, other, pause }) => {
      const tx = await db.begin(CONCURRENT)
      const aborted = { signal: AbortSignal.abort() }
      await expect(tx.execute(INVOICE, [], aborted)).rejects.toMatchObject({ code: 'ABORTED' })
      await tx.execute("insert into history values ('undone')", [], { timeoutMs: 1_000 })
      const holder = await other.begin()
      const controller = new AbortController()
      const limits = code === 'TIMEOUT' ? { timeoutMs: 50 } : { signal: controller.signal }
      const failure = tx
        .transaction((nested) => nested.execute(INVOICE, [], limits))
        .catch((error) => error.code)
      await pause(100)
      controller.abort()
      expect(await Promise.race([failure, pause(100)])).toBe(code)
      await holder.commit()
      await expect(tx.commit()).rejects.toMatchObject({ code: 'TRANSACTION_LOST' })
      expect(await valuesOf(other, 'select id from invoice union select 1 from history')).toEqual(
        [],
      )
    }),
  )

  test('lets others write after hundreds of statements', () =>
    run(connect, async ({ db, other }) => {
      const tx = await db.begin(CONCURRENT)
      const keys: number[] = []
      // The log outgrows that of a default transaction.
      const sql = `${INVOICE} /* ${'x'.repeat(400)} */`
      for (let i = 0; i < 300; i++) keys.push(await keyOf(tx, sql))
      const foreign = await keyOf(other)
      await tx.commit()
      expect(await valuesOf(other, `select id from invoice where id <> ${foreign}`)).toEqual(keys)
    }))

  test('gets keys above those that were committed before it began', () =>
    run(connect, async ({ db, other }) => {
      const keys: number[] = []
      for (let i = 0; i < 12; i++)
        keys.push(await (i % 4 === 3 ? keyOf(other) : db.transaction(keyOf, CONCURRENT)))
      await other.execute('delete from invoice')
      keys.push(await db.transaction(keyOf, CONCURRENT))
      expect(keys).toEqual([...new Set(keys)].toSorted((a, b) => a - b))
    }))

  test('follows its own explicit key, and does not reveal that to others', () =>
    run(connect, async ({ db, other }) => {
      const tx = await db.begin(CONCURRENT)
      await tx.execute('insert into invoice (id) values (9000)')
      expect([await keyOf(tx), await keyOf(tx)]).toEqual([9001, 9002])
      expect(await keyOf(other)).toBeLessThan(100)
      await tx.commit()
    }))

  test('gets its hidden rowids at its commit', () =>
    run(connect, async ({ db, other }) => {
      const tx = await db.begin(CONCURRENT)
      expect(
        (await tx.execute("insert into history values ('second')")).lastInsertRowid,
      ).toBeUndefined()
      await other.execute("insert into history values ('first')")
      await tx.commit()
      expect(await valuesOf(other, 'select rowid, what from history')).toEqual([
        1,
        'first',
        2,
        'second',
      ])
    }))

  test('conflicts if an explicit key takes its own', () =>
    run(connect, async ({ db, other }) => {
      const tx = await db.begin(CONCURRENT)
      await other.execute('insert into invoice (id, code) values (?, 1)', [await keyOf(tx)])
      await expect(tx.commit()).rejects.toMatchObject({ code: 'TRANSACTION_CONFLICT' })
      expect(await valuesOf(other, 'select code from invoice')).toEqual([1])
    }))

  test('runs again if its key was taken after a failover', () =>
    run(connect, async ({ cluster, db, other }) => {
      const keys: number[] = []
      await db.transaction(async (tx) => {
        if (keys.push(await keyOf(tx)) > 1) return
        cluster.crash(cluster.leader()!)
        await other.execute("insert into invoice (code) values ('other')")
      }, CONCURRENT)
      expect(keys).toEqual([1, expect.any(Number)])
      expect(await valuesOf(other, 'select code from invoice order by id')).toEqual(['other', null])
    }))

  test('does not take the key of a transaction of its client that resumes after a failover', () =>
    run(connect, async ({ cluster, db, other, pause }) => {
      const concurrent = await db.begin(CONCURRENT)
      let reserved: Promise<number> | undefined
      const key = await db.transaction(async (tx) => {
        const key = await keyOf(tx)
        cluster.crash(cluster.leader()!)
        await other.query('select 1')
        reserved = keyOf(concurrent)
        await pause(100)
        return key
      })
      expect([key, await reserved]).toEqual([1, 2])
      await concurrent.commit()
    }))

  test('is not committed in a new database of the same name', () =>
    run(connect, async ({ db, other, client }) => {
      const tx = await db.begin(CONCURRENT)
      await tx.execute("insert into history values ('old')")
      await client.dropDatabase(db.name)
      await client.createDatabase(db.name)
      await other.execute(SCHEMA)
      await expect(tx.commit()).rejects.toThrow()
      expect(await valuesOf(other, 'select * from history')).toEqual([])
    }))

  test('times out', () =>
    run(connect, async ({ db, pause }) => {
      const tx = await db.begin({ ...CONCURRENT, durationMs: 500 })
      await keyOf(tx)
      await pause(700)
      await expect(tx.commit()).rejects.toMatchObject({ code: 'TRANSACTION_TIMEOUT' })
    }))

  test.each(seeds(scaled(1, { nightly: 40 })))(
    'equals the order of the commits on plain SQLite, given its keys (seed %i)',
    (seed) =>
      run(connect, (context) => compareWithSqlite(context, new SeededRandom(seed + where.length))),
  )
})

test('the leader reserves no key on top of an unconfirmed one', () =>
  run(withToken, async ({ cluster, db, other, pause }) => {
    const tx = await db.begin(CONCURRENT)
    await tx.query('select 1')
    const leader = cluster.machines[cluster.leader()!]!
    for (const { peerId } of cluster.machines)
      if (peerId !== leader.peerId) cluster.network.partition(leader.peerId, peerId)
    const write = other.execute('insert into invoice (id) values (700)')
    await pause(20)
    const key = keyOf(tx)
    expect(await Promise.race([key, pause(100)])).not.toBeTypeOf('number')
    cluster.network.heal()
    await write
    expect(await key).toBe(701)
    await tx.commit()
  }))

test('there can be more concurrent transactions than connections', () =>
  run(embedded, async ({ db, other }) => {
    const all = await Promise.all(Array.from({ length: 70 }, () => db.begin(CONCURRENT)))
    const keys = await Promise.all(all.map((tx) => keyOf(tx)))
    for (const [i, tx] of all.entries())
      expect(await valuesOf(tx, 'select id from invoice')).toEqual([keys[i]])
    await all[0]!.commit()
    await Promise.all(all.slice(1).map((tx) => tx.rollback()))
    expect(await valuesOf(other, 'select id from invoice')).toEqual([keys[0]])
  }))

test('transactions that wait for keys share a reservation', () =>
  run(embedded, async ({ cluster, db }) => {
    const all = await Promise.all(Array.from({ length: 30 }, () => db.begin(CONCURRENT)))
    await Promise.all(all.map((tx) => tx.query('select 1')))
    const timeOf = async (some: typeof all): Promise<number> => {
      const startMs = cluster.clock.nowMs()
      await Promise.all(some.map((tx) => keyOf(tx)))
      return cluster.clock.nowMs() - startMs
    }
    const oneMs = await timeOf(all.slice(0, 1))
    expect(await timeOf(all.slice(1))).toBeLessThan(4 * oneMs)
    await Promise.all(all.map((tx) => tx.commit()))
  }))

interface Step {
  /** `#` stands for a key that the cluster generates, and that plain SQLite is given. */
  readonly sql: string
  outcome?:
    | { readonly rows: SqlValue[]; readonly changes: number; readonly key: unknown }
    | 'failed'
}

async function compareWithSqlite(
  { db, other, pause }: Context,
  random: SeededRandom,
): Promise<void> {
  const code = (): number => random.below(12)
  const ofCode = (): string => `(select id from invoice where code = ${code()})`
  const templates = [
    () => `insert into invoice (id, code) values (#, ${code()})`,
    () => `insert into invoice (id, code) values (#, ${100 + random.below(1e6)})`,
    () => `insert into line values (#, ${ofCode()}, ${code()})`,
    () => `insert into line values (#, ${ofCode()}, ${code()})`,
    () => `insert into search (rowid, text) values (#, 'word${code()}')`,
    () => `select rowid from search('word${code()}') order by rowid`,
    () => `select id, total from invoice where code = ${code()}`,
    () => `select id from line where invoice = ${ofCode()} order by id`,
    () => `delete from invoice where code = ${code()}`,
    () => `update invoice set total = total + 1 where code = ${code()} returning total`,
  ]
  const all = Array.from({ length: 50 }, () =>
    Array.from({ length: 1 + random.below(4) }, (): Step => ({ sql: random.pick(templates)() })),
  )
  let runs = 0
  const transact = async (steps: Step[], number: number): Promise<void> => {
    await pause(random.below(120))
    const work = async (tx: Transaction): Promise<void> => {
      runs++
      await tx.execute('insert into history values (?)', [number])
      for (const step of steps) {
        step.outcome = await tx.execute(step.sql.replace('#', 'null'), [], { values: true }).then(
          ({ rows, changes, lastInsertRowid: key }) => ({ rows: rows.flat(), changes, key }),
          (error: QuorumliteError) => (error.retryable ? Promise.reject(error) : 'failed'),
        )
        await pause(random.below(8))
      }
    }
    await random.pick([db, db, other]).transaction(work, { concurrent: random.chance(0.85) })
  }
  await Promise.all(all.map(transact))
  expect(runs).toBeGreaterThan(all.length)

  using plain = new StockSqlite()
  const rowsOf = (sql: string): unknown[] =>
    plain
      .prepare(sql)
      .all()
      .flatMap((row) => Object.values(row as object))
  plain.exec(`pragma foreign_keys = on; ${SCHEMA}`)
  const order = await valuesOf(
    other,
    "select what from history where typeof(what) = 'integer' order by rowid",
  )
  expect(order).toHaveLength(all.length)
  for (const number of order) {
    plain.exec(`insert into history values (${String(number)})`)
    for (const { sql, outcome } of all[Number(number)]!) {
      if (outcome === 'failed') {
        expect(() => plain.exec(sql.replace('#', 'null'))).toThrow('UNIQUE')
        continue
      }
      const rows = rowsOf(sql.replace('#', String(outcome!.key)))
      const changes = sql.startsWith('select') ? 0 : rowsOf('select changes()')[0]
      expect({ rows, changes }, sql).toEqual({ rows: outcome!.rows, changes: outcome!.changes })
    }
  }
  for (const table of ['invoice', 'line', 'history', 'search', 'sqlite_sequence']) {
    const sql = `select rowid as place, * from ${table} order by rowid`
    expect(await valuesOf(other, sql), table).toEqual(rowsOf(sql))
  }
}

test('a write token cannot supply keys', () =>
  run(withToken, async ({ db }) => {
    const tx = await db.begin(CONCURRENT)
    const parameters = { cells: new Uint8Array(0), names: [] }
    const inputs = { keys: [{ table: 'invoice', first: '77', count: 1 }] }
    await (tx as unknown as { send(it: object): Promise<unknown> }).send({
      sql: INVOICE,
      parameters,
      inputs,
    })
    expect(await valuesOf(tx, 'select id from invoice')).toEqual([1])
    await tx.rollback()
  }))

test('a generated key takes the write lock until the cluster is upgraded', async () => {
  const node = { limits: { clusterVersionMax: 6 } }
  const cluster = await InlineCluster.start({ seed: 1, nodes: 1, node })
  onTestFinished(() => cluster.close())
  const body = async (): Promise<void> => {
    const [db, other] = [await cluster.connectingEmbedded(0), await cluster.connecting()]
    await db.execute(SCHEMA)
    const tx = await db.begin(CONCURRENT)
    expect(await keyOf(tx)).toBe(1)
    const second = keyOf(other)
    expect(await Promise.race([second, sleep(cluster.clock, 200)])).not.toBeTypeOf('number')
    await tx.commit()
    expect(await second).toBe(2)
  }
  await cluster.run(body())
})

test.each([
  ['on the leader', withToken, 300],
  ['in the calling thread', embedded, 100],
])(
  'status suggests `concurrent` for transactions that wait with the write lock %s',
  (_, connect, waitMs) =>
    run(connect, async ({ cluster, db, client, pause }) => {
      const problemsAfter = async (concurrent: boolean): Promise<string> => {
        for (const endMs = cluster.clock.nowMs() + 11_000; cluster.clock.nowMs() < endMs;)
          await db.transaction(
            (tx) =>
              tx.execute("insert into history values ('card 4242')").then(() => pause(waitMs)),
            { concurrent },
          )
        return JSON.stringify((await clusterOf(client).status()).problems)
      }
      expect(await problemsAfter(true)).not.toContain(`'${db.name}'`)
      const problems = await problemsAfter(false)
      expect(problems).toMatch(/insert into history values \(\?\).*concurrent: true.*safe to rerun/)
      expect(problems).not.toContain('4242')
    }),
)
