// A plan decides the order of rows, so all connections need the plan that a new one would make.

import { type Connection, createEngine, type EngineOptions } from '@quorumlite/sqlite'
import { expect, onTestFinished, test } from 'vitest'
import { BY_OWNER, BY_PROJECT, NUMBERS, TASKS, TASKS_OF } from '../../../support/statistics.ts'
import { createDatabase, openWriter, rows } from '../support.ts'

async function open(schema: string, options: EngineOptions = {}) {
  const engine = await createEngine(options)
  onTestFinished(() => engine[Symbol.dispose]())
  const store = createDatabase(engine)
  openWriter(store).exec(schema)
  const connect = (limits: { valueBytesMax?: number } = {}): Connection =>
    store.connect({ view: 'speculative', writable: true, profile: 'writer', ...limits })
  return { engine, connect }
}

const idsOf = (connection: Connection): unknown[] => rows(connection, TASKS_OF).map(([id]) => id)
/** Statistics that take many steps to read, and that precede those of the tasks. */
const MANY_STATISTICS = `${TASKS}; delete from sqlite_stat4;
  ${NUMBERS} insert into sqlite_stat1 (rowid, tbl) select -1000 * a.i - b.i, 'x' from n a, n b where b.i < 10`

test('a connection takes the statistics of the ANALYZE of another one', async () => {
  const { connect } = await open(TASKS)
  const other = connect()
  expect(idsOf(other)).toEqual(BY_OWNER)
  connect().exec('analyze')
  expect(idsOf(other)).toEqual(BY_PROJECT)
})

test('an interrupt leaves no connection with a part of the statistics', async () => {
  let interrupts = false
  const { connect } = await open(MANY_STATISTICS, { onPoll: () => interrupts })
  const connection = connect()
  interrupts = true
  expect(() => connection.refresh()).toThrow('interrupted')
  interrupts = false
  expect(idsOf(connection)).toEqual(BY_OWNER)
})

test('a connection reads samples that are larger than its values may be', async () => {
  const { connect } = await open(`${TASKS};
    update task set owner = id where id % 50 <> 1 and id > 100;
    update task set project = 2 where id % 50 <> 1;
    update task set title = printf('%05000d', id);
    analyze`)
  const plan = 'explain query plan select id, due from task where owner = 1 and project = 1'
  expect(rows(connect({ valueBytesMax: 2_000 }), plan)).toEqual(rows(connect(), plan))
})

test('a malformed table of statistics is ignored', async () => {
  const { connect } = await open(`create table t (v);
    pragma writable_schema = on; create table sqlite_stat1 (other)`)
  expect(rows(connect(), 'select count(*) from t')).toEqual([[0]])
})

test('a cached statement uses a new partial index only for the value of that index', async () => {
  const { connect } = await open(`
    create table job (state, due); insert into job values ('new', 1), ('done', 2)`)
  const connection = connect()
  const find = (state: string): unknown =>
    connection.cached('select due from job where state = ? order by due').all([state])
  expect(find('done')).toEqual([[2]])
  connect().exec("create index new_jobs on job (due) where state = 'new'")
  expect(find('new')).toEqual([[1]])
  expect(find('done')).toEqual([[2]])
})

test.each([
  ['a write', TASKS, 'delete from task'],
  ['a CREATE without effect', TASKS, 'create table if not exists task (v)'],
  ['a new table without statistics', 'create table t (v)', 'create table u (v)'],
])('a connection stays in use after %s', async (_name, schema, sql) => {
  const connection = (await open(schema)).connect()
  connection.exec(sql)
  expect(connection.isResettable).toBe(true)
})
