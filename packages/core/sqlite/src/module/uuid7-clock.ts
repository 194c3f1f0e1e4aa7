/** The ticks that a statement has used, which it gets again when it is repeated. */
export interface KeptTicks {
  readonly clock?: () => number
  firstTick?: bigint | undefined
  lastTick?: bigint | undefined
}

const TICKS_PER_MS = 4096n
const AHEAD_MS_MAX = 1_000

/**
 * Returns the clock for `uuid7()`. Its ticks increase monotonically, even within a millisecond or
 * if the system clock jumps back. Only statements replayed with their recorded inputs see earlier
 * ticks.
 */
export function createUuid7Clock(
  now: () => number,
  keptInputs: () => KeptTicks | undefined,
): () => bigint {
  let highest = 0n
  const fresh = (clock = now): bigint => {
    const current = BigInt(Math.floor(clock())) * TICKS_PER_MS
    return current > highest ? current : highest + 1n
  }
  const repeatable = (kept: KeptTicks): bigint =>
    (kept.lastTick =
      kept.lastTick === undefined ? (kept.firstTick ??= fresh(kept.clock)) : kept.lastTick + 1n)
  return () => {
    const kept = keptInputs()
    const isFresh = kept?.firstTick === undefined
    const tick = kept ? repeatable(kept) : fresh()
    // Recorded ticks come from a client, which must not move the clock of other databases far ahead.
    const isPlausible =
      isFresh || tick === highest + 1n || tick / TICKS_PER_MS <= now() + AHEAD_MS_MAX
    if (tick > highest && isPlausible) highest = tick
    return tick
  }
}
