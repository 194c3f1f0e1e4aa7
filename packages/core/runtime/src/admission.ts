// Admission control: refuses calls that would wait too long, so that the others finish in time.
//
// A long backlog is not overload. A burst, a fixed number of callers and a failover all cause one,
// and their calls can succeed. So nothing is refused until calls have been arriving faster than they
// are served for half of their timeout, or until most callers give up although the backlog is
// moving. From then on, a call is admitted only if its expected waiting time is short.
//
// A call waits in several places, in up to three threads. So its backlog is a `FairQueue` that
// mirrors the whole way, and tells how many calls will be served before a new one.

import type { Clock } from './clock.ts'
import { FairQueue, type Place } from './fair-queue.ts'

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
/** An account is also admitted if its turn comes within this part of the backlog, which others cause. */
const LIGHT_RATIO = 0.75
/** A probe continues if halving the backlog has cut the latency to this part. */
const PROBE_GAIN_RATIO = 0.75

export interface AdmissionRequest {
  /** Infinity for a call that is never refused or shed. */
  readonly timeoutMs: number
  /** The number of calls that arrive and end together. */
  readonly count?: number
  /** The account of the call, if the backlog is served round-robin. */
  readonly path?: readonly unknown[]
  /** Set for work that is counted, but never refused or shed. */
  readonly isExempt?: boolean
  /** Ends the call early, if an overload begins while it is far back in the backlog. */
  readonly shed?: (() => void) | undefined
}

/** A call from its admission until `Admission.leave`. */
export interface AdmittedCall extends Required<AdmissionRequest> {
  readonly key: string
  readonly startMs: number
  /** Undefined while the call is suspended. */
  place: Place<AdmittedCall> | undefined
  hasLeft: boolean
}

const NO_PATH: readonly unknown[] = []

/** Keeps a backlog for each key, such as a database. The overload of one affects no other. */
export class Admission {
  readonly #clock: Clock
  readonly #backlogs = new Map<string, Backlog>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Returns undefined if the call is refused. */
  enter(key: string, request: AdmissionRequest): AdmittedCall | undefined {
    const { timeoutMs, count = 1, path = NO_PATH, isExempt = false, shed } = request
    const startMs = this.#clock.nowMs()
    const place = undefined
    const call = { key, startMs, timeoutMs, count, path, isExempt, shed, place, hasLeft: false }
    return this.#backlogOf(key, startMs).add(call) ? call : undefined
  }

  /**
   * Whether `enter` would refuse a call now, because of an overload that has begun. The call then counts
   * as an arrival. This spares a caller the preparation of a call that would be refused.
   */
  refuses(key: string, timeoutMs: number): boolean {
    const backlog = this.#backlogs.get(key)
    return backlog?.isOverloaded === true && backlog.refuses(timeoutMs, this.#clock.nowMs())
  }

  /** Takes a call out of its backlog while it waits for its caller instead of the database. */
  suspend(call: AdmittedCall): void {
    const backlog = this.#backlogs.get(call.key)
    backlog?.remove(call)
    if (backlog?.isIdle) this.#backlogs.delete(call.key)
  }

  resume(call: AdmittedCall): void {
    if (!call.hasLeft && !call.place) this.#backlogOf(call.key, this.#clock.nowMs()).enqueue(call)
  }

  /**
   * Does nothing if the call has already left.
   *
   * @param isServed whether the work was done, even if its result is an error
   * @param isAbandoned whether the caller had stopped waiting
   */
  leave(call: AdmittedCall, isServed: boolean, isAbandoned: boolean): void {
    const backlog = call.hasLeft ? undefined : this.#backlogs.get(call.key)
    call.hasLeft = true
    if (!backlog) return
    backlog.remove(call)
    if (backlog.isIdle) return void this.#backlogs.delete(call.key)
    const nowMs = this.#clock.nowMs()
    if (isServed) backlog.onServed(call, nowMs)
    if (isAbandoned) backlog.onAbandoned(call, nowMs)
  }

  #backlogOf(key: string, nowMs: number): Backlog {
    let backlog = this.#backlogs.get(key)
    if (!backlog) this.#backlogs.set(key, (backlog = new Backlog(nowMs)))
    return backlog
  }
}

class Backlog {
  readonly #calls = new FairQueue<AdmittedCall>(false)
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
  /** Set from the beginning of an overload until the next arrival, which sheds the excess. */
  #hasExcess = false
  /**
   * If the backlog began with a stall, even its fastest call was slow only because it waited. A probe
   * tells that from calls that are slow by themselves: it halves the backlog while that lowers the
   * latency.
   */
  #probe: { readonly startMs: number; readonly fastestMs: number } | undefined

  constructor(nowMs: number) {
    this.#windowStartMs = this.#servedAtMs = nowMs
  }

  get isIdle(): boolean {
    return this.#calls.size === 0 && this.#refusedTimeoutMs === 0
  }

  get isOverloaded(): boolean {
    return this.#refusedTimeoutMs > 0
  }

  refuses(timeoutMs: number, nowMs: number): boolean {
    if (this.#admits(timeoutMs, NO_PATH, nowMs)) return false
    this.#arrived++
    return true
  }

  add(call: AdmittedCall): boolean {
    this.#arrived += call.count
    if (!call.isExempt && !this.#admits(call.timeoutMs, call.path, call.startMs)) return false
    this.enqueue(call)
    return true
  }

  enqueue(call: AdmittedCall): void {
    call.place = this.#calls.add(call.path, call, call.count)
  }

  remove(call: AdmittedCall): void {
    if (call.place) this.#calls.remove(call.place)
    call.place = undefined
  }

  onServed({ startMs, timeoutMs, count }: AdmittedCall, nowMs: number): void {
    const wasStalled = this.#isStalledFor(timeoutMs, nowMs)
    this.#servedAtMs = nowMs
    this.#served += count
    this.#fastestMs = Math.min(this.#fastestMs, nowMs - startMs)
    if (this.#probe && startMs > this.#probe.startMs) {
      const hasGained = this.#fastestMs < PROBE_GAIN_RATIO * this.#probe.fastestMs
      this.#probe = hasGained ? { startMs: nowMs, fastestMs: this.#fastestMs } : undefined
    }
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
    if (this.#abandoned < Math.max(BACKLOG_MIN, this.#served) || this.#mayRefuse(call.timeoutMs))
      return
    const waitedMs = nowMs - call.startMs
    if (call.timeoutMs !== Infinity && this.#servedPerMs > 0 && this.#isTooSlowFor(waitedMs, nowMs))
      this.#beginOverload(call.timeoutMs, nowMs)
  }

  #admits(timeoutMs: number, path: readonly unknown[], nowMs: number): boolean {
    if (this.#refusedTimeoutMs > 0 && this.#hasCalmed(nowMs))
      this.#refusedTimeoutMs = this.#growthMs = 0
    const hasGrown = this.#growthMs >= Math.max(GROWTH_MS_MIN, timeoutMs / 2)
    if (hasGrown && !this.#mayRefuse(timeoutMs) && this.#isTooSlowFor(timeoutMs, nowMs))
      this.#beginOverload(timeoutMs, nowMs)
    if (!this.#mayRefuse(timeoutMs)) return true
    if (this.#hasExcess) this.#shedBeyond(this.#sizeMax(timeoutMs))
    const sizeMax = this.#sizeMax(timeoutMs, this.#probe?.fastestMs)
    if (this.#calls.ahead(path) < Math.max(sizeMax, LIGHT_RATIO * this.#calls.size)) return true
    this.#refusedAtMs = nowMs
    return false
  }

  #mayRefuse(timeoutMs: number): boolean {
    return this.#refusedTimeoutMs > 0 && timeoutMs <= this.#refusedTimeoutMs
  }

  /** Whether the backlog is moving, but a new call would spend half of this time in it. */
  #isTooSlowFor(timeoutMs: number, nowMs: number): boolean {
    const sizeMin = Math.max(BACKLOG_MIN, (this.#servedPerMs * timeoutMs) / 2)
    return this.#calls.size >= sizeMin && !this.#isStalledFor(timeoutMs, nowMs)
  }

  /** A stall has another cause than load, such as a failover or a long transaction. */
  #isStalledFor(timeoutMs: number, nowMs: number): boolean {
    const slowCallsMs = this.#fastestMs === Infinity ? 0 : 2 * this.#fastestMs
    return nowMs - this.#servedAtMs > Math.max(timeoutMs / 4, slowCallsMs)
  }

  #hasCalmed(nowMs: number): boolean {
    return nowMs - this.#refusedAtMs > CALM_MS || nowMs - this.#servedAtMs > this.#refusedTimeoutMs
  }

  #beginOverload(timeoutMs: number, nowMs: number): void {
    // Calls with the same timeout arrive with different amounts of it left.
    this.#refusedTimeoutMs = 1.5 * timeoutMs
    // Callers can also give up during a burst, whose other calls can still succeed.
    this.#hasExcess = this.#growthMs >= GROWTH_MS_MIN
    this.#probe = { startMs: nowMs, fastestMs: this.#fastestMs }
    this.#refusedAtMs = nowMs
  }

  /**
   * The size at which the expected wait is too long, by Little's law. If calls are slow even
   * without a backlog, the wait has to cover that time, or the throughput would fall.
   */
  #sizeMax(timeoutMs: number, probedMs?: number): number {
    const usualMs = Math.min(WAIT_MS_MAX, timeoutMs / 4)
    const slowMs = probedMs === undefined ? 2 * this.#fastestMs : probedMs / 2
    const waitMs = 2 * this.#fastestMs > usualMs ? slowMs : usualMs
    return Math.max(ADMITTED_MIN, this.#servedPerMs * waitMs)
  }

  #shedBeyond(sizeMax: number): void {
    this.#hasExcess = false
    const inOrder: AdmittedCall[] = []
    while (this.#calls.size > 0) inOrder.push(this.#calls.take()!)
    const excess: AdmittedCall[] = []
    for (const call of inOrder) {
      const isExcess = this.#calls.size >= sizeMax
      if (isExcess && !call.isExempt && this.#mayRefuse(call.timeoutMs)) excess.push(call)
      this.enqueue(call)
    }
    // The last goes first, because the end of a call can start the one behind it.
    for (const call of excess.toReversed()) call.shed?.()
  }
}
