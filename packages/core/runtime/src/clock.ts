// The clock of all quorumlite code. Nothing else reads the time or sets a timer, so that the
// simulator can run clusters on a virtual clock.

import { performance } from 'node:perf_hooks'
import * as timers from 'node:timers'
import type { Timer, Timers } from './browser/timers.ts'

export type { Timer }

// Fake timers in an application's tests replace the global timer functions, which would stall every
// request. The functions captured here remain the real ones.
const { clearImmediate, clearTimeout, setImmediate, setTimeout } = timers

/** Works like the global `queueMicrotask`, but is not affected by the fake timers of Jest. */
export function queueMicrotask(callback: () => void): void {
  void Promise.resolve().then(callback)
}

/** Lets the event loop run, for example between two pieces of synchronous work. */
export function nextTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.setImmediate(resolve))
}

export interface Clock extends Timers {
  /** Monotonic time in milliseconds, with fractions. Only differences are meaningful. */
  nowMs(): number
  /**
   * Milliseconds since the Unix epoch. It may jump in either direction: never measure a duration
   * with it.
   */
  wallMs(): number
  /** The CPU time used by the calling thread. Not available in simulations. */
  cpuMs?(): number
  /**
   * Runs `callback` at the end of the current turn of the event loop. Work is batched until then.
   */
  setImmediate(callback: () => void): Timer
}

/** The longest delay of `setTimeout`, 24 days. With a longer one it fires immediately. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

/** The system clock. Its timers keep the process alive until they fire or are cancelled. */
export const systemClock: Clock = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  cpuMs() {
    // Other runtimes may lack the function for threads.
    const { user, system } =
      (process as Partial<typeof process>).threadCpuUsage?.() ?? process.cpuUsage()
    return (user + system) / 1000
  },
  setTimer: (delayMs, callback) => new SystemTimer(delayMs, callback),
  setImmediate(callback) {
    const immediate = setImmediate(callback)
    return { cancel: () => clearImmediate(immediate) }
  },
}

class SystemTimer implements Timer {
  #timeout: NodeJS.Timeout

  constructor(delayMs: number, callback: () => void) {
    this.#timeout = this.#wait(delayMs, callback)
  }

  cancel(): void {
    clearTimeout(this.#timeout)
  }

  #wait(leftMs: number, callback: () => void): NodeJS.Timeout {
    if (leftMs <= TIMEOUT_MS_MAX) return setTimeout(callback, leftMs)
    return setTimeout(() => {
      this.#timeout = this.#wait(leftMs - TIMEOUT_MS_MAX, callback)
    }, TIMEOUT_MS_MAX)
  }
}
