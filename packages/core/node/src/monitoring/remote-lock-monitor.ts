import type { Clock } from '@quorumlite/runtime'
import type { NodeStatus } from '@quorumlite/wire'

const WINDOW_MS = 10_000
/** The status reports a finding for this long. */
const REPORT_MS = 60_000
/** A few long transactions are slow for another reason than their round trips. */
const TRANSACTIONS_MIN = 50

/**
 * Detects a database whose write lock is held most of the time by remote clients without a page cache.
 * It measures holding rather than waiting, because a client queues its own transactions, so the
 * leader does not see most of the waiting.
 */
export class RemoteLockMonitor {
  readonly #clock: Clock
  readonly #byDatabase = new Map<string, { heldMs: number; transactions: number }>()
  #windowEndMs = -Infinity
  #finding: { readonly database: string; readonly untilMs: number } | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Counts a transaction that has just released the write lock. */
  add(database: string, heldMs: number): void {
    const nowMs = this.#clock.nowMs()
    if (nowMs >= this.#windowEndMs) {
      this.#byDatabase.clear()
      this.#windowEndMs = nowMs + WINDOW_MS
    }
    const sum = this.#byDatabase.get(database) ?? { heldMs: 0, transactions: 0 }
    this.#byDatabase.set(database, sum)
    sum.heldMs += heldMs
    sum.transactions++
    if (sum.heldMs > WINDOW_MS / 2 && sum.transactions >= TRANSACTIONS_MIN)
      this.#finding = { database, untilMs: nowMs + REPORT_MS }
  }

  get status(): Pick<NodeStatus, 'remotelyLockedDatabase'> {
    const finding = this.#finding
    if (!finding || this.#clock.nowMs() >= finding.untilMs) return {}
    return { remotelyLockedDatabase: finding.database }
  }
}
