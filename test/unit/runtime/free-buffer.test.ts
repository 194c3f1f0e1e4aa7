import { FREED_BYTES_MIN, freeBuffer } from '@quorumlite/runtime'
import { expect, test } from 'vitest'

const MIB = 1 << 20

test('the memory of a large buffer is returned within the call', () => {
  const bytes = new Uint8Array(64 * MIB)
  const before = process.memoryUsage().arrayBuffers
  freeBuffer(bytes)
  expect(before - process.memoryUsage().arrayBuffers).toBeGreaterThan(60 * MIB)
})

test('all views of a freed buffer are empty, and freeing it again does nothing', () => {
  const bytes = Buffer.alloc(FREED_BYTES_MIN, 1)
  const view = bytes.subarray(10, 20)
  freeBuffer(bytes)
  freeBuffer(bytes)
  expect([bytes.length, view.length]).toEqual([0, 0])
})

test.each([
  ['a small buffer', new Uint8Array(FREED_BYTES_MIN - 1)],
  ['a part of a buffer', new Uint8Array(MIB).subarray(1)],
  ['shared memory', new Uint8Array(new SharedArrayBuffer(MIB))],
])('%s is not freed', (_, bytes) => {
  const { length } = bytes
  freeBuffer(bytes)
  expect(bytes.length).toBe(length)
})
