import { checksumAt, unknownFormat } from '@quorumlite/wire'

/** Fields that are read from encoded page records without decoding them (wasm/include/quorumlite.h, Entries). */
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

/** Undefined if the bytes are too short to be page records. @throws QuorumliteError FORMAT_VERSION */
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

/** Faster than a DataView: called for each commit on each node. */
function readUint32(bytes: Uint8Array, offset: number): number {
  let value = 0
  for (let i = offset + 3; i >= offset; i--) value = value * 256 + (bytes[i] as number)
  return value
}
