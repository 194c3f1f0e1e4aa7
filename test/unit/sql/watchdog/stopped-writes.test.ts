import { SLOW_STATEMENTS } from '@quorumlite/harness/hostile/slow-statements'
import { expect, test, vi } from 'vitest'
import { createEngine } from '@quorumlite/sqlite'
import { CapturedWorker } from '../support/captured-worker.ts'
import { MAIN, TestWorker, openLeader, outcomeOf, sql } from '../support/sql-worker.ts'

const LIMIT_MS = 300
/** A write thread ends a write a second after its caller has stopped waiting. */
const THREAD_MS = 1_001
const SLOW = ['instr', 'common table expressions'].map(
  (name) => [name, `INSERT INTO t ${SLOW_STATEMENTS[name]}`] as const,
)

/** The clock of the engine, which advances whenever it is read. */
let engineMs = 0

async function open(): Promise<TestWorker> {
  const engine = await createEngine({ localReaders: true, monotonicMs: () => (engineMs += 4) })
  const worker = new TestWorker(engine, {
    limits: { statementTimeLimitMs: LIMIT_MS, shortWriteMs: LIMIT_MS },
  })
  worker.timeoutMs = 1
  worker.createDatabase()
  worker.lead()
  await worker.result('CREATE TABLE t (v)')
  engineMs = 0
  return worker
}

test.each(SLOW)(
  '%s in a shared transaction goes straight to a thread, and fails alone',
  async (_, slow) => {
    using worker = await open()
    const texts = ['INSERT INTO t VALUES (1)', slow, 'INSERT INTO t VALUES (2)']
    const [, stopped] = worker.executeCoalesced(texts.map((text) => sql(text)))
    await worker.runPending()
    worker.publish(worker.of('executed')[1]!)
    await worker.runPending()
    expect(outcomeOf(worker.answer(stopped!, 'executed')).error?.code).toBe('INTERRUPTED')
    expect(engineMs).toBeLessThan(2 * LIMIT_MS + THREAD_MS)
    for (const executed of worker.of('executed').slice(2)) worker.publish(executed)
    expect(await worker.rows('SELECT v FROM t')).toEqual([[1], [2]])
  },
)

test.each(SLOW)('%s ends its transaction', async (_, slow) => {
  using worker = await open()
  worker.request({ kind: 'begin', database: MAIN, transaction: 1, readOnly: false })
  await worker.runPending()
  worker.request({ kind: 'step', transaction: 1, statement: sql('INSERT INTO t VALUES (1)') })
  const stopped = worker.request({ kind: 'step', transaction: 1, statement: sql(slow) })
  await worker.result('INSERT INTO t VALUES (2)')
  const hint = expect.stringContaining('`long: true`')
  expect(worker.refusal(stopped)).toMatchObject({ code: 'INTERRUPTED', hint })
  expect(await worker.rows('SELECT v FROM t')).toEqual([[2]])
})

test.each(SLOW)('%s leaves no temporary object', async (_, slow) => {
  using worker = await open()
  const stopped = await worker.error([sql('CREATE TEMP TABLE t (v)'), sql(slow)])
  expect(stopped.code).toBe('INTERRUPTED')
  await worker.result('INSERT INTO t VALUES (2)')
  expect(await worker.rows('SELECT v FROM t')).toEqual([[2]])
})

test.each(SLOW)('%s leaves nothing in the change feed', async (_, slow) => {
  using db = new CapturedWorker(await open())
  await db.enable()
  const { error } = await db.attempt('INSERT INTO t VALUES (1)', 'CREATE TABLE u (v)', slow)
  expect(error?.code).toBe('INTERRUPTED')
  await db.run('INSERT INTO t VALUES (2)')
  expect(await db.follow()).toMatchObject([{ op: 'insert', after: { v: 2n } }])
})

test('settings of FTS5 do not survive a batch that was rolled back', async () => {
  using worker = await openLeader()
  await worker.result('CREATE VIRTUAL TABLE f USING fts5(v)')
  await worker.result("INSERT INTO f VALUES ('word')")
  const rank = "SELECT rank FROM f('word')"
  const before = await worker.result(rank)
  await worker.error([
    sql("INSERT INTO f (f, rank) VALUES ('rank', 'bm25(100.0)')"),
    sql('SELECT missing'),
  ])
  expect(await worker.result(rank)).toEqual(before)
})

test('the statements of a script in a transaction share one time limit', async () => {
  using worker = await openLeader({ limits: { batchTimeLimitMs: 50 } })
  let nowMs = 0
  vi.spyOn(worker.clock, 'nowMs').mockImplementation(() => nowMs++)
  const statements = Array.from({ length: 60 }, () => 'SELECT 1;')
  const script = statements.join('')
  const limit = '(limit experimental.batchTimeLimitMs)'
  worker.request({ kind: 'begin', database: MAIN, transaction: 1, readOnly: false })
  const step = worker.request({ kind: 'step', transaction: 1, statement: sql(script) })
  await worker.runPending()
  expect(worker.refusal(step).message).toContain(limit)
  expect(worker.ended).toHaveLength(1)
})
