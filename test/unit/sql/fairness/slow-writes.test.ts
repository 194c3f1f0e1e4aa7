import { createEngine } from '@quorumlite/sqlite'
import { createVirtualClock } from '@quorumlite/testing'
import { encodeWrite } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { MAIN, sql, TestWorker } from '../support/sql-worker.ts'

const SLOW = 'select unixepoch()'
const SLOW_MS = 500

/** `SLOW` advances the clock of this worker. */
async function openSlowLeader(): Promise<TestWorker> {
  const clock = createVirtualClock()
  const virtualMs = clock.nowMs.bind(clock)
  let workedMs = 0
  clock.nowMs = () => virtualMs() + workedMs
  const engine = await createEngine({
    localReaders: true,
    now: () => (workedMs += SLOW_MS),
    monotonicMs: virtualMs,
  })
  const worker = new TestWorker(engine, { clock })
  worker.createDatabase()
  worker.lead()
  await worker.runPending()
  return worker
}

test.each([
  { slow: 1, other: 2, isPaused: true },
  { slow: 1, other: 0, isPaused: true },
  { slow: 1, other: 1, isPaused: false },
  { slow: 0, other: 1, isPaused: false },
])(
  'after a slow write of principal $slow beside $other, paused: $isPaused',
  async ({ slow, other, isPaused }) => {
    using worker = await openSlowLeader()
    let streams = 0
    const write = async (principal: number, text: string): Promise<number> => {
      const { count, statements } = encodeWrite({
        database: 'main',
        statements: [sql(text)],
        foreignKeysOff: false,
      })
      const id = worker.request({
        kind: 'execute',
        database: MAIN,
        count,
        statements,
        principal,
        stream: ++streams,
      })
      await worker.clock.advance(10)
      return id
    }
    const hasRun = (id: number): boolean =>
      worker.reports.some((report) => report.kind === 'executed' && report.requestId === id)

    await write(other, 'select 1')
    await write(slow, SLOW)
    const next = await write(slow, 'select 1')
    expect(hasRun(await write(other, 'select 1'))).toBe(true)
    expect(hasRun(next)).toBe(!isPaused)
    await worker.clock.advance(SLOW_MS)
    expect(hasRun(next)).toBe(true)
  },
)
