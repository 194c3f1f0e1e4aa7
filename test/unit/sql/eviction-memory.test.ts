import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { packPages } from '../../../packages/sql/src/protocol/page-batch.ts'
import {
  IDLE_MS,
  MAIN,
  OTHER,
  batchOf,
  waitUntilIdle,
  begin,
  checkpoint,
  disk,
  evictBoth,
  evicted,
  copyDatabase,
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

const MIB = 1 << 20

beforeEach(() => begin())
afterEach(() => worker[Symbol.dispose]())

describe('when memory is short', () => {
  const requestCount = (database: number): number =>
    worker.request({ kind: 'query', database, statement: sql('SELECT count(*) FROM t') })

  async function count(database: number): Promise<unknown> {
    const requestId = requestCount(database)
    await runPending()
    return worker.rowsOf(requestId)[0]?.[0]
  }

  /** Creates a database with a table of `mib` MiB and writes it to a checkpoint. */
  async function create(database: number, mib: number): Promise<void> {
    worker.createDatabase(database)
    await run('CREATE TABLE t (v)', database)
    for (let i = 0; i < mib; i++) await run('INSERT INTO t VALUES (zeroblob(1 << 20))', database)
    await checkpoint()
  }

  /** Fills memory with pages that no checkpoint has, until about `mib` MiB are left before databases are evicted. */
  async function fillExcept(mib: number): Promise<void> {
    await run('CREATE TABLE t (v)')
    for (;;) {
      const requestId = worker.request({ kind: 'measureMemory' })
      await worker.runPending()
      const lowBytes = worker.engine.memoryUsage().limitBytes / 8
      if (worker.answer(requestId, 'memory').growthBytes < lowBytes + (mib + 1) * MIB) return
      await run('INSERT INTO t VALUES (zeroblob(1 << 20))')
    }
  }

  test('a database with a queued write is not evicted for a write to another one', async () => {
    await begin({ memoryLimitBytes: 24 * MIB, limits: { evictIdleMs: 1e9 } })
    await create(10, 1)
    await fillExcept(1)
    expect(evicted()).toEqual([])
    worker.lead(0)
    const requestIds = [
      [MAIN, 'INSERT INTO t VALUES (zeroblob(3 << 20))'] as const,
      [10, 'DELETE FROM t'] as const,
    ].map(([database, text]) => worker.request({ kind: 'execute', database, batch: batchOf(text) }))
    // The queued writes run now. No recent request protects either database from eviction.
    worker.lead(2)
    await runPending()
    expect(evicted()).toEqual([OTHER])
    for (const requestId of requestIds) {
      expect(outcomeOf(worker.answer(requestId, 'executed')).error).toBeUndefined()
    }
  })

  test('the source of a copy stays in memory until a checkpoint has the copy', async () => {
    await begin({ memoryLimitBytes: 24 * MIB })
    await create(10, 3)
    await fillExcept(4)
    await worker.clock.advance(10 * IDLE_MS)
    expect(evicted()).toEqual([OTHER, 10])
    await copyDatabase(10, 20)
    worker.request({ kind: 'execute', database: 20, batch: batchOf('DELETE FROM t') })
    const pin = worker.request({ kind: 'pinDatabases', pin: 70 })
    const insert = batchOf('INSERT INTO t VALUES (zeroblob(3 << 20))')
    const more = worker.request({ kind: 'execute', database: MAIN, batch: insert })
    await worker.runPending()
    expect(outcomeOf(worker.answer(more, 'executed')).error).toBeUndefined()
    expect(worker.answers(pin)).toEqual([])
    // Memory is enough for the pages of the source, but not for more when the copy is changed.
    await load()
    const { databases } = worker.answer(pin, 'pinned')
    const expected = [MAIN, OTHER, 10, 20]
    expect(databases.map(({ database }) => database).toSorted((x, y) => x - y)).toEqual(expected)
    const written = await write(70, databases)
    expect(written.get(10)).toEqual([])
    expect(disk.get(10)!.pages.size).toBeGreaterThan(768)
  })

  describe('and a checkpoint would allow eviction', () => {
    const batch = batchOf('CREATE TABLE t AS SELECT zeroblob(1 << 20) AS v')

    /** Fills memory with databases that no checkpoint has. Returns the write that waits for one. */
    async function fillAll(): Promise<number> {
      await begin({ memoryLimitBytes: 24 * MIB, limits: { evictIdleMs: 1e9 } })
      worker.onCheckpointRequested = () => {}
      for (let database = 10; ; database++) {
        worker.createDatabase(database)
        const requestId = worker.request({ kind: 'execute', database, batch })
        await runPending()
        if (worker.of('checkpointRequested').length > 0) return requestId
        worker.publish(worker.answer(requestId, 'executed'))
      }
    }

    test('a write waits for the checkpoint', async () => {
      const write = await fillAll()
      expect(evicted()).toEqual([])
      await checkpoint()
      expect(worker.answers(write)).toEqual([])
      worker.post({ kind: 'checkpointFinished' })
      await runPending()
      expect(evicted()).toContain(10)
      expect(outcomeOf(worker.answer(write, 'executed')).error).toBeUndefined()
    })

    test('a write is refused after the checkpoint if no database could be evicted', async () => {
      const write = await fillAll()
      worker.onCheckpointRequested = () => worker.post({ kind: 'checkpointFinished' })
      worker.post({ kind: 'checkpointFinished' })
      await runPending()
      expect(evicted()).toEqual([])
      expect(outcomeOf(worker.answer(write, 'executed')).error?.code).toBe('MEMORY_LOW')
      expect(worker.of('checkpointRequested').length).toBeLessThan(5)
    })

    test('reserving memory for a commit of another node loads its evicted database', async () => {
      await fillAll()
      await checkpoint()
      worker.post({ kind: 'checkpointFinished' })
      await runPending()
      expect(evicted()).toContain(10)
      const reserve = worker.request({ kind: 'reserveMemory', database: 10 })
      await worker.runPending()
      worker.answer(reserve, 'memoryReserved')
      expect(pendingLoads().map(({ database }) => database)).toEqual([10])
      await runPending()
      expect(evicted()).not.toContain(10)
    })
  })

  test('a write waits until a checkpoint has ended and released its pinned pages', async () => {
    await begin({ memoryLimitBytes: 24 * MIB, limits: { evictIdleMs: 1e9 } })
    await run('CREATE TABLE t (v)')
    const execute = async (text: string): Promise<number> => {
      const requestId = worker.request({ kind: 'execute', database: MAIN, batch: batchOf(text) })
      await runPending()
      return requestId
    }
    const succeeds = (requestId: number): boolean => {
      const executed = worker.answer(requestId, 'executed')
      if (outcomeOf(executed).error) return false
      worker.publish(executed)
      return true
    }
    const insert = `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 100)
      INSERT INTO t SELECT zeroblob(4000) FROM n`
    while (succeeds(await execute(insert)));
    worker.onCheckpointRequested = () => {}
    const requestedBefore = worker.of('checkpointRequested').length
    worker.request({ kind: 'pinDatabases', pin: 70 })
    let update: number
    let part = 0
    do update = await execute(`UPDATE t SET v = randomblob(4000) WHERE rowid % 30 = ${part++}`)
    while (worker.answers(update).length > 0 && succeeds(update))
    expect(worker.answers(update)).toEqual([])
    expect(worker.of('checkpointRequested')).toHaveLength(requestedBefore + 1)
    worker.post({ kind: 'unpinDatabases', pin: 70, durable: true })
    worker.post({ kind: 'checkpointFinished' })
    await runPending()
    expect(outcomeOf(worker.answer(update, 'executed')).error).toBeUndefined()
  })

  test('a read is refused if memory is too short even for an empty database', async () => {
    await begin({ memoryLimitBytes: 8 * MIB })
    await evictBoth()
    const others: Disposable[] = []
    expect(() => {
      for (let i = 0; ; i++) others.push(worker.engine.createStore(`other ${i}`))
    }).toThrow(expect.objectContaining({ code: 'NO_MEMORY' }))
    const read = query()
    await runPending()
    expect(worker.refusal(read).code).toBe('MEMORY_LOW')
    for (const other of others) other[Symbol.dispose]()
    expect(await values()).toEqual([1])
  })

  test.each(['a read', 'a write'])(
    '%s is refused if memory is too short for its connection',
    async (what) => {
      await begin({ memoryLimitBytes: 8 * MIB, limits: { evictIdleMs: 1e9 } })
      worker.createDatabase(10)
      await runPending()
      const others: Disposable[] = []
      expect(() => {
        for (let i = 0; ; i++) others.push(worker.engine.createStore(`other ${i}`))
      }).toThrow(expect.objectContaining({ code: 'NO_MEMORY' }))
      const batch = batchOf('CREATE TABLE t (v)')
      const send = (): number =>
        what === 'a read'
          ? worker.request({ kind: 'query', database: 10, statement: sql('SELECT 1') })
          : worker.request({ kind: 'execute', database: 10, batch })
      const refused = send()
      await runPending()
      expect(worker.refusal(refused).code).toBe('MEMORY_LOW')
      for (const other of others) other[Symbol.dispose]()
      const answered = send()
      await runPending()
      expect(worker.answers(answered)[0]?.kind).not.toBe('refused')
    },
  )

  test('a checkpoint is aborted if a commit needs the memory of its pinned pages', async () => {
    await begin({ memoryLimitBytes: 24 * MIB, limits: { evictIdleMs: 1e9 } })
    for (let database = 10; database < 22; database++) await create(database, 3)
    const away = evicted().filter((database) => database >= 10)
    expect(away.length).toBeGreaterThanOrEqual(5)
    const pin = worker.request({ kind: 'pinDatabases', pin: 70 })
    await runPending()
    worker.answer(pin, 'pinned')
    const sources = (await pinnedDatabases()).filter(({ database }) => away.includes(database))
    // Copies are committed log entries and cannot be refused.
    for (const { database: source, checksum } of sources.slice(0, 5)) {
      const copy = { database: 100 + source, name: `copy of ${source}`, family: source }
      worker.post({ kind: 'copyDatabase', ...copy, source, checksum })
    }
    await runPending()
    const copied = sources.slice(0, 5).map(({ database }) => 100 + database)
    for (const database of copied) expect(await count(database)).toBe(3)
    const range = { sinceVersion: 0, fromPgno: 1, pagesMax: 1 }
    const read = worker.request({ kind: 'readPinnedPages', pin: 70, database: MAIN, ...range })
    await runPending()
    expect(worker.refusal(read).code).toBe('ABORTED')
    await checkpoint()
    for (const database of copied) expect(disk.get(database)!.pages.size).toBeGreaterThan(768)
  })

  test('databases are evicted at startup, before the first request, if they fill the memory', async () => {
    await begin({ memoryLimitBytes: 24 * MIB, limits: { evictIdleMs: 1e9 } })
    for (let database = 10; database < 22; database++) await create(database, 3)
    const databases = await pinnedDatabases()
    worker.post({ kind: 'resetDatabases' })
    for (const { database, pageCount, checksum } of databases) {
      const { pages } = disk.get(database)!
      worker.post({ kind: 'createDatabase', database, name: `name ${database}`, family: database })
      worker.post({ kind: 'restorePages', database, pages: packPages([...pages.values()]) })
      worker.post({ kind: 'finishRestore', database, pageCount, checksum })
    }
    worker.request({ kind: 'pinDatabases', pin: 80 })
    worker.post({ kind: 'unpinDatabases', pin: 80, durable: true })
    const requestId = worker.request({ kind: 'measureMemory' })
    await worker.runPending()
    expect(worker.answer(requestId, 'memory').growthBytes).toBeGreaterThan(3 * MIB)
    for (let database = 10; database < 22; database++) expect(await count(database)).toBe(3)
  })

  test('a database in use is not evicted by checkpoints if its memory is not needed', async () => {
    await begin({ memoryLimitBytes: 22 * MIB, limits: { evictIdleMs: 1e9 } })
    await create(10, 8)
    const requestId = worker.request({ kind: 'measureMemory' })
    await runPending()
    expect(worker.answer(requestId, 'memory').growthBytes).toBeLessThan((22 * MIB) / 8)
    for (let round = 0; round < 3; round++) {
      await run('UPDATE t SET v = zeroblob(1 << 20) WHERE rowid = 1', 10)
      await checkpoint()
    }
    expect(evicted()).not.toContain(10)
  })

  test('the most recently used database is evicted if another one needs its memory', async () => {
    await begin({ memoryLimitBytes: 22 * MIB, limits: { evictIdleMs: 1e9 } })
    await create(10, 8)
    await create(11, 8)
    for (let round = 0; round < 3; round++) {
      expect(await count(10)).toBe(8)
      expect(await count(11)).toBe(8)
    }
  })
})

test('repeated eviction and loading does not leak memory', async () => {
  await evictBoth()
  const cycle = async (): Promise<void> => {
    await values()
    await run('UPDATE t SET v = v', OTHER)
    await checkpoint()
    await waitUntilIdle()
    expect(evicted()).toEqual([MAIN, OTHER])
  }
  for (let i = 0; i < 10; i++) await cycle()
  const before = worker.engine.memoryUsage()
  for (let i = 0; i < 200; i++) await cycle()
  const after = worker.engine.memoryUsage()
  expect(memory()).toMatchObject({ pageBytes: 0, connections: 0 })
  expect(after).toEqual(before)
  expect(pendingLoads()).toEqual([])
})
