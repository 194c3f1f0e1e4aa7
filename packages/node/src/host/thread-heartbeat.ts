import { createScopedClock, type Clock } from '@quorumlite/runtime'
import { STALL_TIMEOUTS } from '../monitoring/stall-detector.ts'

const INTERVAL_MS = 1_000

/**
 * Shows the host thread whether the replica worker runs. A few calls to the disk are synchronous,
 * so a disk that hangs can block that thread, which then cannot report the stall itself. The host
 * needs no timer for this: it compares the time in shared memory when it is asked.
 */
export class ThreadHeartbeat {
  /** Passed to the other thread. */
  readonly memory: SharedArrayBuffer
  readonly #clock: Clock
  /** Whole milliseconds, modulo 2^32. */
  readonly #beatMs: Int32Array
  /** Between the clocks of the two threads; undefined before `watch`. */
  #offsetMs: number | undefined
  #limitMs = Infinity

  constructor(
    clock: Clock,
    memory: SharedArrayBuffer = new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT),
  ) {
    this.memory = memory
    this.#clock = clock
    this.#beatMs = new Int32Array(memory)
  }

  /** In the worker: beats until the clock is closed. */
  beat(): void {
    Atomics.store(this.#beatMs, 0, this.#clock.nowMs())
    this.#clock.setTimer(INTERVAL_MS, () => this.beat())
  }

  /** In the host, when the worker has just reported. */
  watch(electionTimeoutMs: number): void {
    this.#offsetMs = this.#clock.nowMs() - Atomics.load(this.#beatMs, 0)
    this.#limitMs = INTERVAL_MS + STALL_TIMEOUTS * electionTimeoutMs
  }

  get isStalled(): boolean {
    if (this.#offsetMs === undefined) return false
    const silentMs = (this.#clock.nowMs() - this.#offsetMs - Atomics.load(this.#beatMs, 0)) | 0
    return silentMs >= this.#limitMs
  }

  /** Resolves with the result of `work`, or with `otherwise` as soon as the worker is stalled. */
  async unlessStalled<T>(work: Promise<T>, otherwise: T): Promise<T> {
    const clock = createScopedClock(this.#clock)
    const stalled = new Promise<T>((resolve) => {
      // After a pause of the whole process, the worker needs a moment for its next beat.
      const check = (wasStalled: boolean): void => {
        const { isStalled } = this
        if (wasStalled && isStalled) resolve(otherwise)
        else clock.setTimer(INTERVAL_MS, () => check(isStalled))
      }
      check(false)
    })
    return Promise.race([work, stalled]).finally(() => clock.close())
  }
}
