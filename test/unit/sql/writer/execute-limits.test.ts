import { ParameterRows } from '@quorumlite/wire'
import { afterEach, describe, expect, test } from 'vitest'
import {
  MAIN,
  openLeader,
  outcomeOf,
  sql,
  type TestWorker,
  type TestWorkerOptions,
} from '../support/sql-worker.ts'

let worker: TestWorker

afterEach(() => worker[Symbol.dispose]())

async function open(options: TestWorkerOptions = {}): Promise<void> {
  worker = await openLeader(options)
  await worker.result('CREATE TABLE t (id INTEGER PRIMARY KEY, v)')
}

const count = async (): Promise<unknown> => (await worker.rows('SELECT count(*) FROM t'))[0]?.[0]

const numbers = (to: number): string =>
  `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${to})`

describe('results', () => {
  test('a request is rolled back if its RETURNING rows exceed the limit for results', async () => {
    await open({ limits: { resultBytesMax: 10_000 } })
    const insert = `${numbers(500)} INSERT INTO t SELECT i, zeroblob(100) FROM n`
    expect((await worker.error(`${insert} RETURNING v`)).code).toBe('RESULT_TOO_LARGE')
    expect(await count()).toBe(0)
    expect((await worker.result(insert)).changes).toBe(500)
  })

  test('the statements of a batch share the limit', async () => {
    await open({ limits: { resultBytesMax: 10_000 } })
    const row = sql('INSERT INTO t (v) VALUES (zeroblob(4000)) RETURNING v')
    expect((await worker.run([row, row])).error).toBeUndefined()
    const error = await worker.error([row, row, row])
    expect(error).toMatchObject({ code: 'RESULT_TOO_LARGE', details: { statementIndex: 2 } })
    expect(await count()).toBe(2)
  })

  test('of a script, only the rows that it returns count', async () => {
    await open({ limits: { resultBytesMax: 10_000 } })
    expect((await worker.result('SELECT zeroblob(6000);'.repeat(3))).rows).toHaveLength(1)
  })

  test('the overhead of the encoding counts as well', async () => {
    await open({ limits: { resultBytesMax: 1_000 } })
    const insert = sql('INSERT INTO t (v) VALUES (1)')
    expect((await worker.error(Array.from({ length: 200 }, () => insert))).code).toBe(
      'RESULT_TOO_LARGE',
    )
    expect(await count()).toBe(0)
  })
})

describe('sizes', () => {
  test('a database does not grow beyond its limit', async () => {
    await open()
    worker.post({ kind: 'setSizeLimit', database: 0, pagesMax: 50 })
    const insert = `${numbers(20)} INSERT INTO t (v) SELECT zeroblob(4000) FROM n`
    expect((await worker.run(insert)).error).toBeUndefined()
    expect((await worker.run(insert)).error).toBeUndefined()
    const error = await worker.error(insert)
    expect(error).toMatchObject({ code: 'DATABASE_FULL', details: { sqliteCode: 13 } })
    expect(error.message).toMatch(/'name 1'.*: 0\.2 MiB \(4\d pages\) out of 0\.2 MiB \(50 pages\)/)
    expect(error.hint).toContain('quorumlite databases limit SIZE name 1')
    expect(await count()).toBe(40)
    await worker.run('DELETE FROM t WHERE id <= 20')
    expect((await worker.run(insert)).error).toBeUndefined()
  })

  test('the limit of a database overrides the default, and can be raised and removed', async () => {
    await open()
    worker.createDatabase(2)
    const limit = (database: number, pagesMax: number): void =>
      worker.post({ kind: 'setSizeLimit', database, pagesMax })
    limit(0, 20)
    limit(MAIN, 40)
    limit(2, 10)
    const insert = `${numbers(15)} INSERT INTO t (v) SELECT zeroblob(4000) FROM n`
    expect((await worker.run(insert)).error).toBeUndefined()
    expect((await worker.run(insert)).error).toBeUndefined()
    expect((await worker.error(insert)).code).toBe('DATABASE_FULL')
    limit(MAIN, 60)
    expect((await worker.run(insert)).error).toBeUndefined()
    limit(MAIN, 0)
    expect((await worker.error(insert)).message).toContain('(20 pages)')
  })

  test('a database above its limit can be changed and shrink, but not grow', async () => {
    await open()
    const insert = `${numbers(40)} INSERT INTO t (v) SELECT zeroblob(4000) FROM n`
    expect((await worker.run(insert)).error).toBeUndefined()
    worker.post({ kind: 'setSizeLimit', database: MAIN, pagesMax: 20 })
    expect((await worker.run('UPDATE t SET v = randomblob(4000)')).error).toBeUndefined()
    expect((await worker.error('INSERT INTO t (v) VALUES (zeroblob(9000))')).code).toBe(
      'DATABASE_FULL',
    )
    expect((await worker.run('DELETE FROM t WHERE id > 10')).error).toBeUndefined()
    expect((await worker.run('VACUUM')).error).toBeUndefined()
    const refill = `${numbers(15)} INSERT INTO t (v) SELECT zeroblob(4000) FROM n`
    expect((await worker.error(refill)).code).toBe('DATABASE_FULL')
    expect((await worker.run('INSERT INTO t (v) VALUES (zeroblob(4000))')).error).toBeUndefined()
  })

  test('the limit of a database is removed when it is dropped or all databases are reset', async () => {
    await open()
    worker.post({ kind: 'setSizeLimit', database: MAIN, pagesMax: 3 })
    worker.post({ kind: 'dropDatabase', database: MAIN })
    worker.createDatabase()
    await worker.result('CREATE TABLE t (id INTEGER PRIMARY KEY, v)')
    const insert = `${numbers(15)} INSERT INTO t (v) SELECT zeroblob(4000) FROM n`
    expect((await worker.run(insert)).error).toBeUndefined()
    worker.createDatabase(2)
    worker.post({ kind: 'setSizeLimit', database: 2, pagesMax: 3 })
    worker.post({ kind: 'setSizeLimit', database: MAIN, pagesMax: 3 })
    worker.post({ kind: 'resetDatabases' })
    worker.createDatabase(2)
    worker.createDatabase()
    await worker.result('CREATE TABLE t (id INTEGER PRIMARY KEY, v)')
    expect((await worker.run(insert)).error).toBeUndefined()
    const batch = {
      database: 'comes',
      statements: [sql('CREATE TABLE a (b)'), sql('CREATE TABLE c (d)'), sql('CREATE TABLE e (f)')],
      foreignKeysOff: false,
    }
    const requestId = worker.request({ kind: 'execute', database: 2, batch })
    await worker.runPending()
    expect(outcomeOf(worker.answer(requestId, 'executed')).error).toBeUndefined()
  })

  test('a transaction that rewrites more pages than fit in memory becomes a draft; smaller ones do not', async () => {
    await open({ memoryLimitBytes: 112 << 20 })
    const insert = `${numbers(200)} INSERT INTO t (v) SELECT zeroblob(4000) FROM n`
    while (worker.hasMemory) await worker.result(insert)
    const rewrite = 'UPDATE t SET v = randomblob(4000)'
    const small = await worker.run(`${rewrite} WHERE id <= 50`)
    expect([small.error, small.executed.draft]).toEqual([undefined, undefined])
    // A single transaction must not use up the last sixteenth of memory.
    worker.execute(`${rewrite} WHERE id <= 2500`)
    await worker.runPending()
    expect(worker.of('draftWanted')).toHaveLength(1)
  })

  test('VACUUM becomes a draft when memory is short', async () => {
    await open({ memoryLimitBytes: 24 << 20 })
    const insert = `${numbers(100)} INSERT INTO t (v) SELECT zeroblob(4000) FROM n`
    while (worker.hasMemory) await worker.result(insert)
    worker.execute('VACUUM')
    await worker.runPending()
    expect(worker.of('draftWanted')).toHaveLength(1)
  })

  /** Outside a transaction it moves to a write thread, which has memory of its own. */
  async function errorInTransaction(text: string): Promise<Error> {
    expect((await worker.run(text)).error).toBeUndefined()
    worker.request({ kind: 'begin', database: MAIN, transaction: 1, readOnly: false })
    await worker.runPending()
    const step = worker.request({ kind: 'step', transaction: 1, statement: sql(text) })
    await worker.runPending()
    return worker.refusal(step)
  }

  test('a statement that runs out of memory fails with MEMORY_LOW when memory is short', async () => {
    await open({ memoryLimitBytes: 24 << 20 })
    const insert = `${numbers(100)} INSERT INTO t (v) SELECT zeroblob(4000) FROM n`
    while (worker.hasMemory) await worker.result(insert)
    const sort = `UPDATE t SET v = zeroblob((SELECT length(hex(zeroblob(20000000))) % 1000)) WHERE id = 1`
    expect(await errorInTransaction(sort)).toMatchObject({
      code: 'MEMORY_LOW',
      details: { sqliteCode: 7 },
    })
  })

  test('a statement that runs out of memory fails with SQL_ERROR when memory is not short', async () => {
    await open({ memoryLimitBytes: 56 << 20 })
    const sort = `INSERT INTO t SELECT 1, length(hex(zeroblob(24000000)))`
    expect(await errorInTransaction(sort)).toMatchObject({
      code: 'SQL_ERROR',
      details: { sqliteCode: 7 },
    })
  })
})

describe('time', () => {
  test('all rows of parameters share the time limit of their statement', async () => {
    await open({ realTime: true, limits: { shortWriteMs: 1 } })
    const rows = new ParameterRows([])
    for (let i = 0; i < 50_000; i++) rows.add([i])
    await worker.run([{ sql: 'INSERT INTO t (v) VALUES (?)', parameters: rows.finish() }])
    expect(worker.of('writeMoved')).toHaveLength(1)
    expect(await count()).toBe(50_000)
  })

  test.each([1, 4, 8, 10])(
    'rows of parameters that end %i bytes early are refused',
    async (bytes) => {
      await open()
      const rows = new ParameterRows([])
      for (const value of [1, 2]) rows.add([value])
      const parameters = { ...rows.finish(), cells: rows.finish().cells.subarray(0, -bytes) }
      const { error } = await worker.run([{ sql: 'INSERT INTO t (v) VALUES (?)', parameters }])
      expect(error?.code).toBe('MALFORMED')
      expect(await count()).toBe(0)
    },
  )

  test('the statements of a batch share the time of their caller', async () => {
    await open()
    worker.timeoutMs = 1
    // Each reading of the clock adds ten milliseconds.
    let nowMs = 0
    worker.clock.nowMs = () => (nowMs += 10)
    const insert = sql('INSERT INTO t (v) VALUES (1)')
    const requestId = worker.execute(Array.from({ length: 200 }, () => insert))
    await worker.runPending()
    const { error } = outcomeOf(worker.answer(requestId, 'executed'))
    expect(error).toMatchObject({ code: 'INTERRUPTED' })
    expect(error?.details.statementIndex).toBeGreaterThan(2)
    expect(await count()).toBe(0)
  })
})
