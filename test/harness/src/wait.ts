import { setTimeout as sleep } from 'node:timers/promises'

export interface WaitOptions {
  /** Default: 60 seconds. */
  readonly timeoutMs?: number
  /** The delay between two checks. Default: 50 ms. */
  readonly intervalMs?: number
}

type Falsy = false | 0 | '' | null | undefined

/**
 * Polls in real time until `condition` returns a truthy value, and returns that value. An error
 * from `condition` ends the wait.
 *
 * @param what the awaited state, which completes the message "timed out waiting for"
 */
export async function until<T>(
  condition: () => T | Falsy | Promise<T | Falsy>,
  what: string,
  { timeoutMs = 60_000, intervalMs = 50 }: WaitOptions = {},
): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs
  for (;;) {
    const result = await condition()
    if (result) return result
    if (performance.now() > deadlineMs)
      throw new Error(`timed out after ${timeoutMs} ms waiting for ${what}`)
    await sleep(intervalMs)
  }
}
