import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import {
  openLeader,
  outcomeOf,
  sql,
  steppedResult,
  type TestWorker,
} from '../support/sql-worker.ts'

const MEMORY_BYTES = 600_000
const DATABASES = 12

let worker: TestWorker

beforeEach(async () => {
  worker = await openLeader({ limits: { connectionMemoryBytes: MEMORY_BYTES } })
  for (let database = 2; database <= DATABASES; database++) worker.createDatabase(database)
})
afterEach(() => worker[Symbol.dispose]())

async function run(database: number, text: string): Promise<void> {
  const batch = { database: 'any', statements: [sql(text)], foreignKeysOff: false }
  const requestId = worker.request({ kind: 'execute', database, batch })
  await worker.runPending()
  const executed = worker.answer(requestId, 'executed')
  worker.publish(executed)
  expect(outcomeOf(executed).error).toBeUndefined()
}

async function count(database: number): Promise<unknown> {
  const requestId = worker.request({
    kind: 'query',
    database,
    statement: sql('SELECT count(*) FROM t'),
  })
  await worker.runPending()
  return worker.rowsOf(requestId)[0]?.[0]
}

const connections = (): number => worker.engine.memoryUsage().connections

describe('connections', () => {
  test('are kept for the most recently used databases and reopened for others', async () => {
    for (let round = 0; round < 3; round++) {
      for (let database = 1; database <= DATABASES; database++) {
        await run(database, 'CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY)')
        await run(database, 'INSERT INTO t DEFAULT VALUES')
        expect(await count(database)).toBe(round + 1)
        // The budget is checked before a connection is opened.
        expect(worker.engine.connectionBytes).toBeLessThan(MEMORY_BYTES + 150_000)
      }
    }
    // Each connected database has a writer and a reader.
    expect(connections()).toBeGreaterThanOrEqual(6)
    for (let database = 1; database <= DATABASES; database++)
      worker.post({ kind: 'dropDatabase', database })
    await worker.runPending()
    expect(worker.engine.connectionBytes).toBeLessThan(10_000)
  })

  test('stay open for a database with an open transaction', async () => {
    await run(1, 'CREATE TABLE t (id INTEGER PRIMARY KEY)')
    const begun = worker.request({ kind: 'begin', database: 1, transaction: 7, readOnly: false })
    await worker.runPending()
    worker.answer(begun, 'begun')
    for (let database = 2; database <= DATABASES; database++) {
      await run(database, 'CREATE TABLE t (id INTEGER PRIMARY KEY)')
    }
    const insert = sql('INSERT INTO t DEFAULT VALUES')
    const step = worker.request({ kind: 'step', transaction: 7, statement: insert })
    await worker.runPending()
    expect(steppedResult(worker.answer(step, 'stepped').result).changes).toBe(1)
    const commit = worker.request({ kind: 'commit', transaction: 7 })
    await worker.runPending()
    worker.publish(worker.answer(commit, 'executed'))
    expect(await count(1)).toBe(1)
  })

  test('are not needed to apply commits of other nodes', async () => {
    using leader = await openLeader()
    const { pages } = (await leader.run('CREATE TABLE t (id INTEGER PRIMARY KEY)')).executed
    const before = connections()
    for (let database = 1; database <= DATABASES; database++) {
      worker.post({ kind: 'applyCommit', database, pages })
    }
    await worker.runPending()
    expect(connections()).toBe(before)
  })
})

describe('a copied database', () => {
  const copy = {
    kind: 'copyDatabase',
    database: 20,
    name: 'copy',
    source: 1,
    pageCount: 2,
  } as const

  async function checksum(): Promise<string> {
    const requestId = worker.request({ kind: 'pinDatabases', pin: 1 })
    await worker.runPending()
    worker.post({ kind: 'unpinDatabases', pin: 1, roots: [] })
    return worker.answer(requestId, 'pinned').databases.find(({ database }) => database === 1)!
      .checksum
  }

  test('has the commits published before the copy command, and can be written', async () => {
    await run(1, 'CREATE TABLE t (id INTEGER PRIMARY KEY)')
    const batch = {
      database: 'any',
      statements: [sql('INSERT INTO t DEFAULT VALUES')],
      foreignKeysOff: false,
    }
    const committed = await checksum()
    const speculative = worker.request({ kind: 'execute', database: 1, batch })
    worker.post({ ...copy, checksum: committed })
    await worker.runPending()
    worker.publish(worker.answer(speculative, 'executed'))
    expect(await count(20)).toBe(0)
    expect(await count(1)).toBe(1)
    await run(20, 'INSERT INTO t VALUES (7), (8)')
    worker.post({ kind: 'dropDatabase', database: 1 })
    expect(await count(20)).toBe(2)
  })

  test('is reported as corrupt if the source does not match the checksum in the log', async () => {
    worker.post({ ...copy, checksum: '0123456789abcdef' })
    await worker.clock.advance(0)
    expect(worker.corruption?.code).toBe('DIVERGED')
  })
})
