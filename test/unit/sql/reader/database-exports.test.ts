import { execFileSync, spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { directoryForTest } from '../../../support/directories.ts'
import { MAIN, openLeader, type TestWorker, type TestWorkerOptions } from '../support/sql-worker.ts'

let worker: TestWorker

async function open(options: TestWorkerOptions = {}): Promise<void> {
  worker = await openLeader(options)
  await worker.result('CREATE TABLE t (id INTEGER PRIMARY KEY, v)')
}

beforeEach(() => open())
afterEach(() => worker[Symbol.dispose]())

const fill = (rows: number): Promise<unknown> =>
  worker.result(
    `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rows}) INSERT INTO t SELECT i, hex(zeroblob(400)) FROM n`,
  )
const startExport = (credit: number): number =>
  worker.request({ kind: 'export', database: MAIN, credit })

async function grantCredit(requestId: number, count: number): Promise<void> {
  worker.post({ kind: 'grantCredit', requestId, count })
  await worker.runPending()
}

function fileOf(requestId: number): Uint8Array {
  const chunks = worker.answers(requestId).map((report) => {
    if (report.kind !== 'exportChunk') throw new Error(`the export was answered '${report.kind}'`)
    return report
  })
  expect(chunks.map(({ last }) => last).lastIndexOf(false)).toBe(chunks.length - 2)
  expect(chunks.at(-1)?.last).toBe(true)
  const file = Buffer.concat(chunks.map(({ data }) => data))
  for (const { pageCount } of chunks) expect(pageCount * 4096).toBe(file.length)
  return file
}

/** Runs a query with the `sqlite3` of the system. Returns one line for each row. */
function inStockSqlite(file: Uint8Array, sql: string): string {
  const directory = directoryForTest('export')
  const path = join(directory, 'export.db')
  writeFileSync(path, file)
  const script = `PRAGMA integrity_check; ${sql}`
  return execFileSync('sqlite3', ['-readonly', path, script], { encoding: 'utf8' })
}

const hasShell = spawnSync('sqlite3', ['--version']).status === 0

test.runIf(hasShell)('an export is a file that stock SQLite finds intact', async () => {
  await fill(2_000)
  const requestId = startExport(64)
  await worker.runPending()
  const answer = inStockSqlite(fileOf(requestId), 'SELECT count(*), max(id) FROM t')
  expect(answer).toBe('ok\n2000|2000\n')
})

test.runIf(hasShell)(
  'an export has the state at its start, whatever is committed or dropped meanwhile',
  async () => {
    await fill(2_000)
    const requestId = startExport(1)
    await worker.runPending()
    await worker.result('DELETE FROM t WHERE id > 10')
    await worker.result('VACUUM')
    await grantCredit(requestId, 64)
    expect(inStockSqlite(fileOf(requestId), 'SELECT count(*) FROM t')).toBe('ok\n2000\n')
    expect(await worker.rows('SELECT count(*) FROM t')).toEqual([[10]])
  },
)

test.runIf(hasShell)('an export has zeros for pages that SQLite never wrote', async () => {
  await fill(2_000)
  await worker.result('DELETE FROM t')
  const requestId = startExport(64)
  await worker.runPending()
  expect(inStockSqlite(fileOf(requestId), 'SELECT * FROM t')).toBe('ok\n')
})

test('an export sends no more chunks than it has credit for', async () => {
  await fill(3_000)
  const requestId = startExport(2)
  await worker.runPending()
  expect(worker.answers(requestId)).toHaveLength(2)
  await grantCredit(requestId, 1)
  expect(worker.answers(requestId)).toHaveLength(3)
  await grantCredit(requestId, 64)
  fileOf(requestId)
  await grantCredit(requestId, 64)
})

test('a cancelled export releases its snapshot', async () => {
  await fill(3_000)
  const requestId = startExport(1)
  await worker.runPending()
  worker.post({ kind: 'cancel', requestId })
  await grantCredit(requestId, 64)
  expect(worker.answers(requestId).map((report) => report.kind)).toEqual(['exportChunk', 'refused'])
  // The timer that checks the age of snapshots has stopped: there are none.
  await worker.clock.advance(1_000)
  expect(worker.clock.timerCount).toBe(0)
})

test('an export that is not read fails once its snapshot keeps too many old pages', async () => {
  worker[Symbol.dispose]()
  await open({ limits: { snapshotBytesMax: 1 << 20 } })
  await fill(3_000)
  const requestId = startExport(1)
  await worker.runPending()
  await worker.result("UPDATE t SET v = v || 'x'")
  await worker.clock.advance(1_000)
  expect(worker.answers(requestId).at(-1)).toMatchObject({ failure: { code: 'SNAPSHOT_TOO_OLD' } })
})

test('exports have a maximum age of their own, above that of queries', async () => {
  worker[Symbol.dispose]()
  await open({ limits: { snapshotAgeMaxMs: 1_000, exportAgeMaxMs: 10_000 } })
  await fill(3_000)
  const requestId = startExport(1)
  const query = worker.query('SELECT * FROM t', [], 1)
  await worker.runPending()
  await worker.clock.advance(2_000)
  expect(worker.answers(query).at(-1)).toMatchObject({ failure: { code: 'SNAPSHOT_TOO_OLD' } })
  expect(worker.answers(requestId)).toHaveLength(1)
  await worker.clock.advance(10_000)
  expect(worker.answers(requestId).at(-1)).toMatchObject({ failure: { code: 'SNAPSHOT_TOO_OLD' } })
})

test('an export fails when its database is dropped', async () => {
  await fill(3_000)
  const requestId = startExport(1)
  await worker.runPending()
  worker.post({ kind: 'dropDatabase', database: MAIN })
  await worker.runPending()
  expect(worker.answers(requestId).at(-1)).toMatchObject({
    failure: { code: 'DATABASE_NOT_FOUND' },
  })
})
