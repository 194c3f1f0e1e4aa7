// The memory that rows take as JavaScript objects, which can be 70 times their encoded size.

import { QuorumliteError } from '../errors.ts'
import { decodedBytes } from './value-codec.ts'

/** Decoded rows may take this many times `rowsBytesMax`. */
const MEMORY_FACTOR = 4
/** Under a small `rowsBytesMax`, decoded rows may still take this much. */
const MEMORY_BYTES_MIN = 16 * 1024 * 1024

/** V8's memory for a row object, and for each kind of value in addition to its payload. */
const NARROW_ROW = { row: 48, null: 8, int32: 8, value: 28, blob: 208 }
/** V8 stores an object with more properties than this in a hash table. */
const NARROW_COLUMNS_MAX = 19
const WIDE_ROW = { row: 48, null: 48, int32: 48, value: 68, blob: 248 }

export function rowsMemoryBytes(cells: Uint8Array, rowCount: number, width: number): number {
  return decodedBytes(cells, rowCount, width > NARROW_COLUMNS_MAX ? WIDE_ROW : NARROW_ROW)
}

/** @throws QuorumliteError RESULT_TOO_LARGE if `rowsBytesMax` does not allow this much memory */
export function checkRowsMemory(memoryBytes: number, rowsBytesMax: number): void {
  const bytesMax = Math.max(MEMORY_BYTES_MIN, MEMORY_FACTOR * rowsBytesMax)
  if (memoryBytes <= bytesMax) return
  const message = `the result rows need more than ${bytesMax} bytes of memory`
  throw new QuorumliteError('RESULT_TOO_LARGE', message, {
    hint: 'Use stream() or LIMIT to read fewer rows at a time, or increase rowsBytesMax.',
  })
}
