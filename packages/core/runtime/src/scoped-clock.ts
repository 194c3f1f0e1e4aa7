import type { Clock, Timer } from './clock.ts'

export interface ScopedClock extends Clock {
  /** Cancels all timers of this clock, and ignores new ones. */
  close(): void
}

/**
 * Creates a clock whose timers can all be cancelled at once. That is needed when a node stops while
 * its process continues.
 */
export function createScopedClock(clock: Clock): ScopedClock {
  return new NodeClock(clock)
}

class NodeClock implements ScopedClock {
  readonly #clock: Clock
  readonly #timers = new Set<Timer>()
  #closed = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  nowMs(): number {
    return this.#clock.nowMs()
  }

  wallMs(): number {
    return this.#clock.wallMs()
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return this.#schedule(callback, (run) => this.#clock.setTimer(delayMs, run))
  }

  setImmediate(callback: () => void): Timer {
    return this.#schedule(callback, (run) => this.#clock.setImmediate(run))
  }

  close(): void {
    this.#closed = true
    for (const timer of this.#timers) timer.cancel()
    this.#timers.clear()
  }

  #schedule(callback: () => void, set: (run: () => void) => Timer): Timer {
    if (this.#closed) return NEVER
    const inner = set(() => {
      this.#timers.delete(timer)
      callback()
    })
    const timer: Timer = {
      cancel: () => {
        this.#timers.delete(timer)
        inner.cancel()
      },
    }
    this.#timers.add(timer)
    return timer
  }
}

const NEVER: Timer = { cancel: () => undefined }
