/** Clocks of leaders may differ by so much without a step back in the log. */
const SKEW_MS_MAX = 60_000

/**
 * The time of the state after an entry with `entryMs`. It follows a long step back: otherwise one
 * leader whose clock was years ahead would stop the time of all later entries.
 */
export function timeAfter(stateMs: number, entryMs: number | undefined): number {
  if (!entryMs) return stateMs
  return stateMs - entryMs > SKEW_MS_MAX ? entryMs : Math.max(stateMs, entryMs)
}
