import { TERM_STARTS_MAX } from '../limits.ts'
import type { TermStart } from './replicated-state.ts'

/** A summary of a cluster's log, with enough detail to distinguish it from a copy's log. */
export interface LogHistory {
  readonly position: { readonly index: number }
  readonly termStarts: readonly TermStart[]
}

/**
 * Whether a cluster's history includes `point`, which must have been observed before the history
 * was read. It does not if the cluster was started from disk copies taken before that point.
 *
 * @param point a log index, with the start of its term or of a later term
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

/** The terms of a node's log up to a committed index. */
export interface CommittedHistory {
  readonly index: number
  readonly termStarts: readonly TermStart[]
}

/** Whether two nodes have committed different entries in the part of the log that both cover. */
export function haveDiverged(a: CommittedHistory, b: CommittedHistory): boolean {
  return contradicts(a, b) || contradicts(b, a)
}

/** Whether `claimed` has a term start, or a time of one, that `known` rules out. */
function contradicts(claimed: CommittedHistory, known: CommittedHistory): boolean {
  const [oldest, latest] = [known.termStarts[0], known.termStarts.at(-1)]
  if (!oldest || !latest) return false
  const knownIndex = Math.max(known.index, latest.index)
  const knownTimes = new Map(known.termStarts.map(({ index, timeMs }) => [index, timeMs]))
  const mayBeAhead = claimed.index === 0 || claimed.index > knownIndex
  return claimed.termStarts.some(({ index, timeMs }) => {
    const knownMs = knownTimes.get(index)
    if (knownMs === undefined) return oldest.index < index && index <= knownIndex
    // The latest term may get its time from an entry that only one of the nodes has so far.
    const isPending = knownMs === 0 && index === latest.index && mayBeAhead
    return timeMs !== 0 && timeMs !== knownMs && !isPending
  })
}
