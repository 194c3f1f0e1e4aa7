// Waiting in real time. Simulated clusters have their own `until`, which advances virtual time.

import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'

/** The same options as for vitest's `expect.poll`, so that a test can share them. */
export interface WaitOptions {
  /** In milliseconds. Default: 60,000. */
  readonly timeout?: number
  /** The delay between two attempts, in milliseconds. 0 is one event loop turn. Default: 50. */
  readonly interval?: number
}

type Falsy = false | 0 | '' | null | undefined

/**
 * Polls until `condition` returns a truthy value, and returns that value. An error from `condition`
 * ends the wait.
 *
 * @param what the awaited state, which completes the message "timed out waiting for"
 */
export async function until<T>(
  condition: () => T | Falsy | Promise<T | Falsy>,
  what: string | (() => string) = String(condition),
  { timeout = 60_000, interval = 50 }: WaitOptions = {},
): Promise<T> {
  const deadlineMs = performance.now() + timeout
  for (;;) {
    const result = await condition()
    if (result) return result
    if (performance.now() > deadlineMs) {
      const state = typeof what === 'string' ? what : what()
      throw new Error(`timed out after ${timeout} ms waiting for ${state}`)
    }
    await (interval > 0 ? sleep(interval) : nextTurn())
  }
}

/** Repeats `attempt` until it does not throw, and returns its result. A timeout throws its last error. */
export async function untilSucceeds<T>(
  attempt: () => T | Promise<T>,
  options?: WaitOptions,
): Promise<T> {
  let lastError: unknown
  const condition = async (): Promise<[T] | undefined> => {
    try {
      return [await attempt()]
    } catch (error) {
      lastError = error
      return undefined
    }
  }
  const [result] = await until(condition, 'success', options).catch(() => Promise.reject(lastError))
  return result
}
