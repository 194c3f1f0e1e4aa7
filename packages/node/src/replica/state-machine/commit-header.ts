// Reads the header of a commit's encoded pages, so that the state machine learns the new size and
// checksum of a database without applying any page.

import { checksumAt, unknownFormat } from '@quorumlite/wire'

/**
 * Fields that are read from encoded page records without decoding them (wasm/include/quorumlite.h,
 * Entries).
 */
export interface CommitHeader {
  readonly pageCount: number
  /** XOR of page hashes after the commit, 16 hex digits. */
  readonly checksumAfter: string
}

/** QL_ENTRY_FORMAT in wasm/include/quorumlite.h. */
const FORMAT = 1
const HEADER_BYTES = 32
const PAGE_COUNT_OFFSET = 4
const RECORD_COUNT_OFFSET = 8
const CHECKSUM_AFTER_OFFSET = 24

/**
 * Reads the header of encoded page records. Returns undefined if the bytes are too short for one.
 * @throws QuorumliteError FORMAT_VERSION if the records have an unknown format
 */
export function readCommitHeader(pages: Uint8Array): CommitHeader | undefined {
  if (pages.length < HEADER_BYTES) return undefined
  const format = pages[0] ?? 0
  if (format !== FORMAT) throw unknownFormat('a commit in the log', format, FORMAT)
  return {
    pageCount: readUint32(pages, PAGE_COUNT_OFFSET),
    checksumAfter: checksumAt(pages, CHECKSUM_AFTER_OFFSET),
  }
}

/** The number of pages that encoded page records write or delete. */
export function readRecordCount(pages: Uint8Array): number {
  return readUint32(pages, RECORD_COUNT_OFFSET)
}

/**
 * Reads a little-endian number. This runs for each commit on each node, and is faster than creating
 * a DataView.
 */
function readUint32(bytes: Uint8Array, offset: number): number {
  let value = 0
  for (let i = offset + 3; i >= offset; i--) value = value * 256 + (bytes[i] as number)
  return value
}
