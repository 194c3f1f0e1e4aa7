import { createEngine } from '@quorumlite/sqlite'
import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import type { FromStream } from '../../../../packages/core/sql/src/protocol/request-messages.ts'
import { overflowStack } from '../../../support/overflow-stack.ts'
import { MAIN, sql, TestWorker } from '../support/sql-worker.ts'

const SLOW = 'select unixepoch()'
const SLOW_MS = 400
const SECOND = MAIN + 1

/** `SLOW` advances the clock of this worker, or calls `now`. */
async function openSlowLeader(now?: () => number): Promise<TestWorker> {
  const clock = createVirtualClock()
  const virtualMs = clock.nowMs.bind(clock)
  let workedMs = 0
  clock.nowMs = () => virtualMs() + workedMs
  const engine = await createEngine({
    localReaders: true,
    now: now ?? (() => (workedMs += SLOW_MS)),
    monotonicMs: virtualMs,
  })
  const worker = new TestWorker(engine, { clock, limits: { shortWriteMs: 2 * SLOW_MS } })
  worker.createDatabase()
  worker.createDatabase(SECOND)
  worker.lead()
  await worker.runPending()
  return worker
}

function send(worker: TestWorker, from: FromStream, text: string, database = MAIN): number {
  const batch = { statements: [sql(text)], foreignKeysOff: false }
  return worker.request({ kind: 'execute', database, batch, ...(from as object) })
}

/** Returns whether the write runs at once. */
async function write(worker: TestWorker, from: FromStream, text = 'select 1'): Promise<boolean> {
  const id = send(worker, from, text)
  await worker.clock.advance(10)
  return executed(worker).includes(id)
}

function executed({ reports }: TestWorker): number[] {
  return reports.flatMap((report) => (report.kind === 'executed' ? report.requestId : []))
}

const from = (principal: number, stream?: number): FromStream => ({ principal, stream })

test.each([
  { who: 'a stream', other: from(0, 9), next: from(0, 1), waits: true },
  { who: 'a principal', other: from(0, 9), next: from(1, 2), waits: true },
  { who: 'a stream that is alone', other: from(1, 1), next: from(1, 1), waits: false },
  { who: 'a stream beside the node itself', other: from(0), next: from(0, 1), waits: false },
  { who: 'a principal that is alone', other: from(1, 9), next: from(1, 2), waits: false },
  { who: 'all holders of the secret', other: from(1, 9), next: from(0, 2), waits: false },
])('after slow writes, $who waits: $waits', async ({ other, next, waits }) => {
  using worker = await openSlowLeader()
  await write(worker, other)
  for (let i = 0; i < 2; i++) await write(worker, { ...next, stream: 1 }, SLOW)
  expect(await write(worker, next)).toBe(!waits)
  expect(await write(worker, other)).toBe(true)
  await worker.clock.advance(SLOW_MS)
  expect(executed(worker)).toHaveLength(5)
})

test('a slow write now and then has no consequence', async () => {
  using worker = await openSlowLeader()
  for (let i = 0; i < 3; i++) {
    await write(worker, from(2, 2))
    await write(worker, from(1, 1), SLOW)
    expect(await write(worker, from(1, 1))).toBe(true)
    await worker.clock.advance(SLOW_MS)
  }
})

test('while others write, the queued writes of a stream trap only every two seconds', async () => {
  using worker = await openSlowLeader(overflowStack)
  await write(worker, from(0, 2))
  for (let i = 0; i < 4; i++) send(worker, from(0, 1), SLOW)
  for (let traps = 1; traps < 4; traps++) {
    for (let i = 0; i < 4; i++) {
      expect(await write(worker, from(0, 2))).toBe(true)
      expect(worker.engine.traps).toBe(traps)
      await worker.clock.advance(495)
    }
  }
})

test('a write whose caller gives up during a deficit is not executed', async () => {
  using worker = await openSlowLeader()
  await write(worker, from(0, 2))
  for (let i = 0; i < 2; i++) await write(worker, from(0, 1), SLOW)
  const blocked = send(worker, from(0, 1), 'select 1')
  await worker.clock.advance(10)
  worker.post({ kind: 'withdrawBlocked', blocked })
  await worker.clock.advance(SLOW_MS)
  expect(worker.refusal(blocked).code).toBe('NOT_EXECUTED')
  expect(executed(worker)).not.toContain(blocked)
})

test('slow writes to one database do not starve those of their principal to another', async () => {
  using worker = await openSlowLeader()
  await write(worker, from(2, 2))
  for (let i = 0; i < 10; i++) send(worker, from(1, 1), SLOW)
  await worker.clock.advance(10)
  const id = send(worker, from(1, 1), 'select 1', SECOND)
  for (let i = 0; i < 10; i++) {
    await write(worker, from(2, 2))
    await worker.clock.advance(90)
  }
  expect(executed(worker)).toContain(id)
})
