import type { Clock } from '@quorumlite/runtime'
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
    await new Promise<void>((resolve) => this.#clock.setTimer(startMs - nowMs, resolve))
  }
}

/** Rate of a transfer while clients write, in compressed bytes, ... */
const BYTES_PER_SECOND = 8 << 20
/** ... unless the transfer would then take longer than this. */
const SECONDS_MAX = 45
/** A pause that took too long is made up for by at most this much. */
const BEHIND_MS_MAX = 100

/** Slows one transfer down while clients write. */
export class TransferThrottle {
  readonly #clock: Clock
  readonly #throttle: BackgroundThrottle
  readonly #bytesPerSecond: number
  #nextMs: number

  /** `lateLog`: log entries during the transfer after which it takes no more pauses. `bytesMax`: its size at most. */
  constructor(clock: Clock, lateLog: number, bytesMax: number) {
    this.#clock = clock
    this.#throttle = new BackgroundThrottle(clock, lateLog)
    this.#bytesPerSecond = Math.max(BYTES_PER_SECOND, bytesMax / SECONDS_MAX)
    this.#nextMs = clock.nowMs()
  }

  /** Called after each chunk. Resolves when the next one may be sent. `log`: entries since the transfer started. */
  async onSent(bytes: number, log: number): Promise<void> {
    const nowMs = this.#clock.nowMs()
    const chunkMs = (bytes * 1_000) / this.#bytesPerSecond
    this.#nextMs = Math.max(this.#nextMs, nowMs - BEHIND_MS_MAX) + chunkMs
    if (this.#nextMs > nowMs) await this.#throttle.pause(this.#nextMs - nowMs, log)
  }
}
