// Reads the b-tree pages of an SQLite file whose pages have no reserved bytes.
// https://sqlite.org/fileformat2.html#b_tree_pages

import { PAGE_BYTES } from '../limits.ts'
import {
  ByteReader,
  ByteWriter,
  DamagedFile,
  type Int64,
  toCount,
} from '../virtual-indexes/bytes.ts'

const INDEX_INTERIOR = 2
const TABLE_INTERIOR = 5
const INDEX_LEAF = 10
const TABLE_LEAF = 13

const FILE_HEADER_BYTES = 100
/** The payload bytes in an overflow page, after the number of the next page. */
export const OVERFLOW_BYTES: number = PAGE_BYTES - 4
const TABLE_LOCAL_MAX = PAGE_BYTES - 35
const INDEX_LOCAL_MAX = Math.floor(((PAGE_BYTES - 12) * 64) / 255) - 23
const LOCAL_MIN = Math.floor(((PAGE_BYTES - 12) * 32) / 255) - 23

/** SQLite's BTCURSOR_MAX_DEPTH. */
export const DEPTH_MAX = 20

/** Returns a page, which stays valid until the next call. */
export type ReadPage = (pgno: number) => Buffer

/** The part of a cell's payload that is stored in overflow pages. */
export interface Overflow {
  readonly firstPgno: number
  readonly bytes: number
}

export interface Payload {
  /** A view of the part that is stored in the b-tree page. */
  readonly local: Uint8Array
  readonly overflow: Overflow | undefined
}

/** For the page that is being cleared: where the used range that starts at each offset ends. */
const rangeEnds = new Uint16Array(PAGE_BYTES)

/** A view of a b-tree page. The constructor and all methods can throw DamagedFile. */
export class BtreePage {
  readonly cellCount: number
  readonly #page: Buffer
  readonly #header: number
  readonly #type: number
  readonly #pointers: number
  readonly #reader: ByteReader
  /** These describe the cell that `#readCell` has read last. */
  #localStart = 0
  #localEnd = 0
  #overflow: Overflow | undefined

  constructor(pgno: number, page: Buffer) {
    this.#page = page
    this.#header = pgno === 1 ? FILE_HEADER_BYTES : 0
    this.#type = page[this.#header]!
    this.cellCount = page.readUInt16BE(this.#header + 3)
    this.#pointers = this.#header + (this.isLeaf ? 8 : 12)
    this.#reader = new ByteReader(page)
    const isKnown = this.isLeaf || this.#type === TABLE_INTERIOR || this.#type === INDEX_INTERIOR
    if (!isKnown || this.#pointersEnd > PAGE_BYTES) throw new DamagedFile()
  }

  get isLeaf(): boolean {
    return this.#type === TABLE_LEAF || this.#type === INDEX_LEAF
  }

  get isTable(): boolean {
    return this.#type === TABLE_LEAF || this.#type === TABLE_INTERIOR
  }

  children(): number[] {
    return this.isLeaf ? [] : Array.from({ length: this.cellCount + 1 }, (_, i) => this.childAt(i))
  }

  /** The child after the last cell is the rightmost one. */
  childAt(cell: number): number {
    return this.#page.readUInt32BE(cell < this.cellCount ? this.#startOf(cell) : this.#header + 8)
  }

  payloads(): Payload[] {
    if (this.#type === TABLE_INTERIOR) return []
    return Array.from({ length: this.cellCount }, (_, i) => this.payloadAt(i))
  }

  payloadAt(cell: number): Payload {
    this.#readCell(this.#startOf(cell))
    return {
      local: this.#page.subarray(this.#localStart, this.#localEnd),
      overflow: this.#overflow,
    }
  }

  /** Returns the key of a cell in a table's page. */
  rowidAt(cell: number): Int64 {
    const reader = this.#reader
    reader.at = this.#startOf(cell) + (this.isLeaf ? 0 : 4)
    if (this.isLeaf) reader.varint()
    return reader.varint()
  }

  /**
   * Lowers the key of a cell in a table's interior page. The cell keeps its size, so a negative key
   * may become 0 instead.
   */
  lowerRowid(cell: number, rowid: Int64): void {
    if (rowid >= this.rowidAt(cell)) return
    const start = this.#startOf(cell) + 4
    const size = this.#reader.at - start
    const writer = new ByteWriter()
    writer.varint(rowid < 0 && size < 9 ? 0 : rowid, size)
    this.#page.set(writer.take(), start)
  }

  /**
   * Overwrites the unallocated space, the freeblocks and the fragments with zeros. Returns the
   * overflows of the cells. It changes nothing if it throws.
   */
  clearUnused(): Overflow[] {
    const page = this.#page
    const overflows: Overflow[] = []
    rangeEnds.fill(0)
    let rangeCount = this.cellCount
    for (let i = 0; i < this.cellCount; i++) {
      const start = this.#startOf(i)
      rangeEnds[start] = this.#readCell(start)
      if (this.#overflow) overflows.push(this.#overflow)
    }
    // The first four bytes of a freeblock link it to the next one, at a higher offset.
    for (let at = page.readUInt16BE(this.#header + 1), end = this.#pointersEnd; at !== 0;) {
      if (at < end || at > PAGE_BYTES - 4 || rangeEnds[at] !== 0) throw new DamagedFile()
      rangeEnds[at] = end = at + 4
      rangeCount++
      at = page.readUInt16BE(at)
    }
    const gaps: number[] = []
    for (let at = this.#pointersEnd; at < PAGE_BYTES;) {
      const gapStart = at
      while (at < PAGE_BYTES && rangeEnds[at] === 0) at++
      if (at > gapStart) gaps.push(gapStart, at)
      if (at === PAGE_BYTES) break
      at = rangeEnds[at]!
      rangeCount--
    }
    // A range that was skipped overlaps another one.
    if (rangeCount !== 0) throw new DamagedFile()
    for (let i = 0; i < gaps.length; i += 2) page.fill(0, gaps[i], gaps[i + 1])
    return overflows
  }

  get #pointersEnd(): number {
    return this.#pointers + 2 * this.cellCount
  }

  #startOf(cell: number): number {
    const at = this.#pointers + 2 * cell
    const start = (this.#page[at]! << 8) | this.#page[at + 1]!
    if (start < this.#pointersEnd || start > PAGE_BYTES - 4) throw new DamagedFile()
    return start
  }

  /** Returns the offset at which the cell ends. */
  #readCell(start: number): number {
    const reader = this.#reader
    reader.at = this.isLeaf ? start : start + 4
    const bytes = this.#type === TABLE_INTERIOR ? 0 : toCount(reader.varint())
    if (this.isTable) reader.varint()
    const local = localBytes(bytes, this.isTable)
    this.#localStart = reader.at
    this.#localEnd = reader.at + local
    const end = this.#localEnd + (local < bytes ? 4 : 0)
    if (end > PAGE_BYTES) throw new DamagedFile()
    this.#overflow =
      local < bytes
        ? { firstPgno: this.#page.readUInt32BE(this.#localEnd), bytes: bytes - local }
        : undefined
    return end
  }
}

export function pageType(isTable: boolean, isLeaf: boolean): number {
  if (isLeaf) return isTable ? TABLE_LEAF : INDEX_LEAF
  return isTable ? TABLE_INTERIOR : INDEX_INTERIOR
}

/** Returns how much of a payload is stored in its cell. */
export function localBytes(payloadBytes: number, isTable: boolean): number {
  const localMax = isTable ? TABLE_LOCAL_MAX : INDEX_LOCAL_MAX
  if (payloadBytes <= localMax) return payloadBytes
  const surplus = LOCAL_MIN + ((payloadBytes - LOCAL_MIN) % OVERFLOW_BYTES)
  return surplus <= localMax ? surplus : LOCAL_MIN
}
