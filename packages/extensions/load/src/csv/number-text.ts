// Reads numbers as people write them, and tells them from identifiers that only look like numbers.

export type DecimalMark = 'point' | 'comma'

/**
 * - `integer` and `real` are written as a program would write them. A `big` integer needs a bigint.
 * - `point` and `comma` are formatted, and show their decimal mark. `formatted` shows none.
 * - `1.234` is `eitherPoint`, and `1,234` is `eitherComma`.
 * - `doubtful` is a number only among other numbers: `555 123`, `(5)`, `10.100.200.250`.
 * - `power` is `2E10`, which is a number only among fractional numbers.
 * - `oddPower` is `12E3`, which no program writes. It is a number only in a column for fractions.
 * - `signed` is `+49`, which is a number only among negative or fractional numbers.
 * - As a number, a `code` would change: `01067`, `+4930123456`, 20 digits.
 * - A `precise` fraction has more digits than a REAL.
 */
export type NumberForm =
  | 'integer'
  | 'negative'
  | 'big'
  | 'real'
  | 'point'
  | 'comma'
  | 'formatted'
  | 'eitherPoint'
  | 'eitherComma'
  | 'doubtful'
  | 'power'
  | 'oddPower'
  | 'signed'
  | 'code'
  | 'precise'

export const CURRENCY: RegExp = /\p{Sc}/u
const SHORT_INTEGER = /^(?:0|-?[1-9]\d{0,14})$/
const SHORT_REAL = /^-?(?:0|[1-9]\d{0,7})\.\d{1,7}$/
const EITHER = /^-?[1-9]\d{0,2}[.,]\d{3}$/
const NUMBER =
  /^(\()?([-+−]?)(\p{Sc}\s?)?([-−]?)((?:[\d.,][\d.,'’\s]*)?\d)([eE][-+]?\d+)?(\s?\p{Sc})?(-?)(\))?$/u
const NUMBER_CHARS_MAX = 64
/** The whole part may be grouped in thousands, or as in India. */
const SYNTAX: Readonly<Record<DecimalMark, RegExp>> = {
  point: /^(\d*|[1-9]\d{0,2}([,'’\s])\d{3}(?:\2\d{3})*|[1-9]\d?(?:,\d\d)+,\d{3})(?:\.(\d+))?$/,
  comma: /^(\d*|[1-9]\d{0,2}([.'’\s])\d{3}(?:\2\d{3})*)(?:,(\d+))?$/,
}
/** How `CsvWriter` and SQLite write infinity. */
const INFINITY = /^-?9(?:e|\.0e\+)999$/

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

/** True only for text that cannot be a number. */
export function startsWithWord(text: string): boolean {
  return text.charCodeAt(0) >= 0x41 && text.charCodeAt(0) < 0x80
}

export function numberForm(text: string): NumberForm | undefined {
  if (startsWithWord(text)) return undefined
  if (SHORT_INTEGER.test(text)) return text[0] === '-' ? 'negative' : 'integer'
  if (SHORT_REAL.test(text)) return EITHER.test(text) ? 'eitherPoint' : 'real'
  if (text.length > NUMBER_CHARS_MAX) return /^[-+]?\d+(?:\.\d+)?$/.test(text) ? 'code' : undefined
  const match = NUMBER.exec(text)
  if (!match) return undefined
  if (INFINITY.test(text)) return 'real'
  const [, opening, sign, before, inner, body = '', exponent, after, trailing, closing] = match
  const signs = [opening, sign, inner, trailing].filter(Boolean).length
  if (!opening !== !closing || signs > 1 || (before && after)) return undefined
  const [asPoint, asComma] = [SYNTAX.point.test(body), SYNTAX.comma.test(body)]
  if (!asPoint && !asComma) return undefined
  if (/^0\d/.test(body)) return 'code'
  if (EITHER.test(body) && !exponent) return body.includes('.') ? 'eitherPoint' : 'eitherComma'
  const mark = asPoint && !(asComma && body.includes(',')) ? 'point' : 'comma'
  const plain = toPlain(text, mark)
  const hasCurrency = Boolean(before ?? after)
  if (/[.e]/i.test(plain)) {
    if (!fitsReal(plain)) return 'precise'
    if (exponent) {
      // Programs write at least two of these: one digit before the mark, a mark, and a sign.
      const isNormal = /^\d(?!\d)/.test(body)
      const traits = [isNormal, /[.,]/.test(body), /[-+]/.test(exponent)].filter(Boolean).length
      if (traits < 2) return isNormal && body !== '0' ? 'power' : 'oddPower'
    }
    if (plain === text) return 'real'
    return /[.,]/.test(body) ? mark : 'formatted'
  }
  if (BigInt.asIntN(64, BigInt(plain)) !== BigInt(plain)) return 'code'
  if (sign === '+' && !hasCurrency) return plain.length > 6 ? 'code' : 'signed'
  if (plain === text && text !== '-0') return 'big'
  if (!hasCurrency && (opening || / |^(?:\d+\.){3}\d+$/.test(body))) return 'doubtful'
  return /[.,]/.test(body) ? mark : 'formatted'
}

/** Rewrites a text that has a `numberForm` in JavaScript's syntax. */
export function toPlain(text: string, mark: DecimalMark): string {
  const [, opening, sign, , inner, body = '', exponent = '', , trailing] = NUMBER.exec(text)!
  const isNegative = opening || inner || trailing || (sign && sign !== '+')
  const digits = body.replaceAll(mark === 'point' ? /[^\d.]/g : /[^\d,]/g, '').replace(',', '.')
  return `${isNegative ? '-' : ''}${digits}${exponent}`
}

/** Whether the nearest REAL, printed with as many digits, gives the same digits. */
function fitsReal(plain: string): boolean {
  const digitsOf = (text: string): string =>
    text
      .replaceAll(/e.*|\D/gi, '')
      .replace(/^0+/, '')
      .replace(/0+$/, '')
  const [value, digits] = [Number(plain), digitsOf(plain)]
  if (digits === '') return true
  if (!Number.isFinite(value)) return false
  return [String(value), value.toPrecision(digits.length)].some((it) => digitsOf(it) === digits)
}
