import type { Proof } from './storage.ts'

/** From March 1 of the year 0. */
const DAYS_TO_2000 = 730_425

/**
 * Reads ISO 8601 text with a four-digit year as the days or microseconds since the year 2000. It
 * allocates nothing, because the verification calls it for nearly every stored date and timestamp.
 *
 * @param digits those of a second's fraction, or -1 for a date
 */
export function usualIsoParser(digits: number, zone: string): NonNullable<Proof['restoreQuickly']> {
  const expectedLength = digits < 0 ? 10 : 20 + digits + zone.length
  return (bytes, at, length) => {
    if (length !== expectedLength) return NaN
    const month = readDigits(bytes, at + 5, 2)
    // The years are counted from March, so that a leap day is the last one.
    const year = readDigits(bytes, at, 4) - (month <= 2 ? 1 : 0)
    const leapDays = Math.floor(year / 4) - Math.floor(year / 100) + Math.floor(year / 400)
    const beforeMonth = Math.floor((153 * ((month + 9) % 12) + 2) / 5)
    const days =
      year * 365 + leapDays + beforeMonth + readDigits(bytes, at + 8, 2) - 1 - DAYS_TO_2000
    if (digits < 0) return days
    const minutes = (days * 24 + readDigits(bytes, at + 11, 2)) * 60 + readDigits(bytes, at + 14, 2)
    const whole = (minutes * 60 + readDigits(bytes, at + 17, 2)) * 1e6
    const fraction = readDigits(bytes, at + 20, digits) * (digits === 3 ? 1000 : 1)
    return Number.isSafeInteger(whole) ? whole + fraction : NaN
  }
}

function readDigits(bytes: Uint8Array, start: number, count: number): number {
  let value = 0
  for (let i = start; i < start + count; i++) value = value * 10 + bytes[i]! - 48
  return value
}
