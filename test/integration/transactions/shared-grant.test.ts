// Transactions that run in one write lock grant behave as if each had a BEGIN and a COMMIT of its own.

import type { Client, Transaction } from '@quorumlite/client'
import { codeOf } from '@quorumlite/harness/errors'
import { expect, test } from 'vitest'
import { valuesOf, withLocalCluster } from './local-cluster.ts'

const SCHEMA = `
  create table account (id integer primary key, balance integer not null);
  create table note (id integer primary key);
  insert into account values (1, 100)`
const BALANCE = 'select balance from account'
const NOTE = 'insert into note default values'

test.each([
  [500, 5_000, 'ok'],
  [5_000, 500, 'TRANSACTION_TIMEOUT'],
])('after a transaction of %d ms, one of %d ms keeps its own duration', (firstMs, secondMs, code) =>
  withLocalCluster(SCHEMA, async ({ db, pause }) => {
    const first = db.transaction((tx) => tx.execute(NOTE), { durationMs: firstMs })
    const slow = (tx: Transaction): Promise<void> => tx.execute(NOTE).then(() => pause(1_000))
    const second = db.transaction(slow, { durationMs: secondMs })
    expect(await Promise.all([first, second].map(codeOf))).toEqual(['ok', code])
  }),
)

const ORPHANS = `
  pragma foreign_keys = off;
  create table parent (id integer primary key);
  create table child (parent references parent deferrable initially deferred);
  create table pet (owner references parent deferrable initially deferred);
  insert into child values (1)`

test('a repaired foreign key does not cancel out the violation of the next transaction', () =>
  withLocalCluster(ORPHANS, async ({ db }) => {
    // SQLite counts one violation and two repairs here.
    const repair = db.transaction(async (tx) => {
      await tx.execute('insert into child values (1)')
      await tx.execute('insert into parent values (1)')
    })
    const violation = db.transaction((tx) => tx.execute('insert into pet values (2)'))
    const [, code] = await Promise.all([repair, violation].map(codeOf))
    expect(code).toBe('CONSTRAINT_FOREIGNKEY')
    expect(await valuesOf(db, 'select owner from pet')).toEqual([])
  }))

const COUNTING = `
  create virtual table words using fts5(word);
  create table note (seen default (changes()))`

test('changes() in the schema does not count what FTS5 writes for the previous transaction', () =>
  withLocalCluster(COUNTING, async ({ db, ranLocally }) => {
    const texts = ["insert into words values ('a')", NOTE]
    await Promise.all(texts.map((sql) => db.transaction((tx) => tx.execute(sql))))
    expect(await valuesOf(db, 'select seen from note')).toEqual([0])
    expect(ranLocally).toEqual(texts)
  }))

const READS: Record<string, (db: Client) => Promise<unknown[]>> = {
  'a query whose tables are unknown': (db) =>
    valuesOf(db, `${BALANCE} where exists (select * from pragma_table_info('note'))`),
  'a stale query after one without tables': async (db) => {
    await db.query('select 1')
    return (await db.query(BALANCE, [], { consistency: 'stale', values: true })).flat()
  },
  'another database that attaches this one': async (db) => {
    const options = { attach: { bank: 'main' }, values: true } as const
    return (
      await db.database('other').query('select balance from bank.account', [], options)
    ).flat()
  },
}

test.each(Object.keys(READS))('no update is lost if its value is read through %s', (read) =>
  withLocalCluster(SCHEMA, async ({ db, ranLocally, pause }) => {
    await db.createDatabase('other')
    await db.query('select 1').then(() => pause(100))
    const increment = async (tx: Transaction): Promise<void> => {
      await tx.execute(NOTE)
      const [balance] = await READS[read]!(db)
      await tx.execute('update account set balance = ?', [Number(balance) + 1])
    }
    await Promise.all(Array.from({ length: 5 }, () => db.transaction(increment)))
    expect(await valuesOf(db, BALANCE)).toEqual([105])
    expect(ranLocally).toHaveLength(10)
  }),
)
