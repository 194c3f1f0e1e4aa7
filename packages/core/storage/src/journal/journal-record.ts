// A record of the journal: the entries that one append wrote to the log, and the hard
// state after it. Checksums are seeded with storage id and segment number. So records from an
// earlier use of the file are invalid, and so are copies of records in the data of clients.

import { crc32 } from 'node:zlib'

import { type Entry, type HardState, type Index, type Term, EntryType } from '@quorumlite/raft'
import { QuorumliteError, unknownFormat } from '@quorumlite/wire'

import { corrupted } from '../errors.ts'
import { readU64, viewOf, writeU64 } from '../rows/checksummed-row.ts'
import { REPLICA_ID } from '../rows/keys.ts'

const FORMAT = 1
const ALIGNMENT = 8
const OFFSET = {
  format: 4,
  length: 8,
  replica: 12,
  number: 16,
  levelWrite: 24,
  term: 32,
  vote: 40,
  commit: 48,
  generation: 56,
  count: 60,
  firstIndex: 64,
  headerChecksum: 72,
  entries: 80,
} as const
const ENTRY_HEADER_BYTES = 16

export interface RecordFields {
  /** The number of the record. Numbers are consecutive from 1. */
  readonly number: number
  /** The number of the last write to LevelDB that was durable before this record. */
  readonly levelWrite: number
  /** The generation of the log, which rises when a snapshot replaces the log. */
  readonly generation: number
  readonly hardState: HardState
  /** The record replaces all entries of the log from this index on. */
  readonly firstIndex: Index
  /** The entries, with consecutive indexes from `firstIndex` on. */
  readonly entries: readonly Entry[]
}

/** A run of entries with the same term. It reaches from `startIndex` up to the next run. */
export interface TermRun {
  readonly startIndex: Index
  readonly term: Term
}

/** A decoded record without its entries. */
export interface FoundRecord extends Omit<RecordFields, 'entries'> {
  readonly lastIndex: Index
  readonly terms: readonly TermRun[]
  readonly byteLength: number
}

export interface RecordLocation {
  readonly segment: number
  readonly offset: number
  readonly byteLength: number
}

/** Names the record in error messages. */
export function describeRecord({ segment, offset }: Omit<RecordLocation, 'byteLength'>): string {
  return `the record at offset ${offset} of journal segment ${segment}`
}

/** The initial value of all checksums in a segment. */
export function segmentSeed(storageId: string, segment: number): number {
  return crc32(`${storageId}/${segment}`)
}

/** Encodes a record into a new buffer, without its checksums. `addRecordChecksums` adds them. */
export function encodeRecord(fields: RecordFields): Uint8Array {
  const { hardState, entries } = fields
  let length: number = OFFSET.entries
  for (const { data } of entries) length += ENTRY_HEADER_BYTES + data.length
  const bytes = new Uint8Array(alignedLength(length))
  const view = viewOf(bytes)
  bytes[OFFSET.format] = FORMAT
  view.setUint32(OFFSET.length, bytes.length, true)
  view.setUint32(OFFSET.replica, REPLICA_ID, true)
  writeU64(view, OFFSET.number, fields.number)
  writeU64(view, OFFSET.levelWrite, fields.levelWrite)
  writeU64(view, OFFSET.term, hardState.term)
  writeU64(view, OFFSET.vote, hardState.vote)
  writeU64(view, OFFSET.commit, hardState.commit)
  view.setUint32(OFFSET.generation, fields.generation, true)
  view.setUint32(OFFSET.count, entries.length, true)
  writeU64(view, OFFSET.firstIndex, fields.firstIndex)
  let offset: number = OFFSET.entries
  for (const { term, type, data } of entries) {
    writeU64(view, offset, term)
    bytes[offset + 8] = type
    view.setUint32(offset + 12, data.length, true)
    offset += ENTRY_HEADER_BYTES
    bytes.set(data, offset)
    offset += data.length
  }
  return bytes
}

function alignedLength(length: number): number {
  return Math.ceil(length / ALIGNMENT) * ALIGNMENT
}

export function addRecordChecksums(record: Uint8Array, seed: number): void {
  const view = viewOf(record)
  view.setUint32(OFFSET.headerChecksum, headerChecksum(record, seed), true)
  view.setUint32(0, crc32(record.subarray(OFFSET.format), seed), true)
}

/**
 * The header has its own checksum, which is verified before the length is used. Otherwise clients
 * could write data that looks like headers of long records, and recovery would take hours to verify
 * their checksums.
 */
function headerChecksum(bytes: Uint8Array, seed: number): number {
  return crc32(bytes.subarray(OFFSET.format, OFFSET.headerChecksum), seed)
}

/**
 * The bytes of the valid record at `offset`. Undefined if there is none, or if its number is below
 * `numberMin`.
 */
export function recordAt(
  segment: Uint8Array,
  offset: number,
  seed: number,
  numberMin: number,
): Uint8Array | undefined {
  if (offset + OFFSET.entries > segment.length) return undefined
  const header = segment.subarray(offset, offset + OFFSET.entries)
  const view = viewOf(header)
  if (headerChecksum(header, seed) !== view.getUint32(OFFSET.headerChecksum, true)) {
    return undefined
  }
  const end = offset + view.getUint32(OFFSET.length, true)
  if (end > segment.length) return undefined
  // Recovery tests thousands of offsets in the stale data of a reused file, so a header checksum
  // occasionally matches by chance. Fields are decoded only after both checksums have matched.
  const bytes = segment.subarray(offset, end)
  if (crc32(bytes.subarray(OFFSET.format), seed) !== view.getUint32(0, true)) return undefined
  return readU64(view, OFFSET.number) >= numberMin ? bytes : undefined
}

/** Whether `bytes` is a sequence of records with valid headers. The last one may be incomplete. */
export function hasValidHeaders(bytes: Uint8Array, seed: number): boolean {
  const view = viewOf(bytes)
  for (let offset = 0; offset + OFFSET.entries <= bytes.length;) {
    const checksum = view.getUint32(offset + OFFSET.headerChecksum, true)
    const length = view.getUint32(offset + OFFSET.length, true)
    if (length === 0 || checksum !== headerChecksum(bytes.subarray(offset), seed)) return false
    offset += length
  }
  return true
}

/** Offset of the first valid record after `offset` whose number is at least `numberMin`. */
export function recordAfter(
  segment: Uint8Array,
  offset: number,
  seed: number,
  numberMin: number,
): number | undefined {
  for (let next = offset + ALIGNMENT; next < segment.length; next += ALIGNMENT) {
    // A quick check of the format byte skips zeros and nearly all other data.
    if (segment[next + OFFSET.format] === 0 || segment[next + OFFSET.format + 1] !== 0) continue
    if (recordAt(segment, next, seed, numberMin) !== undefined) return next
  }
  return undefined
}

/** Decodes a verified record. Throws FORMAT_VERSION if the record has an unknown format. */
export function readRecord(bytes: Uint8Array): FoundRecord {
  const view = viewOf(bytes)
  const number = readU64(view, OFFSET.number)
  const format = bytes[OFFSET.format]
  if (format !== FORMAT) throw unknownFormat(`journal record ${number}`, format ?? 0, FORMAT)
  const firstIndex = readU64(view, OFFSET.firstIndex)
  const terms: TermRun[] = []
  let lastIndex = firstIndex - 1
  forEachEntry(bytes, view, (term) => {
    lastIndex += 1
    if (terms.at(-1)?.term !== term) terms.push({ startIndex: lastIndex, term })
  })
  return {
    number,
    levelWrite: readU64(view, OFFSET.levelWrite),
    generation: view.getUint32(OFFSET.generation, true),
    hardState: {
      term: readU64(view, OFFSET.term),
      vote: readU64(view, OFFSET.vote),
      commit: readU64(view, OFFSET.commit),
    },
    firstIndex,
    lastIndex,
    terms,
    byteLength: bytes.length,
  }
}

/** The entries of a verified record up to `lastIndex`. Their data are views of `bytes`. */
export function readEntries(bytes: Uint8Array, lastIndex: Index): readonly Entry[] {
  const view = viewOf(bytes)
  let index = readU64(view, OFFSET.firstIndex)
  const entries: Entry[] = []
  forEachEntry(bytes, view, (term, offset, length) => {
    if (index > lastIndex) return
    const type = readEntryType(bytes[offset + 8], index)
    const start = offset + ENTRY_HEADER_BYTES
    entries.push({ index: index++, term, type, data: bytes.subarray(start, start + length) })
  })
  return entries
}

function forEachEntry(
  bytes: Uint8Array,
  view: DataView,
  visit: (term: Term, offset: number, dataBytes: number) => void,
): void {
  const count = view.getUint32(OFFSET.count, true)
  let offset: number = OFFSET.entries
  for (let i = 0; i < count && offset + ENTRY_HEADER_BYTES <= bytes.length; i++) {
    const dataBytes = view.getUint32(offset + 12, true)
    if (offset + ENTRY_HEADER_BYTES + dataBytes > bytes.length) break
    visit(readU64(view, offset), offset, dataBytes)
    offset += ENTRY_HEADER_BYTES + dataBytes
  }
  if (alignedLength(offset) !== bytes.length) {
    const number = readU64(view, OFFSET.number)
    throw corrupted(`journal record ${number}`, 'its entries do not match its length')
  }
}

function readEntryType(type: number | undefined, index: number): EntryType {
  if (type === EntryType.normal || type === EntryType.confChange) return type
  throw new QuorumliteError(
    'FORMAT_VERSION',
    `log entry ${index} has type ${type}, which this version does not support`,
  )
}
