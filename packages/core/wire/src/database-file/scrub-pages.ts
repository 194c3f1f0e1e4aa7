// SQLite leaves the bytes of deleted rows in free pages, and in the unused parts of other pages.
// Files that leave the cluster have zeros there. https://sqlite.org/fileformat2.html

import { PAGE_BYTES } from '../limits.ts'
import { toBuffer } from '../to-buffer.ts'
import { BtreePage, DamagedFile, TABLE_LEAF } from './btree-page.ts'
import {
  FIRST_TRUNK_OFFSET,
  PageUse,
  PageUses,
  POINTER_MAP_ENTRIES,
  type ReadPage,
} from './page-uses.ts'

const FREE_COUNT_OFFSET = 36
/** SQLite leaves the last six entries of a trunk unused, for the sake of its old versions. */
const TRUNK_LEAVES = PAGE_BYTES / 4 - 8
const FREE_PAGE_ENTRY = Uint8Array.of(2, 0, 0, 0, 0)
const HOLE = Buffer.alloc(PAGE_BYTES)

type Pages = Generator<Uint8Array | undefined, void, undefined>

/**
 * Yields the pages of a database in order, without the remains of deleted rows. The change feed and
 * the samples of ANALYZE contain such rows too, so their tables are emptied. Each page is valid
 * until the next one is requested. It needs two bytes of memory for each page.
 *
 * It yields undefined whenever it has read a page ahead, so that the caller can pause. A page that
 * was yielded is not read again, so the caller may overwrite it.
 *
 * Once the structure turns out to be damaged, the remaining pages are passed on unchanged, because
 * they may hold rows that a recovery tool can still find.
 *
 * @param readPage returns a page that stays valid until its next call, or undefined for zeros
 */
export function* scrubPages(
  pageCount: number,
  readPage: (pgno: number) => Uint8Array | undefined,
): Pages {
  if (pageCount === 0) return
  const read: ReadPage = (pgno) => toBuffer(readPage(pgno) ?? HOLE)
  const scrubber = new Scrubber(pageCount, read)
  try {
    yield* scrubber.pages()
  } catch (error) {
    if (!(error instanceof DamagedFile)) throw error
    for (let pgno = scrubber.nextPgno; pgno <= pageCount; pgno++) yield read(pgno)
  }
}

class Scrubber {
  nextPgno = 1
  readonly #pageCount: number
  readonly #read: ReadPage
  readonly #uses: PageUses
  readonly #page = Buffer.alloc(PAGE_BYTES)
  /** The overflow pages of all b-tree pages up to this one are known. */
  #scannedPgno = 0
  /** The emptied pages that become freelist trunks, each with its index in `PageUses.emptied`. */
  readonly #newTrunks = new Map<number, number>()
  #oldFirstTrunk = 0

  constructor(pageCount: number, read: ReadPage) {
    this.#pageCount = pageCount
    this.#read = read
    this.#uses = new PageUses(pageCount, read)
  }

  *pages(): Pages {
    const uses = this.#uses
    const page = this.#page
    yield* uses.survey()
    for (let i = 0; i < uses.emptied.length; i += TRUNK_LEAVES + 1)
      this.#newTrunks.set(uses.emptied[i]!, i)
    for (; this.nextPgno <= this.#pageCount; this.nextPgno++) {
      const pgno = this.nextPgno
      // An overflow page can precede the page with its cell, which states how much of it is used.
      while (uses.of(pgno) === PageUse.unknown && this.#scannedPgno < this.#pageCount) {
        if (uses.of(this.#scannedPgno + 1) === PageUse.btree) {
          yield* this.#loadBtreePage(this.#scannedPgno + 1)
          yield undefined
        } else this.#scannedPgno++
      }
      if (uses.of(pgno) === PageUse.btree) yield* this.#loadBtreePage(pgno)
      else this.#loadOtherPage(pgno)
      if (pgno === 1) this.#extendFreelist()
      yield page
    }
  }

  *#loadBtreePage(pgno: number): Pages {
    this.#page.set(this.#read(pgno))
    const overflows = new BtreePage(pgno, this.#page).clearUnused()
    if (pgno <= this.#scannedPgno) return
    this.#scannedPgno = pgno
    if (overflows.length > 0) yield* this.#uses.addOverflows(overflows)
  }

  #loadOtherPage(pgno: number): void {
    const page = this.#page.fill(0)
    const use = this.#uses.of(pgno)
    switch (use) {
      case PageUse.free:
        return
      case PageUse.emptied:
        return this.#writeNewTrunk(this.#newTrunks.get(pgno))
      case PageUse.emptiedRoot:
        page[0] = TABLE_LEAF
        return void page.writeUInt16BE(PAGE_BYTES, 5)
      case PageUse.pointerMap:
        page.set(this.#read(pgno).subarray(0, 5 * POINTER_MAP_ENTRIES))
        for (let i = 0; i < POINTER_MAP_ENTRIES; i++)
          if (this.#uses.of(pgno + 1 + i) === PageUse.emptied) page.set(FREE_PAGE_ENTRY, 5 * i)
        return
      case PageUse.unknown:
        // Only a damaged file has pages that nothing refers to.
        return page.set(this.#read(pgno))
      default:
        page.set(this.#read(pgno).subarray(0, use))
    }
  }

  /** Changes page 1 so that the freelist starts with the emptied pages. */
  #extendFreelist(): void {
    const header = this.#page
    const { emptied } = this.#uses
    this.#oldFirstTrunk = header.readUInt32BE(FIRST_TRUNK_OFFSET)
    const freeCount = header.readUInt32BE(FREE_COUNT_OFFSET) + emptied.length
    header.writeUInt32BE(emptied[0] ?? this.#oldFirstTrunk, FIRST_TRUNK_OFFSET)
    header.writeUInt32BE(freeCount >>> 0, FREE_COUNT_OFFSET)
  }

  #writeNewTrunk(index: number | undefined): void {
    if (index === undefined) return
    const { emptied } = this.#uses
    const end = index + 1 + TRUNK_LEAVES
    const leaves = emptied.slice(index + 1, end)
    const words = [emptied[end] ?? this.#oldFirstTrunk, leaves.length, ...leaves]
    for (const [i, word] of words.entries()) this.#page.writeUInt32BE(word, 4 * i)
  }
}
