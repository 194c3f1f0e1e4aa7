// A cluster that is started from older copies of its disks keeps its ids, and uses the same log
// indexes and terms a second time. The index and the time at which each term began tell the two
// histories apart, much as the timeline history of PostgreSQL does. Followers and the archive
// compare them.

import { TERM_STARTS_MAX, type TermStart } from '@quorumlite/wire'

interface AppliedEntry {
  readonly index: number
  readonly isFirstOfTerm: boolean
  /** The entry's time by the leader's clock. The empty entry that begins a term has no time. */
  readonly timeMs: number | undefined
}

/** Returns the starts of the last terms after this entry, the oldest first. */
export function termStartsAfter(
  starts: readonly TermStart[],
  { index, isFirstOfTerm, timeMs = 0 }: AppliedEntry,
): readonly TermStart[] {
  const last = starts.at(-1)
  if (isFirstOfTerm || !last) return [...starts, { index, timeMs }].slice(-TERM_STARTS_MAX)
  return last.timeMs === 0 && timeMs > 0 ? starts.with(-1, { index: last.index, timeMs }) : starts
}
