// A plain BEGIN gives up the write lock if it only reads for a while. The sessions of these tests
// have a virtual clock, which decides when that happens.

import { parseSql, SqlSession } from '@quorumlite/client/internal'
import type { SqlValue } from '@quorumlite/wire'
import { afterAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import {
  READING_HOLD_MS,
  WRITE_CHECK_MS,
} from '../../../packages/core/client/src/transactions/lock-yielding.ts'
import { TransactionBegins } from '../../../packages/core/client/src/transactions/transaction-begins.ts'
import { createVirtualClock } from '../../../packages/core/testing/src/virtual-clock.ts'
import { startGateway } from '../http/gateway-fixture.ts'

const fixture = await startGateway()
const { db } = fixture.ql
const clock = createVirtualClock()
const pause = (): Promise<void> => clock.advance(READING_HOLD_MS)
const balances = async (): Promise<unknown[]> =>
  (await db.query('select n from account order by id', [], { values: true })).flat()

afterAll(() => fixture.close())
beforeEach(async () => {
  await db.execute(`drop table if exists account; create table account (id integer primary key, n);
    insert into account values (1, 0), (2, 0)`)
})

/** `run` returns the first value or the error code of its last statement. */
function openSession() {
  const statementOptions = { values: true }
  const session = new SqlSession<SqlValue[]>({
    database: () => db,
    statementOptions,
    clock,
    yieldsWhileReading: true,
  })
  onTestFinished(() => session.close())
  async function run(...statements: string[]): Promise<unknown> {
    let last: unknown
    for (const sql of statements) {
      last = await session.run({ parsed: parseSql(sql) }).then(
        ({ rows }) => rows[0]?.[0] ?? 'ok',
        ({ code }: { code: string }) => code,
      )
    }
    return last
  }
  return { session, run }
}

async function increment(): Promise<unknown> {
  const { run } = openSession()
  const n = Number(await run('begin', 'select n from account where id = 1'))
  return run(`update account set n = ${n + 1} where id = 1`, 'commit')
}

test('last_insert_rowid() is 0 after an insert of that rowid, but not after an upsert that updates', async () => {
  const { run } = openSession()
  const upsert = 'insert into account values (7, 0) on conflict do update set n = 1'
  expect(await run(upsert, upsert, 'select last_insert_rowid()')).toBe(7)
  expect(await run('insert into account values (0, 0)', 'select last_insert_rowid()')).toBe(0)
})

test('a reader that pauses holds up no writer, and keeps its snapshot', async () => {
  const { run } = openSession()
  await run('begin', 'select n from account where id = 1')
  await pause()
  await db.execute('update account set n = 5')
  expect([await run('select sum(n) from account'), await run('commit')]).toEqual([0, 'ok'])
})

test('Sequelize can set the isolation level of such a reader', async () => {
  const { session, run } = openSession()
  await run('begin', 'PRAGMA read_uncommitted = OFF;', 'select n from account')
  await pause()
  expect([await run('select 1'), session.holdsWriteLock]).toEqual([1, false])
})

test.each([[['update account set n = 5']], [['begin immediate', 'delete from account', 'commit']]])(
  'ten readers that pause hold up %j for one short check',
  async (statements) => {
    const readers = Array.from({ length: 10 }, () => openSession().run('begin', 'select 1'))
    await readers[0]
    const write = openSession().run(...statements)
    await clock.advance(WRITE_CHECK_MS)
    expect(await write).toBe('ok')
    for (const reader of readers) {
      expect(await reader).toBe(1)
      await pause()
    }
  },
)

test('a transaction that has let a write pass keeps its place before the next plain BEGIN', async () => {
  const first = openSession()
  await first.run('begin', 'select n from account where id = 1')
  const second = increment()
  const write = openSession().run('update account set n = 5 where id = 2')
  await clock.advance(WRITE_CHECK_MS)
  await write
  await db.transaction((tx) => tx.execute('delete from account where id = 3'))
  expect(await first.run('update account set n = 1 where id = 1', 'commit')).toBe('ok')
  expect([await second, await balances()]).toEqual(['ok', [2, 5]])
})

test('a BEGIN that is cancelled while it waits in the queue holds up no other', async () => {
  const [first, controller] = [openSession(), new AbortController()]
  await first.run('begin')
  const cancelled = openSession().session.begin('deferred', { signal: controller.signal })
  const third = increment()
  controller.abort()
  await expect(cancelled).rejects.toMatchObject({ code: 'ABORTED' })
  await first.run('rollback')
  expect(await third).toBe('ok')
})

test('twenty transactions that read and then change one row all succeed', async () => {
  const outcomes = await Promise.all(Array.from({ length: 20 }, increment))
  expect([new Set(outcomes), await balances()]).toEqual([new Set(['ok']), [20, 0]])
})

test('it can write after the pause if what it has read is unchanged, and keeps its savepoints', async () => {
  const { run } = openSession()
  await run('savepoint a', 'select n from account where id = 1', 'select * from missing')
  await pause()
  await db.execute('update account set n = 5 where id = 2')
  await run('savepoint b', 'update account set n = 7', 'rollback to b')
  expect(await run('update account set n = n + 1', 'release a')).toBe('ok')
  expect(await balances()).toEqual([1, 6])
})

test.each([
  ['before the pause', 'select n from account where id = 2', 'select 1'],
  ['after the pause', 'select 1', 'select n from account where id = 2'],
  ['as the absence of a row', 'select * from account where n > 0', 'select 1'],
  ['in a query too long to record', `select n, '${'x'.repeat(200_000)}' from account`, 'select 1'],
])('it cannot write after a change of what it has read %s', async (_, before, after) => {
  const { run } = openSession()
  await run('begin', before)
  await pause()
  await db.execute('update account set n = 5 where id = 2')
  expect(await run(after, 'update account set n = 1 where id = 1')).toBe('TRANSACTION_CONFLICT')
  expect(await run('delete from account')).toBe('TRANSACTION_CONFLICT')
  expect(await run('commit')).toBe('TRANSACTION_CONFLICT')
  expect([await run('rollback'), await balances()]).toEqual(['ok', [0, 5]])
})

test('it fails if it has lost the write lock before it has got its snapshot', async () => {
  const { run } = openSession()
  await run('begin', 'select n from account')
  using _spy = vi
    .spyOn(TransactionBegins.prototype, 'readOnly')
    .mockImplementationOnce(async function (this: TransactionBegins, ...args) {
      const { activities } = await fixture.ql.cluster.activity()
      await fixture.ql.cluster.cancel(
        activities.find(({ kind }) => kind.includes('transaction'))!.id,
      )
      return this.readOnly(...args)
    })
  await pause()
  expect(await run('select n from account', 'select n from account')).toBe(
    'TRANSACTION_ROLLED_BACK',
  )
})

test.each([[['begin immediate']], [['begin', 'delete from account']]])(
  'after %j it keeps the write lock',
  async (statements) => {
    const { session, run } = openSession()
    await run(...statements)
    await pause()
    expect([await run('select 1'), session.holdsWriteLock]).toEqual([1, true])
  },
)
