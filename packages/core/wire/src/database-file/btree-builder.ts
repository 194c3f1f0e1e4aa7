// Builds a b-tree from rows in the order of their keys, with one page of each level in memory.
// https://sqlite.org/fileformat2.html#b_tree_pages

import { PAGE_BYTES } from '../limits.ts'
import { ByteWriter, type Int64 } from '../virtual-indexes/bytes.ts'
import type { ShadowValue } from '../virtual-indexes/shadow-rows.ts'
import { localBytes, OVERFLOW_BYTES, pageType } from './btree-page.ts'
import { encodeRecord } from './records.ts'

/** The types of entries in a pointer map: https://sqlite.org/fileformat2.html#pointer_map_or_ptrmap_pages */
export const PointerType = { free: 2, firstOverflow: 3, laterOverflow: 4, child: 5 } as const

export interface PageSink {
  allocate(): number
  /** Called for each page in the order of `allocate`, unless `keep` is called for it later. */
  write(pgno: number, page: Buffer): void
  /** Called for the root, and for a page that has a row with `isFilledLast`. */
  keep(pgno: number, page: Buffer): void
  setParent(pgno: number, type: number, parent: number): void
}

interface Cell {
  /** The cell without the pointer to its child. */
  readonly body: Buffer
  readonly rowid: Int64 | undefined
  readonly child?: number
  readonly overflow?: number | undefined
  /** Encodes the body again, with the final content of its values. */
  readonly refill?: (() => Buffer) | undefined
}

interface Level {
  readonly cells: Cell[]
  bytes: number
}

const INTERIOR_HEADER_BYTES = 12
const CELLS_BYTES_MAX = PAGE_BYTES - INTERIOR_HEADER_BYTES

export class BtreeBuilder {
  readonly #root: number
  readonly #isTable: boolean
  readonly #sink: PageSink
  /** The cells that are in no page yet. The leaves come first. */
  readonly #levels: Level[] = [{ cells: [], bytes: 0 }]
  readonly #unfilled = new Map<number, readonly Cell[]>()

  /** @param isTable false for an index or a WITHOUT ROWID table, whose rows have no rowid */
  constructor(root: number, isTable: boolean, sink: PageSink) {
    this.#root = root
    this.#isTable = isTable
    this.#sink = sink
  }

  add(rowid: Int64 | undefined, values: readonly ShadowValue[], isFilledLast: boolean): void {
    const refill = isFilledLast ? () => this.#toCell(rowid, values).body : undefined
    this.#push(0, { ...this.#toCell(rowid, values), refill })
  }

  finish(): void {
    let rightChild = 0
    for (const [height, level] of this.#levels.entries()) {
      const { cells } = level
      // The last page needs a cell, besides the one that moves to the parent.
      while (level.bytes > CELLS_BYTES_MAX)
        this.#split(
          height,
          Math.min(countFitting(cells), cells.length - (this.#moves(height) ? 2 : 1)),
        )
      if (height < this.#levels.length - 1) rightChild = this.#write(cells, rightChild)
      else this.#sink.keep(this.#root, this.#toPage(this.#root, cells, rightChild))
    }
    for (const [pgno, cells] of this.#unfilled) this.#sink.keep(pgno, this.#toPage(pgno, cells, 0))
  }

  #toCell(rowid: Int64 | undefined, values: readonly ShadowValue[]): Cell {
    const record = encodeRecord(values)
    const local = localBytes(record.length, this.#isTable)
    const body = new ByteWriter()
    body.varint(record.length)
    if (rowid !== undefined) body.varint(rowid)
    body.append(record, 0, local)
    if (local === record.length) return { body: body.take(), rowid }
    const overflow = this.#writeOverflow(record.subarray(local))
    body.append(toPointer(overflow))
    return { body: body.take(), rowid, overflow }
  }

  #writeOverflow(bytes: Buffer): number {
    const first = this.#sink.allocate()
    for (let at = 0, pgno = first; pgno !== 0; at += OVERFLOW_BYTES) {
      const next = at + OVERFLOW_BYTES < bytes.length ? this.#sink.allocate() : 0
      const content = bytes.subarray(at, at + OVERFLOW_BYTES)
      this.#sink.write(pgno, Buffer.concat([toPointer(next), content], PAGE_BYTES))
      if (next !== 0) this.#sink.setParent(next, PointerType.laterOverflow, pgno)
      pgno = next
    }
    return first
  }

  #push(height: number, cell: Cell): void {
    const level = (this.#levels[height] ??= { cells: [], bytes: 0 })
    level.cells.push(cell)
    level.bytes += sizeOf(cell)
    if (level.bytes <= CELLS_BYTES_MAX) return
    const count = countFitting(level.cells)
    if (count <= level.cells.length - 2) this.#split(height, count)
  }

  /** Whether the cell between two pages of a level moves to their parent. */
  #moves(height: number): boolean {
    return height > 0 || !this.#isTable
  }

  #split(height: number, count: number): void {
    const level = this.#levels[height]!
    const cells = level.cells.splice(0, count)
    const divider = this.#moves(height) ? level.cells.shift()! : toDivider(cells.at(-1)!.rowid!)
    level.bytes = level.cells.reduce((sum, cell) => sum + sizeOf(cell), 0)
    this.#push(height + 1, { ...divider, child: this.#write(cells, divider.child ?? 0) })
  }

  #write(cells: readonly Cell[], rightChild: number): number {
    const pgno = this.#sink.allocate()
    if (cells.some(({ refill }) => refill)) this.#unfilled.set(pgno, cells)
    else this.#sink.write(pgno, this.#toPage(pgno, cells, rightChild))
    return pgno
  }

  #toPage(pgno: number, cells: readonly Cell[], rightChild: number): Buffer {
    const page = Buffer.alloc(PAGE_BYTES)
    const isLeaf = rightChild === 0
    let start = PAGE_BYTES
    for (const [i, { body, child, overflow, refill }] of cells.entries()) {
      page.set(refill?.() ?? body, (start -= body.length))
      if (child) page.writeUInt32BE(child, (start -= 4))
      if (child) this.#sink.setParent(child, PointerType.child, pgno)
      if (overflow) this.#sink.setParent(overflow, PointerType.firstOverflow, pgno)
      page.writeUInt16BE(start, (isLeaf ? 8 : INTERIOR_HEADER_BYTES) + 2 * i)
    }
    page[0] = pageType(this.#isTable, isLeaf)
    page.writeUInt16BE(cells.length, 3)
    page.writeUInt16BE(start, 5)
    if (isLeaf) return page
    page.writeUInt32BE(rightChild, 8)
    this.#sink.setParent(rightChild, PointerType.child, pgno)
    return page
  }
}

function sizeOf({ body, child }: Cell): number {
  return 2 + (child ? 4 : 0) + body.length
}

function countFitting(cells: readonly Cell[]): number {
  let bytes = 0
  const count = cells.findIndex((cell) => (bytes += sizeOf(cell)) > CELLS_BYTES_MAX)
  return count < 0 ? cells.length : count
}

function toDivider(rowid: Int64): Cell {
  const body = new ByteWriter()
  body.varint(rowid)
  return { body: body.take(), rowid }
}

function toPointer(pgno: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(pgno)
  return bytes
}
