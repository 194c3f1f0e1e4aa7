import type { Clock } from '@quorumlite/runtime'

/** The longest of recent durations. It follows a longer one at once, and halves with each `halfLifeMs` after that. */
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
