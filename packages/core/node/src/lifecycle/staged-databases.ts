import { BlockPages, checksumOf } from '@quorumlite/pages'
import type { Engine, PageStore } from '@quorumlite/sqlite'
import type { SnapshotStaging } from '@quorumlite/storage'
import { PAGE_BYTES } from '@quorumlite/wire'

const BATCH_PAGES = 1_024
/** Between two commits, at most this many changed pages (32 MiB) stay in memory. */
const DIRTY_PAGES_MAX = 8_192

/**
 * Applies commits to the pages of a staged snapshot, for `LogReplay`. The changes collect in page
 * stores in memory until they are flushed to the staging.
 */
export class StagedDatabases implements Disposable {
  readonly #staging: SnapshotStaging
  readonly #engine: Engine
  readonly #pageCounts: Map<number, number>
  readonly #changedIndex: number
  readonly #open = new Map<number, PageStore>()

  /**
   * `pageCounts` has the page count of each staged database, by id. Changed pages are marked with
   * the log index `changedIndex`.
   */
  constructor(
    staging: SnapshotStaging,
    engine: Engine,
    pageCounts: Map<number, number>,
    changedIndex: number,
  ) {
    this.#staging = staging
    this.#engine = engine
    this.#pageCounts = pageCounts
    this.#changedIndex = changedIndex
    engine.setPageSource(new BlockPages((block) => staging.readBlockSync(block)))
    engine.setPageMemory(2 * DIRTY_PAGES_MAX * PAGE_BYTES)
  }

  async create(database: number, data: Uint8Array): Promise<void> {
    const hash = this.#engine.hashPage(1, data)
    await this.#staging.putPages([
      { database, pgno: 1, data, hash, changedIndex: this.#changedIndex },
      { database, pgno: 2, throughPgno: Infinity },
    ])
    this.#pageCounts.set(database, 1)
  }

  /**
   * Makes `database` a copy of `source` that shares all its blocks. `database` must not be open.
   */
  async copy(source: number, database: number): Promise<void> {
    await this.#flush(source)
    await this.#staging.putPages([{ database, pgno: 1, throughPgno: Infinity, source }])
    this.#pageCounts.set(database, this.#pageCounts.get(source)!)
  }

  /** Returns the page store of a database. It is valid only until the next call of any method. */
  async open(database: number): Promise<PageStore> {
    if (this.#engine.maintainPages(() => undefined) > DIRTY_PAGES_MAX) await this.flush()
    const open = this.#open.get(database)
    if (open) return open
    const store = this.#engine.createStore(String(database))
    this.#open.set(database, store)
    const { encodedRoot, root } = this.#staging.mapOf(database)
    store.openRoot(encodedRoot, this.#pageCounts.get(database)!, checksumOf(root))
    return store
  }

  /** Writes the changes of all open page stores to the staging, and closes the stores. */
  async flush(): Promise<void> {
    for (const database of this.#open.keys()) await this.#flush(database)
  }

  [Symbol.dispose](): void {
    for (const store of this.#open.values()) store[Symbol.dispose]()
  }

  async #flush(database: number): Promise<void> {
    const open = this.#open.get(database)
    if (!open) return
    this.#open.delete(database)
    using store = open
    using pin = store.pin()
    const changedIndex = this.#changedIndex
    for (let from: number | undefined = 1; from !== undefined;) {
      const { pages, next } = pin.changedPages(pin.rootVersion, from, BATCH_PAGES)
      await this.#staging.putPages(
        pages.map((page) => ({ ...page, data: page.data?.slice(), database, changedIndex })),
      )
      from = next
    }
    await this.#staging.putPages([{ database, pgno: pin.pageCount + 1, throughPgno: Infinity }])
    this.#pageCounts.set(database, pin.pageCount)
  }
}
