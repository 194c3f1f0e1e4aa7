import { type SqlValue, toBuffer } from '@quorumlite/wire'

/**
 * Encodes an SQL value as JSON that any parser reads without loss. A real always has a fraction or
 * an exponent, which tells it from an integer.
 */
export function valueToJson(value: SqlValue): string {
  if (typeof value === 'bigint')
    return Number.isSafeInteger(Number(value)) ? String(value) : `{"$integer":"${value}"}`
  if (typeof value === 'number') {
    if (!Number.isFinite(value)) return `{"$real":"${value}"}`
    const text = Object.is(value, -0) ? '-0' : String(value)
    return /[.e]/.test(text) ? text : `${text}.0`
  }
  if (value === null || typeof value === 'string') return JSON.stringify(value)
  return `{"$blob":"${toBuffer(value).toString('hex')}"}`
}
