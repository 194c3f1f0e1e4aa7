import type { Timer } from '@quorumlite/runtime'
import { limitExceeded, type QuorumliteError, type NodeLimits } from '@quorumlite/wire'
import type { Scheduler } from './scheduler.ts'

/** How often an idle transaction checks whether another client waits. */
const CONTENTION_CHECK_MS = 100

/** Ends an interactive transaction that is idle or open for too long. */
export class TransactionDeadline {
  readonly #scheduler: Scheduler
  readonly #limits: NodeLimits
  readonly #isContended: () => boolean
  readonly #onTimeout: (error: QuorumliteError) => void
  readonly #endsAtMs: number
  #idleSinceMs: number
  #timer: Timer
  #isCancelled = false

  constructor(
    scheduler: Scheduler,
    limits: NodeLimits,
    isContended: () => boolean,
    onTimeout: (error: QuorumliteError) => void,
  ) {
    this.#scheduler = scheduler
    this.#limits = limits
    this.#isContended = isContended
    this.#onTimeout = onTimeout
    this.#idleSinceMs = scheduler.clock.nowMs()
    this.#endsAtMs = this.#idleSinceMs + limits.transactionTotalMs
    this.#timer = this.#schedule()
  }

  /** The transaction was used: its idle time starts again. */
  touch(): void {
    this.#idleSinceMs = this.#scheduler.clock.nowMs()
  }

  cancel(): void {
    this.#isCancelled = true
    this.#timer.cancel()
  }

  #schedule(): Timer {
    const scheduler = this.#scheduler
    const { transactionIdleMs, contendedTransactionIdleMs } = this.#limits
    const nowMs = scheduler.clock.nowMs()
    const contendedAtMs = Math.max(
      this.#idleSinceMs + contendedTransactionIdleMs,
      nowMs + CONTENTION_CHECK_MS,
    )
    const atMs = Math.min(contendedAtMs, this.#idleSinceMs + transactionIdleMs, this.#endsAtMs)
    // Messages are read first: the next statement may have arrived while this thread was busy.
    return scheduler.setTimer(atMs - nowMs, () => scheduler.defer(() => this.#check()))
  }

  #check(): void {
    if (this.#isCancelled) return
    const { transactionIdleMs, contendedTransactionIdleMs } = this.#limits
    const nowMs = this.#scheduler.clock.nowMs()
    if (nowMs >= this.#endsAtMs) {
      this.#timeOut('transactionTotalMs', 'it was open')
    } else if (nowMs >= this.#idleSinceMs + transactionIdleMs) {
      this.#timeOut('transactionIdleMs', 'it was idle')
    } else if (nowMs >= this.#idleSinceMs + contendedTransactionIdleMs && this.#isContended()) {
      this.#timeOut('contendedTransactionIdleMs', 'another client waits, and it was idle')
    } else {
      this.#timer = this.#schedule()
    }
  }

  #timeOut(limit: keyof NodeLimits, why: string): void {
    const message = `the transaction was rolled back: ${why} for ${this.#limits[limit]} ms`
    this.#onTimeout(limitExceeded('TRANSACTION_TIMEOUT', limit, message))
  }
}
