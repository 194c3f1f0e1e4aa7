import {
  createEngine,
  createMemory,
  createReaderEngine,
  type ReaderEngine,
} from '@quorumlite/sqlite'
import { createVirtualClock } from '@quorumlite/testing'
import { decodeRows, encodeStatement, type SqlParameters, type SqlValue } from '@quorumlite/wire'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { PointReads } from '../../../../packages/sql/src/client/point-reads.ts'
import type { SqlClient } from '../../../../packages/sql/src/client/sql-client.ts'
import { POINT_READ } from '../../../../packages/sql/src/reader/point-reader.ts'
import { SLOW_STATEMENTS } from '../../../../bench/src/hostile/slow-statements.ts'
import { TestWorker, MAIN, sql } from '../support/sql-worker.ts'
import { TestDisk } from '../support/test-disk.ts'

let worker: TestWorker
/** How much each reading of the clock adds. */
let stepMs: number
let engine: ReaderEngine
let points: PointReads
/** How many reports were passed to the listeners. */
let delivered: number
type Listener = (report: object) => void
const listeners = new Map<string, Listener>()
let attachments: number
const failures: unknown[] = []

beforeEach(async () => {
  const clock = createVirtualClock()
  stepMs = 0
  attachments = 0
  let slowMs = 0
  worker = new TestWorker(await createEngine({ memory: createMemory({ shared: true }) }), { clock })
  worker.createDatabase()
  worker.lead()
  await worker.runPending()
  delivered = worker.reports.length
  const client = {
    request: async () => {
      attachments++
      const requestId = worker.request({ kind: 'attachReader' })
      await worker.runPending()
      deliverReports()
      return worker.answer(requestId, 'readerAttached')
    },
    send: (command: Parameters<SqlClient['send']>[0]) => worker.post(command),
    on: (kind: string, listener: Listener) => listeners.set(kind, listener),
  }
  points = new PointReads({
    sql: client as unknown as SqlClient,
    clock: { ...clock, nowMs: () => (slowMs += stepMs) },
    openReader: async ({ sharing, reader }) => {
      engine = await createReaderEngine({ sharing, reader })
      return engine
    },
    onFailure: (cause) => failures.push(cause),
  })
  expect(read('SELECT 1')).toBeUndefined()
  expect(attachments).toBe(1)
  await points.attach()
  await commit('CREATE TABLE t (id INTEGER PRIMARY KEY, owner INTEGER, v)')
  await commit('CREATE INDEX t_owner ON t(owner)')
  await commit(
    `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000)
     INSERT INTO t SELECT i, i % 1000, 'value ' || i FROM n`,
  )
  await worker.runPending()
  deliverReports()
})

afterEach(() => {
  points.close()
  worker[Symbol.dispose]()
  expect(failures).toEqual([])
})

/** Runs a request and publishes its commit. */
async function commit(text: string, parameters: SqlParameters = []): Promise<void> {
  await worker.result(text, parameters)
  await worker.runPending()
}

/** Passes new reports to the listeners, as the replica does when messages arrive. */
function deliverReports(): void {
  for (const report of worker.reports.slice(delivered)) {
    listeners.get(report.kind)?.(report)
  }
  delivered = worker.reports.length
}

/** Returns undefined if the query has to run in the SQL worker. */
function read(
  text: string,
  parameters: SqlParameters = [],
  database = MAIN,
): SqlValue[][] | undefined {
  const statement = encodeStatement(sql(text, parameters))
  points.noteAnswered(statement)
  const rows = points.query(database, statement)
  return rows && decodeRows(rows.cells, rows.rowCount, rows.columns)
}

describe('a read that visits few entries', () => {
  test.each([
    ['by its key', 'SELECT v FROM t WHERE id = ?', [7], [['value 7']]],
    ['by its key, without a row', 'SELECT v FROM t WHERE id = ?', [-7], []],
    ['by its name', 'SELECT v FROM t WHERE id = :id', { ':id': 8 }, [['value 8']]],
    ['by an index', 'SELECT id FROM t WHERE owner = 3 ORDER BY id LIMIT 2', [], [[3], [1003]]],
    ['of a range', 'SELECT id FROM t WHERE id BETWEEN 4 AND 6', [], [[4], [5], [6]]],
    [
      'of two tables',
      'SELECT b.id FROM t a JOIN t b ON b.id = a.owner WHERE a.id = 1005',
      [],
      [[5]],
    ],
    ['the last one', 'SELECT id FROM t ORDER BY id DESC LIMIT 1', [], [[5000]]],
  ])('%s is answered in the calling thread', (_, text, parameters, rows) => {
    expect(read(text, parameters)).toEqual(rows)
    expect(read(text, parameters)).toEqual(rows)
  })

  test('sees published commits only', async () => {
    const select = 'SELECT v FROM t WHERE id = 1'
    const executed = worker.execute("UPDATE t SET v = 'new' WHERE id = 1")
    await worker.runPending()
    expect(read(select)).toEqual([['value 1']])
    worker.publish(worker.answer(executed, 'executed'))
    await worker.runPending()
    expect(read(select)).toEqual([['new']])
  })

  test('leaves no page pinned', async () => {
    for (let id = 1; id <= 10; id++) {
      expect(read('SELECT v FROM t WHERE id = ?', [id])).toHaveLength(1)
      await commit('UPDATE t SET v = ? WHERE id = ?', [`new ${id}`, id])
    }
    const memory = worker.request({ kind: 'measureMemory' })
    await worker.runPending()
    expect(worker.answer(memory, 'memory')).toMatchObject({ pinnedBytes: 0 })
  })
})

describe('a read that might block the thread', () => {
  test('runs in the SQL worker for a while after it was slow several times in a row', () => {
    const select = 'SELECT v FROM t WHERE id = 1'
    const run = (ms: number): boolean => {
      stepMs = ms
      return read(select) !== undefined
    }
    const slow = POINT_READ.timeMaxMs + 0.1
    for (let i = 1; i < POINT_READ.slowRunsMax; i++) expect(run(slow)).toBe(true)
    expect(run(0)).toBe(true)
    for (let i = 1; i <= POINT_READ.slowRunsMax; i++) expect(run(slow)).toBe(true)
    expect(run(0)).toBe(false)
    let passes = 1
    while (!run(0)) passes++
    expect(passes).toBe(1_000)
  })

  const fts = 'CREATE VIRTUAL TABLE doc USING fts5(body)'
  test.each([
    ['counts', 'SELECT count(*) FROM t'],
    ['calls a function', 'SELECT hex(zeroblob(1e8)) FROM t WHERE id = 1'],
    ['matches a pattern', "SELECT v FROM t WHERE id = 1 AND v LIKE '%a%'"],
    ['sorts', 'SELECT v FROM t WHERE owner = 3 ORDER BY v'],
    ['walks a table', 'SELECT id FROM t WHERE v = 0'],
    ['has many rows', 'SELECT id FROM t'],
    ['reads a virtual table', "SELECT body FROM doc WHERE doc MATCH 'a'"],
    [
      'is recursive',
      'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n LIMIT 3',
    ],
    ['has two statements', 'SELECT 1; SELECT 2'],
    ['has no statement', ' -- nothing'],
    ['writes', "UPDATE t SET v = '' WHERE id = 1"],
    ['explains', 'EXPLAIN SELECT 1'],
    ['is invalid SQL', 'SELEC 1'],
    ['reads a setting', 'PRAGMA page_count'],
  ])('runs in the SQL worker if it %s', async (_, text) => {
    await commit(fts)
    expect(read(text)).toBeUndefined()
    expect(read(text)).toBeUndefined()
    // The connection still works.
    expect(read('SELECT v FROM t WHERE id = 7')).toEqual([['value 7']])
  })

  test('runs in the SQL worker if a value is large', async () => {
    await commit('UPDATE t SET v = zeroblob(?) WHERE id = 2', [POINT_READ.valueBytesMax + 1])
    expect(read('SELECT v FROM t WHERE id = ?', [1])).toEqual([['value 1']])
    expect(read('SELECT v FROM t WHERE id = ?', [2])).toBeUndefined()
    expect(read('SELECT id FROM t WHERE id = ?', [2])).toEqual([[2]])
    const compared = "SELECT id FROM t WHERE id = ? AND v <> ''"
    expect(read(compared, [1])).toEqual([[1]])
    expect(read(compared, [2])).toBeUndefined()
  })

  test('is tried again after 1000 executions in the SQL worker', async () => {
    const select = 'SELECT id FROM t WHERE v = ?'
    expect(read(select, [''])).toBeUndefined()
    await commit('CREATE INDEX t_v ON t(v)')
    let passed = 1
    while (passed < 2_000 && read(select, ['value 9']) === undefined) passed++
    expect(passed).toBe(1_001)
    expect(read(select, ['value 9'])).toEqual([[9]])
  })

  test('is detected after a change of the schema', async () => {
    await commit('CREATE VIEW w AS SELECT id, v FROM t')
    const select = 'SELECT v FROM w WHERE id = 1'
    expect(read(select)).toEqual([['value 1']])
    await commit('DROP VIEW w')
    await commit('CREATE VIEW w AS SELECT id, upper(v) AS v FROM t')
    // The first execution may stay within the limits.
    read(select)
    expect(read(select)).toBeUndefined()
  })

  test('runs in the SQL worker if it has wrong parameters, and in the calling thread afterwards', () => {
    expect(read('SELECT v FROM t WHERE id = ?', [])).toBeUndefined()
    expect(read('SELECT v FROM t WHERE id = ?', [7])).toEqual([['value 7']])
    expect(read('SELECT v FROM t WHERE id = ?', [7, 8])).toBeUndefined()
    expect(read('SELECT v FROM t WHERE id = ?', [7])).toEqual([['value 7']])
  })
})

describe('a database', () => {
  const select = 'SELECT id FROM t WHERE id = 1'

  test('that is unknown in the calling thread is read by the SQL worker', () => {
    expect(read(select, [], 2)).toBeUndefined()
  })

  test('that is created later is read after its addresses are reported', async () => {
    worker.createDatabase(2)
    await worker.runPending()
    expect(read('SELECT 1', [], 2)).toBeUndefined()
    deliverReports()
    expect(read('SELECT 1', [], 2)).toEqual([[1]])
  })

  test('that was dropped is not read, even before the report arrives', async () => {
    expect(read(select)).toEqual([[1]])
    worker.post({ kind: 'dropDatabase', database: MAIN })
    await worker.runPending()
    expect(read(select)).toBeUndefined()
    deliverReports()
    expect(read(select)).toBeUndefined()
    expect(engine.memoryUsage().connections).toBe(0)
  })

  test('that was replaced is read at its new address', async () => {
    expect(read(select)).toEqual([[1]])
    worker.post({ kind: 'dropDatabase', database: MAIN })
    worker.createDatabase()
    await commit('CREATE TABLE t (id INTEGER PRIMARY KEY)')
    await commit('INSERT INTO t VALUES (1)')
    deliverReports()
    expect(read('SELECT * FROM t WHERE id = 1')).toEqual([[1]])
    expect(engine.memoryUsage().connections).toBe(1)
  })

  test('that was not used recently loses its connection', async () => {
    const databases = Array.from({ length: 40 }, (_, i) => 2 + i)
    for (const database of databases) worker.createDatabase(database)
    await worker.runPending()
    deliverReports()
    for (const database of [...databases, ...databases]) {
      expect(read('SELECT 1', [], database)).toEqual([[1]])
    }
    expect(engine.memoryUsage().connections).toBe(32)
  })
})

test('a reader that fails is detached, and the SQL worker runs the queries', async () => {
  expect(read('SELECT id FROM t WHERE id = 1')).toEqual([[1]])
  engine[Symbol.dispose]()
  expect(read('SELECT id FROM t WHERE id = 1')).toBeUndefined()
  await worker.runPending()
  expect(worker.engine.attachReader()).toBe(0)
})

test('a text that the SQL worker has not answered is not compiled', () => {
  expect(points.query(MAIN, encodeStatement(sql('SELECT v FROM t WHERE id = 1')))).toBeUndefined()
  expect(engine.memoryUsage().connections).toBe(0)
})

test('a known text that has become slow to compile is given up, and other reads resume', async () => {
  await commit(`CREATE VIEW slow AS ${SLOW_STATEMENTS['common table expressions']}`)
  expect(read('SELECT * FROM slow')).toBeUndefined()
  const reads = Array.from({ length: 1000 }, () => read('SELECT v FROM t WHERE id = 1'))
  expect([reads[0], reads.at(-1)]).toEqual([undefined, [['value 1']]])
})

test('a point read leaves a page that is only on disk to the SQL worker', async () => {
  const disk = await TestDisk.open()
  disk.serve(worker)
  await disk.checkpoint(worker)
  const select = 'SELECT v FROM t WHERE id = ?'
  expect(read(select, [1])).toEqual([['value 1']])
  worker.engine.evictPages(1 << 30)
  expect(read(select, [4_000])).toBeUndefined()
  expect(disk.reads).toBe(0)
  expect(await worker.rows(select, [4_000])).toEqual([['value 4000']])
  expect(read(select, [4_000])).toEqual([['value 4000']])
  // After several misses in a row, it does not try for a while.
  for (const id of [1_000, 2_000, 3_000]) expect(read(select, [id])).toBeUndefined()
  expect(read(select, [4_000])).toBeUndefined()
})
