import type { Clock } from '@quorumlite/runtime'
import type { StateMachine } from '../state-machine/state-machine.ts'

/** A larger change of the difference between the wall clock and the monotonic clock is a jump. */
const JUMP_MS = 1000

/** Tells how far the wall clock of a leader can be believed. One instance serves one term. */
export class TrustedClock {
  /** When the wall clock last jumped backward, by the monotonic clock. */
  setBackAtMs: number = -Infinity
  readonly #clock: Clock
  /** Wall clock readings of earlier leaders, the newest first. None exceeds a newer reading. */
  #earlierMs: number[] = []
  #offsetMs: number
  #steadySinceMs: number

  constructor(clock: Clock, { termStarts, timeMs }: Pick<StateMachine, 'termStarts' | 'timeMs'>) {
    this.#clock = clock
    this.#steadySinceMs = clock.nowMs()
    this.#offsetMs = clock.wallMs() - this.#steadySinceMs
    for (const readingMs of [timeMs, ...termStarts.map((start) => start.timeMs).toReversed()])
      if (readingMs > 0 && readingMs < (this.#earlierMs.at(-1) ?? Infinity))
        this.#earlierMs.push(readingMs)
  }

  /** Looks for a jump since the last call. */
  observe(): void {
    const nowMs = this.#clock.nowMs()
    const changeMs = this.#clock.wallMs() - nowMs - this.#offsetMs
    this.#offsetMs += changeMs
    if (Math.abs(changeMs) <= JUMP_MS) return
    this.#steadySinceMs = nowMs
    this.#earlierMs = []
    if (changeMs < 0) this.setBackAtMs = nowMs
  }

  /**
   * Returns a time that has surely passed, if wrong clocks are corrected within `uncertaintyMs`. In
   * a young term, that is the reading of an earlier leader, so that a node which only ever runs for
   * a short time makes progress too.
   */
  passedMs(uncertaintyMs: number): number {
    const nowMs = this.#clock.nowMs()
    const wallMs = nowMs + this.#offsetMs
    if (nowMs - this.#steadySinceMs >= uncertaintyMs) return wallMs
    return this.#earlierMs.find((readingMs) => readingMs <= wallMs - uncertaintyMs) ?? -Infinity
  }
}
