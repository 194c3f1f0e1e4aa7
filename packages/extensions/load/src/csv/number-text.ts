// Reads numbers as people write them.

import type { DecimalMark } from './options.ts'

/**
 * - `plain` is written as a program would write it, and `formatted` as an amount: `$1,234.50`.
 * - `doubtful` may be an amount or something else: `555 123`, `612.345.678`, `(415)`, `3-`, `PHP 8`.
 * - `power` is `2E10`, which is a number only among fractions.
 * - A `code` changes if it is stored as a number: `01067`, `+4930123456`, `12E3`.
 */
export type NumberStyle = 'plain' | 'formatted' | 'doubtful' | 'power' | 'code'

/** For each decimal mark that explains the text, the number in JavaScript's syntax. */
export interface NumberText extends Readonly<Record<DecimalMark, string | undefined>> {
  readonly style: NumberStyle
  readonly currency: string | undefined
  readonly hasPlus: boolean
}

const PLAIN = /^-?(?:0|[1-9]\d*)(?:\.\d+)?$/
const GROUPED_ONCE = /^-?[1-9]\d{0,2}\.\d{3}$/
/** A symbol such as `€` or `R$`, a national abbreviation, or what may be an ISO 4217 code. */
const CURRENCY =
  /[A-Z]{0,3}\p{Sc}(?:US|CA)?|(?:[kK]r|Fr|Rs|Rp|лв|руб|грн|р)\.?|zł|Kč|Ft|lei|RM|[円元원]|[A-Z]{3}/u
    .source
const NUMBER = new RegExp(
  `^(\\()?([-+−–]\\s?)?(?:(${CURRENCY})\\s*)?([-+−–(]\\s?)?((?:[\\d.,][\\d.,'’\\s]*)?\\d)([eE][-+]?\\d+)?(-)?(?:\\s?(${CURRENCY}))?(\\))?$`,
  'u',
)
/** Zero in the accounting format of spreadsheets. */
const DASH = /^(?:(\p{Sc})\s*-|-\s*(\p{Sc}))$/u
/** How `CsvWriter` and SQLite write infinity. */
const INFINITY = /^-?9(?:e|\.0e\+)999$/
const FULL_WIDTH_DIGIT = /[\uff10-\uff19]/
const FORMATTED_CHARS_MAX = 64
/** The whole part may be grouped in thousands, or as in India. */
const SYNTAX: Readonly<Record<DecimalMark, RegExp>> = {
  point: /^(\d*|[1-9]\d{0,2}([,'’\s])\d{3}(?:\2\d{3})*|[1-9]\d?(?:,\d\d)+,\d{3})(?:\.(\d+))?$/,
  comma: /^(\d*|[1-9]\d{0,2}([.'’\s])\d{3}(?:\2\d{3})*)(?:,(\d+))?$/,
}
const CURRENCY_CODES: ReadonlySet<string> = new Set(Intl.supportedValuesOf('currency'))

/** The value of up to nine digits without a leading zero, or -1. It is faster than `Number`. */
export function smallInteger(text: string): number {
  const { length } = text
  if (length === 0 || length > 9 || (length > 1 && text[0] === '0')) return -1
  let value = 0
  for (let i = 0; i < length; i++) {
    const digit = text.charCodeAt(i) - 0x30
    if (digit < 0 || digit > 9) return -1
    value = value * 10 + digit
  }
  return value
}

/** @param text a field without spaces around it */
export function readNumber(text: string): NumberText | undefined {
  if (PLAIN.test(text)) {
    const isGrouped = text[text.length - 4] === '.' && GROUPED_ONCE.test(text)
    const comma = isGrouped ? text.replace('.', '') : text.includes('.') ? undefined : text
    return { point: text, comma, style: 'plain', currency: undefined, hasPlus: false }
  }
  if (text.length > FORMATTED_CHARS_MAX) return undefined
  const match = NUMBER.exec(FULL_WIDTH_DIGIT.test(text) ? text.normalize('NFKC') : text)
  if (!match) {
    const [, before, currency = before] = DASH.exec(text) ?? []
    if (!currency) return undefined
    return { point: '0', comma: '0', style: 'formatted', currency, hasPlus: false }
  }
  const [, opening, outer, before, inner, body = '', exponent = '', trailing, after, closing] =
    match
  const [sign, ...otherSigns] = [opening, outer, inner, trailing].filter(Boolean)
  const currency = before ?? after
  const isCode = /^[A-Z]{3}$/.test(currency ?? '')
  if (otherSigns.length > 0 || (sign?.[0] === '(') !== Boolean(closing)) return undefined
  if ((before && after) || (isCode && !CURRENCY_CODES.has(currency!))) return undefined
  const hasPlus = sign?.[0] === '+'
  const read = (mark: DecimalMark): string | undefined => {
    const [, whole, , fraction] = SYNTAX[mark].exec(body) ?? []
    if (whole === undefined) return undefined
    const digits = whole.replaceAll(/\D/g, '') || '0'
    return `${sign && !hasPlus ? '-' : ''}${digits}${fraction ? `.${fraction}` : ''}${exponent}`
  }
  const [point, comma] = [read('point'), read('comma')]
  if (!point && !comma) return undefined
  const hasMark = /[.,]/.test(body)
  let style: NumberStyle = 'formatted'
  if (/^0\d/.test(body) || (hasPlus && !currency && /^\d{7,}$/.test(body))) style = 'code'
  else if (exponent) {
    // Programs write at least two of these: one digit before the mark, a mark, and a sign.
    const isNormal = /^\d(?!\d)/.test(body)
    const traits = [isNormal, hasMark, /[-+]/.test(exponent)].filter(Boolean).length
    if (traits < 2 && !INFINITY.test(text)) style = isNormal && body !== '0' ? 'power' : 'code'
    else if (point === text) style = 'plain'
  } else if (isCode) style = /[.,'’\s]\d\d/.test(body) ? 'formatted' : 'doubtful'
  else if (currency) style = 'formatted'
  else if (/^(?:\d+\.){3}\d+$/.test(body) || /^(?:\d{3}\.){2}\d{3}$/.test(text)) style = 'doubtful'
  else if (!hasMark && (closing || trailing || match[0].includes(' '))) style = 'doubtful'
  else if (/^[-+]?[\d.]+$/.test(text) && point) style = 'plain'
  return { point, comma, style, currency, hasPlus }
}

/** The storage class that keeps every digit of a number in JavaScript's syntax. */
export function storageOf(plain: string): 'INTEGER' | 'BIGINT' | 'REAL' | 'TEXT' {
  const isPower = plain.includes('e') || plain.includes('E')
  const isWhole = !isPower && !plain.includes('.')
  if (isWhole && (plain.length < 16 || Number.isSafeInteger(Number(plain)))) return 'INTEGER'
  if (isWhole)
    return plain.length < 30 && BigInt.asIntN(64, BigInt(plain)) === BigInt(plain)
      ? 'BIGINT'
      : 'TEXT'

  if ((plain.length <= 16 && !isPower) || INFINITY.test(plain)) return 'REAL'
  // The nearest REAL, printed with as many digits, has to give the same digits.
  const digitsOf = (text: string): string =>
    text.replaceAll(/e.*|\D/gi, '').replace(/^0*(.*[1-9])?0*$/, '$1')
  const [value, digits] = [Number(plain), digitsOf(plain)]
  if (digits === '') return 'REAL'
  if (!Number.isFinite(value) || digits.length > 100) return 'TEXT'
  const printed = [String(value), value.toPrecision(digits.length)]
  return printed.some((it) => digitsOf(it) === digits) ? 'REAL' : 'TEXT'
}
