import type { Database, Transaction } from '@quorumlite/client'
import { describe, expect, test } from 'vitest'
import { testSavepoints } from '../../conformance/database-savepoint-cases.ts'
import { useCluster } from './support.ts'

const on = useCluster({ seed: 31, nodes: 3 })
const insert = (tx: Transaction, v: number) => tx.execute('insert into t values (?)', [v])
const transaction = <T>(work: (tx: Transaction) => Promise<T>) => on.run(on.db.transaction(work))

// The mutation test needs these cases in virtual time. See test/mutation/run.mjs.
describe('on a simulated cluster', () => {
  let isAdvancing = false
  /** Advances the virtual clock during a call, unless an enclosing call already does. */
  const advanceDuring = (call: Promise<unknown>): Promise<unknown> => {
    if (isAdvancing) return call
    isAdvancing = true
    return on.run(call).finally(() => (isAdvancing = false))
  }
  const db = new Proxy({} as Database, {
    get:
      (_, method) =>
      (...args: unknown[]) =>
        advanceDuring(Reflect.apply(Reflect.get(on.db, method), on.db, args) as Promise<unknown>),
  })
  testSavepoints({ db })
})

test('ROLLBACK TO undoes schema changes and more pages than the cache holds, on all nodes', async () => {
  await on.execute('create table t (v unique)')
  await transaction(async (tx) => {
    await insert(tx, 1)
    await tx.execute('savepoint "a b"')
    await tx.execute('delete from t; create table big as select zeroblob(20e6)')
    await tx.execute('rollback to "a b"')
    await insert(tx, 2)
    await tx.execute('release "a b"')
    await tx.execute('savepoint unreleased')
  })
  const sql = `select group_concat(v), (select * from pragma_integrity_check),
    (select count(*) from sqlite_schema where name = 'big') from t`
  for (const readFrom of on.nodeIds)
    expect(await on.rows(sql, { readFrom })).toEqual([['1,2', 'ok', 0]])
})
