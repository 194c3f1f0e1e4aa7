import type { Clock } from '@quorumlite/runtime'

/** Longer than a round of a purge, each of which renews the feed. */
const FEED_MS = 5_000

/**
 * On the leader: the spares that get the log for a while, as a standby does. A spare with old data
 * needs that for a purge. It cannot just delete its data, since Raft relies on the entries that it
 * has acknowledged.
 */
export class SpareFeeds {
  readonly #clock: Clock
  readonly #endMs = new Map<number, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  renew(nodeId: number): void {
    this.#endMs.set(nodeId, this.#clock.nowMs() + FEED_MS)
  }

  has(nodeId: number): boolean {
    const endMs = this.#endMs.get(nodeId)
    return endMs !== undefined && this.#clock.nowMs() < endMs
  }
}
