import type { Clock, Timer } from '@quorumlite/runtime'
import type { StoppableClock } from '../../../support/stoppable-clock.ts'

/**
 * The clock of one process. It may run faster or slower than the cluster's clock, and its wall time can be changed. While the process
 * is paused, timers that expire are deferred until it resumes.
 */
export class MachineClock implements StoppableClock {
  readonly #clock: Clock
  readonly #rate: number
  readonly #beganMs: number
  readonly #deferred: (() => void)[] = []
  #wallOffsetMs = 0
  #stopped = false
  #paused = false

  /** A rate of 1.05 gains three minutes in an hour. */
  constructor(clock: Clock, rate: number) {
    this.#clock = clock
    this.#rate = rate
    this.#beganMs = clock.nowMs()
  }

  nowMs(): number {
    return this.#beganMs + (this.#clock.nowMs() - this.#beganMs) * this.#rate
  }

  wallMs(): number {
    return this.#clock.wallMs() + this.#wallOffsetMs
  }

  shiftWall(byMs: number): void {
    this.#wallOffsetMs += byMs
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    // The small addition prevents that rounding makes the timer expire before `nowMs` has reached its time.
    return this.#guard(callback, (run) => this.#clock.setTimer(delayMs / this.#rate + 1e-6, run))
  }

  setImmediate(callback: () => void): Timer {
    return this.#guard(callback, (run) => this.#clock.setImmediate(run))
  }

  pause(): void {
    this.#paused = true
  }

  resume(): void {
    if (!this.#paused) return
    this.#paused = false
    for (const run of this.#deferred.splice(0)) this.#clock.setImmediate(run)
  }

  stop(): void {
    this.#stopped = true
    this.#deferred.length = 0
  }

  #guard(callback: () => void, schedule: (run: () => void) => Timer): Timer {
    let isCancelled = false
    const run = (): void => {
      if (this.#stopped || isCancelled) return
      if (this.#paused) this.#deferred.push(run)
      else callback()
    }
    const timer = schedule(run)
    return {
      cancel: () => {
        isCancelled = true
        timer.cancel()
      },
    }
  }
}
