import type { LogPosition } from '../generated/messages.js'
import { TERM_STARTS_MAX } from './limits.ts'
import type { FleetState, HistoryMark } from './messages/fleet.ts'
import type { TermStart } from './messages/replicated-state.ts'
import { toHex } from './to-buffer.ts'

/** The log of a cluster up to some position, as far as is needed to tell it from a copy's log. */
export interface LogHistory {
  readonly position: { readonly index: number }
  readonly termStarts: readonly TermStart[]
}

/** Returns the point that a cluster of a fleet has reached, for other clusters to remember. */
export function toHistoryMark(
  { cluster, config }: FleetState,
  { position, termStarts }: LogHistory & { readonly position: LogPosition },
): HistoryMark {
  const { admission = 0 } = config.clusters.find(({ name }) => name === cluster) ?? {}
  const { index: termIndex = 0, timeMs: termTimeMs = 0 } = termStarts.at(-1) ?? {}
  const timeline = toHex(position.timelineId)
  return { cluster, timeline, admission, index: position.index, termIndex, termTimeMs }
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
  // The cluster remembers only its latest terms, so an older term is accepted.
  if (at < 0) return termStarts.length >= TERM_STARTS_MAX && termStart.index < termStarts[0]!.index
  if (termStart.timeMs > 0 && termStart.timeMs !== termStarts[at]!.timeMs) return false
  return index < (termStarts[at + 1]?.index ?? Infinity)
}
