import { thrownBy } from '@quorumlite/harness/errors'
import { SLOW_STATEMENTS } from '@quorumlite/harness/hostile/slow-statements'
import { expect, test } from 'vitest'
import { overflowStack } from '../../../support/overflow-stack.ts'
import { openDatabase, openReader, openWriter, value } from '../support.ts'

/** A clock that advances whenever it is read. */
function countingClock(): () => number {
  let nowMs = 0
  return () => nowMs++
}

test.each(Object.entries(SLOW_STATEMENTS))(
  '%s: is stopped, and leaves nothing behind',
  async (_, sql) => {
    using database = await openDatabase({ monotonicMs: countingClock() })
    const { engine, store, writer } = database
    writer.exec('CREATE TABLE t (v); INSERT INTO t VALUES (1), (2)')
    store.publish(2)
    const bystander = openReader(store).cached('SELECT v FROM t')
    bystander.step(1)
    const attempt = (): number => {
      using connection = openWriter(store)
      connection.exec('BEGIN; DELETE FROM t')
      engine.setTimeLimit(300)
      expect(thrownBy(() => connection.exec(sql))).toMatchObject({ interruptedBy: 'time-limit' })
      connection[Symbol.dispose]()
      return engine.memoryUsage().allocatedBytes
    }
    const allocatedBytes = attempt()
    expect(attempt()).toBe(allocatedBytes)
    expect(bystander.step(1).rows).toEqual([[2]])
    expect(value(writer, 'SELECT count(*) FROM t')).toBe(2)
    expect(store.info()).toMatchObject({ writing: false, speculativeCount: 0 })
  },
)

test('a write that traps at any point changes nothing, and its memory is freed', async () => {
  let pollsLeft = Infinity
  const onPoll = (): boolean => {
    if (--pollsLeft === 0) throw new Error('injected trap')
    return false
  }
  using database = await openDatabase({ onPoll })
  const { engine, store } = database
  database.writer.exec('CREATE VIRTUAL TABLE f USING fts5(v)')
  store.publish(1)
  const write = (): void => {
    using writer = openWriter(store)
    writer.exec(`PRAGMA cache_size = 5;
      WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 600)
      INSERT INTO f SELECT i || ' ' || hex(zeroblob(200)) || i FROM n`)
  }
  for (let polls = 1; store.speculativeCount === 0; polls++) {
    pollsLeft = polls
    try {
      write()
    } catch (error) {
      expect(error).toMatchObject({ reason: 'failed' })
      expect(store.info()).toMatchObject({ speculativeCount: 0, connections: 0, pinnedVersions: 0 })
    }
  }
  pollsLeft = Infinity
  expect(engine.traps).toBeGreaterThan(30)
  expect(engine.memoryUsage().allocatedBytes).toBeLessThan(2 << 20)
  expect(value(openWriter(store), 'PRAGMA integrity_check')).toBe('ok')
})

test('a step limit bounds a compilation', async () => {
  using database = await openDatabase()
  database.engine.setStepLimit(4_000)
  const compile = (): unknown =>
    database.writer.prepare(SLOW_STATEMENTS['common table expressions']!)
  expect(thrownBy(compile)).toMatchObject({ interruptedBy: 'step-limit' })
})

test('parameters that change while they are read do not overwrite memory', async () => {
  using database = await openDatabase()
  let reads = 0
  const get = (): string => (reads++ === 0 ? 'x' : 'x'.repeat(4 << 20))
  const parameters = Object.defineProperty([''], 0, { get })
  expect(database.writer.cached('SELECT length(?)').get(parameters)).toEqual([1])
})

test('a stack overflow costs the connections, not the engine', async () => {
  using database = await openDatabase({ now: overflowStack })
  const { engine, store } = database
  for (let traps = 1; traps <= 3; traps++) {
    const overflow = (): void => openWriter(store).exec('SELECT unixepoch()')
    expect(thrownBy(overflow)).toMatchObject({ reason: 'failed' })
    expect(engine).toMatchObject({ traps, closed: false })
  }
  expect(value(openReader(store), 'SELECT 1')).toBe(1)
})

test('a large commit is not stopped, but DROP TABLE is, between two reads', async () => {
  using database = await openDatabase({ monotonicMs: countingClock() })
  const { engine, writer } = database
  writer.exec(`PRAGMA cache_size = -100000; BEGIN; CREATE TABLE t AS
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 10000) SELECT zeroblob(5000) FROM n`)
  engine.setTimeLimit(5)
  writer.commit()
  const drop = (): void => writer.exec('PRAGMA cache_size = 100; DROP TABLE t')
  expect(thrownBy(drop)).toMatchObject({ name: 'SQLITE_INTERRUPT', interruptedBy: 'time-limit' })
  engine.setTimeLimit(undefined)
  expect(value(writer, 'SELECT count(*) FROM t')).toBe(10_000)
  drop()
  expect(value(writer, 'SELECT count(*) FROM sqlite_schema')).toBe(0)
})

test('a statement that has committed is not reported as interrupted', async () => {
  using database = await openDatabase({ onPoll: () => true })
  const { store, writer } = database
  writer.exec('CREATE TABLE t (v)')
  let succeeded = 1
  // SQLite polls after every thousandth step of a statement, over all its runs.
  for (let run = 0; run < 1000; run++) {
    try {
      writer.cached('INSERT INTO t VALUES (1)').run()
      succeeded++
    } catch (error) {
      expect(error).toMatchObject({ interruptedBy: 'flag' })
    }
  }
  expect(store.speculativeCount).toBe(succeeded)
})
