import { afterEach, expect, test } from 'vitest'
import type { PinnedDatabase } from '../../../../packages/core/sql/src/protocol/page-messages.ts'
import {
  MAIN,
  openLeader,
  outcomeOf,
  sql,
  type TestWorker,
  type TestWorkerOptions,
} from '../support/sql-worker.ts'
import { TestDisk } from '../support/test-disk.ts'

const MIB = 1 << 20
/** Each row fills one page. */
const insertOf = (rows: number): string =>
  `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${rows})
  INSERT INTO t SELECT zeroblob(4000) FROM n`

let worker: TestWorker
let disk: TestDisk

async function open(options: TestWorkerOptions): Promise<void> {
  worker = await openLeader(options)
  worker.onCheckpointRequested = () => undefined
  disk = await TestDisk.open()
  disk.serve(worker)
  await worker.result('CREATE TABLE t (v)')
}

afterEach(() => worker[Symbol.dispose]())

/** Returns the first write that waits. */
async function fill(text: string): Promise<number> {
  for (;;) {
    const requestId = worker.execute(text)
    await worker.runPending()
    if (worker.answers(requestId).length === 0) return requestId
    const executed = worker.answer(requestId, 'executed')
    expect(outcomeOf(executed).error).toBeUndefined()
    worker.publish(executed)
  }
}

const levels = (): string[] => worker.of('dirtyPages').map(({ level }) => level)
const errorOf = (write: number): unknown => outcomeOf(worker.answer(write, 'executed')).error?.code

test('a checkpoint is due at a quarter of the page memory, and writes wait for it at half', async () => {
  await open({ limits: { pageMemoryBytes: MIB } })
  const write = await fill(insertOf(10))
  expect(levels()).toEqual(['due', 'full'])
  expect(await worker.rows('SELECT count(*) FROM t')).toEqual([[130]])
  await disk.checkpoint(worker)
  expect(levels()).toEqual(['due', 'full', 'low'])
  expect(errorOf(write)).toBeUndefined()
})

test('a write that lacks memory waits for a checkpoint, and is refused only if that frees none', async () => {
  await open({ memoryLimitBytes: 8 * MIB })
  const fillAndFreeNothing = async (): Promise<number> => {
    const waiting = await fill(insertOf(200))
    expect(levels().at(-1)).toBe('full')
    worker.post({ kind: 'unpinDatabases', pin: 1, roots: [] })
    await worker.runPending()
    return waiting
  }
  let refused = await fillAndFreeNothing()
  // Depending on the layout of the heap, the first write that waits may just fit when it runs again.
  if (errorOf(refused) === undefined) {
    worker.publish(worker.answer(refused, 'executed'))
    refused = await fillAndFreeNothing()
  }
  expect(errorOf(refused)).toBe('MEMORY_LOW')
  const write = await fill(insertOf(200))
  await disk.checkpoint(worker)
  expect(errorOf(write)).toBeUndefined()
})

test.each(['read', 'write'])('a %s is refused if its connection lacks memory', async (what) => {
  worker = await openLeader({ memoryLimitBytes: 2 * MIB })
  expect(() => {
    for (let i = 0; ; i++) worker.engine.createStore(`other ${i}`)
  }).toThrow(expect.objectContaining({ code: 'NO_MEMORY' }))
  const send = (): number =>
    what === 'read' ? worker.query('SELECT 1') : worker.execute('CREATE TABLE t (v)')
  const refused = send()
  await worker.runPending()
  expect(worker.refusal(refused).code).toBe('MEMORY_LOW')
  worker.engine.setMemoryLimit(256 * MIB)
  const answered = send()
  await worker.runPending()
  expect(worker.answers(answered)[0]?.kind).toBe(what === 'read' ? 'rows' : 'executed')
})

test('a checkpoint is aborted if a commit of another node needs the memory of its pinned pages', async () => {
  using leader = await openLeader()
  worker = await openLeader({ memoryLimitBytes: 10 * MIB })
  worker.lead(0)
  const apply = async (text: string): Promise<void> => {
    const { executed } = await leader.run(text)
    worker.post({ kind: 'applyCommit', database: MAIN, pages: executed.pages })
    await worker.runPending()
  }
  await apply('CREATE TABLE t (v)')
  for (let i = 0; i < 20; i++) await apply(insertOf(70))
  worker.request({ kind: 'pinDatabases', pin: 1 })
  for (let part = 0; part < 20; part++) {
    await apply(`UPDATE t SET v = randomblob(4000) WHERE rowid % 20 = ${part}`)
  }
  const range = { sinceVersion: 0, fromPgno: 1, pagesMax: 1 }
  const read = worker.request({ kind: 'readPinnedPages', pin: 1, database: MAIN, ...range })
  await worker.runPending()
  expect(worker.refusal(read).code).toBe('ABORTED')
  expect(await worker.verifiedChecksum()).toBe(await leader.verifiedChecksum())
})

test('repeated eviction and loading leaks no memory', async () => {
  await open({ limits: { pageMemoryBytes: MIB / 8 } })
  // One larger commit would become a draft.
  for (let i = 0; i < 2; i++) {
    await worker.result(insertOf(150))
    await disk.checkpoint(worker)
  }
  const cycles = async (count: number): Promise<object> => {
    for (let i = 0; i < count; i++) {
      expect(await worker.rows('SELECT sum(length(v)) FROM t')).toEqual([[300 * 4000]])
      await worker.result('UPDATE t SET v = randomblob(4000) WHERE rowid % 50 = ?', [i % 50])
      await disk.checkpoint(worker)
    }
    worker.engine.evictPages(MIB)
    const { pageBytes, memoryBytes } = worker.engine.memoryUsage()
    return { pageBytes, memoryBytes, roots: worker.engine.rootsInUse().length }
  }
  const before = await cycles(5)
  expect(before).toMatchObject({ pageBytes: 0, roots: 1 })
  expect(await cycles(50)).toEqual(before)
})

test('the caches of idle databases give way when memory is low', async () => {
  await open({ memoryLimitBytes: 16 * MIB, limits: { pageMemoryBytes: 4 * MIB } })
  for (let i = 0; i < 4; i++) {
    await worker.result(insertOf(250))
    await disk.checkpoint(worker)
  }
  const [{ checksum }] = (await disk.checkpoint(worker)) as [PinnedDatabase]
  const statement = sql('SELECT sum(length(hex(v))) FROM t')
  for (let database = 2; database < 12; database++) {
    worker.post({ kind: 'copyDatabase', database, name: `${database}`, source: MAIN, checksum })
    const query = worker.request({ kind: 'query', database, statement })
    await worker.runPending()
    expect(worker.rowsOf(query)).toEqual([[1_000 * 8_000]])
    expect(worker.hasMemory).toBe(true)
  }
})
