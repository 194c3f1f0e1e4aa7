import type { Clock } from '@quorumlite/runtime'
import type { PageCache } from '@quorumlite/wire'

/** A client runs transactions regularly once it has run this many within `WINDOW_MS`. */
const TRANSACTIONS_MIN = 20
const WINDOW_MS = 60_000

/**
 * The page cache of a client that has not asked for one. It is loaded only when the client runs
 * transactions regularly, so that scripts and serverless functions never start SQLite.
 */
export class OptionalPageCache {
  cache: PageCache | undefined
  readonly #clock: Clock
  /** Undefined once it was called. */
  #load: (() => Promise<PageCache>) | undefined
  readonly #timesMs: number[] = []

  constructor(clock: Clock, load: () => Promise<PageCache>) {
    this.#clock = clock
    this.#load = load
  }

  /** Counts a transaction for which the leader would have allowed a cache. */
  onTransaction(): void {
    const [load, nowMs] = [this.#load, this.#clock.nowMs()]
    if (!load || this.#timesMs.push(nowMs) < TRANSACTIONS_MIN) return
    if (nowMs - this.#timesMs.shift()! > WINDOW_MS) return
    this.#load = undefined
    // A bundle may lack SQLite. Transactions then go on running on the leader.
    load().then(
      (cache) => (this.cache = cache),
      () => undefined,
    )
  }

  clear(): void {
    this.cache?.clear()
  }
}
