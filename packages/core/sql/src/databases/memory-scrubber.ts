import type { Engine, PageStore } from '@quorumlite/sqlite'
import type { CheckPagesCommand, CheckedPages, CorruptPage } from '../protocol/page-messages.ts'
import { unpackPages } from '../protocol/page-batch.ts'
import { corruptPage } from './checkpoint-pins.ts'

type Databases = () => Iterable<readonly [id: number, { readonly store: PageStore }]>

/**
 * Compares the committed pages in memory with their hashes, a few at a time, in a cycle over all
 * databases.
 */
export class PageScrubber {
  readonly #databases: Databases
  /** The database and the page at which the next call of `next` begins. */
  #database = 0
  #pgno = 1

  constructor(databases: Databases) {
    this.#databases = databases
  }

  /**
   * Checks the next pages: at most `pagesMax`, and each page at most once. Returns how many.
   *
   * @throws PageStoreError PAGE_DAMAGED
   */
  next(pagesMax: number): number {
    const databases = [...this.#databases()].toSorted(([a], [b]) => a - b)
    const first = Math.max(
      0,
      databases.findIndex(([id]) => id >= this.#database),
    )
    let checked = 0
    for (let i = 0; i < databases.length && checked < pagesMax; i++) {
      const [id, { store }] = databases[(first + i) % databases.length]!
      if (id !== this.#database) this.#moveTo(id)
      checked += this.#check(id, store, pagesMax - checked)
      if (this.#pgno > store.pageCount) this.#moveTo(id + 1)
    }
    return checked
  }

  #moveTo(database: number): void {
    this.#database = database
    this.#pgno = 1
  }

  #check(database: number, store: PageStore, pagesMax: number): number {
    const from = this.#pgno
    using pin = store.pin()
    if (from > pin.pageCount) return 0
    const { corrupt, next = pin.pageCount + 1 } = pin.verify(from, pagesMax)
    if (corrupt.length > 0) throw corruptPage(database, corrupt[0]!)
    this.#pgno = next
    return Math.min(next - from, pagesMax)
  }
}

/** Returns the first `CORRUPT_PAGES_MAX` pages in memory that do not match their hashes. */
export function findCorruptPages(databases: ReturnType<Databases>): CorruptPage[] {
  const found: CorruptPage[] = []
  for (const [database, { store }] of databases) {
    using pin = store.pin()
    for (let next: number | undefined = 1; next !== undefined;) {
      const verified = pin.verify(next, VERIFIED_PAGES)
      for (const pgno of verified.corrupt) found.push({ database, pgno })
      if (found.length >= CORRUPT_PAGES_MAX) return found.slice(0, CORRUPT_PAGES_MAX)
      next = verified.next
    }
  }
  return found
}

const VERIFIED_PAGES = 4_096
/** The maximum number of corrupt pages that one report names. */
const CORRUPT_PAGES_MAX = 64

/** Compares pages that were read from disk with the hashes stored with them. */
export function checkPages(
  engine: Pick<Engine, 'matchesHash'>,
  { requestId, pages }: CheckPagesCommand,
): CheckedPages {
  const corrupt = [...unpackPages(pages)].flatMap(({ pgno, data, hash }, position) =>
    engine.matchesHash(pgno, data, hash) ? [] : [position],
  )
  return { kind: 'checkedPages', requestId, corrupt }
}
