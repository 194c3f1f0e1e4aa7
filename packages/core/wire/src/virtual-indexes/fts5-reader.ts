// Reads the segments of an FTS5 index. The format is described at the top of SQLite's fts5_index.c.

import { addInt64, ByteReader, DamagedFile, type Int64, toCount, toInt64 } from './bytes.ts'
import type { SegmentCursor } from './merge-segments.ts'
import { readBlock, type SeekRow } from './shadow-rows.ts'

export interface Fts5Segment {
  readonly id: number
  readonly firstLeaf: number
  readonly lastLeaf: number
  /** This field and the following ones are 0 unless the table has `contentless_delete`. */
  readonly firstOrigin: number
  readonly lastOrigin: number
  readonly tombstonePages: number
  readonly liveRows: number
}

export interface Fts5Structure {
  /** The cookie of the configuration, and the mark of the format for `contentless_delete`. */
  readonly header: Buffer
  readonly hasOrigins: boolean
  readonly levelCount: number
  readonly writeCounter: Int64
  /** From the newest to the oldest. */
  readonly segments: readonly Fts5Segment[]
}

export const AVERAGES_ID = 1
export const STRUCTURE_ID = 10
export const LEAF_HEADER_BYTES = 4
const ORIGINS_MARK = Buffer.of(0xff, 0, 0, 1)
const TOMBSTONE_SEGMENT = 2 ** 16
const TOMBSTONE_HEADER_BYTES = 8
const SEGMENTS_MAX = 2000

/** Returns the rowid of a segment's page in the table `%_data`. */
export function pageId(segment: number, pgno: number, isDoclistIndex: boolean = false): Int64 {
  return toInt64((BigInt(segment) << 37n) + (BigInt(isDoclistIndex) << 36n) + BigInt(pgno))
}

export function readStructure(seek: SeekRow): Fts5Structure {
  const record = readBlock(seek, 'data', STRUCTURE_ID)
  const hasOrigins = ORIGINS_MARK.equals(record.subarray(4, 8))
  const reader = new ByteReader(record, hasOrigins ? 8 : 4)
  const header = record.subarray(0, reader.at)
  const count = (): number => toCount(reader.varint())
  const extra = (): number => (hasOrigins ? count() : 0)
  const [levelCount, segmentCount, writeCounter] = [count(), count(), reader.varint()]
  const segments: Fts5Segment[] = []
  if (Math.max(levelCount, segmentCount) > SEGMENTS_MAX) throw new DamagedFile()
  for (let level = 0; level < levelCount; level++) {
    const [, left] = [count(), count()]
    const position = segments.length
    if (position + left > segmentCount) throw new DamagedFile()
    for (let i = 0; i < left; i++) {
      const [id, firstLeaf, lastLeaf] = [count(), count(), count()]
      const [firstOrigin, lastOrigin, tombstonePages] = [extra(), extra(), extra()]
      const liveRows = Math.max(0, -extra() + extra())
      const segment = { id, firstLeaf, lastLeaf, firstOrigin, lastOrigin, tombstonePages, liveRows }
      segments.splice(position, 0, segment)
    }
  }
  return { header, hasOrigins, levelCount, writeCounter, segments }
}

/** Returns the rowids that were deleted from a segment of a `contentless_delete` table. */
export function* readTombstones(
  seek: SeekRow,
  segment: Fts5Segment,
): Generator<undefined, Set<Int64>, undefined> {
  const rowids = new Set<Int64>()
  for (let pgno = 0; pgno < segment.tombstonePages; pgno++) {
    const page = readBlock(seek, 'data', pageId(segment.id + TOMBSTONE_SEGMENT, pgno))
    const keyBytes = page[0] === 4 ? 4 : 8
    if (pgno === 0 && page[1]) rowids.add(0)
    for (let at = TOMBSTONE_HEADER_BYTES; at + keyBytes <= page.length; at += keyBytes) {
      const rowid = keyBytes === 4 ? page.readUInt32BE(at) : toInt64(page.readBigInt64BE(at))
      if (rowid !== 0) rowids.add(rowid)
    }
    yield
  }
  return rowids
}

const NO_BYTES: Buffer = Buffer.alloc(0)

export class Fts5Cursor implements SegmentCursor {
  term: string | undefined = ''
  rowid: Int64 = 0
  isDeleted = false
  bytes: Buffer = NO_BYTES
  start = 0
  end = 0
  readonly #seek: SeekRow
  readonly #segment: Fts5Segment
  readonly #tombstones: ReadonlySet<Int64>
  readonly #hasPositions: boolean
  #pgno: number
  #leaf = new ByteReader(NO_BYTES)
  /** Reads the distances between the terms of the leaf. */
  #footer = new ByteReader(NO_BYTES)
  #nextTermAt = Infinity
  #isFirstTerm = true
  #isRowidAbsolute = true

  constructor(
    seek: SeekRow,
    segment: Fts5Segment,
    tombstones: ReadonlySet<Int64>,
    hasPositions: boolean,
  ) {
    this.#seek = seek
    this.#segment = segment
    this.#tombstones = tombstones
    this.#hasPositions = hasPositions
    // The first leaf is 0 if an incremental merge has consumed the whole segment.
    this.#pgno = segment.firstLeaf === 0 ? segment.lastLeaf : segment.firstLeaf - 1
    this.next()
  }

  next(): void {
    while (this.#leaf.isAtEnd || this.#leaf.at >= this.#nextTermAt) {
      if (!this.#leaf.isAtEnd) this.#readTerm()
      else if (!this.#nextLeaf()) return void (this.term = undefined)
    }
    const value = this.#leaf.varint()
    this.rowid = this.#isRowidAbsolute ? value : addInt64(this.rowid, value)
    this.#isRowidAbsolute = false
    const isEmpty = this.#hasPositions ? this.#readPositions() : this.#readMarks()
    this.isDeleted = isEmpty || (this.#tombstones.size > 0 && this.#tombstones.has(this.rowid))
  }

  #readTerm(): void {
    const leaf = this.#leaf
    const kept = this.#isFirstTerm ? 0 : toCount(leaf.varint())
    if (kept > this.term!.length) throw new DamagedFile()
    this.term = this.term!.slice(0, kept) + leaf.latin1(toCount(leaf.varint()))
    this.#nextTermAt += this.#footer.isAtEnd ? Infinity : toCount(this.#footer.varint())
    this.#isFirstTerm = false
    this.#isRowidAbsolute = true
  }

  /** Returns whether the position list is empty. It can continue on the following leaves. */
  #readPositions(): boolean {
    const leaf = this.#leaf
    const size = Math.floor(toCount(leaf.varint()) / 2)
    let left = size - Math.min(size, leaf.end - leaf.at)
    this.bytes = leaf.bytes
    this.start = leaf.skip(size - left)
    this.end = leaf.at
    if (left === 0) return size === 0
    const parts = [leaf.bytes.subarray(this.start, this.end)]
    for (; left > 0; left -= parts.at(-1)!.length) {
      if (!this.#nextLeaf()) throw new DamagedFile()
      const { bytes, end } = this.#leaf
      parts.push(bytes.subarray(LEAF_HEADER_BYTES, Math.min(end, LEAF_HEADER_BYTES + left)))
    }
    this.bytes = Buffer.concat(parts)
    this.start = 0
    this.end = size
    return false
  }

  /** With `detail=none`, one zero marks a deletion, and two mark a row that was replaced. */
  #readMarks(): boolean {
    const leaf = this.#leaf
    const start = leaf.at
    const end = Math.min(leaf.end, this.#nextTermAt, start + 2)
    while (leaf.at < end && leaf.bytes[leaf.at] === 0) leaf.at++
    return leaf.at - start === 1
  }

  /** Moves to the first rowid or term of the next leaf. */
  #nextLeaf(): boolean {
    if (this.#pgno >= this.#segment.lastLeaf) return false
    const page = readBlock(this.#seek, 'data', pageId(this.#segment.id, ++this.#pgno))
    if (page.length < LEAF_HEADER_BYTES) throw new DamagedFile()
    const [firstRowidAt, footerAt] = [page.readUInt16BE(0), page.readUInt16BE(2)]
    this.#footer = new ByteReader(page, footerAt)
    this.#nextTermAt = this.#footer.isAtEnd ? Infinity : toCount(this.#footer.varint())
    const at = Math.min(firstRowidAt || Infinity, this.#nextTermAt, footerAt)
    this.#leaf = new ByteReader(page, at, footerAt)
    this.#isFirstTerm = this.#isRowidAbsolute = true
    return true
  }
}
