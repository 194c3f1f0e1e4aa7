import { systemClock } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { FastDiskReads } from '../../../../packages/core/sql/src/reader/fast-disk-reads.ts'

const NO_BYTES = new Uint8Array(0)

/** Asks for a page every 10 ms of a simulated time, and returns the durations of the reads that were made. */
function readFor(totalMs: number, durationOf: (read: number, nowMs: number) => number): number[] {
  let nowMs = 0
  const durations: number[] = []
  const read = (): boolean => {
    const durationMs = durationOf(durations.length, nowMs)
    durations.push(durationMs)
    nowMs += durationMs
    return true
  }
  const pages = new FastDiskReads({ read }, { ...systemClock, nowMs: () => nowMs })
  const readPage = (): boolean => pages.read(NO_BYTES, 1, NO_BYTES, NO_BYTES)
  for (; nowMs < totalMs; nowMs += 10) if (!pages.isPaused) readPage()
  if (pages.isPaused) expect(readPage).toThrow('too slow')
  return durations
}

test.each([1, 10])('a disk on which one in %i reads takes 20 ms is rarely waited for', (every) => {
  const slow = readFor(100_000, (read) => (read % every === 0 ? 20 : 0)).filter(Boolean)
  expect(slow.length).toBeLessThanOrEqual(20)
})

test('a disk that hangs is waited for once', () => {
  expect(readFor(300_000, () => 2_000)).toEqual([2_000])
})

test('a thread that is preempted now and then keeps reading', () => {
  expect(readFor(10_000, (read) => (read % 200 < 3 ? 10 : 0))).toHaveLength(985)
})

test('a disk that has become fast is used again', () => {
  expect(readFor(20_000, (_, nowMs) => (nowMs < 1_000 ? 20 : 0)).length).toBeGreaterThan(900)
})
