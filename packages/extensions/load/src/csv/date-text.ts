// Reads dates and times as people write them, and writes them as SQLite's date functions expect.

import type { DateOrder } from './options.ts'

/** For each order that explains the text, `YYYY-MM-DD`, with the time if there is one. */
export interface DateText extends Readonly<Record<DateOrder, string | undefined>> {
  /**
   * - `iso` is stored as it is.
   * - `dotted` is `05.01.2027`. Dots are used only with the day first.
   * - `doubtful` may be a version or an account: `2024.1.5`, `4000/01/05`.
   * - `short` has a year of two digits.
   */
  readonly style: 'iso' | 'formatted' | 'dotted' | 'doubtful' | 'short'
}

const ISO =
  /^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])(?:[ T](?:[01]\d|2[0-3]):[0-5]\d(?::[0-5]\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)?)?$/
const TIME =
  /(?:T|,?\s+(?:at )?)(\d\d?):([0-5]\d)(:[0-5]\d(?:[.,]\d+)?)?\s?(?:([ap])\.?m\.?)?\s?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?$/i
const NUMERIC =
  /^(\d{1,4})([-/.]) ?(\d\d?)\2 ?(\d{1,4})\.?$|^(\d{4})[年년] ?(\d\d?)[月월] ?(\d\d?)[日일]$/
const DAY_FIRST = /^(\d\d?)(?:st|nd|rd|th|\.)?[-/ ]?(\p{L}{3,})\.?,?[-/ ]?(\d\d|\d{4})$/u
const MONTH_FIRST = /^(\p{L}{3,})\.?[- ](\d\d?)(?:st|nd|rd|th)?,?[- ](\d\d|\d{4})$/u
const WEEKDAY = /^(?:mon|tues?|wed(?:nes)?|thu(?:rs)?|fri|sat(?:ur)?|sun)(?:day)?,? /i
const BEGINS_LIKE_DATE =
  /^(?:\p{L}+\.?,?[- ]){0,2}\d{1,4}(?:(?:st|nd|rd|th)?[-/. ,年년]|\p{L}{3,}\d\d)/u
const DATE_CHARS_MAX = 64
/** As in POSIX, a year of two digits is in 1969 to 2068. */
const FIRST_SHORT_YEAR = 69

/** @param text a field without spaces around it */
export function readDate(text: string): DateText | undefined {
  if (ISO.test(text))
    return exists(text) ? { dmy: text, mdy: text, ymd: text, style: 'iso' } : undefined
  if (text.length > DATE_CHARS_MAX || !BEGINS_LIKE_DATE.test(text)) return undefined
  const time = text.includes(':') ? TIME.exec(text) : null
  const date = text.slice(0, time?.index).replace(WEEKDAY, '')
  const suffix = time ? ` ${toIsoTime(time)}` : ''
  const toIso = (year: string, month = '', day = ''): string | undefined => {
    const century = year.length !== 2 ? '' : Number(year) < FIRST_SHORT_YEAR ? '20' : '19'
    const iso = `${century}${year}-${pad(month)}-${pad(day)}${suffix}`
    return ISO.test(iso) && exists(iso) ? iso : undefined
  }
  const inAnyOrder = (year: string, iso?: string, isDoubtful = false): DateText | undefined => {
    const style = year.length === 2 ? 'short' : isDoubtful ? 'doubtful' : 'formatted'
    return iso ? { dmy: iso, mdy: iso, ymd: iso, style } : undefined
  }
  const [isNumeric, a, mark, b, c, year, month, day] = NUMERIC.exec(date) ?? []
  if (!isNumeric) {
    const [, first, second, last] = DAY_FIRST.exec(date) ?? MONTH_FIRST.exec(date) ?? []
    if (!first || !second || !last) return undefined
    const [name, number] = /^\d/.test(first) ? [second, first] : [first, second]
    return inAnyOrder(last, toIso(last, monthOf(name), number))
  }
  if (!a || !b || !c) return inAnyOrder(year!, toIso(year!, month, day))
  if (a.length === 4) {
    const isDoubtful = !time && (/^[\d.]+\d$/.test(date) || !/^(?:19|20)/.test(a))
    return inAnyOrder(a, toIso(a, b, c), isDoubtful)
  }
  const [dmy, mdy, ymd] = [toIso(c, b, a), toIso(c, a, b), toIso(a, b, c)]
  const style = c.length !== 4 ? 'short' : mark === '.' ? 'dotted' : 'formatted'
  return (dmy ?? mdy ?? ymd) ? { dmy, mdy, ymd, style } : undefined
}

/** `Date` moves the 31st of a shorter month into the next one. */
function exists(iso: string): boolean {
  const day = iso.slice(8, 10)
  return day <= '28' || new Date(iso.slice(0, 10)).getUTCDate() === Number(day)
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

/** Returns `HH:MM:SS` for a time of day such as `9:30 PM`, or else the text. */
export function toIsoClock(text: string): string {
  const time = TIME.exec(` ${text}`)
  return time?.index === 0 ? toIsoTime(time) : text
}
