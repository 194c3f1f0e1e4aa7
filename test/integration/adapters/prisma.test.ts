// The calls of Prisma's driver interface that test/adapters does not make through Prisma's client.

import { PrismaQuorumlite } from '@quorumlite/orms/prisma'
import { expect, onTestFinished, test } from 'vitest'
import { useSharedCluster } from '../../support/shared-cluster.ts'

const run = useSharedCluster(74)

test('a transaction commits the rows of a released savepoint, but not those that were rolled back', () =>
  run(async ({ db }) => {
    const adapter = await new PrismaQuorumlite(db).connect()
    onTestFinished(() => adapter.dispose())
    await adapter.executeScript('create table t (n)')
    const tx = await adapter.startTransaction()
    const insert = (n: number): Promise<number> =>
      tx.executeRaw({
        sql: 'insert into t values (?)',
        args: [n],
        argTypes: [{ scalarType: 'int', arity: 'scalar' }],
      })
    await tx.createSavepoint!('outer_one')
    expect(await insert(1)).toBe(1)
    await tx.createSavepoint!('inner_one')
    await insert(2)
    await tx.rollbackToSavepoint!('inner_one')
    await tx.releaseSavepoint!('outer_one')
    await tx.commit()
    expect(await db.query('select n from t')).toEqual([{ n: 1 }])
  }))
