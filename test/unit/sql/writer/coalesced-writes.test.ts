import { createVirtualClock } from '@quorumlite/testing'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { MAIN, openLeader, outcomeOf, sql, type TestWorker } from '../support/sql-worker.ts'

// Coalesced writes run in one transaction if possible.

let worker: TestWorker

beforeEach(async () => {
  worker = await openLeader()
  await worker.result('CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT UNIQUE)')
})

afterEach(() => worker[Symbol.dispose]())

const insert = (name: string): string => `INSERT INTO t (name) VALUES ('${name}')`

/** Returns the error of each write, the writes of each commit, and whether the writes were split. */
async function runCoalesced(
  ...texts: string[]
): Promise<{ errors: (string | undefined)[]; commits: number[][]; isSplit: boolean }> {
  const requestIds = worker.executeCoalesced(texts.map((text) => sql(text)))
  await worker.runPending()
  const reports = worker.of('executed').filter(({ requestId }) => requestId >= requestIds[0]!)
  for (const executed of reports) worker.publish(executed)
  const errors = new Map<number, string | undefined>()
  const commits = reports.map((executed) =>
    worker.answersOf(executed).map(({ requestId, result }) => {
      errors.set(requestId, outcomeOf({ ...executed, result }).error?.code)
      return requestIds.indexOf(requestId)
    }),
  )
  const isSplit = worker.of('writesSplit').some(({ requestId }) => requestId === requestIds[0])
  expect(errors.size, 'each write has one answer').toBe(texts.length)
  return { errors: requestIds.map((requestId) => errors.get(requestId)), commits, isSplit }
}

const names = async (): Promise<unknown[]> =>
  (await worker.rows('SELECT name FROM t ORDER BY id')).flat()

test('coalesced writes are one commit with one answer', async () => {
  const { commits, isSplit } = await runCoalesced(
    insert('a'),
    insert('b'),
    'DELETE FROM t WHERE id = 1',
  )
  expect([commits, isSplit]).toEqual([[[0, 1, 2]], false])
  expect(worker.of('executed').at(-1)?.others).toEqual([])
  expect(await names()).toEqual(['b'])
})

test('a write that fails does not affect the others', async () => {
  const { errors, commits, isSplit } = await runCoalesced(...['a', 'b', 'a', 'c', 'd'].map(insert))
  expect(errors).toEqual([undefined, undefined, 'CONSTRAINT_UNIQUE', undefined, undefined])
  expect([commits, isSplit]).toEqual([[[0, 1], [2], [3, 4]], true])
  expect(await names()).toEqual(['a', 'b', 'c', 'd'])
})

test('writes are split if one of them has to run alone; an earlier group is not affected', async () => {
  const before = worker.executeCoalesced([sql(insert('x')), sql(insert('y'))])
  const { commits, isSplit } = await runCoalesced('CREATE TABLE u (x)', insert('a'), insert('b'))
  expect([commits, isSplit]).toEqual([[[0], [1, 2]], true])
  expect(worker.of('writesSplit').map(({ requestId }) => requestId)).not.toContain(before[0])
  expect(worker.of('writesSplit')).toHaveLength(1)
})

test('the end of a time slice splits coalesced writes into several commits', async () => {
  worker[Symbol.dispose]()
  const clock = createVirtualClock()
  worker = await openLeader({ clock, limits: { sliceMs: 4 } })
  await worker.result('CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT)')
  // Each reading of the clock adds a millisecond.
  const start = clock.nowMs()
  let readings = 0
  clock.nowMs = () => start + readings++
  const { commits, isSplit } = await runCoalesced(
    ...Array.from({ length: 9 }, (_, i) => insert(`${i}`)),
  )
  expect(isSplit).toBe(true)
  expect(commits.length).toBeGreaterThan(1)
  expect(commits.flat()).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8])
})

test('without pipelining, coalesced writes run one by one', async () => {
  worker[Symbol.dispose]()
  worker = await openLeader({ pipeline: false })
  await worker.result('CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT)')
  worker.executeCoalesced([sql(insert('a')), sql(insert('b'))])
  await worker.runPending()
  expect(worker.of('writesSplit')).toHaveLength(1)
  expect(worker.of('executed').at(-1)).toMatchObject({ requestId: 2, others: [] })
})

test('coalesced writes that cannot be decoded are refused, and none is executed', async () => {
  const statements = new Uint8Array([1, 2, 3])
  const requestId = worker.request({ kind: 'execute', database: MAIN, count: 3, statements })
  await worker.runPending()
  expect(worker.refusal(requestId).code).toBe('MALFORMED')
  worker.expectHealthy()
})
