import { type Clock, sleep } from '@quorumlite/runtime'
import { type FetchPages, type PageOrigins, PREFETCH_PAGES_MAX } from '@quorumlite/wire'
import type { CachedDatabase } from './cached-database.ts'
import type { PagePool } from './page-pool.ts'

/** While the cache has room, a miss also fetches the rest of an extent of this size. */
const EXTENT_PAGES = 4
/** Each miss earns this many background requests, so a client that does little also loads little. */
const REQUESTS_PER_MISS = 8
/** Loading pauses this many times as long as a request took, to leave the CPU to transactions. */
const PAUSE_FACTOR = 3

/** After a failed fetch, the local node is skipped for this long. It may be frozen. */
const LOCAL_PAUSE_MS = 5_000

/** The progress of loading one database in the background. */
interface Load {
  from: FetchPages
  requestsLeft: number
  nextPgno: number
}

/** Fetches the pages that statements have missed, and prefetches others, one request at a time. */
export class PageLoader {
  readonly #pool: PagePool
  readonly #clock: Clock
  readonly #loads = new WeakMap<CachedDatabase, Load>()
  readonly #queue = new Set<CachedDatabase>()
  #isLoading = false
  #localPausedUntilMs = -Infinity

  constructor(pool: PagePool, clock: Clock) {
    this.#pool = pool
    this.#clock = clock
  }

  /** Resolves with whether the page is cached now. It never rejects. */
  async fetch(database: CachedDatabase, pgno: number, origins: PageOrigins): Promise<boolean> {
    const { leader } = origins
    const local = this.#unlessFailing(origins.local)
    const neighbors = this.#neighborsOf(database, pgno)
    if (local) await database.fetch(local, pgno, neighbors)
    if (!database.has(pgno)) await database.fetch(leader, pgno, neighbors)
    // A guest does not load its whole database from the leader just because its own node is busy.
    if (local || !origins.local) this.#loadMore(database, local ?? leader)
    return database.has(pgno)
  }

  #unlessFailing(local: FetchPages | undefined): FetchPages | undefined {
    if (!local || this.#clock.nowMs() < this.#localPausedUntilMs) return undefined
    return async (request) => {
      const fetched = await local(request)
      if (!fetched) this.#localPausedUntilMs = this.#clock.nowMs() + LOCAL_PAUSE_MS
      return fetched
    }
  }

  /** Loading a database that does not fit would fill the cache with arbitrary pages. */
  #fits(database: CachedDatabase): boolean {
    return !database.isInvalid && database.absentCount <= this.#pool.room
  }

  #neighborsOf(database: CachedDatabase, missed: number): number[] {
    const length = database.pageCount <= PREFETCH_PAGES_MAX ? PREFETCH_PAGES_MAX : EXTENT_PAGES
    if (this.#pool.room < Math.min(length, database.absentCount)) return []
    const first = missed - ((missed - 1) % length)
    return Array.from({ length }, (_, i) => first + i).filter(
      (pgno) => pgno !== missed && pgno <= database.pageCount && !database.has(pgno),
    )
  }

  #loadMore(database: CachedDatabase, from: FetchPages): void {
    if (database.absentCount === 0 || !this.#fits(database)) return
    const load = this.#loads.get(database) ?? { from, requestsLeft: 0, nextPgno: 1 }
    load.from = from
    load.requestsLeft += REQUESTS_PER_MISS
    this.#loads.set(database, load)
    this.#queue.add(database)
    if (!this.#isLoading) void this.#run()
  }

  async #run(): Promise<void> {
    this.#isLoading = true
    // A database that is added again is visited again, after the others.
    for (const database of this.#queue) {
      this.#queue.delete(database)
      const load = this.#loads.get(database)!
      const startedMs = this.#clock.nowMs()
      const pageNumbers = this.#fits(database) ? nextAbsent(database, load) : []
      const added = pageNumbers.length > 0 ? await database.fetch(load.from, 0, pageNumbers) : 0
      load.requestsLeft = added > 0 ? Math.max(0, load.requestsLeft - 1) : 0
      if (load.requestsLeft > 0) this.#queue.add(database)
      if (added > 0) await sleep(this.#clock, PAUSE_FACTOR * (this.#clock.nowMs() - startedMs))
    }
    this.#isLoading = false
  }
}

/** Returns the next pages that are not cached, and advances the load past them. */
function nextAbsent(database: CachedDatabase, load: Load): number[] {
  const absent: number[] = []
  const count = Math.min(PREFETCH_PAGES_MAX, database.absentCount)
  for (; absent.length < count; load.nextPgno++) {
    if (load.nextPgno > database.pageCount) load.nextPgno = 1
    if (!database.has(load.nextPgno)) absent.push(load.nextPgno)
  }
  return absent
}
