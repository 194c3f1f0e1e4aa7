import type { Clock } from '@quorumlite/runtime'

/**
 * How long a spare gets the log after `renew`. This is longer than one round of a purge, and each
 * round renews the time.
 */
const FEED_MS = 5_000

/**
 * Tracks which spares (members that normally get no log entries) the leader replicates to for a
 * while. A purge erases deleted data from every disk, so a spare with an old copy has to catch up
 * first. It cannot just delete that copy, since Raft relies on the entries that it has acknowledged.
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
