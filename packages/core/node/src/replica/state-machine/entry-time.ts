// Derives the time of the replicated state from the wall-clock times that leaders put into entries.

/**
 * The clock of a leader may be this far behind an earlier one's without setting the time of the
 * state back.
 */
const SKEW_MS_MAX = 60_000

/**
 * Returns the time of the state after an entry with the time `entryMs`. The time goes back only if
 * the entry is more than `SKEW_MS_MAX` behind. Without that exception, one leader whose clock was
 * years ahead would freeze the time for all later entries.
 */
export function timeAfter(stateMs: number, entryMs: number | undefined): number {
  if (!entryMs) return stateMs
  return stateMs - entryMs > SKEW_MS_MAX ? entryMs : Math.max(stateMs, entryMs)
}
