// After the last record, a segment contains old data, which clients may have chosen. The search for
// newer records must be fast nevertheless.

import { expect, it, vi } from 'vitest'

import type * as JournalRecord from '../../../../packages/core/storage/src/journal/journal-record.ts'

let summedBytes = 0

vi.mock('node:zlib', async (importOriginal) => {
  const zlib = await importOriginal<typeof import('node:zlib')>()
  const crc32 = (data: Uint8Array, value?: number): number => {
    summedBytes += data.length
    return zlib.crc32(data, value)
  }
  return { ...zlib, crc32 }
})
// A copy of the module, since other test files share the original.
const copy = '../../../../packages/core/storage/src/journal/journal-record.ts?mocked'
const { recordAfter } = (await import(copy)) as typeof JournalRecord
vi.doUnmock('node:zlib')

it('data that looks like headers of long records does not slow down the search', () => {
  const numbers = new Int32Array(1 << 16)
  for (let i = 0; i < numbers.length; i += 2) {
    // A length up to the end of the file, and a format byte.
    numbers[i] = (numbers.length - i) * 4
    numbers[i + 1] = 1
  }
  const stale = new Uint8Array(numbers.buffer)
  expect(recordAfter(stale, 0, 7, 0)).toBeUndefined()
  expect(summedBytes).toBeGreaterThan(0)
  expect(summedBytes).toBeLessThan(stale.length * 10)
})
