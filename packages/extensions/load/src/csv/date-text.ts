// Reads dates and times as people write them, and writes them as SQLite's date functions expect.

import type { DateOrder } from './options.ts'

/**
 * - `iso` is stored as it is, and `date` has only one reading.
 * - `dmy` and `mdy` are valid in only that order, such as `25/01/2027`.
 * - `eitherOrder` is valid in both. So is `dotted`, but dots are used only with the day first.
 * - `shortYear` has a year of two digits.
 */
export type DateForm = 'iso' | 'date' | 'dmy' | 'mdy' | 'eitherOrder' | 'dotted' | 'shortYear'

const ISO =
  /^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])(?:[ T](?:[01]\d|2[0-3]):[0-5]\d(?::[0-5]\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)?)?$/
const TIME =
  /(?:T|,?\s+(?:at )?)(\d\d?):([0-5]\d)(:[0-5]\d(?:[.,]\d+)?)?\s?(?:([ap])\.?m\.?)?\s?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?$/i
const NUMERIC = /^(\d{1,4})([-/.]) ?(\d\d?)\2 ?(\d{1,4})\.?$/
const DAY_FIRST = /^(\d\d?)(?:st|nd|rd|th|\.)?[-/ ]?(\p{L}{3,})\.?,?[-/ ]?(\d\d|\d{4})$/u
const MONTH_FIRST = /^(\p{L}{3,})\.?[- ](\d\d?)(?:st|nd|rd|th)?,?[- ](\d\d|\d{4})$/u
const WEEKDAY = /^(?:mon|tues?|wed(?:nes)?|thu(?:rs)?|fri|sat(?:ur)?|sun)(?:day)?,? /i
const BEGINS_LIKE_DATE =
  /^(?:\p{L}+\.?,?[- ]){0,2}\d{1,4}(?:(?:st|nd|rd|th)?[-/. ,]|\p{L}{3,}\d\d)/u
const DATE_CHARS_MAX = 64
/** As in POSIX, a year of two digits is in 1969 to 2068. */
const FIRST_SHORT_YEAR = 69

export function dateForm(text: string): DateForm | undefined {
  if (ISO.test(text) && text.slice(8, 10) <= '28') return 'iso'
  if (text.length > DATE_CHARS_MAX || !BEGINS_LIKE_DATE.test(text)) return undefined
  const [dmy, mdy] = [read(text, 'dmy'), read(text, 'mdy')]
  const date = dmy ?? mdy ?? read(text, 'ymd')
  if (!date) return undefined
  if (ISO.test(text)) return 'iso'
  if (date.hasShortYear) return 'shortYear'
  if (!dmy || !mdy) return dmy ? 'dmy' : 'mdy'
  if (dmy.iso === mdy.iso) return 'date'
  return /^\d+\./.test(text) ? 'dotted' : 'eitherOrder'
}

/** Returns `YYYY-MM-DD`, with the time if there is one. Undefined if the date is invalid. */
export function toIsoDate(text: string, order: DateOrder): string | undefined {
  return ISO.test(text) ? text : read(text, order)?.iso
}

function read(text: string, order: DateOrder): { iso: string; hasShortYear: boolean } | undefined {
  const time = TIME.exec(text)
  const [year = '', month, day] = partsOf(text.slice(0, time?.index).replace(WEEKDAY, ''), order)
  const hasShortYear = year.length === 2
  if (!hasShortYear && year.length !== 4) return undefined
  const century = hasShortYear ? (Number(year) < FIRST_SHORT_YEAR ? '20' : '19') : ''
  const date = `${century}${year}-${pad(month)}-${pad(day)}`
  // `Date` moves the 31st of a shorter month into the next one.
  if (!ISO.test(date) || new Date(date).getUTCDate() !== Number(day)) return undefined
  const iso = time ? `${date} ${toIsoTime(time)}` : date
  return ISO.test(iso) ? { iso, hasShortYear } : undefined
}

/** Returns the year, month and day. */
function partsOf(date: string, order: DateOrder): (string | undefined)[] {
  const [, a, mark, b, c] = NUMERIC.exec(date) ?? []
  if (a && b && c) {
    // A version such as 1.2.10 is not a date.
    if (mark === '.' && a.length + b.length + c.length < 6) return []
    if (a.length === 4 || (order === 'ymd' && c.length < 4)) return [a, b, c]
    return order === 'mdy' ? [c, a, b] : [c, b, a]
  }
  const dayFirst = DAY_FIRST.exec(date)
  if (dayFirst) return [dayFirst[3], monthOf(dayFirst[2]!), dayFirst[1]]
  const monthFirst = MONTH_FIRST.exec(date)
  return monthFirst ? [monthFirst[3], monthOf(monthFirst[1]!), monthFirst[2]] : []
}

function toIsoTime([, hour, minute, second = ':00', half, zone = '']: RegExpExecArray): string {
  let hours = Number(hour)
  if (half) hours = hours > 12 ? NaN : (hours % 12) + (half.toLowerCase() === 'p' ? 12 : 0)
  const offset = /^[+-]/.test(zone)
    ? `${zone.slice(0, 3)}:${zone.length > 3 ? zone.slice(-2) : '00'}`
    : zone && 'Z'
  return `${pad(String(hours))}:${minute}${second.replace(',', '.')}${offset}`
}

function pad(digits = ''): string {
  return digits.padStart(2, '0')
}

let months: Map<string, string> | undefined

/** The number of a month, by its name in English or one of six other European languages. */
function monthOf(name: string): string | undefined {
  if (!months) {
    months = new Map([['mrz', '3']])
    for (const locale of ['de', 'es', 'fr', 'it', 'nl', 'pt', 'en-GB', 'en']) {
      for (const month of ['long', 'short'] as const) {
        const format = new Intl.DateTimeFormat(locale, { month })
        for (let i = 1; i <= 12; i++) {
          const word = format.format(new Date(2001, i - 1, 15))
          months.set(word.toLowerCase().replace('.', ''), String(i))
        }
      }
    }
  }
  return months.get(name.toLowerCase())
}
