import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { PinnedPage } from '../../../../packages/core/sql/src/protocol/page-messages.ts'
import { MAIN, openWorker, openLeader, sql, type TestWorker } from '../support/sql-worker.ts'
import { TestDisk } from '../support/test-disk.ts'

let worker: TestWorker

beforeEach(async () => {
  worker = await openLeader()
  await worker.result('CREATE TABLE t (id INTEGER PRIMARY KEY, v)')
  await worker.result(
    'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 20) INSERT INTO t SELECT i, randomblob(3000) FROM n',
  )
  await worker.runPending()
})

afterEach(() => worker[Symbol.dispose]())

interface Copy {
  readonly pages: PinnedPage[]
  readonly version: number
  readonly pageCount: number
  readonly checksum: string
}

/** Reads everything that changed since a version, as a checkpoint does. */
async function read(
  from: TestWorker,
  pin: number,
  sinceVersion: number,
  pagesMax = 7,
): Promise<Copy> {
  const requestId = from.request({ kind: 'pinDatabases', pin })
  await from.runPending()
  const pinned = from
    .answer(requestId, 'pinned')
    .databases.find(({ database }) => database === MAIN)
  if (!pinned) throw new Error('the database is not pinned')
  const pages: PinnedPage[] = []
  for (let fromPgno = 1; fromPgno > 0;) {
    const part = from.request({
      kind: 'readPinnedPages',
      pin,
      database: MAIN,
      sinceVersion,
      fromPgno,
      pagesMax,
    })
    await from.runPending()
    const answer = from.answer(part, 'pinnedPages')
    expect(answer.pages.length).toBeLessThanOrEqual(pagesMax)
    pages.push(...answer.pages)
    fromPgno = answer.next
  }
  return { ...pinned, pages }
}

async function restore(
  into: TestWorker,
  pages: readonly PinnedPage[],
  pageCount: number,
  checksum: string,
): Promise<void> {
  const disk = await TestDisk.open()
  disk.serve(into)
  const root = await disk.rootOf(pages.toSorted((a, b) => a.pgno - b.pgno))
  into.post({ kind: 'openDatabase', database: MAIN, name: 'main', root, pageCount, checksum })
}

describe('the first report', () => {
  test('has the first page and the checksum of an empty database', async () => {
    const [started] = worker.reports
    if (started?.kind !== 'started') throw new Error('nothing was started')
    expect(started.sqliteVersion).toMatch(/^3\./)
    expect(Buffer.from(started.blankPage1.buffer).subarray(0, 15).toString()).toBe(
      'SQLite format 3',
    )
    using other = await openWorker()
    other.createDatabase()
    const { checksum } = await read(other, 1, 0)
    expect(started.blankChecksum).toBe(checksum)
  })
})

describe('markApplied', () => {
  test('is answered after all earlier commands', async () => {
    worker.post({ kind: 'markApplied', index: 7 }, { kind: 'markApplied', index: 8 })
    await worker.runPending()
    expect(worker.of('applied').map(({ index }) => index)).toEqual([7, 8])
  })
})

describe('pinned databases', () => {
  test('can be restored elsewhere, page by page, to the same checksum', async () => {
    const { pages, pageCount, checksum } = await read(worker, 1, 0)
    using copy = await openWorker()
    await restore(copy, pages, pageCount, checksum)
    expect(await copy.rows('SELECT id, v FROM t')).toEqual(await worker.rows('SELECT id, v FROM t'))
    expect(await copy.verifiedChecksum()).toBe(checksum)
  })

  test('keep the state at the time of the pin during later writes', async () => {
    const requestId = worker.request({ kind: 'pinDatabases', pin: 1 })
    await worker.run('DELETE FROM t')
    const part = worker.request({
      kind: 'readPinnedPages',
      pin: 1,
      database: MAIN,
      sinceVersion: 0,
      fromPgno: 1,
      pagesMax: 1000,
    })
    await worker.runPending()
    const [pinned] = worker.answer(requestId, 'pinned').databases
    using copy = await openWorker()
    await restore(
      copy,
      worker.answer(part, 'pinnedPages').pages,
      pinned?.pageCount ?? 0,
      pinned?.checksum ?? '',
    )
    expect(await copy.rows('SELECT count(*) FROM t')).toEqual([[20]])
  })

  test('return the pages that changed or were removed since a version', async () => {
    const base = await read(worker, 1, 0)
    worker.post({ kind: 'unpinDatabases', pin: 1, roots: [] })
    await worker.run("UPDATE t SET v = 'small' WHERE id = 1")
    const updated = await read(worker, 2, base.version)
    expect(updated.pages.length).toBeGreaterThan(0)
    expect(updated.pages.length).toBeLessThan(base.pages.length / 2)
    await worker.run('DELETE FROM t')
    await worker.run('VACUUM')
    const shrunk = await read(worker, 3, base.version)
    const stored = new Map(base.pages.map((page) => [page.pgno, page]))
    for (const page of shrunk.pages) {
      if (page.data) stored.set(page.pgno, page)
      else stored.delete(page.pgno)
    }
    expect(Math.max(...stored.keys())).toBe(shrunk.pageCount)
    using copy = await openWorker()
    await restore(copy, [...stored.values()], shrunk.pageCount, shrunk.checksum)
    expect(await copy.rows('SELECT count(*) FROM t')).toEqual([[0]])
  })

  test('stay readable when their database is dropped, until they are released', async () => {
    const requestId = worker.request({ kind: 'pinDatabases', pin: 1 })
    worker.post({ kind: 'dropDatabase', database: MAIN })
    const query = worker.query('SELECT 1')
    const part = worker.request({
      kind: 'readPinnedPages',
      pin: 1,
      database: MAIN,
      sinceVersion: 0,
      fromPgno: 1,
      pagesMax: 1000,
    })
    await worker.runPending()
    expect(worker.refusal(query).code).toBe('DATABASE_NOT_FOUND')
    const [pinned] = worker.answer(requestId, 'pinned').databases
    expect(worker.answer(part, 'pinnedPages').pages).toHaveLength(pinned?.pageCount ?? 0)
    const before = worker.engine.memoryUsage().pageBytes
    worker.post({ kind: 'unpinDatabases', pin: 1, roots: [] })
    await worker.runPending()
    expect(worker.engine.memoryUsage().pageBytes).toBeLessThan(before)
  })

  test('are released when a snapshot replaces all databases', async () => {
    worker.request({ kind: 'pinDatabases', pin: 1 })
    await worker.runPending()
    worker.post({ kind: 'resetDatabases' })
    await worker.runPending()
    expect(worker.engine.memoryUsage().pageBytes).toBe(0)
    const part = worker.request({
      kind: 'readPinnedPages',
      pin: 1,
      database: MAIN,
      sinceVersion: 0,
      fromPgno: 1,
      pagesMax: 10,
    })
    worker.post({ kind: 'unpinDatabases', pin: 1, roots: [] })
    worker.createDatabase()
    await worker.runPending()
    expect(worker.refusal(part).code).toBe('ABORTED')
    expect(await worker.rows('SELECT count(*) FROM sqlite_schema')).toEqual([[0]])
  })
})

describe('opening', () => {
  test.each([1, 4])(
    'reports a damaged page %i when a statement needs it, and refuses that',
    async (pgno) => {
      const { pages, pageCount, checksum } = await read(worker, 1, 0)
      pages[pgno - 1]?.data?.fill(7, 100, 200)
      using copy = await openWorker()
      await restore(copy, pages, pageCount, checksum)
      const query = copy.query('SELECT sum(length(v)) FROM t')
      copy.lead()
      const write = copy.execute('UPDATE t SET v = length(v)')
      const begin = copy.request({ kind: 'begin', transaction: 1, database: MAIN, readOnly: true })
      await copy.runPending()
      expect(copy.refusal(query).code).toBe('STORAGE_DAMAGED')
      expect(copy.refusal(write).code).toBe('STORAGE_DAMAGED')
      expect(copy.answers(begin)).toMatchObject([{ kind: pgno === 1 ? 'refused' : 'begun' }])
      expect(copy.of('damagedBlock')[0]).toMatchObject({ database: MAIN, pgno })
    },
  )

  test('reports corruption if the checksum does not match', async () => {
    const { pages, pageCount } = await read(worker, 1, 0)
    using copy = await openWorker()
    await restore(copy, pages, pageCount, '0123456789abcdef')
    await copy.clock.advance(0)
    expect(copy.corruption?.code).toBe('DIVERGED')
  })
})

describe('dropping', () => {
  test('refuses queued and later requests', async () => {
    using oracle = await openLeader({ pipeline: false })
    oracle.execute('CREATE TABLE t (v)')
    const queued = oracle.execute('INSERT INTO t VALUES (1)')
    await oracle.runPending()
    oracle.post({ kind: 'dropDatabase', database: MAIN })
    const late = oracle.execute('SELECT 1')
    await oracle.runPending()
    expect(oracle.refusal(queued).code).toBe('DATABASE_NOT_FOUND')
    expect(oracle.refusal(late).code).toBe('DATABASE_NOT_FOUND')
  })

  test('ends an open transaction', async () => {
    worker.request({ kind: 'begin', transaction: 1, database: MAIN, readOnly: false })
    worker.request({ kind: 'step', transaction: 1, statement: sql('DELETE FROM t') })
    worker.post({ kind: 'dropDatabase', database: MAIN })
    await worker.runPending()
    expect(worker.ended).toMatchObject([
      { transaction: 1, failure: { code: 'DATABASE_NOT_FOUND' } },
    ])
    expect(worker.clock.timerCount).toBe(0)
  })
})

describe('memory', () => {
  test('is freed for a commit by ending the oldest snapshots, and then grows; the worker fails if that is not enough', async () => {
    using leader = await openLeader()
    const limits = { sliceRowsMax: 2, committedMemoryBytesMax: 48 << 20 }
    using follower = await openWorker({ limits, memoryLimitBytes: 3 << 20 })
    follower.createDatabase()
    const apply = async (text: string): Promise<void> => {
      const { executed } = await leader.run(text)
      follower.post({ kind: 'applyCommit', database: MAIN, pages: executed.pages })
      await follower.clock.advance(0)
    }
    await apply('CREATE TABLE t (id INTEGER PRIMARY KEY, v)')
    await apply(
      "INSERT INTO t SELECT value, randomblob(3000) FROM json_each('[1,2,3,4,5,6,7,8,9]')",
    )
    const requestIds: number[] = []
    for (let i = 0; i < 40; i++) {
      requestIds.push(follower.query('SELECT id FROM t', [], 1))
      await apply(
        `INSERT INTO t SELECT NULL, randomblob(200000) UNION ALL SELECT NULL, randomblob(3000)`,
      )
      await apply('DELETE FROM t WHERE id > 9')
    }
    expect(follower.failure).toBeUndefined()
    const kinds = requestIds.map((requestId) => follower.answers(requestId).at(-1)?.kind)
    expect(kinds[0]).toBe('refused')
    expect(kinds.lastIndexOf('refused')).toBeLessThan(kinds.indexOf('rows'))
    expect(kinds.at(-1)).toBe('rows')
    let megabytes = 0
    for (; megabytes < 60 && !follower.failure; megabytes++)
      await apply('INSERT INTO t VALUES (NULL, randomblob(1000000))')
    expect(megabytes).toBeGreaterThan(10)
    expect(follower.failure?.code).toBe('NODE_FAILED')
  })
})
