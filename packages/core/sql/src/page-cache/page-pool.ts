import { PAGE_BYTES } from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'

/** Pages are allocated in groups, because each ArrayBuffer has an overhead of several hundred bytes. */
const SLAB_PAGES = 64

/** The cached pages of one database, by page number. Only the pool adds and removes entries. */
export type PageTable = Map<number, Uint8Array>

/** The memory of a page cache. When it is full, it evicts the least recently used page of any database. */
export class PagePool {
  readonly #pagesMax: number
  readonly #used: LRUCache<Uint8Array, { readonly table: PageTable; readonly pgno: number }>
  readonly #free: Uint8Array[] = []

  constructor(bytesMax: number) {
    this.#pagesMax = Math.max(1, Math.floor(bytesMax / PAGE_BYTES))
    this.#used = new LRUCache({
      // Unlike `max`, this allocates nothing in advance.
      maxSize: this.#pagesMax,
      sizeCalculation: () => 1,
      dispose: ({ table, pgno }, page) => {
        table.delete(pgno)
        this.#free.push(page)
      },
    })
  }

  /** The number of pages that can be added without evicting any. */
  get room(): number {
    return this.#pagesMax - this.#used.size
  }

  /** Adds a page that `table` does not have. Its content is undefined. */
  allocate(table: PageTable, pgno: number): Uint8Array {
    if (this.#free.length === 0) {
      const slab = new ArrayBuffer(SLAB_PAGES * PAGE_BYTES)
      for (let at = 0; at < slab.byteLength; at += PAGE_BYTES)
        this.#free.push(new Uint8Array(slab, at, PAGE_BYTES))
    }
    const page = this.#free.pop()!
    this.#used.set(page, { table, pgno })
    table.set(pgno, page)
    return page
  }

  touch(page: Uint8Array): void {
    this.#used.get(page)
  }

  release(page: Uint8Array | undefined): void {
    if (page) this.#used.delete(page)
  }

  /** Erases the pages that were released. Frees their memory if no other page shares it. */
  eraseReleased(): void {
    for (const page of this.#free) page.fill(0)
    if (this.#used.size === 0) this.#free.length = 0
  }
}
