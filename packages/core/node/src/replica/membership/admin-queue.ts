import { type Clock, sleep } from '@quorumlite/runtime'

const POLL_MS = 10

/** Runs administrative changes of members and leadership one at a time. */
export class AdminQueue {
  readonly #clock: Clock
  #tail: Promise<unknown> = Promise.resolve()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  run<T>(change: () => Promise<T>): Promise<T> {
    const result = this.#tail.then(change)
    this.#tail = result.catch(() => undefined)
    return result
  }

  /** Resolves with true as soon as the condition holds, or with false after the timeout. */
  async waitUntil(
    condition: () => boolean,
    timeoutMs: number,
    pollMs: number = POLL_MS,
  ): Promise<boolean> {
    const deadlineMs = this.#clock.nowMs() + timeoutMs
    while (!condition()) {
      if (this.#clock.nowMs() >= deadlineMs) return false
      await this.pause(pollMs)
    }
    return true
  }

  pause(ms: number = POLL_MS): Promise<unknown> {
    return sleep(this.#clock, ms)
  }
}
