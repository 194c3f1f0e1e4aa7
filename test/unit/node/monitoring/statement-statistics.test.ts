import { createVirtualClock } from '@quorumlite/testing'
import { noTotals } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { StatementStatistics } from '../../../../packages/core/node/src/monitoring/statement-statistics.ts'

/** Statistics whose SQL worker answers only when the test calls `requests`. */
function create() {
  const clock = createVirtualClock()
  const requests: ((report: object) => void)[] = []
  const statistics = new StatementStatistics({
    sql: {
      on: () => undefined,
      ask: (_, answer) => requests.push(answer),
      cancel: () => undefined,
    },
    clock,
    limits: { statementStatisticsMax: 100 },
    onEvent: () => undefined,
    databaseName: () => 'main',
    principalName: () => 'app',
  })
  const add = (sql: string, totalMs: number, isSlow = false): void => {
    const totals = { ...noTotals(), calls: 1, totalMs }
    statistics.add({
      kind: 'statementCounts',
      counts: [{ database: 1, sql, sample: { sql, parameterCount: 0 }, totals }],
      slowRuns: isSlow ? [{ database: 1, sql, principal: 1, durationMs: totalMs }] : [],
    })
  }
  return { clock, requests, statistics, add }
}

test('a statement whose plan does not arrive is logged without one', async () => {
  const { clock, statistics, add } = create()
  add('select * from t', 900, true)
  expect(statistics.slowStatements).toEqual([])
  await clock.advance(2_000)
  expect(statistics.slowStatements).toMatchObject([
    { database: 'main', sql: 'select * from t', plan: [] },
  ])
})

test.each([1, 50_000])('a flood of texts of length %i leaves the expensive statement', (length) => {
  const { statistics, add } = create()
  for (let i = 0; i < 2_000; i++) {
    if (i % 50 === 0) add('expensive', 5)
    add(`${i}`.padEnd(length, 'x'), 0.1)
  }
  const entries = statistics.entries()
  expect(entries.length).toBeLessThanOrEqual(Math.min(100, 1_000_000 / length))
  expect(entries.find(({ sql }) => sql === 'expensive')).toMatchObject({ calls: 40 })
})

test('a reset also discards what a busy thread has counted before it', async () => {
  const { clock, requests, statistics, add } = create()
  add('reported', 1)
  const reset = statistics.reset(undefined)
  await clock.advance(500)
  await reset
  expect(statistics.entries()).toEqual([])
  add('reported late', 1)
  requests[0]!({ kind: 'memory' })
  await clock.advance(1)
  expect(statistics.entries()).toEqual([])
})
