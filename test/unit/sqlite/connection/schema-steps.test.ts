// A connection that reads its schema in steps has to end up like one that leaves it to SQLite.

import { createSeededRandom } from '@quorumlite/runtime'
import { type Connection, createEngine } from '@quorumlite/sqlite'
import { expect, onTestFinished, test } from 'vitest'
import { seeds } from '../../../support/seed.ts'
import { NUMBERS, TASKS, TASKS_OF } from '../../../support/statistics.ts'
import { createDatabase, openWriter, rows } from '../support.ts'

async function open(schema: string) {
  const engine = await createEngine({})
  onTestFinished(() => engine[Symbol.dispose]())
  const store = createDatabase(engine)
  const writer = openWriter(store)
  writer.exec(schema)
  const connect = (): Connection =>
    store.connect({ view: 'speculative', writable: true, profile: 'writer' })
  return { engine, writer, connect }
}

function readAll(connection: Connection, bytes: number, memoryBytesMax = Infinity) {
  for (let steps = 1; steps < 10_000; steps++) {
    const state = connection.readSchema(bytes, memoryBytesMax)
    if (state !== 'partial') return { state, steps }
  }
  throw new Error('the steps make no progress')
}

/** The program of a statement, without what depends on the past of its connection. */
function programOf(connection: Connection, sql: string): unknown[] {
  const instructions = rows(connection, `explain ${sql}`).map((row) => row.slice(1, 5))
  // The plan has the estimated cost of each loop.
  return [...instructions, ...rows(connection, `explain query plan ${sql}`)]
}

const manyTables = (count: number): string =>
  Array.from({ length: count }, (_, i) => `create table t${i} (a unique, b, c)`).join(';')

test.each(seeds(3))('gives the programs and plans that SQLite would, seed %i', async (seed) => {
  const random = createSeededRandom(seed)
  const below = (end: number): number => Math.floor(random.next() * end)
  const { writer, connect } = await open('create virtual table words using fts5(v)')
  const stepped = connect()
  for (let n = 0; n < 12; n++) {
    const skewed = (): string => `iif(i < ${below(200)}, 1, i % ${1 + below(60)})`
    writer.exec(`
      create table t${n} (id primary key, a, b, parent references t${below(n + 1)}) ${below(2) ? 'without rowid' : ''};
      create index a${n} on t${n} (a); create index b${n} on t${n} (b, a) ${below(3) ? '' : 'where b > 0'};
      ${NUMBERS} insert into t${n} select i, ${skewed()}, ${skewed()}, null from n;
      create view v${n} as select * from t${n} where b > 0;
      create trigger g${n} after delete on t${n} begin insert into words values (old.a); end`)
    // The schema changes again while the connection has read only a part of it.
    for (let i = below(8); i > 0; i--) stepped.readSchema(1 + below(3_000), Infinity)
    writer.exec(below(2) ? 'analyze' : `analyze t${below(n + 1)}`)
    writer.exec(`create index p${n} on t${below(n + 1)} (parent)`)
    expect(readAll(stepped, 1 + below(3_000)).state).toBe('complete')
    using reference = connect()
    for (let i = 0; i <= n; i++) {
      for (const sql of [
        `select * from v${i} where a = ${below(3)} and b = ${below(3)}`,
        `select * from t${i} x join t${below(n)} y on x.id = y.parent where x.a > ${below(50)}`,
        `delete from t${i} where a = ${below(70)}`,
      ])
        expect(programOf(stepped, sql), sql).toEqual(programOf(reference, sql))
    }
  }
})

test('statements fail between the steps, and cost none of them', async () => {
  const { writer, connect } = await open(manyTables(50))
  const connection = connect()
  const { steps } = readAll(connection, 500)
  expect(steps).toBeGreaterThan(10)
  connection.cached('select * from t0').all()
  writer.exec('alter table t0 rename b to x')
  for (let i = 1; i <= steps; i++) {
    for (const sql of ['select * from t0', 'select * from missing'])
      expect(() => connection.cached(sql).all()).toThrow('has not read the schema')
    expect(connection.readSchema(500, Infinity)).toBe(i < steps ? 'partial' : 'complete')
  }
  connection.begin()
  connection.exec('insert into t0 (x) values (1)')
  connection.rollback()
  expect(connection.readSchema(1, Infinity)).toBe('complete')
})

test.each([
  ['needs too much memory', manyTables(1_000)],
  ['has a very long definition', `create view v as select '${'x'.repeat(300_000)}'`],
  ['has scattered samples', `${TASKS}; update sqlite_stat4 set rowid = 1000 where rowid = 1`],
])('a schema that %s is not tried again', async (_, schema) => {
  const { connect } = await open(schema)
  const connection = connect()
  expect(readAll(connection, 1, 400_000).state).toBe('unsuitable')
  expect(readAll(connection, 1)).toEqual({ state: 'unsuitable', steps: 1 })
  expect(() => connection.refresh()).toThrow('has not read the schema')
})

test('an unsuitable schema is read when it has changed', async () => {
  const { writer, connect } = await open(TASKS)
  const connection = connect()
  expect(readAll(connection, 1, 0).state).toBe('unsuitable')
  writer.exec('analyze')
  expect(readAll(connection, 1).state).toBe('complete')
  expect(rows(connection, TASKS_OF)).toEqual(rows(connect(), TASKS_OF))
})
