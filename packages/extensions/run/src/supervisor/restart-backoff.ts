import { backoffMs } from '@quorumlite/runtime'

const BACKOFF = { firstMs: 500, maxMs: 5_000 }
/** The delay returns to its minimum after this long without a failure. */
const RESET_MS = 60_000

/**
 * The exponential backoff between restarts of the program on one machine. It spans primary terms,
 * because a program that crashes on every machine would otherwise fail over every few seconds, and
 * each failover also transfers the Raft leadership.
 */
export class RestartBackoff {
  #failures = 0
  #lastFailureMs = -Infinity

  /** Records a failure of the program, and returns the delay before the next restart. */
  recordFailure(nowMs: number): number {
    this.#failures = nowMs - this.#lastFailureMs < RESET_MS ? this.#failures + 1 : 1
    this.#lastFailureMs = nowMs
    return backoffMs(this.#failures, BACKOFF)
  }
}
