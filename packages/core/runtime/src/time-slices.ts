import type { Clock } from './clock.ts'

/**
 * Work may begin for this long in one turn of the event loop. Later work waits for the next turn,
 * because a caller that runs SQL in a loop would otherwise block the process.
 */
const TIME_SLICE_MS = 1

/** Limits the time that synchronous work takes from each turn of the application's event loop. */
export class TimeSlices {
  readonly #clock: Clock
  /** When the time slice of this turn ends; undefined before the first work of a turn. */
  #endMs: number | undefined
  /** The work that waits for a time slice, in the order of its calls. Each returns whether it is done. */
  #queued: (() => boolean)[] = []
  /** Whether the first of the queued work has done only some of its steps. */
  #isInterrupted = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Calls `work` now, or in a later turn if the time slice of this turn is over. */
  run<T>(work: () => T, nowMs: number = this.#clock.nowMs()): T | Promise<T> {
    return this.hasTime(nowMs) ? work() : this.#enqueue(work)
  }

  /**
   * Calls `step` until it returns something other than `again`. That can take several turns, but no
   * other call of this method takes a step in between.
   */
  runSteps<T>(step: () => T | 'again'): T | Promise<T> {
    if (this.#isInterrupted || !this.hasTime()) return this.#enqueue(step, 'again') as Promise<T>
    do {
      const result = step()
      if (result !== 'again') return result
    } while (this.hasTime())
    const rest = this.#enqueue(step, 'again') as Promise<T>
    this.#queued.unshift(this.#queued.pop()!)
    this.#isInterrupted = true
    return rest
  }

  /** Whether work may begin now. The first call in a turn starts the time slice. */
  hasTime(nowMs: number = this.#clock.nowMs()): boolean {
    if (this.#endMs !== undefined) return nowMs < this.#endMs
    this.#endMs = nowMs + TIME_SLICE_MS
    this.#clock.setImmediate(() => this.#beginTurn())
    return true
  }

  /** Lets the time slice of this turn last at least until `endMs`. */
  extend(endMs: number): void {
    if (this.#endMs === undefined) this.hasTime()
    this.#endMs = Math.max(this.#endMs!, endMs)
  }

  #enqueue<T>(work: () => T, again?: T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#queued.push(() => {
        try {
          const result = work()
          if (again !== undefined && result === again) return false
          resolve(result)
        } catch (error) {
          reject(error as Error)
        }
        return true
      })
    })
  }

  #beginTurn(): void {
    this.#endMs = undefined
    const queued = this.#queued
    let count = 0
    while (count < queued.length && this.hasTime()) {
      this.#isInterrupted = !queued[count]!()
      if (!this.#isInterrupted) count++
    }
    if (count > 0) this.#queued = queued.slice(count)
  }
}
