// CRC-32C (Castagnoli), the checksum of log records and table blocks in LevelDB. Processes eight
// bytes at a time ("slicing by 8"), because a starting node verifies its whole database.

const POLYNOMIAL_REVERSED = 0x82f63b78
const MASK_DELTA = 0xa282ead8

/**
 * Eight lookup tables of 256 entries. Table i has the effect on the CRC of a byte that is followed
 * by i other bytes.
 */
const TABLES: Int32Array = makeTables()

export function crc32c(bytes: Uint8Array): number {
  if (bytes.length < 8) return ~addBytes(-1, bytes, 0, bytes.length) >>> 0
  // Aligned words are nearly twice as fast as single bytes.
  const head = -bytes.byteOffset & 3
  const words = new Int32Array(bytes.buffer, bytes.byteOffset + head, (bytes.length - head) >> 2)
  const tail = head + (words.length & ~1) * 4
  return ~addBytes(addWords(addBytes(-1, bytes, 0, head), words), bytes, tail, bytes.length) >>> 0
}

function addBytes(crc: number, bytes: Uint8Array, start: number, end: number): number {
  for (let i = start; i < end; i++) {
    crc = (TABLES[(crc ^ (bytes[i] as number)) & 0xff] as number) ^ (crc >>> 8)
  }
  return crc
}

/**
 * Adds pairs of 32-bit words to the CRC. If the number of words is odd, the last one is ignored.
 */
function addWords(crc: number, words: Int32Array): number {
  const tables = TABLES
  for (let i = 1; i < words.length; i += 2) {
    const low = crc ^ (words[i - 1] as number)
    const high = words[i] as number
    crc =
      (tables[0x700 + (low & 0xff)] as number) ^
      (tables[0x600 + ((low >>> 8) & 0xff)] as number) ^
      (tables[0x500 + ((low >>> 16) & 0xff)] as number) ^
      (tables[0x400 + (low >>> 24)] as number) ^
      (tables[0x300 + (high & 0xff)] as number) ^
      (tables[0x200 + ((high >>> 8) & 0xff)] as number) ^
      (tables[0x100 + ((high >>> 16) & 0xff)] as number) ^
      (tables[high >>> 24] as number)
  }
  return crc
}

/**
 * Masks a CRC as LevelDB does before it stores one. LevelDB masks them because it also computes
 * checksums of data that contains checksums.
 */
export function maskCrc(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0
}

function makeTables(): Int32Array {
  const tables = new Int32Array(8 * 256)
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte
    for (let bit = 0; bit < 8; bit++) {
      crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL_REVERSED : crc >>> 1
    }
    tables[byte] = crc
  }
  for (let i = 256; i < tables.length; i++) {
    const shorter = tables[i - 256] as number
    tables[i] = (tables[shorter & 0xff] as number) ^ (shorter >>> 8)
  }
  return tables
}
