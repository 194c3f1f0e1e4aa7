import type { Clock } from '@quorumlite/runtime'

/**
 * How long a spare gets the log after `renew`. This is longer than one round of a purge, and each
 * round renews the time.
 */
const FEED_MS = 5_000

/**
 * Tracks, on the leader, which spares get the log for a while, as a standby does. A spare with old
 * data needs the log for a purge. It cannot just delete its data, since Raft relies on the entries
 * that it has acknowledged.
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
