/**
 * Encodes a REAL as JSON. JSON has no infinity, so an infinite value becomes a number beyond the
 * range of a double, as in SQLite's own JSON functions.
 */
export function realToJson(value: number): string {
  if (Number.isFinite(value)) return Object.is(value, -0) ? '-0.0' : String(value)
  return value > 0 ? '9e999' : '-9e999'
}

/** Matches any character but those that JSON never escapes. */
const MAY_NEED_ESCAPE = /[^ !#-[\]-\ud7ff]/

/** The same as `JSON.stringify`, which takes several times as long for a short text. */
export function textToJson(value: string): string {
  return MAY_NEED_ESCAPE.test(value) ? JSON.stringify(value) : `"${value}"`
}
