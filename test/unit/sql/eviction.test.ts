import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { PagesRequested } from '../../../packages/sql/src/protocol/page-messages.ts'
import { packPages } from '../../../packages/sql/src/protocol/page-batch.ts'
import {
  IDLE_MS,
  MAIN,
  OTHER,
  batchOf,
  waitUntilIdle,
  begin,
  checkpoint,
  copyDatabase,
  disk,
  evictBoth,
  evicted,
  worker,
  load,
  memory,
  pinnedDatabases,
  query,
  run,
  runPending,
  values,
  pendingLoads,
  write,
} from './support/evictable-service.ts'
import { outcomeOf, sql } from './support/sql-worker.ts'

beforeEach(() => begin())
afterEach(() => worker[Symbol.dispose]())

describe('an idle database', () => {
  test('is evicted when a checkpoint has it, and loaded when it is used', async () => {
    await evictBoth()
    expect(memory()).toMatchObject({ pageBytes: 0, connections: 0 })
    expect(await values()).toEqual([1])
    expect(evicted()).toEqual([OTHER])
    await run('INSERT INTO t VALUES (7)', OTHER)
    expect(await values(OTHER)).toEqual([2, 7])
    expect(evicted()).toEqual([])
  })

  test('stays in memory while it has changes that no checkpoint has', async () => {
    await run('CREATE TABLE t (v)')
    await checkpoint()
    await run('INSERT INTO t VALUES (1)')
    await waitUntilIdle()
    expect(evicted()).toEqual([OTHER])
    expect(memory().connections).toBe(0)
    await checkpoint()
    await waitUntilIdle()
    expect(evicted()).toEqual([MAIN, OTHER])
  })

  test('is evicted later if it is large', async () => {
    await run('CREATE TABLE t (v)')
    await run('INSERT INTO t VALUES (zeroblob(3 << 20))')
    await checkpoint()
    await waitUntilIdle()
    expect(evicted()).toEqual([OTHER])
    await worker.clock.advance(3 * IDLE_MS)
    expect(evicted()).toEqual([MAIN, OTHER])
  })

  test('stays in memory during a transaction or an export', async () => {
    await run('CREATE TABLE t (v)')
    await run('INSERT INTO t VALUES (zeroblob(900000))')
    await checkpoint()
    const transaction = worker.request({
      kind: 'begin',
      database: MAIN,
      transaction: 1,
      readOnly: true,
    })
    await waitUntilIdle()
    expect(evicted()).toEqual([OTHER])
    worker.answer(transaction, 'begun')
    worker.request({ kind: 'rollback', transaction: 1 })
    worker.request({ kind: 'export', database: MAIN, credit: 0 })
    await waitUntilIdle()
    expect(evicted()).toEqual([OTHER])
  })

  test('stays in memory while a checkpoint has it pinned', async () => {
    await run('CREATE TABLE t (v)')
    await checkpoint()
    const requestId = worker.request({ kind: 'pinDatabases', pin: 77 })
    await waitUntilIdle()
    expect(evicted()).toEqual([])
    await write(77, worker.answer(requestId, 'pinned').databases)
    await waitUntilIdle()
    expect(evicted()).toEqual([MAIN, OTHER])
  })

  test('stays in memory while it has fragments of an incomplete commit', async () => {
    await begin({ limits: { fragmentBytesMax: 8_192 } })
    await evictBoth()
    const insert = batchOf('INSERT INTO t VALUES (randomblob(20000))')
    const requestId = worker.request({ kind: 'execute', database: MAIN, batch: insert })
    await runPending()
    const { speculation } = worker.answer(requestId, 'executed')
    const encode = worker.request({ kind: 'encodeFragment', database: MAIN, speculation })
    await worker.runPending()
    const pages = worker.answer(encode, 'encodedFragment').fragment!
    worker.post({ kind: 'abortSpeculation', database: MAIN, epoch: 1 })
    await checkpoint()
    await waitUntilIdle()
    expect(evicted()).toEqual([MAIN, OTHER])
    worker.post({ kind: 'stageFragment', database: MAIN, first: true, pages })
    await runPending()
    await waitUntilIdle()
    expect(evicted()).toEqual([OTHER])
    worker.post({ kind: 'discardStagedCommit', database: MAIN })
    await waitUntilIdle()
    expect(evicted()).toEqual([MAIN, OTHER])
  })
})

test('a copy stays in memory until a checkpoint has it', async () => {
  await run('CREATE TABLE t (v)')
  await checkpoint()
  await copyDatabase(MAIN, 9)
  await waitUntilIdle()
  expect(evicted()).toEqual([MAIN, OTHER])
  await checkpoint()
  await waitUntilIdle()
  expect(evicted()).toEqual([MAIN, OTHER, 9])
})

describe('a command for an evicted database', () => {
  test('waits for the pages in its order; commands for other databases do not', async () => {
    await evictBoth()
    await values(OTHER)
    const before = query()
    const insert = worker.request({
      kind: 'execute',
      database: MAIN,
      batch: batchOf('INSERT INTO t VALUES (9)'),
    })
    const other = query(OTHER)
    worker.post({ kind: 'markApplied', index: 5 })
    await worker.runPending()
    expect(worker.answers(before)).toEqual([])
    expect(worker.answers(insert)).toEqual([])
    expect(worker.rowsOf(other)).toEqual([[2]])
    expect(worker.of('applied')).toEqual([{ kind: 'applied', index: 5 }])
    expect(worker.of('pagesRequested')).toHaveLength(2)
    await load()
    expect(worker.rowsOf(before)).toEqual([[1]])
    worker.publish(worker.answer(insert, 'executed'))
    expect(await values()).toEqual([1, 9])
  })

  test('is refused if it is a read and too many are waiting', async () => {
    await begin({ limits: { heldCommandsMax: 2 } })
    await evictBoth()
    const reads = [query(), query(), query()]
    const insert = worker.request({
      kind: 'execute',
      database: MAIN,
      batch: batchOf('INSERT INTO t VALUES (9)'),
    })
    await worker.runPending()
    expect(worker.refusal(reads[2]!).code).toBe('TOO_MANY_REQUESTS')
    await load()
    expect(worker.rowsOf(reads[1]!)).toEqual([[1]])
    expect(outcomeOf(worker.answer(insert, 'executed')).error).toBeUndefined()
  })

  test('is executed after an earlier commit of another node', async () => {
    await evictBoth()
    const insert = worker.request({
      kind: 'execute',
      database: MAIN,
      batch: batchOf('INSERT INTO t VALUES (3)'),
    })
    await runPending()
    const { pages } = worker.answer(insert, 'executed')
    // The pages are applied as if another node had executed the statement.
    worker.post({ kind: 'abortSpeculation', database: MAIN, epoch: 1 })
    await checkpoint()
    await waitUntilIdle()
    expect(evicted()).toEqual([MAIN, OTHER])
    worker.post({ kind: 'applyCommit', database: MAIN, pages })
    const after = query()
    const pinned = worker.request({ kind: 'pinDatabases', pin: 50 })
    await worker.runPending()
    expect(worker.answers(after)).toEqual([])
    // The checkpoint waits for the pages, too.
    expect(worker.answers(pinned)).toEqual([])
    await load()
    expect(worker.rowsOf(after)).toEqual([[1], [3]])
    const { databases } = worker.answer(pinned, 'pinned')
    expect(new Set(databases.map(({ database }) => database))).toEqual(new Set([MAIN, OTHER]))
    const written = await write(50, databases)
    expect(written.get(OTHER)).toEqual([])
    expect(written.get(MAIN)!.length).toBeGreaterThan(0)
    await waitUntilIdle()
    expect(await values()).toEqual([1, 3])
  })

  test('is refused when it is cancelled, or when the leadership ends', async () => {
    await evictBoth()
    const batch = batchOf('INSERT INTO t VALUES (9)')
    const cancelled = worker.request({ kind: 'execute', database: MAIN, batch })
    const read = query()
    worker.post({ kind: 'cancel', requestId: cancelled }, { kind: 'cancel', requestId: read })
    const rolledBack = worker.request({
      kind: 'begin',
      database: MAIN,
      transaction: 4,
      readOnly: false,
    })
    worker.request({ kind: 'rollback', transaction: 4 })
    const write = worker.request({ kind: 'execute', database: MAIN, batch })
    const stays = query()
    worker.lead(0, [{ database: MAIN, epoch: 5 }])
    await worker.runPending()
    expect(worker.refusal(cancelled).code).toBe('ABORTED')
    expect(worker.refusal(read).code).toBe('ABORTED')
    expect(worker.refusal(rolledBack).code).toBe('ABORTED')
    expect(worker.refusal(write).code).toBe('NOT_LEADER')
    await load()
    expect(worker.rowsOf(stays)).toEqual([[1]])
    // The epoch was set while the database was evicted.
    worker.lead(2)
    const later = worker.request({ kind: 'execute', database: MAIN, batch })
    await worker.runPending()
    expect(worker.answer(later, 'executed')).toMatchObject({ epoch: 5, term: 2, speculation: 3 })
  })

  test('delays the following log entries if it is large', async () => {
    await begin({ limits: { heldBytesMax: 1_000 } })
    await evictBoth()
    const insert = worker.request({
      kind: 'execute',
      database: MAIN,
      batch: batchOf('INSERT INTO t VALUES (randomblob(3000))'),
    })
    await runPending()
    const { pages } = worker.answer(insert, 'executed')
    worker.post({ kind: 'abortSpeculation', database: MAIN, epoch: 1 })
    await checkpoint()
    await waitUntilIdle()
    worker.post({ kind: 'markApplied', index: 1 })
    worker.post({ kind: 'applyCommit', database: MAIN, pages })
    worker.post({ kind: 'markApplied', index: 2 })
    await worker.runPending()
    expect(worker.of('applied').map(({ index }) => index)).toEqual([1])
    await load()
    expect(worker.of('applied').map(({ index }) => index)).toEqual([1, 2])
  })

  test('waits for the source if it creates or reads a copy', async () => {
    await evictBoth()
    const copy = {
      kind: 'copyDatabase',
      database: 9,
      name: 'copy',
      family: 1,
      source: MAIN,
    } as const
    const { checksum } = (await pinnedDatabases()).find(({ database }) => database === MAIN)!
    worker.post({ ...copy, checksum })
    const ofCopy = query(9)
    const pinned = worker.request({ kind: 'pinDatabases', pin: 60 })
    worker.post({ kind: 'dropDatabase', database: MAIN })
    await worker.runPending()
    expect(worker.answers(ofCopy)).toEqual([])
    expect(worker.answers(pinned)).toEqual([])
    await load()
    expect(worker.rowsOf(ofCopy)).toEqual([[1]])
    const copied = worker.answer(pinned, 'pinned').databases.map(({ database }) => database)
    expect(new Set(copied)).toEqual(new Set([MAIN, OTHER, 9]))
    worker.post({ kind: 'unpinDatabases', pin: 60, durable: false })
    const gone = query()
    await worker.runPending()
    expect(worker.refusal(gone).code).toBe('DATABASE_NOT_FOUND')
  })

  test('needs no pages if it is a drop, and is refused when a snapshot replaces all databases', async () => {
    await evictBoth()
    worker.post({ kind: 'dropDatabase', database: OTHER })
    await worker.runPending()
    expect(worker.of('pagesRequested')).toEqual([])
    expect(evicted()).toEqual([MAIN])
    worker.createDatabase(3)
    const before = query()
    await worker.runPending()
    const [{ load: number }] = pendingLoads() as [PagesRequested]
    const batch = batchOf('INSERT INTO t VALUES (9)')
    const insert = worker.request({ kind: 'execute', database: MAIN, batch })
    worker.post({ kind: 'applyCommit', database: MAIN, pages: new Uint8Array(0) })
    const pinned = worker.request({ kind: 'pinDatabases', pin: 61 })
    worker.post({ kind: 'resetDatabases' })
    await worker.runPending()
    for (const requestId of [before, insert])
      expect(worker.refusal(requestId).code).toBe('UNAVAILABLE')
    expect(worker.refusal(pinned).code).toBe('ABORTED')
    expect(evicted()).toEqual([])
    worker.createDatabase(MAIN)
    const late = worker.request({
      kind: 'loadPages',
      database: MAIN,
      load: number,
      pages: packPages([]),
      last: true,
    })
    await worker.runPending()
    expect(worker.refusal(late).code).toBe('ABORTED')
    expect(memory().pageBytes).toBe(4096)
  })
})

describe('loaded pages', () => {
  test('are not written by the next checkpoint unless they change', async () => {
    for (let round = 0; round < 3; round++) {
      await run(round === 0 ? 'CREATE TABLE t (v)' : 'INSERT INTO t VALUES (1)')
      await checkpoint()
      await waitUntilIdle()
      expect(evicted()).toEqual([MAIN, OTHER])
    }
    await run('CREATE TABLE u (v)')
    expect((await checkpoint()).get(MAIN)).toEqual([1, 3])
    await waitUntilIdle()
    expect((await checkpoint()).get(MAIN)).toEqual([])
    expect(await values()).toEqual([1, 1])
  })

  test('are verified against their hashes and the checksum of the database', async () => {
    await evictBoth()
    const page = disk.get(MAIN)!.pages.get(2)!
    page.data[100]! ^= 1
    query()
    await worker.runPending()
    await expect(load()).rejects.toMatchObject({ code: 'DIVERGED' })

    await begin()
    await evictBoth()
    disk.get(MAIN)!.pages.delete(2)
    query()
    await worker.runPending()
    await expect(load()).rejects.toMatchObject({ code: 'DIVERGED' })
  })

  test('are shared with a copy of the database that has them', async () => {
    await run('CREATE TABLE t (v)')
    await run('INSERT INTO t VALUES (zeroblob(100000))')
    const { checksum } = (await pinnedDatabases())[0]!
    const copy = {
      kind: 'copyDatabase',
      database: 9,
      name: 'copy',
      family: 1,
      source: MAIN,
    } as const
    worker.post({ ...copy, checksum })
    await checkpoint()
    const { pageBytes } = memory()
    expect(pageBytes).toBeLessThan(200_000)
    await waitUntilIdle()
    expect(evicted()).toEqual([MAIN, OTHER, 9])
    await values()
    await values(9)
    expect(memory().pageBytes).toBeLessThanOrEqual(pageBytes)
  })
})

describe('when memory is short', () => {
  const MIB = 1 << 20

  async function fill(databases: number, rows: number): Promise<void> {
    await begin({ memoryLimitBytes: 24 * MIB, limits: { evictIdleMs: 1e9 } })
    for (let database = 10; database < 10 + databases; database++) {
      worker.createDatabase(database)
      await run('CREATE TABLE t (v)', database)
      for (let i = 0; i < rows; i++) await run('INSERT INTO t VALUES (zeroblob(3 << 20))', database)
      await checkpoint()
    }
  }

  const requestCount = (database: number): number =>
    worker.request({ kind: 'query', database, statement: sql('SELECT count(*) FROM t') })

  async function count(database: number): Promise<unknown> {
    const requestId = requestCount(database)
    await runPending()
    return worker.rowsOf(requestId)[0]?.[0]
  }

  test('the least recently used databases are evicted', async () => {
    await fill(12, 1)
    expect(evicted()).toContain(10)
    expect(evicted()).not.toContain(21)
    for (let database = 10; database < 22; database++) expect(await count(database)).toBe(1)
    expect(evicted()).not.toContain(21)
    worker.expectHealthy()
  })

  test('a read is refused if no other database can be evicted, and the node continues', async () => {
    await fill(1, 3)
    await run('CREATE TABLE t (v)')
    for (let rows = 0; ; rows++) {
      const insert = batchOf('INSERT INTO t VALUES (zeroblob(1 << 20))')
      const requestId = worker.request({ kind: 'execute', database: MAIN, batch: insert })
      await runPending()
      const executed = worker.answer(requestId, 'executed')
      worker.publish(executed)
      if (outcomeOf(executed).error) break
      expect(rows).toBeLessThan(30)
    }
    expect(evicted()).toContain(10)
    const requestId = requestCount(10)
    await runPending()
    expect(worker.refusal(requestId).code).toBe('MEMORY_LOW')
    await run('DELETE FROM t')
    await run('VACUUM')
    expect(await count(10)).toBe(3)
  })
})
