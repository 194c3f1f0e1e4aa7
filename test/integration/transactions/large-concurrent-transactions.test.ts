// Concurrent transactions whose changes exceed the page cache of their private connection.

import type { Client, Transaction } from '@quorumlite/client'
import { sleep } from '@quorumlite/runtime'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { StatementRunner } from '../../../packages/core/sql/src/execution/statement-runner.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { valuesOf } from './local-cluster.ts'

const CONCURRENT = { concurrent: true }
const MB = 1_000_000
const MIB = 1024 * 1024

async function run(
  where: string,
  body: (db: Client, cluster: InlineCluster) => Promise<void>,
  connectionMemoryBytes: number = 128 * MIB,
): Promise<void> {
  const limits = { transactionPagesMax: (20 * MIB) / 4096, connectionMemoryBytes }
  const cluster = await InlineCluster.start({ seed: 1, nodes: 1, node: { limits } })
  onTestFinished(() => cluster.close())
  const db = await cluster.run(
    where === 'embedded' ? cluster.connectingEmbedded(0) : cluster.connecting(),
  )
  await cluster.run(db.execute('create table t (id integer primary key, v)'))
  await cluster.run(sleep(cluster.clock, 100))
  await cluster.run(body(db, cluster))
  expect(cluster.failures).toEqual([])
}

/** Inserts `rowsEach` rows of 100 kB with each statement. */
async function insert(tx: Transaction, bytes: number, rowsEach: number): Promise<void> {
  const rows = `with recursive c(i) as (select 1 union all select i + 1 from c limit ${rowsEach})`
  for (let done = 0; done < bytes; done += rowsEach * 100_000)
    await tx.execute(`${rows} insert into t (v) select zeroblob(100000) from c`)
}

describe.each(['embedded', 'remote'])('a large concurrent transaction, %s', (where) => {
  test.each([1, 180])('commits with %i rows in each statement', (rowsEach) =>
    run(where, async (db) => {
      let runs = 0
      await db.transaction((tx) => (runs++, insert(tx, 18 * MB, rowsEach)), CONCURRENT)
      expect(await valuesOf(db, 'select sum(length(v)) from t')).toEqual([18 * MB])
      expect(runs).toBe(1)
    }),
  )

  test('commits if it outgrows its page cache on a version that is no longer the newest', () =>
    run(where, async (db) => {
      await db.execute('create table other (v)')
      await db.execute('insert into other values (zeroblob(8000000))')
      const tx = await db.begin(CONCURRENT)
      for (let key = 1; key <= 18; key++) {
        await tx.execute('insert into t values (?, zeroblob(?))', [key, MB])
        if (key === 10) await db.execute('insert into other values (1)')
      }
      await tx.commit()
      expect(await valuesOf(db, 'select sum(length(v)) from t')).toEqual([18 * MB])
    }))

  test('fails beyond the limit as a default transaction does', () =>
    run(where, async (db) => {
      const errorOf = (concurrent: boolean): Promise<unknown> =>
        db
          .transaction((tx) => insert(tx, 40 * MB, 100), { concurrent })
          .catch(({ code, message }: Error & { code: string }) => ({ code, message }))
      const expected = await errorOf(false)
      expect(expected).toMatchObject({ code: 'TRANSACTION_TOO_LARGE' })
      expect(await errorOf(true)).toEqual(expected)
      expect(await valuesOf(db, 'select count(*) from t')).toEqual([0])
    }))
})

test('large concurrent transactions that do not fit in memory together stop evicting each other', () =>
  run(
    'remote',
    async (db, cluster) => {
      const [count, statements] = [4, 40]
      const steps = vi.spyOn(StatementRunner.prototype, 'step')
      onTestFinished(() => steps.mockRestore())
      const engine = cluster.machines[0]!.engine!
      let [key, bytesMax] = [0, 0]
      const work = async (tx: Transaction): Promise<void> => {
        for (let i = 0; i < statements; i++) {
          // Generated keys would add runs of their own, for reservations and conflicts.
          await tx.execute('insert into t values (?, zeroblob(200000))', [++key])
          bytesMax = Math.max(bytesMax, engine.connectionBytes)
        }
      }
      await Promise.all(Array.from({ length: count }, () => db.transaction(work, CONCURRENT)))
      expect(await valuesOf(db, 'select count(*) from t')).toEqual([count * statements])
      expect(steps.mock.calls.length / (count * statements)).toBeLessThan(7)
      // The private connections, and the page cache of the connection that holds the write lock.
      expect(bytesMax).toBeLessThan((16 + 20) * MIB)
    },
    16 * MIB,
  ))
