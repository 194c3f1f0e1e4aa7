import { expect, test } from 'vitest'
import { crc32c } from '../../../../packages/core/storage/src/leveldb/crc32c.ts'

/** The bitwise algorithm of RFC 3720 (B.4). */
function reference(bytes: Uint8Array): number {
  let crc = -1
  for (const byte of bytes) {
    crc ^= byte
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1
  }
  return ~crc >>> 0
}

test('checksums match the standard', () => {
  expect(crc32c(new TextEncoder().encode('123456789'))).toBe(0xe3069283)
  expect(crc32c(new Uint8Array(32))).toBe(0x8a9136aa)
})

test('checksums are correct for any offset and length', () => {
  const bytes = Uint8Array.from({ length: 64 }, (_, i) => (i * 151 + 7) & 0xff)
  for (let start = 0; start < 9; start++) {
    for (let length = 0; length < 40; length++) {
      const part = bytes.subarray(start, start + length)
      expect(crc32c(part), `${length} bytes from ${start} on`).toBe(reference(part))
    }
  }
})
