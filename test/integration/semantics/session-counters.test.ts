// last_insert_rowid() and changes() in an SQL session, whose statements are separate requests.

import { parseSql, SqlSession, type SqlSessionOptions } from '@quorumlite/client/internal'
import type { QuorumliteError } from '@quorumlite/wire'
import { beforeEach, expect, test } from 'vitest'
import { useCluster } from './support.ts'

const context = useCluster({ seed: 1, nodes: 1 })
const REFUSED = 'STATEMENT_REFUSED'
const INSERT_TWO = 'insert into t values (20), (21)'

beforeEach(() => context.execute('create table t (a integer primary key); create table u (a)'))

function openSession(options: Partial<SqlSessionOptions> = {}) {
  const session = new SqlSession({ database: () => context.db, ...options })
  const run = (sql: string) => context.run(session.run({ parsed: parseSql(sql) }))
  const runBlock = (...texts: string[]) => {
    const statements = texts.map((sql) => ({ parsed: parseSql(sql) }))
    return context.run(session.runBlock(statements, 'commit'))
  }
  /** The first value of a statement, or the code of its error. */
  const valueOf = (sql: string): Promise<unknown> =>
    run(sql).then(
      ({ rows }) => Object.values(rows[0] ?? {})[0],
      ({ code }: QuorumliteError) => code,
    )
  const counters = async (): Promise<unknown[]> => [
    await valueOf('select last_insert_rowid()'),
    await valueOf('select changes()'),
  ]
  return { session, run, runBlock, valueOf, counters }
}

test.each([
  ['select 1', 21, 2],
  ['create table v (a)', 21, 2],
  ['replace into t values (5)', 5, 1],
  ['with x as (select 5) insert into t select * from x', 5, 1],
  ['update t set a = 1 where a = 20', 21, 1],
  ['delete from t where a = 0', 21, 0],
  ['insert or ignore into t values (20)', 21, 0],
  ['insert into t values (20)', 21, 0],
  ['select 1; insert into t values (20)', 21, 0],
  ['insert into missing values (1)', 21, 2],
  ['create unique index i on t (a > 0)', 21, 2],
  ['delete from t where a = 20; select 1', 21, 1],
  ['insert into t values (5); select 1', REFUSED, 1],
  ['delete from t; insert into t values (5)', 5, REFUSED],
  ['begin concurrent | insert into u values (1) | commit', REFUSED, 1],
  ['begin concurrent | insert into u select 1 where 0 | commit', 21, 0],
  ['begin | insert into t values (20) on conflict do update set a = 1 | commit', 21, 1],
  ['insert into t values (20) on conflict do update set a = 1', 21, 1],
])('after two inserted rows and %j, they are %s and %s', async (statements, rowid, changes) => {
  const { valueOf, counters } = openSession()
  for (const sql of [INSERT_TWO, ...statements.split(' | ')]) await valueOf(sql)
  expect(await counters()).toEqual([rowid, changes])
})

test('they begin with 0, or are refused until a write if an earlier session is unknown', async () => {
  expect(await openSession().counters()).toEqual([0, 0])
  const { run, counters } = openSession({
    memory: { counters: undefined, isAfterFailedCommit: false },
  })
  await run('select 1')
  expect(await counters()).toEqual([REFUSED, REFUSED])
  await run('delete from t')
  expect(await counters()).toEqual([0, 0])
})

test.each([
  ['select 1 -- a comment\n; select changes()', 2],
  ['insert into t values (5); select changes() || last_insert_rowid()', '15'],
  ["select 'changes()' || changes() || typeof(random())", 'changes()2integer'],
  ['select (changes + 1) * (changes isnull) + changes() from (select 7 as changes)', 2],
  ['select changes(1)', 'SQL_ERROR'],
  ['select changes() order by changes()', 2],
  [
    "create view v as select changes(); select sql from sqlite_schema where name = 'v'",
    'CREATE VIEW v as select changes()',
  ],
])('after two inserted rows, %j returns %j', async (sql, value) => {
  const { run, valueOf } = openSession()
  await run(INSERT_TWO)
  expect(await valueOf(sql)).toBe(value)
})

test.each([-12, 12])('columns keep their names, with the rowid %d', async (rowid) => {
  const memory = {
    counters: { lastInsertRowid: BigInt(rowid), changes: 34 },
    isAfterFailedCommit: false,
  }
  const sum = Array.from({ length: 11 }, () => 'CHANGES ( )').join('+')
  const sql = `select ${sum}, last_insert_rowid(), 1`
  const { rows, columns } = await openSession({ memory }).run(sql)
  expect(columns).toEqual([sum, 'last_insert_rowid()', '1'])
  expect(rows).toEqual([{ [sum]: 374, 'last_insert_rowid()': rowid, 1: 1 }])
  const arrays = await openSession({ memory, statementOptions: { values: true } }).run(sql)
  expect(arrays.rows).toEqual([[374, rowid, 1]])
})

test('a block sees the counters of the session, and then those of its own statements', async () => {
  const { run, runBlock, counters } = openSession()
  await run(INSERT_TWO)
  const both = 'select changes() as c, last_insert_rowid() as r'
  const results = await runBlock(both, both, 'delete from t where a = 20', both)
  expect(results.flatMap(({ rows }) => rows)).toEqual([2, 2, 1].map((c) => ({ c, r: 21 })))
  expect(await counters()).toEqual([21, 1])
  await expect(runBlock(INSERT_TWO)).rejects.toMatchObject({ code: 'CONSTRAINT_PRIMARYKEY' })
  expect(await counters()).toEqual([21, 0])
})

test('queries and streams of a session have its format of rows', async () => {
  const { session, run } = openSession({ statementOptions: { values: true, columnTypes: true } })
  await run(INSERT_TWO)
  expect(await run('select a from t')).toMatchObject({ columnTypes: ['INTEGER'] })
  const rows: unknown[] = []
  const read = async (): Promise<void> => {
    for await (const row of await session.stream('select a from t where a > ?', [20]))
      rows.push(row)
  }
  await context.run(read())
  expect(rows).toEqual([[21]])
})
