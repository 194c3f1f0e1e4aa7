import { SLOW_STATEMENTS } from '@quorumlite/harness/hostile/slow-statements'
import { expect, test, vi } from 'vitest'
import { QueryRunner } from '../../../../packages/core/sql/src/reader/query-runner.ts'
import { ThreadSignals } from '../../../../packages/core/sql/src/execution/thread-signals.ts'
import { overflowStack } from '../../../support/overflow-stack.ts'
import { openLeaderWithReaders } from '../support/reader-services.ts'

test.each(['instr', 'common table expressions'])(
  '%s leaves the SQL worker, and is stopped in a reader thread',
  async (name) => {
    using worker = (await openLeaderWithReaders({ limits: { readerTimeLimitMs: 20 } })).worker
    const requestId = worker.query(SLOW_STATEMENTS[name]!)
    await worker.clock.advance(20)
    expect(worker.refusal(requestId).message).toContain('(limit readerTimeLimitMs)')
  },
)

test('a reader thread sees all cancellations, not only the last one', async () => {
  const opened = await openLeaderWithReaders()
  using worker = opened.worker
  const start = vi.spyOn(opened.readers, 'start')
  const queries = Array.from({ length: 6 }, () => worker.query(SLOW_STATEMENTS['instr']!))
  for (const requestId of queries) worker.post({ kind: 'cancel', requestId })
  await worker.runPending()
  const threads = start.mock.calls.map(([setup]) => new ThreadSignals(setup.signals))
  expect(queries.filter((id) => threads.some((signals) => signals.isCancelled(id)))).toEqual(
    queries,
  )
})

test('a query that traps is not tried in the SQL worker again', async () => {
  using worker = (await openLeaderWithReaders({ limits: { shortReadMs: 60_000 } }, overflowStack))
    .worker
  const overflow = 'SELECT unixepoch()'
  const queries = [worker.query(overflow), worker.query(overflow)]
  await worker.clock.advance(20)
  for (const requestId of queries) expect(worker.refusal(requestId).code).toBe('ENGINE_FAILED')
  expect(worker.engine.traps).toBe(1)
})

test('short queries queue behind slow ones only after many expensive attempts', async () => {
  using worker = (await openLeaderWithReaders()).worker
  let nowMs = worker.clock.nowMs()
  vi.spyOn(worker.clock, 'nowMs').mockImplementation(() => nowMs)
  using attempts = vi.spyOn(QueryRunner.prototype, 'tryShort').mockImplementation(() => {
    nowMs += 100
    return false
  })
  for (let i = 0; i < 20; i++) worker.query(`SELECT ${i}`)
  await worker.runPending()
  expect(attempts).toHaveBeenCalledTimes(5)
})
