// SQLite leaves the bytes of deleted rows in free pages, and in the unused parts of other pages.
// Files that leave the cluster have zeros there. https://sqlite.org/fileformat2.html

import { PAGE_BYTES } from '../limits.ts'
import { toBuffer } from '../to-buffer.ts'
import { DamagedFile } from '../virtual-indexes/bytes.ts'
import { PointerType } from './btree-builder.ts'
import { BtreePage, DEPTH_MAX, pageType, type ReadPage } from './btree-page.ts'
import {
  FIRST_TRUNK_OFFSET,
  LOCK_PGNO,
  PageUse,
  PageUses,
  POINTER_MAP_ENTRIES,
} from './page-uses.ts'
import { DamagedIndex, RebuiltPages } from './rebuilt-pages.ts'

const PAGE_COUNT_OFFSET = 28
const FREE_COUNT_OFFSET = 36
/** SQLite leaves the last six entries of a trunk unused, for the sake of its old versions. */
const TRUNK_LEAVES = PAGE_BYTES / 4 - 8
const HOLE = Buffer.alloc(PAGE_BYTES)

type Steps<T = void> = Generator<undefined, T, undefined>
type Pages = Generator<Uint8Array | undefined, void, undefined>

export interface ScrubPlan {
  /** The number of pages that are yielded. Rewritten indexes can make the file slightly larger. */
  readonly pageCount: number
  /** Whether the stored page is still needed after its replacement was yielded. */
  isReadAgain(pgno: number): boolean
}

/**
 * Yields the pages of a database in order, without the remains of deleted rows. The change feed and
 * the samples of ANALYZE contain such rows too, so their tables are emptied, and the indexes of
 * full-text and R-tree tables are rewritten. Each page is valid until the next one is requested. It
 * needs three bytes of memory for each page.
 *
 * It yields undefined whenever it has read a page ahead, so that the caller can pause. The caller may
 * overwrite a stored page with the yielded one, unless the plan says that it is read again.
 *
 * Once the structure turns out to be damaged, the remaining pages are passed on unchanged, because
 * they may hold rows that a recovery tool can still find. So is an index that cannot be read.
 *
 * @param readPage returns a page that stays valid until its next call, or undefined for zeros
 * @param onPlan is called before the first page is yielded
 */
export function* scrubPages(
  pageCount: number,
  readPage: (pgno: number) => Uint8Array | undefined,
  onPlan?: (plan: ScrubPlan) => void,
): Pages {
  const read: ReadPage = (pgno) => {
    if (!(pgno >= 1 && pgno <= pageCount)) throw new DamagedFile()
    return toBuffer(readPage(pgno) ?? HOLE)
  }
  const scrubber = yield* plan(pageCount, read)
  onPlan?.(scrubber ?? { pageCount, isReadAgain: () => false })
  if (scrubber) yield* scrubber.pages()
  else for (let pgno = 1; pgno <= pageCount; pgno++) yield read(pgno)
}

/** Returns undefined if the file is damaged. */
function* plan(pageCount: number, read: ReadPage): Steps<Scrubber | undefined> {
  const keptRoots = new Set<number>()
  for (;;) {
    try {
      const uses = new PageUses(pageCount, read)
      yield* uses.survey(keptRoots)
      const rebuilt = new RebuiltPages(pageCount, uses, read)
      yield* rebuilt.plan()
      return new Scrubber(pageCount, read, uses, rebuilt)
    } catch (error) {
      if (error instanceof DamagedFile) return undefined
      if (!(error instanceof DamagedIndex)) throw error
      for (const root of error.stored.roots.values()) keptRoots.add(root)
    }
  }
}

class Scrubber implements ScrubPlan {
  readonly pageCount: number
  readonly #storedCount: number
  readonly #read: ReadPage
  readonly #uses: PageUses
  readonly #rebuilt: RebuiltPages
  readonly #page = Buffer.alloc(PAGE_BYTES)
  /** The overflow pages of all b-tree pages up to this one are known. */
  #scannedPgno = 0
  /** The emptied pages that become freelist trunks, each with its index in `RebuiltPages.unused`. */
  readonly #newTrunks = new Map<number, number>()
  #oldFirstTrunk = 0
  #isDamaged = false

  constructor(storedCount: number, read: ReadPage, uses: PageUses, rebuilt: RebuiltPages) {
    this.pageCount = rebuilt.pageCount
    this.#storedCount = storedCount
    this.#read = read
    this.#uses = uses
    this.#rebuilt = rebuilt
    for (let i = 0; i < rebuilt.unused.length; i += TRUNK_LEAVES + 1)
      this.#newTrunks.set(rebuilt.unused[i]!, i)
  }

  isReadAgain(pgno: number): boolean {
    return this.#uses.isOfIndex(pgno)
  }

  *pages(): Pages {
    for (let pgno = 1; pgno <= this.pageCount; pgno++) {
      const use = this.#uses.of(pgno)
      this.#page.fill(0)
      if (this.#uses.isPointerMap(pgno)) this.#loadPointerMap(pgno)
      else if (use === PageUse.emptiedRoot) this.#loadNewRoot(pgno)
      else if (use === PageUse.emptied || pgno > this.#storedCount) yield* this.#loadNewPage(pgno)
      else yield* this.#loadStoredPage(pgno)
      if (pgno === 1) this.#updateHeader()
      yield this.#page
    }
  }

  *#loadStoredPage(pgno: number): Steps {
    try {
      if (!this.#isDamaged) return yield* this.#loadScrubbed(pgno)
    } catch (error) {
      if (!(error instanceof DamagedFile)) throw error
      this.#isDamaged = true
    }
    this.#page.set(this.#read(pgno))
  }

  *#loadScrubbed(pgno: number): Steps {
    const uses = this.#uses
    // An overflow page can precede the page with its cell, which states how much of it is used.
    while (uses.of(pgno) === PageUse.unknown && this.#scannedPgno < this.#storedCount) {
      if (uses.of(this.#scannedPgno + 1) === PageUse.btree) {
        yield* this.#loadBtreePage(this.#scannedPgno + 1)
        yield undefined
      } else this.#scannedPgno++
    }
    const use = uses.of(pgno)
    if (use === PageUse.btree) return yield* this.#replaceDividers(yield* this.#loadBtreePage(pgno))
    this.#page.fill(0)
    // Only a damaged file has pages that nothing refers to.
    if (use === PageUse.unknown) this.#page.set(this.#read(pgno))
    else if (use !== PageUse.free) this.#page.set(this.#read(pgno).subarray(0, use))
  }

  *#loadBtreePage(pgno: number): Steps<BtreePage> {
    this.#page.set(this.#read(pgno))
    const page = new BtreePage(pgno, this.#page)
    const overflows = page.clearUnused()
    if (pgno <= this.#scannedPgno) return page
    this.#scannedPgno = pgno
    if (overflows.length > 0) yield* this.#uses.addOverflows(overflows)
    return page
  }

  /** A key in a table's interior page outlasts its row, so it becomes the last key of its child. */
  *#replaceDividers(page: BtreePage): Steps {
    if (page.isLeaf || !page.isTable) return
    const load = (pgno: number): BtreePage => new BtreePage(pgno, this.#read(pgno))
    for (let cell = 0; cell < page.cellCount; cell++) {
      let last = load(page.childAt(cell))
      for (let depth = 0; !last.isLeaf && depth < DEPTH_MAX; depth++)
        last = load(last.childAt(last.cellCount))
      if (!last.isLeaf || !last.isTable || last.cellCount === 0) throw new DamagedFile()
      page.lowerRowid(cell, last.rowidAt(last.cellCount - 1))
      yield
    }
  }

  #loadNewRoot(pgno: number): void {
    const root = this.#rebuilt.rootAt(pgno)
    if (root) return this.#page.set(root)
    this.#page[0] = pageType(new BtreePage(pgno, this.#read(pgno)).isTable, true)
    this.#page.writeUInt16BE(PAGE_BYTES, 5)
  }

  *#loadNewPage(pgno: number): Steps {
    const page = pgno === LOCK_PGNO ? undefined : yield* this.#rebuilt.take(pgno)
    if (page) this.#page.set(page)
    else this.#writeNewTrunk(this.#newTrunks.get(pgno))
  }

  #loadPointerMap(pgno: number): void {
    const page = this.#page
    if (pgno <= this.#storedCount) page.set(this.#read(pgno).subarray(0, 5 * POINTER_MAP_ENTRIES))
    for (let i = 0; i < POINTER_MAP_ENTRIES; i++) {
      const entry = this.#rebuilt.parents.get(pgno + 1 + i)
      if (!entry && this.#uses.of(pgno + 1 + i) !== PageUse.emptied) continue
      const [type, parent] = entry ?? [PointerType.free, 0]
      page[5 * i] = type
      page.writeUInt32BE(parent, 5 * i + 1)
    }
  }

  /** Changes page 1 so that it counts the added pages, and the freelist starts with the unused ones. */
  #updateHeader(): void {
    const header = this.#page
    const { unused } = this.#rebuilt
    this.#oldFirstTrunk = header.readUInt32BE(FIRST_TRUNK_OFFSET)
    const freeCount = header.readUInt32BE(FREE_COUNT_OFFSET) + unused.length
    header.writeUInt32BE(unused[0] ?? this.#oldFirstTrunk, FIRST_TRUNK_OFFSET)
    header.writeUInt32BE(freeCount >>> 0, FREE_COUNT_OFFSET)
    if (this.pageCount > this.#storedCount) header.writeUInt32BE(this.pageCount, PAGE_COUNT_OFFSET)
  }

  #writeNewTrunk(index: number | undefined): void {
    if (index === undefined) return
    const { unused } = this.#rebuilt
    const end = index + 1 + TRUNK_LEAVES
    const leaves = unused.subarray(index + 1, end)
    const words = [unused[end] ?? this.#oldFirstTrunk, leaves.length, ...leaves]
    for (const [i, word] of words.entries()) this.#page.writeUInt32BE(word, 4 * i)
  }
}
