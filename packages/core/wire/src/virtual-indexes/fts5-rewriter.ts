// Writes the live entries of an FTS5 index as one segment, as its command `optimize` does.

import { addInt64, ByteWriter, type Int64 } from './bytes.ts'
import {
  AVERAGES_ID,
  Fts5Cursor,
  type Fts5Structure,
  LEAF_HEADER_BYTES,
  pageId,
  readStructure,
  readTombstones,
  STRUCTURE_ID,
} from './fts5-reader.ts'
import {
  commonPrefixLength,
  mergeSegments,
  type SegmentCursor,
  type SegmentWriter,
} from './merge-segments.ts'
import { readBlock, type SeekRow, type ShadowRow, type ShadowRows } from './shadow-rows.ts'

const SEGMENT = 1
/** A leaf can exceed this size by two varints, and then still fits into one page of the database. */
const LEAF_BYTES = 4030
/** A doclist gets an index if it fills this many leaves. */
const INDEXED_LEAVES_MIN = 4
/** The size of a structure record with one segment, without two bytes for each level. */
const STRUCTURE_BYTES = 72

/** @param hasPositions false for a table with `detail=none` */
export function* rewriteFts5(seek: SeekRow, hasPositions: boolean): ShadowRows {
  const structure = readStructure(seek)
  const cursors: Fts5Cursor[] = []
  for (const segment of structure.segments) {
    cursors.push(new Fts5Cursor(seek, segment, yield* readTombstones(seek, segment), hasPositions))
    yield
  }
  yield { suffix: 'data', values: [AVERAGES_ID, readBlock(seek, 'data', AVERAGES_ID)] }
  // FTS5 ignores the zeros after the record.
  const record = Buffer.alloc(STRUCTURE_BYTES + 2 * structure.levelCount)
  yield { suffix: 'data', values: [STRUCTURE_ID, record], isFilledLast: true }
  const writer = new Fts5Writer(hasPositions)
  for (const pause of mergeSegments(cursors, writer, false)) {
    yield* writer.rows.splice(0)
    yield pause
  }
  record.set(encodeStructure(structure, writer.finish()))
  yield* writer.rows
}

function encodeStructure(old: Fts5Structure, leafCount: number): Buffer {
  const fields = [leafCount === 0 ? 0 : old.levelCount, Number(leafCount > 0), old.writeCounter]
  if (leafCount > 0) {
    // The segment stays on the highest level, where small merges do not include it.
    for (let level = 1; level < old.levelCount; level++) fields.push(0, 0)
    fields.push(0, 1, SEGMENT, 1, leafCount)
  }
  if (leafCount > 0 && old.hasOrigins) {
    const { segments } = old
    fields.push(Math.min(...segments.map((it) => it.firstOrigin)))
    fields.push(Math.max(...segments.map((it) => it.lastOrigin)), 0, 0)
    fields.push(segments.reduce((sum, it) => sum + it.liveRows, 0))
  }
  const writer = new ByteWriter()
  writer.append(old.header)
  for (const field of fields) writer.varint(field)
  return writer.take()
}

class Fts5Writer implements SegmentWriter {
  /** The rows that are complete. The caller may remove them. */
  readonly rows: ShadowRow[] = []
  readonly #hasPositions: boolean
  readonly #leaf = new ByteWriter()
  readonly #footer = new ByteWriter()
  #pgno = 1
  #firstRowidAt = 0
  /** 0 while the leaf has no term. */
  #lastTermAt = 0
  #term = ''
  #rowid: Int64 | undefined
  /** The last leaf that has a term, and a prefix of its first term that exceeds all earlier terms. */
  #termLeaf = { pgno: 1, key: '' }
  /** The first rowid of each leaf after that one. */
  readonly #doclistIndex = new ByteWriter()
  #indexedRowid: Int64 = 0
  /** These rowids are above those of all leaves. */
  readonly #doclistIndexRows: ShadowRow[] = []

  constructor(hasPositions: boolean) {
    this.#hasPositions = hasPositions
    this.#leaf.append(Buffer.alloc(LEAF_HEADER_BYTES))
  }

  addTerm(term: string): void {
    const leaf = this.#leaf
    if (term.length + 2 >= this.#room && leaf.length > LEAF_HEADER_BYTES) this.#endLeaf()
    const common = commonPrefixLength(this.#term, term)
    const isFirst = this.#lastTermAt === 0
    this.#footer.varint(leaf.length - this.#lastTermAt)
    this.#lastTermAt = leaf.length
    if (isFirst && this.#pgno > 1) {
      this.#addIndexRows()
      this.#termLeaf = { pgno: this.#pgno, key: term.slice(0, common + 1) }
    }
    const suffix = isFirst ? term : term.slice(common)
    if (!isFirst) leaf.varint(common)
    leaf.varint(suffix.length)
    leaf.latin1(suffix)
    this.#term = term
    this.#rowid = undefined
  }

  addEntry({ rowid, bytes, start, end }: SegmentCursor): void {
    const leaf = this.#leaf
    if (this.#room <= 0) this.#endLeaf()
    if (this.#lastTermAt === 0 && this.#firstRowidAt === 0) this.#noteFirstRowid(rowid)
    leaf.varint(this.#rowid === undefined ? rowid : addInt64(rowid, this.#rowid, -1))
    this.#rowid = rowid
    if (!this.#hasPositions) return
    leaf.varint(2 * (end - start))
    let at = start
    while (end - at > Math.max(0, this.#room)) {
      // A position list is divided only between two varints.
      let cut = at + Math.max(0, this.#room)
      while (cut > at && cut < end && bytes[cut - 1]! >= 128) cut++
      leaf.append(bytes, at, cut)
      this.#endLeaf()
      at = cut
    }
    leaf.append(bytes, at, end)
  }

  /** Returns the number of leaves. */
  finish(): number {
    if (this.#leaf.length > LEAF_HEADER_BYTES) this.#endLeaf()
    if (this.#pgno > 1) this.#addIndexRows()
    for (const row of this.#doclistIndexRows) this.rows.push(row)
    return this.#pgno - 1
  }

  get #room(): number {
    return LEAF_BYTES - this.#leaf.length - this.#footer.length
  }

  #noteFirstRowid(rowid: Int64): void {
    const index = this.#doclistIndex
    this.#firstRowidAt = this.#leaf.length
    this.#rowid = undefined
    if (index.length > 0) index.varint(addInt64(rowid, this.#indexedRowid, -1))
    else for (const field of [0, this.#pgno, rowid]) index.varint(field)
    this.#indexedRowid = rowid
  }

  #endLeaf(): void {
    const footerAt = this.#leaf.length
    this.#leaf.append(this.#footer.take())
    const page = this.#leaf.take()
    page.writeUInt16BE(this.#firstRowidAt, 0)
    page.writeUInt16BE(footerAt, 2)
    this.rows.push({ suffix: 'data', values: [pageId(SEGMENT, this.#pgno++), page] })
    const hasOnlyPositions = this.#firstRowidAt === 0 && this.#lastTermAt === 0
    if (hasOnlyPositions && this.#doclistIndex.length > 0) this.#doclistIndex.byte(0)
    this.#leaf.append(Buffer.alloc(LEAF_HEADER_BYTES))
    this.#firstRowidAt = this.#lastTermAt = 0
  }

  #addIndexRows(): void {
    const { pgno, key } = this.#termLeaf
    const index = this.#doclistIndex.take()
    const isIndexed = index.length > 0 && this.#pgno - pgno > INDEXED_LEAVES_MIN
    if (isIndexed)
      this.#doclistIndexRows.push({ suffix: 'data', values: [pageId(SEGMENT, pgno, true), index] })
    const values = [SEGMENT, Buffer.from(key, 'latin1'), 2 * pgno + Number(isIndexed)]
    this.rows.push({ suffix: 'idx', values })
  }
}
