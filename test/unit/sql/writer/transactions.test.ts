import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import {
  MAIN,
  openLeader,
  outcomeOf,
  sql,
  steppedResult,
  type TestWorker,
  type Result,
} from '../support/sql-worker.ts'

let worker: TestWorker

beforeEach(async () => {
  worker = await openLeader({
    limits: {
      contendedTransactionIdleMs: 1_000,
      transactionSilenceMs: 1_000,
      transactionTotalMs: 5_000,
      resultBytesMax: 100_000,
    },
  })
  await worker.result('CREATE TABLE t (v UNIQUE)')
  await worker.runPending()
})

afterEach(() => worker[Symbol.dispose]())

const begin = (transaction: number, readOnly = false): number =>
  worker.request({ kind: 'begin', transaction, database: MAIN, readOnly })
const step = (transaction: number, text: string): number =>
  worker.request({ kind: 'step', transaction, statement: sql(text) })
const commit = (transaction: number): number => worker.request({ kind: 'commit', transaction })
const rollback = (transaction: number): number => worker.request({ kind: 'rollback', transaction })
const stepped = (requestId: number): Result =>
  steppedResult(worker.answer(requestId, 'stepped').result)
const values = async (): Promise<unknown[]> =>
  (await worker.rows('SELECT v FROM t ORDER BY v')).flat()

describe('a write transaction', () => {
  test('sees its own changes and is one commit', async () => {
    const requestIds = [
      begin(1),
      step(1, 'INSERT INTO t VALUES (1)'),
      step(1, 'INSERT INTO t VALUES (2) RETURNING v * 10 AS w'),
      step(1, 'SELECT count(*) FROM t'),
    ]
    const last = commit(1)
    await worker.runPending()
    expect(worker.answer(requestIds[0] as number, 'begun').transaction).toBe(1)
    expect(stepped(requestIds[1] as number)).toMatchObject({ changes: 1, lastInsertRowid: 1 })
    expect(stepped(requestIds[2] as number)).toMatchObject({ columns: ['w'], rows: [[20]] })
    expect(stepped(requestIds[3] as number).rows).toEqual([[2]])
    const executed = worker.answer(last, 'executed')
    expect(executed.speculation).toBe(2)
    expect(outcomeOf(executed)).toMatchObject({ error: undefined, results: [] })
    worker.publish(executed)
    expect(await values()).toEqual([1, 2])
  })

  test('begins when all earlier commits are published', async () => {
    const write = worker.execute('INSERT INTO t VALUES (1)')
    const begun = begin(1)
    await worker.runPending()
    expect(worker.answers(begun)).toEqual([])
    worker.publish(worker.answer(write, 'executed'))
    await worker.runPending()
    worker.answer(begun, 'begun')
  })

  test('delays later requests until it ends, and keeps their order', async () => {
    begin(1)
    const request = worker.execute('INSERT INTO t SELECT 10 + count(*) FROM t')
    const second = begin(2)
    step(1, 'INSERT INTO t VALUES (1)')
    await worker.runPending()
    expect(worker.answers(request)).toEqual([])
    const done = commit(1)
    await worker.runPending()
    worker.publish(worker.answer(done, 'executed'))
    worker.publish(worker.answer(request, 'executed'))
    await worker.runPending()
    worker.answer(second, 'begun')
    expect(await values()).toEqual([1, 11])
  })

  test('without changes commits no pages', async () => {
    begin(1)
    const done = commit(1)
    await worker.runPending()
    expect(worker.answer(done, 'executed')).toMatchObject({
      speculation: 0,
      pages: new Uint8Array(0),
    })
  })

  test('discards its changes in a rollback and cannot be used afterwards', async () => {
    begin(1)
    step(1, 'INSERT INTO t VALUES (1)')
    const rolled = rollback(1)
    const [late, end] = [step(1, 'SELECT 1'), commit(1)]
    await worker.runPending()
    worker.answer(rolled, 'rolledBack')
    expect(worker.refusal(late).code).toBe('TRANSACTION_LOST')
    expect(worker.refusal(end).code).toBe('TRANSACTION_LOST')
    expect(await values()).toEqual([])
    const again = rollback(1)
    await worker.runPending()
    worker.answer(again, 'rolledBack')
  })

  test('can be rolled back before it begins', async () => {
    begin(1)
    const [waiting, next] = [begin(2), begin(3)]
    const rolled = rollback(2)
    rollback(1)
    await worker.runPending()
    expect(worker.refusal(waiting).code).toBe('ABORTED')
    worker.answer(rolled, 'rolledBack')
    worker.answer(next, 'begun')
    expect(worker.ended).toEqual([])
  })

  test('continues after a statement that fails', async () => {
    begin(1)
    step(1, 'INSERT INTO t VALUES (1)')
    const failed = step(1, 'INSERT INTO t VALUES (2), (1)')
    const refused = step(1, 'COMMIT')
    step(1, 'INSERT INTO t VALUES (3)')
    const done = commit(1)
    await worker.runPending()
    expect(worker.refusal(failed)).toMatchObject({
      code: 'CONSTRAINT_UNIQUE',
      details: { sqliteCode: 2067 },
    })
    expect(worker.refusal(refused).code).toBe('STATEMENT_REFUSED')
    worker.publish(worker.answer(done, 'executed'))
    expect(await values()).toEqual([1, 3])
  })

  test('ends when a statement rolls it back, and the client is notified', async () => {
    begin(1)
    step(1, 'INSERT INTO t VALUES (1)')
    const failed = step(1, 'INSERT OR ROLLBACK INTO t VALUES (1)')
    const [late, next] = [step(1, 'INSERT INTO t VALUES (2)'), begin(2)]
    await worker.runPending()
    expect(worker.refusal(failed).code).toBe('CONSTRAINT_UNIQUE')
    expect(worker.ended).toMatchObject([
      { transaction: 1, failure: { code: 'TRANSACTION_ROLLED_BACK' } },
    ])
    expect(worker.refusal(late).code).toBe('TRANSACTION_LOST')
    worker.answer(next, 'begun')
    expect(await values()).toEqual([])
  })

  test('ends when the result of a write is too large, but not that of a read', async () => {
    const many = (verb: string): string =>
      `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100) ${verb}`
    begin(1)
    const read = step(1, many('SELECT zeroblob(2000) FROM n'))
    const fine = step(1, 'INSERT INTO t VALUES (1)')
    await worker.runPending()
    expect(worker.refusal(read).code).toBe('RESULT_TOO_LARGE')
    worker.answer(fine, 'stepped')
    const write = step(1, many('INSERT INTO t SELECT i + 1 FROM n RETURNING zeroblob(2000)'))
    await worker.runPending()
    expect(worker.refusal(write).code).toBe('RESULT_TOO_LARGE')
    expect(worker.ended).toMatchObject([
      { transaction: 1, failure: { code: 'TRANSACTION_ROLLED_BACK' } },
    ])
  })

  test('records the error of a constraint that fails in COMMIT', async () => {
    await worker.result('CREATE TABLE c (v REFERENCES t (v) DEFERRABLE INITIALLY DEFERRED)')
    begin(1)
    step(1, 'INSERT INTO c VALUES (99)')
    const done = commit(1)
    await worker.runPending()
    const { error, executed } = outcomeOf(worker.answer(done, 'executed'))
    expect(error?.details.sqliteCode).toBe(787)
    expect(executed.speculation).toBe(0)
    expect(await worker.rows('SELECT * FROM c')).toEqual([])
  })

  test('does not affect last_insert_rowid() and changes() of the next request', async () => {
    begin(1)
    step(1, 'INSERT INTO t VALUES (1), (2)')
    commit(1)
    await worker.runPending()
    expect((await worker.run('SELECT last_insert_rowid(), changes()')).results[0]?.rows).toEqual([
      [0, 0],
    ])
  })
})

describe('a transaction that the client does not end', () => {
  test('is rolled back when it is silent for too long while another one waits', async () => {
    const time = { durationMs: 5_000, needsKeepAlives: true }
    worker.request({
      kind: 'begin',
      transaction: 1,
      database: MAIN,
      readOnly: false,
      time,
      stream: 7,
    })
    step(1, 'INSERT INTO t VALUES (1)')
    await worker.clock.advance(900)
    step(1, 'INSERT INTO t VALUES (2)')
    await worker.clock.advance(900)
    expect(worker.ended).toEqual([])
    const waiting = worker.execute('INSERT INTO t VALUES (3)')
    await worker.clock.advance(200)
    expect(worker.ended).toMatchObject([
      { transaction: 1, failure: { code: 'TRANSACTION_TIMEOUT' } },
    ])
    worker.publish(worker.answer(waiting, 'executed'))
    expect(await values()).toEqual([3])
  })

  test('is rolled back when its total time is exceeded, even if it is not idle', async () => {
    begin(1)
    for (let i = 0; i < 12; i++) {
      step(1, `INSERT INTO t VALUES (${i})`)
      await worker.clock.advance(500)
    }
    expect(worker.ended).toMatchObject([
      { transaction: 1, failure: { code: 'TRANSACTION_TIMEOUT' } },
    ])
    expect(worker.ended[0]?.failure.message).toContain('5000 ms')
    expect(await values()).toEqual([])
  })

  test('is lost when speculation is aborted or leadership ends', async () => {
    for (const [epoch, term] of [
      [1, 1],
      [2, 0],
    ] as const) {
      begin(epoch)
      step(epoch, 'INSERT INTO t VALUES (1)')
      await worker.runPending()
      if (term > 0) worker.post({ kind: 'abortSpeculation', database: MAIN, epoch })
      else worker.post({ kind: 'setLeadership', term: 0, epochs: [{ database: MAIN, epoch }] })
      await worker.runPending()
      expect(worker.ended.at(-1)).toMatchObject({
        transaction: epoch,
        failure: { code: 'TRANSACTION_LOST' },
      })
    }
    const waiting = begin(3)
    await worker.runPending()
    expect(worker.answers(waiting)).toEqual([])
    expect(await values()).toEqual([])
  })

  test('has no timers after it has ended', async () => {
    begin(1)
    commit(1)
    await worker.runPending()
    expect(worker.clock.timerCount).toBe(0)
  })
})

describe('a read-only transaction', () => {
  test('reads one snapshot and does not delay writes', async () => {
    await worker.run('INSERT INTO t VALUES (1)')
    const begun = begin(1, true)
    await worker.runPending()
    worker.answer(begun, 'begun')
    await worker.run('INSERT INTO t VALUES (2)')
    const [inside, outside] = [
      step(1, 'SELECT count(*) FROM t'),
      worker.query('SELECT count(*) FROM t'),
    ]
    await worker.runPending()
    expect(stepped(inside).rows).toEqual([[1]])
    expect(worker.rowsOf(outside)).toEqual([[2]])
    const done = commit(1)
    await worker.runPending()
    worker.answer(done, 'rolledBack')
  })

  test('runs on a node that is not the leader', async () => {
    worker.post({ kind: 'setLeadership', term: 0, epochs: [{ database: MAIN, epoch: 1 }] })
    begin(1, true)
    const read = step(1, 'SELECT count(*) FROM t')
    await worker.runPending()
    expect(stepped(read).rows).toEqual([[0]])
  })

  test('refuses to write and stays open', async () => {
    begin(1, true)
    const [write, read] = [step(1, 'INSERT INTO t VALUES (1)'), step(1, 'SELECT 1')]
    await worker.runPending()
    expect(worker.refusal(write)).toMatchObject({ code: 'STATEMENT_REFUSED' })
    expect(worker.refusal(write).hint).toContain('execute()')
    worker.answer(read, 'stepped')
  })

  test('ends when its snapshot is too old', async () => {
    using old = await openLeader({ limits: { snapshotAgeMaxMs: 2_000 } })
    old.request({ kind: 'begin', transaction: 1, database: MAIN, readOnly: true })
    await old.clock.advance(1_900)
    expect(old.ended).toEqual([])
    await old.clock.advance(400)
    expect(old.ended).toMatchObject([{ transaction: 1, failure: { code: 'SNAPSHOT_TOO_OLD' } }])
    expect(old.clock.timerCount).toBe(0)
  })
})
