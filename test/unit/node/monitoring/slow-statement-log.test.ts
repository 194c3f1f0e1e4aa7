import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import { SlowStatementLog } from '../../../../packages/core/node/src/replica/reporting/slow-statement-log.ts'

test('a statement whose plan does not arrive is logged without one', async () => {
  const clock = createVirtualClock()
  const requests: ((report: object) => void)[] = []
  let report!: (slow: object) => void
  const sql = {
    on: (_: string, listener: typeof report) => (report = listener),
    ask: (_: object, onAnswer: typeof report) => requests.push(onAnswer) - 1,
    cancel: (requestId: number) => requests[requestId]!({ kind: 'refused' }),
  }
  const state = { databases: new Map([[1, { name: 'main' }]]) }
  const log = new SlowStatementLog({ sql, state, clock, onEvent: () => undefined } as never)
  report({ database: 1, sql: 'select * from t', parameterCount: 0, durationMs: 900 })
  expect(log.statements).toEqual([])
  await clock.advance(2_000)
  expect(log.statements).toMatchObject([{ database: 'main', sql: 'select * from t', plan: [] }])
})
