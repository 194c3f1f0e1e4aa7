import type { Transaction } from '@quorumlite/client'
import { beforeEach, describe, expect, test } from 'vitest'
import { countTo, type DatabaseHarness, rowsOf } from './database-fixtures.ts'

const BALANCES = 'select balance from account order by id'
const DEPOSIT = 'update account set balance = balance + 1 where id = 1'
/** This query exceeds the budget of the calling thread, so its transaction has to move to a worker. */
const SLOW_QUERY = `select count(*), (select sum(balance) from account) from (${countTo(100_000)})`

export function testTransactions(on: DatabaseHarness): void {
  beforeEach(async () => {
    await on.db.execute(`
    create table account (id integer primary key, balance integer check (balance >= 0));
    insert into account values (1, 100), (2, 0)`)
  })

  describe.each([{}, { long: true }, { concurrent: true }])('with %j', (options) => {
    const transaction = <T>(work: (tx: Transaction) => Promise<T>) =>
      on.db.transaction(work, options)

    test('read their own writes, which other callers see after the commit', async () => {
      const seen = await transaction(async (tx) => {
        await tx.execute('update account set balance = balance - 30 where id = 1')
        const both = [await rowsOf(tx, BALANCES), await rowsOf(on.db, BALANCES)]
        await tx.execute('update account set balance = balance + 30 where id = 2')
        return both
      })
      expect(seen).toEqual([
        [[70], [0]],
        [[100], [0]],
      ])
      expect(await rowsOf(on.db, BALANCES)).toEqual([[70], [30]])
    })

    test('roll back if the callback throws or calls rollback', async () => {
      const error = new RangeError('changed my mind')
      const failing = transaction((tx) => tx.execute(DEPOSIT).then(() => Promise.reject(error)))
      await expect(failing).rejects.toBe(error)
      await transaction((tx) => tx.execute(DEPOSIT).then(() => tx.rollback()))
      expect(await rowsOf(on.db, BALANCES)).toEqual([[100], [0]])
    })

    test('continue after a failed statement and after a slow one', async () => {
      await transaction(async (tx) => {
        await tx.execute(DEPOSIT)
        await expect(tx.execute('update account set balance = -1')).rejects.toMatchObject({
          code: 'CONSTRAINT_CHECK',
        })
        expect(await rowsOf(tx, SLOW_QUERY)).toEqual([[100_000, 101]])
        await tx.execute(DEPOSIT)
      })
      expect(await rowsOf(on.db, BALANCES)).toEqual([[102], [0]])
    })

    test('lose no update when they run at the same time', async () => {
      const increment = async (tx: Transaction): Promise<void> => {
        const [[balance] = []] = await rowsOf(tx, BALANCES)
        await tx.execute('update account set balance = ? where id = 1', [Number(balance) + 1])
      }
      await Promise.all(Array.from({ length: 4 }, () => transaction(increment)))
      expect(await rowsOf(on.db, BALANCES)).toEqual([[104], [0]])
    })

    test('from begin() take effect only if they are committed', async () => {
      for (const commits of [false, true]) {
        await using tx = await on.db.begin(options)
        await tx.execute(DEPOSIT)
        if (commits) await tx.commit()
      }
      expect(await rowsOf(on.db, BALANCES)).toEqual([[101], [0]])
    })

    test('roll back when their signal is aborted', async () => {
      const controller = new AbortController()
      const work = (tx: Transaction) => tx.execute(DEPOSIT).then(() => controller.abort())
      const aborted = on.db.transaction(work, { ...options, signal: controller.signal })
      await expect(aborted).rejects.toMatchObject({ code: 'ABORTED' })
      await on.db.execute(DEPOSIT)
      expect(await rowsOf(on.db, BALANCES)).toEqual([[101], [0]])
    })
  })

  test('that are concurrent fail if another write changes what they have read', async () => {
    await using tx = await on.db.begin({ concurrent: true })
    await tx.query(BALANCES)
    await on.db.execute(DEPOSIT)
    await tx.execute(DEPOSIT)
    await expect(tx.commit()).rejects.toMatchObject({ code: 'TRANSACTION_CONFLICT' })
  })

  describe('that are read-only', () => {
    test.each(['linearizable', 'stale'] as const)(
      'keep their %s snapshot and block no writes, even if they move to another thread',
      async (consistency) => {
        await on.db.waitFor(on.client.position!)
        // A stale transaction needs no confirmation, so it always begins in the calling thread if it can.
        const options = { readOnly: true, consistency } as const
        const read = async (tx: Transaction) => {
          const before = await rowsOf(tx, BALANCES)
          await on.db.execute(DEPOSIT)
          return [before, await rowsOf(tx, BALANCES), await rowsOf(tx, SLOW_QUERY)]
        }
        expect(await on.db.transaction(read, options)).toEqual([
          [[100], [0]],
          [[100], [0]],
          [[100_000, 100]],
        ])
      },
    )

    test('reject writes', async () => {
      const writing = on.db.transaction((tx) => tx.execute(DEPOSIT), { readOnly: true })
      await expect(writing).rejects.toMatchObject({ code: 'STATEMENT_REFUSED' })
    })
  })
}
