import { type Clock, sleep } from '@quorumlite/runtime'
import { BackgroundThrottle } from '../checkpoint/background-throttle.ts'

/** Limits all snapshots that this node sends to a number of bytes per second. */
export class RateLimit {
  readonly #clock: Clock
  readonly #bytesPerSecond: number
  #freeAtMs = 0

  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock
    this.#bytesPerSecond = bytesPerSecond
  }

  /** Resolves when `bytes` may be sent. Unused bandwidth does not accumulate. */
  async acquire(bytes: number): Promise<void> {
    const nowMs = this.#clock.nowMs()
    const startMs = Math.max(nowMs, this.#freeAtMs)
    this.#freeAtMs = startMs + (bytes * 1_000) / this.#bytesPerSecond
    if (startMs <= nowMs) return
    await sleep(this.#clock, startMs - nowMs)
  }
}

/** The rate of a transfer while clients write, in compressed bytes. */
const BYTES_PER_SECOND = 8 << 20
/** The rate is raised if the transfer would otherwise take longer than this many seconds. */
const SECONDS_MAX = 45
/** If the transfer falls behind its rate, it skips pauses to make up for at most this much time. */
const BEHIND_MS_MAX = 100

/** Slows one transfer down while clients write. */
export class TransferThrottle {
  readonly #clock: Clock
  readonly #throttle: BackgroundThrottle
  readonly #bytesPerSecond: number
  #nextMs: number

  /**
   * The transfer takes no more pauses once the log has grown by more than `lateLog` entries.
   * `bytesMax` is the largest size that the transfer can have.
   */
  constructor(clock: Clock, lateLog: number, bytesMax: number) {
    this.#clock = clock
    this.#throttle = new BackgroundThrottle(clock, lateLog)
    this.#bytesPerSecond = Math.max(BYTES_PER_SECOND, bytesMax / SECONDS_MAX)
    this.#nextMs = clock.nowMs()
  }

  /**
   * Called after each chunk. Resolves when the next one may be sent. `log` is the number of entries
   * that were appended since the transfer started.
   */
  async onSent(bytes: number, log: number): Promise<void> {
    const nowMs = this.#clock.nowMs()
    const chunkMs = (bytes * 1_000) / this.#bytesPerSecond
    this.#nextMs = Math.max(this.#nextMs, nowMs - BEHIND_MS_MAX) + chunkMs
    if (this.#nextMs > nowMs) await this.#throttle.pause(this.#nextMs - nowMs, log)
  }
}
