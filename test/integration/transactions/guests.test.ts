// The transactions of a guest run in the transaction thread of its machine's node.

import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { encodeQuery } from '@quorumlite/client/internal'
import { systemClock } from '@quorumlite/runtime'
import { isSlowPath, type SlowPath, type Statement, type ThreadWriter } from '@quorumlite/wire'
import { freeAddresses, generateSecret, open, type OpenOptions, type Quorumlite } from 'quorumlite'
import { expect, onTestFinished, test } from 'vitest'
import { PRODUCT_VERSION } from '../../../packages/core/node/src/api/product-version.ts'
import { dialTransactionThread } from '../../../packages/quorumlite/src/process/transaction-thread/thread-socket.ts'
import { WriterClient } from '../../../packages/quorumlite/src/process/transaction-thread/writer-client.ts'
import { directoryForTest } from '../../support/directories.ts'

const NIGHTLY = { tags: ['nightly'] }
const KEY_FILE = 'socket-transactions.key'

async function opened(options: OpenOptions): Promise<Quorumlite> {
  const ql = await open(options)
  onTestFinished(async () => void (await ql.close()))
  return ql
}

async function counter(ql: Quorumlite, name: string): Promise<number> {
  const line = new RegExp(`^quorumlite_${name}_total\\S* (\\d+)`, 'm')
  return Number(line.exec(await ql.metrics('prometheus'))?.[1])
}

/** Repeats `work` until so many of its transactions were local. On a busy machine, any may not be. */
async function untilLocal(
  guest: Quorumlite,
  count = 1,
  work = (): Promise<unknown> => guest.db.transaction((tx) => tx.query('select * from t')),
): Promise<void> {
  for (const endMs = performance.now() + 60_000; performance.now() < endMs;) {
    const before = await counter(guest, 'local_transactions')
    await work()
    expect(await counter(guest, 'local_transaction_mismatches')).toBe(0)
    if ((await counter(guest, 'local_transactions')) >= before + count) return
  }
  expect.fail('the transactions of the guest have run on the leader')
}

async function startMachine() {
  const options = { dataDir: directoryForTest(), bootstrap: true, secret: generateSecret() }
  const owner = await opened(options)
  await owner.db.execute('create table t (id integer primary key, v); insert into t values (1, 0)')
  const guest = await opened({ ...options, guest: true })
  expect(existsSync(join(options.dataDir, KEY_FILE))).toBe(false)
  await untilLocal(guest)
  return { options, owner, guest }
}

test('the transactions of a guest build on each other, and a query beside them sees as much', async () => {
  const { guest } = await startMachine()
  const { db } = guest
  const increment = (rollsBack: boolean) =>
    db.transaction(async (tx) => {
      const [row] = await db.query('select v from t where id = 1')
      await tx.execute('update t set v = ? + 1 where id = 1', [Number(row?.['v'])])
      const rows = await tx.query(
        "insert into t (v) values (random() || unixepoch('subsec')) returning *",
      )
      if (rollsBack) await tx.rollback()
      return rollsBack ? [] : [...rows]
    })
  const inserted: unknown[] = []
  await untilLocal(guest, 4, async () => {
    inserted.push(...(await Promise.all([false, true, false, false].map(increment))).flat())
  })
  expect(await db.query('select * from t')).toEqual([{ id: 1, v: inserted.length }, ...inserted])
})

test.for([
  ['an immediate', '', 'select 1'],
  ['a deferred', 'deferrable initially deferred', 'select 1'],
  ['a pragma defers a', '', 'pragma defer_foreign_keys = on'],
] as const)('%s constraint: only its violator fails', NIGHTLY, async ([, clause, first]) => {
  const { guest } = await startMachine()
  await guest.db.execute(`create table child (parent references t ${clause})`)
  const insert = (parent: number) =>
    guest.db
      .transaction(async (tx) => {
        await tx.execute(first)
        await tx.execute('insert into child values (?)', [parent])
        return 'committed'
      })
      .catch(({ code }: { code: string }) => code)
  await untilLocal(guest, 2, async () => {
    const outcomes = await Promise.all([1, 7, 1].map(insert))
    expect(outcomes).toEqual(['committed', expect.stringMatching(/^CONSTRAINT/), 'committed'])
  })
  expect(await guest.db.query('select distinct parent from child')).toEqual([{ parent: 1 }])
})

test(
  'a transaction outlasts the thread, and the next owner starts one again',
  NIGHTLY,
  async () => {
    const { options, owner, guest } = await startMachine()
    const tx = await guest.db.begin()
    await tx.execute('insert into t values (2, 0)')
    const closing = owner.close()
    await expect
      .poll(() => existsSync(join(options.dataDir, KEY_FILE)), { interval: 1 })
      .toBe(false)
    expect(await tx.query('select id from t')).toHaveLength(2)
    await tx.commit()
    await closing
    await opened(options)
    await untilLocal(guest)
    expect(await guest.db.query('select id from t')).toHaveLength(2)
  },
)

test('the thread follows a database that is dropped and created again', NIGHTLY, async () => {
  const { guest } = await startMachine()
  for (const column of ['a', 'b']) {
    await guest.client.createDatabase('tenant')
    const db = guest.database('tenant')
    await db.execute(`create table u as select 1 as ${column}`)
    await untilLocal(guest, 1, async () => {
      expect(await db.transaction((tx) => tx.query('select * from u'))).toEqual([{ [column]: 1 }])
    })
    await guest.client.dropDatabase('tenant')
  }
})

test('the next write lock holder takes the local writer from a silent one', NIGHTLY, async () => {
  const { options, guest } = await startMachine()
  const { position } = await guest.db.query('select * from t')
  const dial = () => dialTransactionThread(options.dataDir, options.secret, systemClock)
  const [silent, next] = [new WriterClient(dial, systemClock), new WriterClient(dial, systemClock)]
  const begin = async (client: WriterClient, at = position, release = PRODUCT_VERSION) =>
    client.beginWriting('main', at, release)
  const statement = encodeQuery('insert into t values (2, 0)')
  const runs = async (writer: ThreadWriter | SlowPath, sql: Statement): Promise<boolean> =>
    !isSlowPath(writer) &&
    Object.hasOwn(Object(await writer.run(sql, Date.now)) as object, 'result')
  await expect
    .poll(async () => {
      const first = await begin(silent)
      const before = await runs(first, statement)
      const second = await begin(next)
      return [before, await runs(first, encodeQuery('select 1')), await runs(second, statement)]
    })
    .toEqual([true, false, true])
  expect(await guest.db.query('select id from t')).toHaveLength(1)
  expect(await begin(next, position, 'another release')).toBe('other_release')
  expect(await begin(next, { ...position, timelineId: new Uint8Array(16).fill(7) })).toBe(
    'node_unavailable',
  )
})

test(
  'a caught violation stays local, and the node counts the slow paths of its guest',
  NIGHTLY,
  async () => {
    const { guest } = await startMachine()
    await untilLocal(guest, 1, () =>
      guest.db.transaction((tx) =>
        expect(tx.execute('insert into t values (1, 0)')).rejects.toThrow(
          'UNIQUE constraint failed',
        ),
      ),
    )
    await guest.db.transaction((tx) => tx.query('select 1'), { concurrent: true })
    await expect
      .poll(() => guest.metrics('prometheus'), { timeout: 30_000 })
      .toContain('slow_paths_total{call="transaction",reason="option"} 1')
  },
)

test('the thread needs both the secret and access to the directory', NIGHTLY, async () => {
  const { dataDir, secret } = (await startMachine()).options
  await expect(dialTransactionThread(dataDir, generateSecret(), systemClock)).rejects.toMatchObject(
    {
      code: 'AUTHENTICATION_FAILED',
    },
  )
  writeFileSync(join(dataDir, KEY_FILE), '0'.repeat(32))
  await expect(dialTransactionThread(dataDir, secret, systemClock)).rejects.toMatchObject({
    code: 'UNAVAILABLE',
  })
})

test("a read-only transaction of a follower's guest runs on that follower", NIGHTLY, async () => {
  const [peers, secret] = [await freeAddresses(3), generateSecret()]
  const machines = peers.map((it) => ({ dataDir: directoryForTest(), peers, secret, listen: [it] }))
  await Promise.all(machines.map(opened))
  for (const options of machines) {
    await using guest = await open({ ...options, guest: true })
    const read = () => guest.db.transaction((tx) => tx.query('select 1'), { readOnly: true })
    await expect.poll(async () => (await read()).nodeId).toBe(guest.node.nodeId)
  }
})
