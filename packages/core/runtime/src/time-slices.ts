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
  /** The work that waits for a time slice, in the order of its calls. */
  #queued: (() => void)[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Calls `work` now, or in a later turn if the time slice of this turn is over. */
  run<T>(work: () => T, nowMs: number = this.#clock.nowMs()): T | Promise<T> {
    if (this.hasTime(nowMs)) return work()
    return new Promise((resolve, reject) => {
      this.#queued.push(() => {
        try {
          resolve(work())
        } catch (error) {
          reject(error as Error)
        }
      })
    })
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

  #beginTurn(): void {
    this.#endMs = undefined
    const queued = this.#queued
    let count = 0
    while (count < queued.length && this.hasTime()) queued[count++]!()
    if (count > 0) this.#queued = queued.slice(count)
  }
}
