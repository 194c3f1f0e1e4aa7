import { type Clock, settlesWithin } from '@quorumlite/runtime'
import { STALL_TIMEOUTS } from '../monitoring/stall-detector.ts'

const INTERVAL_MS = 1_000

/**
 * Shows the host thread whether the replica worker is running. A few disk calls are synchronous, so
 * a disk that hangs can block the worker, which then cannot report the stall itself. The worker
 * writes the time into shared memory each second. The host needs no timer: it looks at that time
 * when it is asked.
 */
export class ThreadHeartbeat {
  /** The shared memory, which the other thread passes to its own `ThreadHeartbeat`. */
  readonly memory: SharedArrayBuffer
  readonly #clock: Clock
  /** The time of the last beat on the worker's clock, in whole milliseconds modulo 2^32. */
  readonly #beatMs: Int32Array
  /** The difference between the clocks of the two threads. Undefined before `watch` is called. */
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

  /** Writes a beat now and then each second, until the clock is closed. The worker calls this. */
  beat(): void {
    Atomics.store(this.#beatMs, 0, this.#clock.nowMs())
    this.#clock.setTimer(INTERVAL_MS, () => this.beat())
  }

  /**
   * Starts watching the beats. The host calls this right after a report of the worker, when the
   * last beat is known to be recent.
   */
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
    // A stall has to be seen twice in a row: after a pause of the whole process, the worker needs
    // a moment for its next beat.
    for (let wasStalled = false; ;) {
      const { isStalled } = this
      if (wasStalled && isStalled) return otherwise
      if (await settlesWithin(this.#clock, INTERVAL_MS, work)) return work
      wasStalled = isStalled
    }
  }
}
