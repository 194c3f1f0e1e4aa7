import type { NodeLimits } from '@quorumlite/wire'
import type { TimeLimit } from '../execution/request-timer.ts'
import type { FromStream, TransactionTime } from '../protocol/request-messages.ts'

/** The default of the limits on reads. A caller that waits longer has said so. */
const ORDINARY_MS = 60_000
/** A client cancels its read when its time is over. The node does so this much later, for clients that are gone. */
const CALLER_GRACE_MS = 1_000
const DAY_MS = 24 * 3_600_000

/**
 * The time of a read whose caller waits for so long, if that replaces the limits of the node. For
 * tokens it never does. 0: no timeout.
 */
export function raisedTimeOf(
  { principal }: FromStream,
  timeoutMs: number,
): TransactionTime | undefined {
  const ms = Math.min(timeoutMs || Infinity, DAY_MS)
  return principal || ms <= ORDINARY_MS ? undefined : { durationMs: ms + CALLER_GRACE_MS }
}

/** For each statement of a read in a reader thread. `raised` is from `raisedTimeOf`. */
export function readerTimeLimit(limits: NodeLimits, raised?: TransactionTime): TimeLimit {
  if (raised && raised.durationMs > limits.readerTimeLimitMs) return { ms: raised.durationMs }
  return { ms: limits.readerTimeLimitMs, name: 'readerTimeLimitMs' }
}
