import { SLOW_STATEMENTS } from '@quorumlite/harness/hostile/slow-statements'
import {
  createEngine,
  createMemory,
  createReaderEngine,
  type ReaderEngine,
} from '@quorumlite/sqlite'
import { createVirtualClock } from '@quorumlite/testing'
import { decodeRows, encodeStatement, type SqlParameters, type SqlValue } from '@quorumlite/wire'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { ReplicaReader } from '../../../../packages/core/sql/src/client/replica-reader.ts'
import type { SqlClient } from '../../../../packages/core/sql/src/client/sql-client.ts'
import { READ_BUDGET } from '../../../../packages/core/sql/src/reader/thread-budget.ts'
import { PATIENT_LIMITS, TestWorker, MAIN, sql } from '../support/sql-worker.ts'
import { TestDisk } from '../support/test-disk.ts'

const CONNECTION_MEMORY_BYTES = 4_000_000

let worker: TestWorker
/** How much each reading of SQLite's clock adds. */
let stepMs: number
let engine: ReaderEngine
let replicaReader: ReplicaReader
/** How many reports were passed to the listeners. */
let delivered: number
type Listener = (report: object) => void
const listeners = new Map<string, Listener>()
let attachments: number
/** What the next readings add instead of `stepMs`. */
const pausesMs: number[] = []
const failures: unknown[] = []

beforeEach(async () => {
  const clock = createVirtualClock()
  stepMs = 0
  attachments = 0
  let slowMs = 0
  worker = new TestWorker(await createEngine({ memory: createMemory({ shared: true }) }), {
    clock,
    limits: PATIENT_LIMITS,
  })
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
  replicaReader = new ReplicaReader({
    sql: client as unknown as SqlClient,
    openReader: async ({ sharing, reader }) => {
      const monotonicMs = (): number => {
        return (slowMs += pausesMs.shift() ?? stepMs)
      }
      engine = await createReaderEngine({ sharing, reader, monotonicMs })
      return engine
    },
    limits: { connectionMemoryBytes: CONNECTION_MEMORY_BYTES },
    clock,
    onFailure: (cause) => failures.push(cause),
  })
  expect(read('SELECT 1')).toBeUndefined()
  expect(attachments).toBe(1)
  await replicaReader.attach()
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
  replicaReader.close()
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
  replicaReader.noteAnswered(statement)
  const rows = replicaReader.query(database, statement)
  return rows && decodeRows(rows.cells, rows.rowCount, rows.columns)
}

const COUNT_TO = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)'

describe('a query within the budget', () => {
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
    ['that counts', 'SELECT count(*) FROM t', [], [[5000]]],
    ['with a function', 'SELECT upper(v) FROM t WHERE id = 1', [], [['VALUE 1']]],
    ['with a pattern', "SELECT id FROM t WHERE v LIKE '%e 4999'", [], [[4999]]],
    ['that sorts', 'SELECT id FROM t WHERE owner = 3 ORDER BY v LIMIT ?', [1], [[1003]]],
    ['of a virtual table', "SELECT value FROM json_each('[4]')", [], [[4]]],
    ['that is recursive', `${COUNT_TO} SELECT max(i) FROM n`, [3], [[3]]],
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

  test('sees a change of the schema, also of a view that reads no table', async () => {
    for (const select of ['SELECT 1', 'SELECT 2', 'SELECT 3 FROM t WHERE id = 1', 'SELECT 4']) {
      await commit('DROP VIEW IF EXISTS w')
      await commit(`CREATE VIEW w AS ${select}`)
      expect(read('SELECT * FROM w')).toEqual([[Number(select[7])]])
    }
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

describe('a query that might block the thread', () => {
  test('is skipped for a growing number of calls after it was slow several times in a row', () => {
    const select = `${COUNT_TO} SELECT max(i) FROM n`
    const isAnswered = (rows: number): boolean => read(select, [rows]) !== undefined
    const countSkips = (): number => {
      let skips = 0
      while (!isAnswered(1)) skips++
      return skips
    }
    const fail = (times: number): void => {
      for (let i = 0; i < times; i++) expect(isAnswered(1e12)).toBe(false)
    }
    stepMs = 0.25
    fail(READ_BUDGET.failuresMax - 1)
    expect(countSkips()).toBe(0)
    fail(READ_BUDGET.failuresMax)
    expect(countSkips()).toBe(8)
    fail(READ_BUDGET.failuresMax + 8 + 1)
    expect(countSkips()).toBe(16)
    // However long it stays slow, it is tried again.
    fail(10_000)
    expect(countSkips()).toBeLessThanOrEqual(1_024)
  })

  test.each([
    ['has too many rows', `SELECT 1 FROM t LIMIT ${READ_BUDGET.rowsMax + 1}`],
    ['has too many bytes', 'SELECT zeroblob(1000) FROM t LIMIT 100'],
    ['computes a large value', 'SELECT length(hex(zeroblob(1e8)))'],
    ['formats a large value', "SELECT printf('%.*c', 1e6, 'x') IS NULL"],
    ['has two statements', 'SELECT 1; SELECT 2'],
    ['has no statement', ' -- nothing'],
    ['writes', "UPDATE t SET v = '' WHERE id = 1"],
    ['writes after WITH', 'WITH n AS (SELECT 1) DELETE FROM t'],
    ['explains', 'EXPLAIN SELECT 1'],
    ['is invalid SQL', 'SELECT FROM'],
    ['fails', "SELECT json('{')"],
    ['reads a setting', 'PRAGMA page_count'],
    ['checks the integrity', 'SELECT * FROM pragma_quick_check'],
  ])('runs in the SQL worker if it %s', (_, text) => {
    expect(read(text)).toBeUndefined()
    expect(read(text)).toBeUndefined()
    expect(read(`SELECT 1 FROM t LIMIT ${READ_BUDGET.rowsMax}`)).toHaveLength(READ_BUDGET.rowsMax)
  })

  test.each(Object.entries(SLOW_STATEMENTS))('is given up, and others go on: %s', (_, text) => {
    stepMs = 0.25
    expect(read(text)).toBeUndefined()
    stepMs = 0
    expect(read('SELECT v FROM t WHERE id = 7')).toEqual([['value 7']])
  })

  test('runs in the SQL worker if a value is large', async () => {
    await commit('UPDATE t SET v = zeroblob(100000) WHERE id = 2')
    expect(read('SELECT v FROM t WHERE id = ?', [1])).toEqual([['value 1']])
    expect(read('SELECT v FROM t WHERE id = ?', [2])).toBeUndefined()
    expect(read('SELECT id FROM t WHERE id = ?', [2])).toEqual([[2]])
  })

  test('reads a part of a new schema in each call, however busy the machine is', async () => {
    const select = 'SELECT v FROM t WHERE id = 1'
    expect(read(select)).toEqual([['value 1']])
    const tables = Array.from({ length: 2_000 }, (_, i) => `CREATE TABLE t${i} (a, b, c, d)`)
    await commit(tables.join(';'))
    stepMs = 100
    expect([read(select), read(select), read(select)]).toEqual([
      undefined,
      undefined,
      [['value 1']],
    ])
  })

  test('is not given up for one pause of its thread', () => {
    const count = (): unknown => read(`${COUNT_TO} SELECT max(i) FROM n`, [1_000])
    expect(count()).toEqual([[1_000]])
    pausesMs.push(0, 0, 100)
    expect(count()).toEqual([[1_000]])
    pausesMs.push(0, 100, 100)
    expect(count()).toBeUndefined()
  })

  test('runs in the SQL worker if it has wrong parameters, and in the calling thread afterwards', () => {
    expect(read('SELECT v FROM t WHERE id = ?', [])).toBeUndefined()
    expect(read('SELECT v FROM t WHERE id = ?', [7])).toEqual([['value 7']])
    expect(read('SELECT v FROM t WHERE id = ?', [7, 8])).toBeUndefined()
    expect(read('SELECT v FROM t WHERE id = ?', [7])).toEqual([['value 7']])
    expect(read('SELECT v FROM t WHERE id = ?', [])).toBeUndefined()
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
    const databases = Array.from({ length: 120 }, (_, i) => 2 + i)
    for (const database of databases) worker.createDatabase(database)
    await worker.runPending()
    deliverReports()
    for (const database of [...databases, ...databases]) {
      expect(read('SELECT 1', [], database)).toEqual([[1]])
    }
    expect(engine.memoryUsage().connections).toBeGreaterThan(30)
    expect(engine.connectionBytes).toBeLessThan(CONNECTION_MEMORY_BYTES + 100_000)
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
  expect(
    replicaReader.query(MAIN, encodeStatement(sql('SELECT v FROM t WHERE id = 1'))),
  ).toBeUndefined()
  expect(engine.memoryUsage().connections).toBe(0)
})

test('after several texts in a row were slow to compile, all are skipped for a while', () => {
  stepMs = 1
  for (let i = 0; i < READ_BUDGET.failuresMax; i++)
    expect(read(`${SLOW_STATEMENTS['common table expressions']} -- ${i}`)).toBeUndefined()
  stepMs = 0
  const reads = Array.from({ length: 9 }, () => read('SELECT v FROM t WHERE id = 1'))
  expect(reads.slice(-2)).toEqual([undefined, [['value 1']]])
})

test('a query leaves a page that is only on disk to the SQL worker', async () => {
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
