// A clock that moves only when a test advances it. Simulated time passes quickly, and events always
// have the same order.

import assert from 'node:assert'
import type { Clock, Timer } from '@quorumlite/runtime'

export interface VirtualClock extends Clock {
  /** Advances by `durationMs`. Runs due timers in order, and all promise jobs after each one. */
  advance(durationMs: number): Promise<void>
  /** Advances to the next timer and runs it. Resolves with false if there is none. */
  runNext(): Promise<boolean>
  /**
   * Runs timers one at a time until `condition` holds. Resolves with false if it does not hold
   * within `limitMs`, or if no timers are left.
   */
  runUntil(condition: () => boolean, limitMs: number): Promise<boolean>
  /** Changes only the wall clock, as an operator or NTP does. */
  shiftWall(byMs: number): void
  /** Number of pending timers, to detect leaks. */
  readonly timerCount: number
}

export interface VirtualClockOptions {
  /** Initial wall clock, in milliseconds since the Unix epoch. Default: 2026-01-01. */
  readonly wallMs?: number
  /**
   * The real event loop gets a turn after this many callbacks, for libraries that use
   * `setImmediate`. Promise jobs run after every callback regardless. Default: 1. Higher values are
   * faster, because a turn of the event loop costs more than most callbacks.
   */
  readonly turnEvery?: number
}

/**
 * @example
 * const clock = createVirtualClock()
 * clock.setTimer(1000, () => console.log('one second later'))
 * await clock.advance(1000)
 */
export function createVirtualClock(options: VirtualClockOptions = {}): VirtualClock {
  return new QueueClock(options)
}

interface Scheduled {
  readonly atMs: number
  /** A sequence number that orders timers with the same time. */
  readonly order: number
  readonly callback: () => void
  cancelled: boolean
}

class QueueClock implements VirtualClock {
  readonly #heap = new TimerHeap()
  #immediates: Scheduled[] = []
  #nowMs = 0
  #wallOffsetMs: number
  #order = 0
  #live = 0
  #running = false
  readonly #turnEvery: number
  #callbacks = 0

  constructor({ wallMs = Date.UTC(2026, 0, 1), turnEvery = 1 }: VirtualClockOptions) {
    this.#wallOffsetMs = wallMs
    this.#turnEvery = turnEvery
  }

  get timerCount(): number {
    return this.#live
  }

  nowMs(): number {
    return this.#nowMs
  }

  wallMs(): number {
    return Math.floor(this.#wallOffsetMs + this.#nowMs)
  }

  shiftWall(byMs: number): void {
    this.#wallOffsetMs += byMs
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    // The message is built only on failure, because this function runs for every simulated event.
    if (!Number.isFinite(delayMs)) assert.fail(`a timer needs a finite delay, got ${delayMs}`)
    const scheduled = this.#schedule(this.#nowMs + Math.max(0, delayMs), callback)
    this.#heap.push(scheduled)
    return this.#timerOf(scheduled)
  }

  setImmediate(callback: () => void): Timer {
    const scheduled = this.#schedule(this.#nowMs, callback)
    this.#immediates.push(scheduled)
    return this.#timerOf(scheduled)
  }

  async advance(durationMs: number): Promise<void> {
    assert(durationMs >= 0)
    const endMs = this.#nowMs + durationMs
    await this.#exclusively(async () => {
      while (await this.#runDue(endMs)) {
        // #runDue does the work.
      }
      this.#nowMs = endMs
    })
  }

  async runNext(): Promise<boolean> {
    return this.#exclusively(() => this.#runDue(Infinity))
  }

  async runUntil(condition: () => boolean, limitMs: number): Promise<boolean> {
    const endMs = this.#nowMs + limitMs
    return this.#exclusively(async () => {
      while (!condition()) {
        if (!(await this.#runDue(endMs))) return condition()
      }
      return true
    })
  }

  #schedule(atMs: number, callback: () => void): Scheduled {
    this.#live += 1
    return { atMs, order: this.#order++, callback, cancelled: false }
  }

  #timerOf(scheduled: Scheduled): Timer {
    return {
      cancel: () => {
        if (scheduled.cancelled) return
        scheduled.cancelled = true
        this.#live -= 1
      },
    }
  }

  /** Prevents two callers from advancing the clock at the same time. */
  async #exclusively<T>(run: () => Promise<T>): Promise<T> {
    assert(!this.#running, 'the virtual clock is already advancing')
    this.#running = true
    try {
      await settlePromises()
      return await run()
    } finally {
      this.#running = false
    }
  }

  /** Runs one callback that is due by `endMs`, and then all promise jobs. */
  async #runDue(endMs: number): Promise<boolean> {
    const due = this.#takeDue(endMs)
    if (due === undefined) return false
    this.#nowMs = Math.max(this.#nowMs, due.atMs)
    due.cancelled = true
    this.#live -= 1
    due.callback()
    await (++this.#callbacks % this.#turnEvery === 0 ? settlePromises() : settlePromiseJobs())
    return true
  }

  #takeDue(endMs: number): Scheduled | undefined {
    for (;;) {
      const immediate = this.#immediates.shift()
      if (immediate === undefined) break
      if (!immediate.cancelled) return immediate
    }
    for (;;) {
      const next = this.#heap.peek()
      if (next === undefined || (next.atMs > endMs && !next.cancelled)) return undefined
      this.#heap.pop()
      if (!next.cancelled) return next
    }
  }
}

/** Waits for a turn of the real event loop, which begins after all promise jobs. */
function settlePromises(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}

/**
 * Waits for all promise jobs without a turn of the event loop: Node runs them before the next tick.
 * This holds only if it is called from a promise job, as after an `await`.
 */
function settlePromiseJobs(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve))
}

/** A binary heap, ordered by time and then by creation. */
class TimerHeap {
  readonly #items: Scheduled[] = []

  peek(): Scheduled | undefined {
    return this.#items[0]
  }

  push(item: Scheduled): void {
    const items = this.#items
    let index = items.length
    items.push(item)
    while (index > 0) {
      const parent = (index - 1) >> 1
      if (!isBefore(item, items[parent]!)) break
      items[index] = items[parent]!
      index = parent
    }
    items[index] = item
  }

  pop(): Scheduled | undefined {
    const items = this.#items
    const first = items[0]
    const last = items.pop()
    if (first === undefined || last === undefined || items.length === 0) return first
    let index = 0
    for (;;) {
      let child = 2 * index + 1
      if (child >= items.length) break
      if (child + 1 < items.length && isBefore(items[child + 1]!, items[child]!)) child += 1
      if (!isBefore(items[child]!, last)) break
      items[index] = items[child]!
      index = child
    }
    items[index] = last
    return first
  }
}

function isBefore(a: Scheduled, b: Scheduled): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order)
}
