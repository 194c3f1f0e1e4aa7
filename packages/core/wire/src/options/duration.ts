// Durations as text, such as `500ms`, `90s`, `1.5h` or `7 days`. Command-line flags and restore
// points parse them here, so that all accept the same spellings. Options take milliseconds.

const UNITS: readonly (readonly [name: RegExp, ms: number])[] = [
  [/^(ms|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
  [/^(w|weeks?)$/, 604_800_000],
]

/**
 * Returns the milliseconds of a duration: Infinity for `'forever'`, and NaN for anything invalid.
 */
export function durationMsOf(duration: string): number {
  if (duration === 'forever') return Infinity
  const match = /^(\d+(?:\.\d+)?) ?([a-z]+)$/.exec(duration.trim())
  if (!match) return NaN
  return Number(match[1]) * (UNITS.find(([unit]) => unit.test(match[2]!))?.[1] ?? NaN)
}
