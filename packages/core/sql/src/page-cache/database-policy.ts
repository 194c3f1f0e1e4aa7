import type { Clock } from '@quorumlite/runtime'
import type { SlowPath } from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'
import { TEXTS_MAX } from '../reader/thread-budget.ts'

/** The most credit that a database can save up. */
const CREDIT_MAX = 64
/** A fetch from the node on this machine is cheaper than a round trip to the leader. */
const LOCAL_FETCH_COST = 0.25
const REPEATED_WRITE_COST = 0.02
/** An SQL text with repeated mismatches runs on the leader for this long. */
const MISMATCH_PAUSE_MS = 60_000

/**
 * Decides which statements of a database run on the page cache. It outlives the cached pages.
 *
 * Each statement that runs locally saves one round trip to the leader, and so earns the credit for
 * one fetch. Without credit, a miss moves the transaction to the leader. A cold or undersized cache
 * therefore holds the write lock for about as many round trips as no cache would, at worst.
 */
export class DatabasePolicy {
  /** Both are set for each grant. */
  overriddenFunctions: readonly string[] = []
  hasLocalNode = false
  #credit: number
  /** The number of mismatches of each SQL text, and the time of the last one. */
  #mismatches: LRUCache<string, { readonly count: number; readonly atMs: number }> | undefined
  readonly #clock: Clock

  /** A cache that the application has asked for starts with full credit, to warm up sooner. */
  constructor(clock: Clock, isOptional: boolean) {
    this.#credit = isOptional ? 0 : CREDIT_MAX
    this.#clock = clock
  }

  /** Called once for each statement. Returns the reason if it has to run on the leader. */
  admit(sql: string): SlowPath | undefined {
    // The first mismatch is blamed on the cached pages, which are then discarded.
    const known = this.#mismatches?.get(sql)
    if (known && known.count > 1 && this.#clock.nowMs() < known.atMs + MISMATCH_PAUSE_MS)
      return 'mismatch'
    if (this.overriddenFunctions.some((name) => sql.toLowerCase().includes(name)))
      return 'unsuitable_sql'
    return undefined
  }

  onRanLocally(): void {
    this.#credit = Math.min(CREDIT_MAX, this.#credit + 1)
  }

  /** Spends the credit for one fetch and the writes that must be repeated, if there is enough. */
  mayWaitForPage(undoneWrites: number): boolean {
    const cost = (this.hasLocalNode ? LOCAL_FETCH_COST : 1) + undoneWrites * REPEATED_WRITE_COST
    if (this.#credit < cost) return false
    this.#credit -= cost
    return true
  }

  onMismatch(sql: string): void {
    this.#mismatches ??= new LRUCache({ max: TEXTS_MAX })
    const count = (this.#mismatches.get(sql)?.count ?? 0) + 1
    this.#mismatches.set(sql, { count, atMs: this.#clock.nowMs() })
  }
}
