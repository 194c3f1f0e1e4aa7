// A statement has the same outcome on every connection, whatever that has done before.

import type { Client, Database, Transaction } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { expect, test } from 'vitest'
import { BY_OWNER, BY_PROJECT, TASKS, TASKS_OF } from '../../support/statistics.ts'
import { counted, type LocalCluster, withLocalCluster } from './local-cluster.ts'

type Change = (db: Client) => Promise<unknown>

const FORGET = 'delete from sqlite_stat1; delete from sqlite_stat4'
const SCHEMA = `${TASKS}; create table visit (v);
  create trigger forget after insert on visit begin ${FORGET}; end`
const sending =
  (sql: string): Change =>
  (db) =>
    db.execute(sql)

async function idsOf(db: Pick<Transaction, 'query'> | Database): Promise<unknown[]> {
  return (await ('name' in db ? db.query(TASKS_OF) : db.query(TASKS_OF))).map((row) => row['id'])
}

async function expectEverywhere(context: LocalCluster, ids: readonly number[]): Promise<void> {
  const { db, remote, ranLocally, pause } = context
  await pause(100)
  ranLocally.length = 0
  const paths = {
    'a transaction in the calling thread': () => db.transaction(idsOf, { retries: 0 }),
    'a snapshot in the calling thread': () => db.transaction(idsOf, { readOnly: true }),
    'a query in the calling thread': () => idsOf(db),
    'a query of a worker': () => idsOf(remote),
    'the writer': () => remote.transaction(idsOf),
    'a write thread': () => remote.transaction(idsOf, { long: true }),
  }
  for (const [name, read] of Object.entries(paths)) expect(await read(), name).toEqual(ids)
  expect(ranLocally).toEqual([TASKS_OF])
  expect(await counted(context, 'local_transaction_mismatches')).toBe(0)
}

const after = (change: Change, ids: readonly number[]): Promise<void> =>
  withLocalCluster(SCHEMA, async (context) => {
    await expectEverywhere(context, BY_OWNER)
    await change(context.db)
    await expectEverywhere(context, ids)
  })

test.each<[string, Change]>([
  ['ANALYZE', sending('analyze')],
  ['ANALYZE of a table', sending('analyze task')],
  [
    'ANALYZE in a write thread',
    (db) => db.transaction((tx) => tx.execute('analyze'), { long: true }),
  ],
  [
    'ANALYZE under another leader',
    async (db) => {
      await clusterOf(db).transferLeadership(3)
      await db.execute('analyze')
      await clusterOf(db).transferLeadership(1)
    },
  ],
  [
    'PRAGMA optimize',
    sending(`insert into task (owner, project) select 1, 1 + a.id from task a, task b limit 4000;
      pragma optimize = 0x10002`),
  ],
  ['their deletion', sending(FORGET)],
  [
    'their deletion by a trigger, just before another transaction',
    async (db) => {
      const options = { retries: 0, pipelined: true }
      const visit = db.transaction((tx) => tx.execute('insert into visit values (1)'), options)
      const [, ids] = await Promise.all([visit, db.transaction(idsOf, options)])
      expect(ids).toEqual(BY_PROJECT)
    },
  ],
  ['their tables are dropped', sending('drop table sqlite_stat1; drop table sqlite_stat4')],
  [
    'the load of a copy with others',
    async (db) => {
      await db.copyDatabase('main', 'copy')
      await db.database('copy').execute('analyze')
      await db.importDatabase('main', db.database('copy').export(), { replace: true })
    },
  ],
])('all connections have the new statistics after %s', (_name, change) => after(change, BY_PROJECT))

test.each<[string, Change]>([
  [
    'ANALYZE is rolled back',
    (db) => expect(db.execute('analyze; select missing')).rejects.toThrow('missing'),
  ],
  [
    'ANALYZE is rolled back to a savepoint',
    sending('begin; savepoint s; analyze; rollback to s; commit'),
  ],
  [
    'a table is created for which they exist already',
    sending(`create table old as select * from task;
      create table kept as select * from sqlite_stat1;
      drop table task;
      insert into sqlite_stat1 select * from kept;
      create table task (id integer primary key, owner, project, title, due);
      create index by_owner on task (owner, due);
      create index by_project on task (project, title);
      insert into task select * from old`),
  ],
])('all connections have the old statistics after %s', (_name, change) => after(change, BY_OWNER))

test('a transaction may read columns to which SQLite gives random names', () =>
  withLocalCluster(SCHEMA, async (context) => {
    const sql = 'select * from (select id, id, id, id, id, id from task) limit 1'
    const rows = await context.db.transaction((tx) => tx.query(sql), { retries: 0 })
    expect(rows.columns).toHaveLength(6)
    expect(await counted(context, 'local_transaction_mismatches')).toBe(0)
  }))
