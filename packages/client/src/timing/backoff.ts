import { type Random, randomBetween } from '@quorumlite/runtime'

const BACKOFF_FIRST_MS = 20
const BACKOFF_MAX_MS = 500

/**
 * The pause before a retry. It is 0 for attempt 0, then doubles up to `maxMs`, with random jitter
 * so that clients that lost the same leader do not retry at the same time:
 * https://aws.amazon.com/blogs/architecture/exponential-backoff-and-jitter/
 */
export function backoffMs(attempt: number, random: Random, maxMs: number = BACKOFF_MAX_MS): number {
  if (attempt === 0) return 0
  const ceilingMs = Math.min(maxMs, BACKOFF_FIRST_MS * 2 ** (attempt - 1))
  return randomBetween(random, ceilingMs / 4, ceilingMs)
}
