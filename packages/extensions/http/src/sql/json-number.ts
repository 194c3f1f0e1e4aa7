/**
 * Encodes a REAL as JSON. JSON has no infinity, so an infinite value becomes a number beyond the
 * range of a double, as in SQLite's own JSON functions.
 */
export function realToJson(value: number): string {
  if (Number.isFinite(value)) return Object.is(value, -0) ? '-0.0' : String(value)
  return value > 0 ? '9e999' : '-9e999'
}
