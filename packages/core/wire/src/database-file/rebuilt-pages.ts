// A file is written in the order of its pages, and its first page states its size and its free pages.
// So the new b-trees of its virtual indexes are built twice: once to plan the pages, and once to write
// them. That needs no memory for their content.

import { PAGE_BYTES } from '../limits.ts'
import { DamagedFile } from '../virtual-indexes/bytes.ts'
import type { PageSink } from './btree-builder.ts'
import type { ReadPage } from './btree-page.ts'
import { LOCK_PGNO, type PageUses } from './page-uses.ts'
import { rebuildIndex, type StoredIndex } from './stored-indexes.ts'

type Steps<T = void> = Generator<undefined, T, undefined>

/** Thrown for an index that cannot be read, although the b-trees of its tables are intact. */
export class DamagedIndex extends Error {
  readonly stored: StoredIndex

  constructor(stored: StoredIndex) {
    super()
    this.stored = stored
  }
}

/** The new b-trees take the emptied pages in ascending order, and then pages after the last one. */
export class RebuiltPages {
  /** The size of the file, which `plan` may raise. */
  pageCount: number
  /** For a file with pointer maps, the type and the parent of each new page other than a root. */
  readonly parents: Map<number, readonly [type: number, parent: number]> = new Map()
  readonly #uses: PageUses
  readonly #read: ReadPage
  readonly #oldPageCount: number
  readonly #emptied: Uint32Array
  readonly #kept = new Map<number, Buffer>()
  #allocatedCount = 0
  #lastAllocated = 0
  readonly #written = new Map<number, Buffer>()
  #secondRun: Steps | undefined

  constructor(pageCount: number, uses: PageUses, read: ReadPage) {
    this.pageCount = this.#oldPageCount = pageCount
    this.#uses = uses
    this.#read = read
    this.#emptied = Uint32Array.from(uses.emptied).sort()
  }

  /** The emptied pages that the new b-trees do not need. */
  get unused(): Uint32Array {
    return this.#emptied.subarray(this.#allocatedCount)
  }

  /** @throws DamagedIndex */
  *plan(): Steps {
    const allocate = this.#createAllocator()
    const sink: PageSink = {
      allocate: () => {
        this.#allocatedCount++
        return (this.#lastAllocated = allocate())
      },
      write: () => undefined,
      keep: (pgno, page) => void this.#kept.set(pgno, page),
      setParent: (pgno, type, parent) => {
        if (this.#uses.hasPointerMaps) this.parents.set(pgno, [type, parent])
      },
    }
    for (const stored of this.#uses.indexes) {
      try {
        yield* rebuildIndex(stored, this.#read, sink)
      } catch (error) {
        throw error instanceof DamagedFile ? new DamagedIndex(stored) : error
      }
    }
    this.pageCount = Math.max(this.pageCount, this.#lastAllocated)
  }

  /** Returns the new root of a table, if it has one. */
  rootAt(pgno: number): Buffer | undefined {
    return this.#kept.get(pgno)
  }

  /** Returns the new content of an emptied or added page. Call it in ascending order. */
  *take(pgno: number): Steps<Buffer | undefined> {
    if (pgno > this.#lastAllocated || this.#kept.has(pgno)) return this.#kept.get(pgno)
    this.#secondRun ??= this.#build()
    while (!this.#written.has(pgno) && !this.#secondRun.next().done) yield
    const page = this.#written.get(pgno) ?? Buffer.alloc(PAGE_BYTES)
    this.#written.delete(pgno)
    return page
  }

  *#build(): Steps {
    const sink: PageSink = {
      allocate: this.#createAllocator(),
      write: (pgno, page) => void this.#written.set(pgno, page),
      keep: () => undefined,
      setParent: () => undefined,
    }
    for (const stored of this.#uses.indexes) yield* rebuildIndex(stored, this.#read, sink)
  }

  #createAllocator(): () => number {
    let [count, added] = [0, this.#oldPageCount]
    return () => {
      if (count < this.#emptied.length) return this.#emptied[count++]!
      do added++
      while (added === LOCK_PGNO || this.#uses.isPointerMap(added))
      return added
    }
  }
}
