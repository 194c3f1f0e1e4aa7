import { expect, test } from 'vitest'
import { LogReplay } from '../../../packages/core/storage/src/log/log-replay.ts'
import { EMPTY_SUPERBLOCK } from '../../../packages/core/storage/src/rows/superblock.ts'

type Range = readonly [first: number, last: number]

/** Replays one record for each range. The superblock was written after all of them, at entry 6. */
function replay(...ranges: Range[]): number {
  const log = new LogReplay({ ...EMPTY_SUPERBLOCK, lastIndex: 6, journalRecord: ranges.length })
  for (const [i, [firstIndex, lastIndex]] of ranges.entries()) {
    const terms = [{ startIndex: firstIndex, term: 1 }]
    const record = { number: i + 1, generation: 0, firstIndex, lastIndex, terms }
    log.add(record as never, { segment: 1, offset: 100 * i, byteLength: 100 })
  }
  return log.finish(0).log.lastIndex
}

test('a log that lacks entries at its start, in its middle or at its end is refused', () => {
  const missing = (index: number): unknown =>
    expect.objectContaining({
      code: 'STORAGE_DAMAGED',
      message: expect.stringMatching(`the log .*entry ${index} is missing`),
    })
  expect(replay([1, 2], [3, 4], [5, 6])).toBe(6)
  expect(() => replay([3, 4], [5, 6])).toThrow(missing(1))
  expect(() => replay([1, 2], [5, 6])).toThrow(missing(3))
  expect(() => replay([1, 2], [3, 4])).toThrow(missing(5))
  expect(() => replay()).toThrow(missing(1))
})
