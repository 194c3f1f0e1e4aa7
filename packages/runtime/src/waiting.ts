// Waiting on a `Clock`. No wait here rejects: an aborted signal only ends it early, and the caller
// decides which error that is. A wait that has ended leaves no timer and no listener behind.

import { onAbort } from './abort.ts'
import type { Clock } from './clock.ts'
import { type Random, randomBetween } from './random.ts'

/** Lets a task wait until another one has news for it. */
export class Wakeup {
  readonly #clock: Clock
  readonly #waiters = new Set<(isWoken: boolean) => void>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Resolves with true at the next call of `wake`, or with false when the time is over or the
   * signal has aborted.
   */
  wait(timeoutMs: number = Infinity, signal?: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      if (signal?.aborted) return resolve(false)
      const end = (isWoken = false): void => {
        timer?.cancel()
        listener[Symbol.dispose]()
        this.#waiters.delete(end)
        resolve(isWoken)
      }
      const delayMs = Math.max(0, timeoutMs)
      const timer = delayMs === Infinity ? undefined : this.#clock.setTimer(delayMs, () => end())
      const listener = onAbort(signal, end)
      this.#waiters.add(end)
    })
  }

  /** Ends the waits that are in progress. It has no effect on later ones. */
  readonly wake: () => void = () => {
    for (const end of this.#waiters) end(true)
  }
}

/** Resolves after `durationMs`, or as soon as the signal has aborted. */
export function sleep(clock: Clock, durationMs: number, signal?: AbortSignal): Promise<unknown> {
  return new Wakeup(clock).wait(durationMs, signal)
}

/** Lets the event loop run, for example between two pieces of synchronous work. */
export function nextTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.setImmediate(resolve))
}

/**
 * Resolves with true when `work` has resolved or rejected, or with false if the time is over or the
 * signal aborts first. The caller awaits `work` for its outcome; a late rejection is ignored.
 */
export function settlesWithin(
  clock: Clock,
  timeoutMs: number,
  work: Promise<unknown>,
  signal?: AbortSignal,
): Promise<boolean> {
  const settled = new Wakeup(clock)
  work.then(settled.wake, settled.wake)
  return settled.wait(timeoutMs, signal)
}

/** The pauses between the attempts of something that keeps failing. */
export interface Backoff {
  readonly firstMs: number
  readonly maxMs: number
  /** The largest share of a pause that a random generator takes off it. Default: 0.75. */
  readonly jitter?: number
}

/**
 * The pause after a number of failures in a row: none after 0, `firstMs` after 1, and then twice as
 * long each time, up to `maxMs`. With `random`, it is shortened by a random share, so that
 * processes that failed together do not retry together:
 * https://aws.amazon.com/blogs/architecture/exponential-backoff-and-jitter/
 */
export function backoffMs(failures: number, backoff: Backoff, random?: Random): number {
  const { firstMs, maxMs, jitter = 0.75 } = backoff
  if (failures === 0) return 0
  const ceilingMs = Math.min(maxMs, firstMs * 2 ** (failures - 1))
  return random ? randomBetween(random, ceilingMs * (1 - jitter), ceilingMs) : ceilingMs
}
