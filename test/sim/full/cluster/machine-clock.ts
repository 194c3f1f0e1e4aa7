import type { Clock, Timer } from '@quorumlite/runtime'
import { LEASE_GUARD_MS } from '@quorumlite/wire'
import type { StoppableClock } from '../../../support/stoppable-clock.ts'

/**
 * The clock of one process. It may run faster or slower than the cluster's clock, and its wall time can be changed. While the process
 * is paused, timers that expire are deferred until it resumes. While the machine is suspended, its monotonic clock stands
 * still as well. Read leases assume that one of the two clocks runs, so the wall clock is not set back close to a suspension.
 */
export class MachineClock implements StoppableClock {
  readonly #clock: Clock
  readonly #rate: number
  readonly #beganMs: number
  readonly #deferred: (() => void)[] = []
  #wallOffsetMs = 0
  #stopped = false
  #paused = false
  /** The time of the cluster at which the current suspension began. */
  #suspendedMs: number | undefined
  /** The total duration of the earlier suspensions. */
  #lostMs = 0
  /** The wall time at which `freeze` has stopped both clocks. */
  #frozenWallMs: number | undefined
  #resumedMs = -Infinity
  #setBackMs = -Infinity

  /** A rate of 1.05 gains three minutes in an hour. */
  constructor(clock: Clock, rate: number) {
    this.#clock = clock
    this.#rate = rate
    this.#beganMs = clock.nowMs()
  }

  nowMs(): number {
    const ranMs = (this.#suspendedMs ?? this.#clock.nowMs()) - this.#beganMs - this.#lostMs
    return this.#beganMs + ranMs * this.#rate
  }

  get isPaused(): boolean {
    return this.#paused
  }

  wallMs(): number {
    return (this.#frozenWallMs ?? this.#clock.wallMs()) + this.#wallOffsetMs
  }

  shiftWall(byMs: number): void {
    if (byMs < 0) {
      if (this.#suspendedMs !== undefined || this.nowMs() < this.#resumedMs + LEASE_GUARD_MS) return
      this.#setBackMs = this.nowMs()
    }
    this.#wallOffsetMs += byMs
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const dueMs = this.nowMs() + delayMs
    let timer: Timer
    // The small addition prevents that rounding makes the timer expire before `nowMs` has reached its time.
    const wait = (leftMs: number): void => {
      timer = this.#guard(expire, (run) => this.#clock.setTimer(leftMs / this.#rate + 1e-6, run))
    }
    // After a suspension, the timer may still have time left.
    const expire = (): void => (this.nowMs() < dueMs ? wait(dueMs - this.nowMs()) : callback())
    wait(delayMs)
    return { cancel: () => timer.cancel() }
  }

  setImmediate(callback: () => void): Timer {
    return this.#guard(callback, (run) => this.#clock.setImmediate(run))
  }

  pause(): void {
    this.#paused = true
  }

  /** As `pause`, and stops the monotonic clock unless the wall clock was just set back. */
  suspend(): void {
    this.pause()
    if (this.nowMs() >= this.#setBackMs + LEASE_GUARD_MS) this.#suspendedMs ??= this.#clock.nowMs()
  }

  /** As `pause`, and stops both clocks, as a hypervisor may. They do not catch up afterward. */
  freeze(): void {
    this.pause()
    this.#suspendedMs ??= this.#clock.nowMs()
    this.#frozenWallMs ??= this.#clock.wallMs()
  }

  resume(): void {
    if (!this.#paused) return
    if (this.#frozenWallMs !== undefined)
      this.#wallOffsetMs -= this.#clock.wallMs() - this.#frozenWallMs
    this.#frozenWallMs = undefined
    if (this.#suspendedMs !== undefined) {
      this.#lostMs += this.#clock.nowMs() - this.#suspendedMs
      this.#suspendedMs = undefined
      this.#resumedMs = this.nowMs()
    }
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
