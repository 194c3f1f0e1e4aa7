// Every value begins with a checksum over its key and its other bytes, because LevelDB does not
// verify the values that it reads. The checksum detects a flipped bit in a value, and a value under
// a wrong key. Layout: u32 checksum (CRC-32), u8 format, three zero bytes, u64 write number, then
// the row's own fields.

import assert from 'node:assert/strict'
import { crc32 } from 'node:zlib'

import { unknownFormat, type QuorumliteError } from '@quorumlite/wire'

import { corrupted } from '../errors.ts'
import { describeKey, directoryKey } from './keys.ts'

const FORMAT = 3
/** The format version of the whole data directory. It is stored in the directory row's header. */
const DIRECTORY_FORMAT = 5
const FORMAT_OFFSET = 4
const WRITE_NUMBER_OFFSET = 8

/** Offset of a row's own fields. */
export const ROW_HEADER_BYTES = 16

/**
 * Allocates a row with room for the header and `fieldBytes`. The caller fills in the fields, then
 * calls `addChecksum`.
 */
export function allocateRow(fieldBytes: number): { bytes: Uint8Array; view: DataView } {
  const bytes = new Uint8Array(ROW_HEADER_BYTES + fieldBytes)
  return { bytes, view: viewOf(bytes) }
}

/** Fills in the row's header. */
export function addChecksum(key: Uint8Array, row: Uint8Array, writeNumber: number): void {
  const view = viewOf(row)
  row[FORMAT_OFFSET] = formatOf(key)
  writeU64(view, WRITE_NUMBER_OFFSET, writeNumber)
  view.setUint32(0, crc32(row.subarray(FORMAT_OFFSET), crc32(key)), true)
}

/**
 * Verifies a row, and returns its write number. Throws STORAGE_DAMAGED if the value does not match
 * its checksum, and FORMAT_VERSION if it has an unknown format.
 */
export function verifyRow(
  key: Uint8Array,
  bytes: Uint8Array,
  fieldBytesMin: number,
  known: number = formatOf(key),
): { readonly writeNumber: number; readonly view: DataView } {
  const isShort = bytes.length < ROW_HEADER_BYTES + fieldBytesMin
  if (bytes.length < ROW_HEADER_BYTES) throw truncated(key, bytes)
  const view = viewOf(bytes)
  const checksum = view.getUint32(0, true)
  if (crc32(bytes.subarray(FORMAT_OFFSET), crc32(key)) !== checksum) {
    if (isShort) throw truncated(key, bytes)
    throw corrupted(describeKey(key), 'checksum mismatch')
  }
  const format = bytes[FORMAT_OFFSET]!
  if (format !== known) throw unknownFormat(describeKey(key), format, known)
  // The length is checked after the format, because rows of another format may be shorter.
  if (isShort) throw truncated(key, bytes)
  return { writeNumber: readU64(view, WRITE_NUMBER_OFFSET), view }
}

/** Whether this directory row is from release 0.1 or 0.2. Throws STORAGE_DAMAGED if it is corrupt. */
export function hasPageRowFormat(directoryRow: Uint8Array): boolean {
  const format = directoryRow[FORMAT_OFFSET]
  verifyRow(directoryKey(), directoryRow, 0, format)
  return format === 3 || format === 4
}

function formatOf(key: Uint8Array): number {
  return key.length === 1 && key[0] === directoryKey()[0] ? DIRECTORY_FORMAT : FORMAT
}

function truncated(key: Uint8Array, bytes: Uint8Array): QuorumliteError {
  return corrupted(describeKey(key), `it is truncated to ${bytes.length} bytes`)
}

export function writeU64(view: DataView, offset: number, value: number): void {
  assert(Number.isSafeInteger(value) && value >= 0, 'a 64-bit field contains a safe integer')
  view.setUint32(offset, value % 2 ** 32, true)
  view.setUint32(offset + 4, Math.floor(value / 2 ** 32), true)
}

export function readU64(view: DataView, offset: number): number {
  const value = view.getUint32(offset, true) + view.getUint32(offset + 4, true) * 2 ** 32
  assert(Number.isSafeInteger(value), 'a verified row contains only safe integers')
  return value
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}
