/** A REAL as JSON. JSON has no infinity, so that is a number beyond the range, as in SQLite's own JSON. */
export function realToJson(value: number): string {
  if (Number.isFinite(value)) return Object.is(value, -0) ? '-0.0' : String(value)
  return value > 0 ? '9e999' : '-9e999'
}
