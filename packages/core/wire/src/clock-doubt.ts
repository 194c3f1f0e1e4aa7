// A wall clock may leap ahead for a moment. So the age of a record is never counted up to the present
// reading, but only up to an earlier one, after which the clock has run on for a while.

/** A reading of the wall clock is in doubt for at least this long. */
export const CLOCK_DOUBT_MS_MIN = 60_000

const DOUBT_SHARE = 1 / 100

/** How old a reading has to be before it lets records expire that are kept for `keepMs`. */
export function clockDoubtMs(keepMs: number): number {
  return Math.max(keepMs * DOUBT_SHARE, CLOCK_DOUBT_MS_MIN)
}
