import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import { CheckpointSchedule } from '../../../../packages/core/node/src/replica/checkpoint/checkpoint-schedule.ts'

const LIMITS = { checkpointLogBytes: 1_000_000, checkpointIntervalMs: 60_000 }
const ENTRY_BYTES = 1_000

/** Returns the entries at which each node begins a checkpoint. */
function checkpointStarts(nodeIds: readonly number[], entries: number): number[][] {
  return nodeIds.map((nodeId) => {
    const due = new CheckpointSchedule(createVirtualClock(), LIMITS, nodeId)
    const begun: number[] = []
    for (let entry = 1; entry <= entries; entry++) {
      due.onApplied(ENTRY_BYTES)
      if (!due.isDueByLog()) continue
      due.start()
      begun.push(entry)
    }
    return begun
  })
}

test.each([3, 5])('of %i nodes that apply the same log, no two write checkpoints at once', (n) => {
  const nodeIds = Array.from({ length: n }, (_, i) => i + 1)
  const all = checkpointStarts(nodeIds, 20_000)
    .flat()
    .toSorted((a, b) => a - b)
  const distances = all.slice(1).map((entry, i) => entry - all[i]!)
  // A checkpoint is due every 1,000 entries, so n nodes could be 1,000 / n entries apart.
  expect(Math.min(...distances)).toBeGreaterThan(400 / n)
})

test('checkpoints are due at regular intervals of the log', () => {
  const [begun] = checkpointStarts([2], 10_000)
  expect(begun!.slice(1).map((entry, i) => entry - begun![i]!)).toEqual(Array(9).fill(1_000))
})

test('a checkpoint is due when the oldest entry has a certain age, and the staggered schedule then starts again', async () => {
  const clock = createVirtualClock()
  const due = new CheckpointSchedule(clock, LIMITS, 2)
  const untilDue = (): number => {
    for (let entry = 1; ; entry++) {
      due.onApplied(ENTRY_BYTES)
      if (due.isDueByLog()) return entry
    }
  }
  const first = untilDue()
  due.start()
  expect(untilDue()).toBe(1_000)
  due.start()
  due.onApplied(ENTRY_BYTES)
  await clock.advance(LIMITS.checkpointIntervalMs - 1)
  expect(due.isDueByTime).toBe(false)
  await clock.advance(1)
  expect(due.isDueByTime).toBe(true)
  due.start()
  expect(due.isDueByTime).toBe(false)
  expect(untilDue()).toBe(first)
})

test.each([
  [100, 16],
  [32 << 10, 16],
  [1 << 20, 106],
  [8 << 20, 128],
])('entries of %i bytes trigger a checkpoint every %i MiB', (entryBytes, mib) => {
  const limits = { ...LIMITS, checkpointLogBytes: 16 << 20 }
  const schedule = new CheckpointSchedule(createVirtualClock(), limits, 1)
  for (let round = 0; round < 2; round++) {
    schedule.start()
    while (!schedule.isDueByLog()) schedule.onApplied(entryBytes)
  }
  expect(schedule.logBytes >> 20).toBe(mib)
})

test('large entries count in full if their checkpoint might not fit above the disk reserve', () => {
  const limits = { ...LIMITS, checkpointLogBytes: 16 << 20 }
  const schedule = new CheckpointSchedule(createVirtualClock(), limits, 1)
  schedule.onApplied(20 << 20)
  const isDue = (freeMib: number): boolean =>
    schedule.isDueByLog({ freeBytes: freeMib << 20, reserveBytes: 256 << 20 })
  expect([300, 270].map(isDue)).toEqual([false, true])
})
