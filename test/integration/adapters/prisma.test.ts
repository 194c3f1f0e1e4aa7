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

test('long decimals and times of day are bound as text only for columns with such a type', () =>
  run(async ({ db }) => {
    const adapter = await new PrismaQuorumlite(db, { timestampFormat: 'unixepoch-ms' }).connect()
    await adapter.executeScript(`create table t (plain DECIMAL, exact text constraint "type decimal",
      at DATETIME, opens text constraint "type time")`)
    const long = '1234567890.123456789012'
    const send = (sql: string, ...args: (string | Date)[]) =>
      adapter.queryRaw({
        sql: sql.replaceAll(/\bt\b/g, '`main`.`t`'),
        args,
        argTypes: args.map((it) => ({
          scalarType: typeof it === 'string' ? 'decimal' : 'datetime',
          arity: 'scalar',
        })),
      })
    const row = [long, long, new Date(34_200_000), new Date(34_200_000)]
    const insert = 'INSERT INTO t (`plain`, `exact`, `at`, `opens`) VALUES (?,?,?,?), (?,?,?,?)'
    await send(insert, ...row, ...row)
    expect(await db.query('select distinct plain, exact, at, time(opens) as opens from t')).toEqual(
      [{ plain: Number(long), exact: long, at: 34_200_000, opens: '09:30:00' }],
    )
    const grouped = 'SELECT COUNT(*) FROM t WHERE t.`exact` IN (?,?) HAVING SUM(t.`plain`) > ?'
    expect((await send(grouped, '1', long, long)).rows).toEqual([[2]])
    expect((await send('select count(*) from T where exact = ?', long)).rows).toEqual([[2]])
  }))
