const WHOLE = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 })
const SHORT = new Intl.NumberFormat('en-US', { notation: 'compact', maximumSignificantDigits: 3 })

export function formatCount(count: number): string {
  return WHOLE.format(count)
}

/** Formats a number with at most three significant digits: 0.5, 123, 1.23K. */
export function formatShort(value: number): string {
  return SHORT.format(value)
}

export function plural(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`
}

export function formatDuration(ms: number): string {
  if (ms < 1_000) return `${rounded(ms)} ms`
  if (ms < 60_000) return `${rounded(ms / 1_000)} s`
  if (ms < 3_600_000) return `${Math.floor(ms / 60_000)} min`
  if (ms < 48 * 3_600_000) return `${Math.floor(ms / 3_600_000)} h`
  return `${Math.floor(ms / 86_400_000)} days`
}

export function formatAgo(time: string | number): string {
  const ms = Date.now() - new Date(time).getTime()
  return ms < 60_000 ? 'just now' : `${formatDuration(ms)} ago`
}

/** Formats a time in the time zone of the browser, as `2026-12-26 14:05:09`. */
export function formatTime(time: string | number): string {
  const date = new Date(time)
  const local = new Date(date.getTime() - date.getTimezoneOffset() * 60_000)
  return local.toISOString().slice(0, 19).replace('T', ' ')
}

function rounded(value: number): number {
  return Number(value.toFixed(value < 10 ? 1 : 0))
}
