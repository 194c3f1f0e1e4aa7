// Admission control: refuses calls that would wait too long, so that the others finish in time.
//
// A long backlog is not overload. A burst, a fixed number of callers and a failover all cause one,
// and their calls can succeed. So nothing is refused until calls have been arriving faster than they
// are served for half of their timeout, or until most callers give up although the backlog is
// moving. From then on, a call is admitted only if its expected waiting time is short.

import type { Clock } from './clock.ts'

/** Rates are measured over windows of at least this length. */
const WINDOW_MS = 250
/** A window counts as growth if the arrivals exceed the served calls by this factor. */
const GROWTH_RATIO = 1.1
/** The backlog has to grow at least this long, which one burst cannot cause. */
const GROWTH_MS_MIN = 750
/** Under overload, the longest expected wait. At half of the capacity it drains in twice this time. */
const WAIT_MS_MAX = 400
/** The overload has ended when no call has been refused for this long. */
const CALM_MS = 1000
/** A smaller backlog is never taken for overload, because its rates are mostly noise. */
const BACKLOG_MIN = 8
/** This many calls are always admitted. */
const ADMITTED_MIN = 2

/** A call from its admission until `Admission.leave`. */
export interface AdmittedCall {
  readonly key: string
  readonly startMs: number
  /** Infinity for a call that is never refused or shed. */
  readonly timeoutMs: number
  readonly count: number
  readonly shed: (() => void) | undefined
}

/** Keeps a backlog for each key, such as a database. The overload of one affects no other. */
export class Admission {
  readonly #clock: Clock
  readonly #backlogs = new Map<string, Backlog>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Returns undefined if the call is refused.
   *
   * @param count the number of calls that arrive and end together
   * @param shed ends the call early, if an overload begins while it is far back in the backlog
   */
  enter(key: string, timeoutMs: number, count = 1, shed?: () => void): AdmittedCall | undefined {
    const startMs = this.#clock.nowMs()
    let backlog = this.#backlogs.get(key)
    if (!backlog) this.#backlogs.set(key, (backlog = new Backlog(startMs)))
    const call = { key, startMs, timeoutMs, count, shed }
    return backlog.add(call) ? call : undefined
  }

  /**
   * @param isServed whether the work was done, even if its result is an error
   * @param isAbandoned whether the caller had stopped waiting
   */
  leave(call: AdmittedCall, isServed: boolean, isAbandoned: boolean): void {
    const backlog = this.#backlogs.get(call.key)!
    const nowMs = this.#clock.nowMs()
    backlog.remove(call)
    if (isServed) backlog.onServed(call, nowMs)
    if (isAbandoned) backlog.onAbandoned(call, nowMs)
    if (backlog.isIdle) this.#backlogs.delete(call.key)
  }
}

class Backlog {
  /** In the order of arrival. */
  readonly #calls = new Set<AdmittedCall>()
  #size = 0
  #windowStartMs: number
  #arrived = 0
  #served = 0
  #abandoned = 0
  #servedAtMs: number
  #servedPerMs = 0
  #fastestMs = Infinity
  /** How long the backlog has been growing. It falls twice as fast while the backlog does not. */
  #growthMs = 0
  /** Under overload, calls with a timeout up to this one are refused. Otherwise 0. */
  #refusedTimeoutMs = 0
  #refusedAtMs = 0

  constructor(nowMs: number) {
    this.#windowStartMs = this.#servedAtMs = nowMs
  }

  get isIdle(): boolean {
    return this.#size === 0 && this.#refusedTimeoutMs === 0
  }

  add(call: AdmittedCall): boolean {
    const { startMs: nowMs, timeoutMs, count } = call
    this.#arrived += count
    if (this.#refusedTimeoutMs > 0 && this.#hasCalmed(nowMs))
      this.#refusedTimeoutMs = this.#growthMs = 0
    const hasGrown = this.#growthMs >= Math.max(GROWTH_MS_MIN, timeoutMs / 2)
    if (hasGrown && !this.#mayRefuse(call) && this.#isTooSlowFor(timeoutMs, nowMs)) {
      this.#beginOverload(timeoutMs, nowMs)
      this.#shedBeyond(this.#sizeMax(timeoutMs))
    }
    if (this.#mayRefuse(call) && this.#size >= this.#sizeMax(timeoutMs)) {
      this.#refusedAtMs = nowMs
      return false
    }
    this.#calls.add(call)
    this.#size += count
    return true
  }

  remove(call: AdmittedCall): void {
    this.#calls.delete(call)
    this.#size -= call.count
  }

  onServed({ startMs, timeoutMs, count }: AdmittedCall, nowMs: number): void {
    const wasStalled = this.#isStalledFor(timeoutMs, nowMs)
    this.#servedAtMs = nowMs
    this.#served += count
    this.#fastestMs = Math.min(this.#fastestMs, nowMs - startMs)
    const windowMs = nowMs - this.#windowStartMs
    if (windowMs < WINDOW_MS) return
    const rate = this.#served / windowMs
    this.#servedPerMs = (rate + (this.#servedPerMs || rate)) / 2
    const changeMs = this.#arrived > GROWTH_RATIO * this.#served ? windowMs : -2 * windowMs
    this.#growthMs = wasStalled ? 0 : Math.max(0, this.#growthMs + changeMs)
    this.#windowStartMs = nowMs
    this.#arrived = this.#served = this.#abandoned = 0
  }

  /** Detects the overload of callers who give up before their timeout, as HTTP clients do. */
  onAbandoned(call: AdmittedCall, nowMs: number): void {
    this.#abandoned += call.count
    if (this.#abandoned < Math.max(BACKLOG_MIN, this.#served) || this.#mayRefuse(call)) return
    const waitedMs = nowMs - call.startMs
    if (call.timeoutMs !== Infinity && this.#servedPerMs > 0 && this.#isTooSlowFor(waitedMs, nowMs))
      this.#beginOverload(call.timeoutMs, nowMs)
  }

  #mayRefuse({ timeoutMs }: AdmittedCall): boolean {
    return this.#refusedTimeoutMs > 0 && timeoutMs <= this.#refusedTimeoutMs
  }

  /** Whether the backlog is moving, but a new call would spend half of this time in it. */
  #isTooSlowFor(timeoutMs: number, nowMs: number): boolean {
    const sizeMin = Math.max(BACKLOG_MIN, (this.#servedPerMs * timeoutMs) / 2)
    return this.#size >= sizeMin && !this.#isStalledFor(timeoutMs, nowMs)
  }

  /** A stall has another cause than load, such as a failover or a long transaction. */
  #isStalledFor(timeoutMs: number, nowMs: number): boolean {
    return nowMs - this.#servedAtMs > timeoutMs / 4
  }

  #hasCalmed(nowMs: number): boolean {
    return nowMs - this.#refusedAtMs > CALM_MS || nowMs - this.#servedAtMs > this.#refusedTimeoutMs
  }

  #beginOverload(timeoutMs: number, nowMs: number): void {
    // Calls with the same timeout arrive with different amounts of it left.
    this.#refusedTimeoutMs = 1.5 * timeoutMs
    this.#refusedAtMs = nowMs
  }

  /**
   * The size at which the expected wait is too long, by Little's law. If calls are slow even
   * without a backlog, the wait has to cover that time, or the throughput would fall.
   */
  #sizeMax(timeoutMs: number): number {
    const waitMs = Math.max(Math.min(WAIT_MS_MAX, timeoutMs / 4), 2 * this.#fastestMs)
    return Math.max(ADMITTED_MIN, this.#servedPerMs * waitMs)
  }

  #shedBeyond(sizeMax: number): void {
    let ahead = 0
    for (const call of this.#calls) {
      if (ahead >= sizeMax && this.#mayRefuse(call)) call.shed?.()
      ahead += call.count
    }
  }
}
