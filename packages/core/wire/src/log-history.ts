import { TERM_STARTS_MAX } from './limits.ts'
import type { TermStart } from './messages/replicated-state.ts'

/** The log of a cluster up to some position, as far as is needed to tell it from a copy's log. */
export interface LogHistory {
  readonly position: { readonly index: number }
  readonly termStarts: readonly TermStart[]
}

/**
 * Whether a cluster has passed through `point`, which was known before its history was read. It has
 * not if it was started from copies of its disks that are older than the point.
 *
 * @param point a log index, with the start of its term or of a later one
 */
export function isInHistory(
  { position, termStarts }: LogHistory,
  { index, termStart }: { readonly index: number; readonly termStart?: TermStart | undefined },
): boolean {
  if (index > position.index) return false
  if (!termStart) return true
  const at = termStarts.findIndex((each) => each.index === termStart.index)
  const known = termStarts[at]
  // The cluster remembers only its latest terms, so an older term is accepted.
  if (!known)
    return (
      termStarts.length >= TERM_STARTS_MAX &&
      termStarts.every((each) => termStart.index < each.index)
    )
  if (termStart.timeMs > 0 && termStart.timeMs !== known.timeMs) return false
  return index < (termStarts[at + 1]?.index ?? Infinity)
}
