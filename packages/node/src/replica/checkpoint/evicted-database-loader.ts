import type { StoredPage } from '@quorumlite/pages'
import type { GroupStorage } from '@quorumlite/storage'
import { packPages, type PagesRequested, type SqlClient } from '@quorumlite/sql'
import { QuorumliteError } from '@quorumlite/wire'

/** Databases that are read at the same time. */
const LOADS_MAX = 4
/** Large ones among them, so that small databases do not wait behind them. */
const LARGE_LOADS_MAX = 2
/** 4 MiB. */
const LARGE_PAGES = 1_024

/**
 * Loads evicted databases from disk when the SQL worker needs them. The disk has their present
 * content: an evicted database does not change, and no checkpoint writes it.
 */
export class EvictedDatabaseLoader {
  readonly #storage: Pick<GroupStorage, 'readPages'>
  readonly #sql: Pick<SqlClient, 'request' | 'send' | 'on'>
  readonly #onFailure: (cause: unknown) => void
  readonly #evicted = new Set<number>()
  readonly #running = new Set<Promise<void>>()
  #largeCount = 0
  readonly #queue: PagesRequested[] = []
  #isSuspended = false
  #loads = 0
  #batches = 0

  constructor(
    storage: Pick<GroupStorage, 'readPages'>,
    sql: Pick<SqlClient, 'request' | 'send' | 'on'>,
    onFailure: (cause: unknown) => void,
  ) {
    this.#storage = storage
    this.#sql = sql
    this.#onFailure = onFailure
    sql.on('databaseEvicted', ({ database }) => this.#evicted.add(database))
    sql.on('evictionEnded', ({ database }) => this.#evicted.delete(database))
    sql.on('pagesRequested', (request) => {
      this.#queue.push(request)
      this.#startNext()
    })
  }

  /** Databases that are on disk only. */
  get evicted(): ReadonlySet<number> {
    return this.#evicted
  }

  /** Completed loads since the node started. */
  get loads(): number {
    return this.#loads
  }

  /** Batches of pages that were read since the node started. */
  get batches(): number {
    return this.#batches
  }

  get isLoading(): boolean {
    return this.#running.size > 0
  }

  /** A snapshot is about to replace all pages on disk. Resolves when none is being read. */
  async suspend(): Promise<void> {
    this.#isSuspended = true
    await Promise.all(this.#running)
  }

  /** The SQL worker has the new databases. It refuses pages that it requested before. */
  resume(): void {
    this.#isSuspended = false
    this.#startNext()
  }

  #startNext(): void {
    while (!this.#isSuspended && this.#running.size < LOADS_MAX) {
      const request = this.#takeNext()
      if (!request) return
      const large = isLarge(request) ? 1 : 0
      this.#largeCount += large
      const load = this.#load(request)
        .catch((cause: unknown) => this.#onError(request, cause))
        .finally(() => {
          this.#running.delete(load)
          this.#largeCount -= large
          this.#startNext()
        })
      this.#running.add(load)
    }
  }

  /** The oldest request that may start now. */
  #takeNext(): PagesRequested | undefined {
    const mayBeLarge = this.#largeCount < LARGE_LOADS_MAX
    const next = this.#queue.findIndex((request) => mayBeLarge || !isLarge(request))
    return next < 0 ? undefined : this.#queue.splice(next, 1)[0]
  }

  /** Corrupt rows are reported to the SQL worker: it knows whether the pages are still needed. */
  #onError({ database, load }: PagesRequested, cause: unknown): void {
    const code = cause instanceof QuorumliteError ? cause.code : undefined
    // The node is stopping.
    if (code === 'CLOSED') return
    if (!(cause instanceof Error) || code !== 'STORAGE_DAMAGED') return this.#onFailure(cause)
    this.#sql.send({ kind: 'failLoad', database, load, message: cause.message })
  }

  /** Reads the next pages while the SQL worker processes the previous ones. */
  async #load(request: PagesRequested): Promise<void> {
    let pages: readonly StoredPage[] = []
    let accepted = Promise.resolve(true)
    for await (const next of this.#storage.readPages(request.database)) {
      if (!(await accepted) || this.#isSuspended) return
      if (pages.length > 0) accepted = this.#send(request, pages, false)
      // Awaited when the next pages are read.
      accepted.catch(() => undefined)
      pages = next
    }
    if (!(await accepted) || this.#isSuspended) return
    if (await this.#send(request, pages, true)) this.#loads++
  }

  /** Returns whether the SQL worker has accepted the pages. */
  async #send(
    { database, load }: PagesRequested,
    stored: readonly StoredPage[],
    last: boolean,
  ): Promise<boolean> {
    this.#batches++
    const pages = packPages(stored)
    const command = { kind: 'loadPages', database, load, pages, last } as const
    try {
      await this.#sql.request(command, 'loadedPages', [pages.bytes.buffer])
      return true
    } catch (cause) {
      if (cause instanceof QuorumliteError && REFUSALS.has(cause.code)) return false
      throw cause
    }
  }
}

function isLarge({ pageCount }: PagesRequested): boolean {
  return pageCount >= LARGE_PAGES
}

/** The SQL worker does not need the pages any more, has no memory for them, found corruption, or has stopped. */
const REFUSALS: ReadonlySet<string> = new Set([
  'ABORTED',
  'CLOSED',
  'DIVERGED',
  'MEMORY_LOW',
  'NODE_FAILED',
])
