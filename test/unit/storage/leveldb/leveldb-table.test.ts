import { expect, test } from 'vitest'
import { crc32c, maskCrc } from '../../../../packages/core/storage/src/leveldb/crc32c.ts'
import { findTableCorruption } from '../../../../packages/core/storage/src/leveldb/leveldb-table.ts'

/** A table of one compressed block with a correct checksum, which is its index and metaindex. */
function tableOf(compressed: number[]): Uint8Array {
  const block = Buffer.of(...compressed, 1)
  const rest = Buffer.alloc(4 + 40)
  rest.writeUInt32LE(maskCrc(crc32c(block)))
  rest.set([0, compressed.length, 0, compressed.length], 4)
  return Buffer.concat([block, rest, Buffer.from('57fb808b247547db', 'hex')])
}

const FOUR_ZEROS = [3 << 2, 0, 0, 0, 0]

test('a compressed index is read', () => {
  expect(findTableCorruption(tableOf([4, ...FOUR_ZEROS]))).toBeUndefined()
})

test.each([
  ['claims more bytes than it can have', [0x80, 0x08, ...FOUR_ZEROS]],
  ['ends within a literal', [4, ...FOUR_ZEROS.slice(0, -1)]],
  ['copies from before its start', [8, ...FOUR_ZEROS, 1, 5]],
])('a compressed index that %s is reported', (_, compressed) => {
  expect(findTableCorruption(tableOf(compressed))).toContain('cannot be decompressed')
})
