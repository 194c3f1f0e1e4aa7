import type { Clock } from '@quorumlite/runtime'

/**
 * Tracks the longest of recent durations. The peak rises to a longer duration at once, and then
 * halves with each `halfLifeMs`.
 */
export class PeakDuration {
  readonly #clock: Clock
  readonly #halfLifeMs: number
  #peakMs = 0
  #recordedAtMs = -Infinity

  constructor(clock: Clock, halfLifeMs: number) {
    this.#clock = clock
    this.#halfLifeMs = halfLifeMs
  }

  get ms(): number {
    return this.#peakMs / 2 ** ((this.#clock.nowMs() - this.#recordedAtMs) / this.#halfLifeMs)
  }

  record(durationMs: number): void {
    if (durationMs <= this.ms) return
    this.#peakMs = durationMs
    this.#recordedAtMs = this.#clock.nowMs()
  }
}
