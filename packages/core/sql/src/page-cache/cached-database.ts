import type { MissingPage, ProvidedStore, StoreAddress } from '@quorumlite/sqlite'
import {
  applyPageRecord,
  type CacheUpdate,
  COMMIT_HEADER,
  type FetchedPages,
  type FetchPages,
  forEachPageRecord,
  isValidCommit,
  PAGE_BYTES,
  readCommitField,
  toBuffer,
} from '@quorumlite/wire'
import { describeCommit, type RecentCommits, unchangedPages } from '../execution/recent-commits.ts'
import type { PagePool, PageTable } from './page-pool.ts'

/** See https://sqlite.org/fileformat2.html#schema_cookie */
const SCHEMA_COOKIE_AT = 40
/** The engine only requires that the pointer of a remote store is not null. */
const UNUSED_POINTER = 8

/** What all databases of a cache share. */
export interface CacheResources {
  readonly pool: PagePool
  readonly recentCommits: RecentCommits
  /** The page reads since the cache was created. */
  readonly reads: { hits: number; misses: number }
}

/** Some of the pages of one version of a database. */
export class CachedDatabase implements ProvidedStore {
  readonly address: StoreAddress
  version = 1
  pageCount: number
  checksum: string
  /** Set when the pages may be wrong, or have been released. The next grant starts a new cache. */
  isInvalid = false
  /** How SQLite learns of the next miss. */
  onMiss: MissingPage = 'abort-transaction'
  /** The first page that was missing since `takeMiss`, or 0. */
  #missed = 0
  readonly #resources: CacheResources
  readonly #pages: PageTable = new Map()

  /** Creates an empty cache, to which `update` can be applied. */
  constructor(resources: CacheResources, name: string, id: number, update: CacheUpdate) {
    this.#resources = resources
    this.address = { name, id, pointer: UNUSED_POINTER }
    this.checksum = update.baseChecksum
    this.pageCount = update.basePageCount
  }

  get absentCount(): number {
    return this.pageCount - this.#pages.size
  }

  /** Changes whenever the schema does. Undefined if page 1 is not cached. */
  get schemaCookie(): number | undefined {
    const first = this.#pages.get(1)
    return first && toBuffer(first).readUInt32BE(SCHEMA_COOKIE_AT)
  }

  has(pgno: number): boolean {
    return this.#pages.has(pgno)
  }

  read(pgno: number): Uint8Array | MissingPage {
    const { pool, reads } = this.#resources
    const page = this.#pages.get(pgno)
    if (page) {
      reads.hits++
      pool.touch(page)
      return page
    }
    if (!this.#missed) reads.misses++
    this.#missed ||= pgno
    return this.onMiss
  }

  /** Returns the first page that was missing since the previous call, or 0. */
  takeMiss(): number {
    const missed = this.#missed
    this.#missed = 0
    return missed
  }

  /** Applies the update of a grant. A malformed update invalidates the cache. */
  apply({ dropped, baseChecksum, basePageCount, commits }: CacheUpdate): void {
    const { pool, recentCommits } = this.#resources
    if (baseChecksum !== this.checksum) {
      for (const pgno of dropped) pool.release(this.#pages.get(pgno))
      recentCommits.add(this.address.id, {
        before: this.checksum,
        after: baseChecksum,
        pageCountBefore: this.pageCount,
        pageCount: basePageCount,
        pageNumbers: dropped,
        encoded: undefined,
      })
      this.#advance(baseChecksum, basePageCount)
    }
    for (let rest = toBuffer(commits); rest.length > 0 && !this.isInvalid;) {
      const commit = rest.subarray(0, readCommitField(rest, COMMIT_HEADER.length))
      if (isValidCommit(commit)) this.#applyCommit(commit)
      else this.isInvalid = true
      rest = rest.subarray(commit.length)
    }
  }

  /** Requests pages from a node, and resolves with the number that were added. */
  async fetch(from: FetchPages, missed: number, prefetched: number[]): Promise<number> {
    const { checksum, address } = this
    const fetched = await from({ database: address.name, checksum, missed, prefetched })
    return fetched && !this.isInvalid ? this.#add(fetched) : 0
  }

  clear(): void {
    this.isInvalid = true
    this.#resources.recentCommits.forget(this.address.id)
    for (const page of this.#pages.values()) this.#resources.pool.release(page)
  }

  #applyCommit(encoded: Buffer): void {
    const { pool, recentCommits } = this.#resources
    const commit = describeCommit(encoded, this.pageCount)
    if (commit.before !== this.checksum) this.isInvalid = true
    forEachPageRecord(encoded, COMMIT_HEADER.bytes, (pgno, at) => {
      const isNew = pgno > this.pageCount
      const page = isNew ? pool.allocate(this.#pages, pgno).fill(0) : this.#pages.get(pgno)
      if (page) applyPageRecord(encoded, at, page)
    })
    recentCommits.add(this.address.id, commit)
    this.#advance(commit.after, commit.pageCount)
  }

  #advance(checksum: string, pageCount: number): void {
    if (pageCount < this.pageCount)
      for (const [pgno, page] of this.#pages)
        if (pgno > pageCount) this.#resources.pool.release(page)
    this.checksum = checksum
    this.pageCount = pageCount
    this.version++
  }

  /**
   * The pages may be from an earlier version, because the node lags or the cache has advanced in the
   * meantime. They can be used unless they have changed since.
   */
  #add({ checksum, pageNumbers, data }: FetchedPages): number {
    const { pool, recentCommits } = this.#resources
    const later = recentCommits.between(this.address.id, checksum, this.checksum)
    if (!later || data.length !== pageNumbers.length * PAGE_BYTES) return 0
    const unchanged = unchangedPages(pageNumbers, later)
    let added = 0
    for (const [i, pgno] of pageNumbers.entries()) {
      if (!unchanged.has(pgno) || pgno > this.pageCount || this.has(pgno)) continue
      pool.allocate(this.#pages, pgno).set(data.subarray(i * PAGE_BYTES, (i + 1) * PAGE_BYTES))
      added++
    }
    return added
  }
}
