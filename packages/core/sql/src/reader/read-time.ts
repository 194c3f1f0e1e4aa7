import type { NodeLimits } from '@quorumlite/wire'
import type { TimeLimit } from '../execution/request-timer.ts'
import type { FromStream, TransactionTime } from '../protocol/request-messages.ts'

/**
 * The default of the node's time limits for reads. A client with a longer timeout has deliberately
 * asked for more time.
 */
const ORDINARY_MS = 60_000
/**
 * A client cancels its read when its timeout expires. The node ends the read this much later, in
 * case the client is gone.
 */
const CALLER_GRACE_MS = 1_000
const DAY_MS = 24 * 3_600_000

/**
 * Returns the time limit for a read whose client waits unusually long (a `timeoutMs` of 0 means
 * forever). That limit then replaces those of the node. Returns undefined for ordinary timeouts,
 * and always for clients with a token.
 */
export function raisedTimeOf(
  { principal }: FromStream,
  timeoutMs: number,
): TransactionTime | undefined {
  const ms = Math.min(timeoutMs || Infinity, DAY_MS)
  return principal || ms <= ORDINARY_MS ? undefined : { durationMs: ms + CALLER_GRACE_MS }
}

/**
 * Returns the time limit for each statement of a read in a reader thread. `raised` is the result of
 * `raisedTimeOf`.
 */
export function readerTimeLimit(limits: NodeLimits, raised?: TransactionTime): TimeLimit {
  if (raised && raised.durationMs > limits.readerTimeLimitMs) return { ms: raised.durationMs }
  return { ms: limits.readerTimeLimitMs, name: 'readerTimeLimitMs' }
}
