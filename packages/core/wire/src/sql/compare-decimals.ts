/** The value is `sign` times 0.DIGITS times 10 to the power of `exponent`. */
interface Decimal {
  /** -1, 0 or 1 for a number, -2 or 2 for an infinity, and 3 for any other text. */
  readonly sign: number
  readonly exponent: number
  readonly digits: string
}

/** Compares as the `decimal` collation does, which wasm/src/functions/decimal-collation.c defines. */
export function compareDecimals(aText: Buffer, bText: Buffer): number {
  const [a, b] = [parse(aText.toString('latin1')), parse(bText.toString('latin1'))]
  if (a.sign !== b.sign) return a.sign - b.sign
  if (a.sign === 3) return aText.compare(bText)
  const length = Math.max(a.digits.length, b.digits.length)
  const [x, y] = [a.digits.padEnd(length, '0'), b.digits.padEnd(length, '0')]
  return a.sign * (a.exponent - b.exponent || (x < y ? -1 : Number(x > y))) || 0
}

function parse(text: string): Decimal {
  const sign = text.startsWith('-') ? -1 : 1
  if (/^[+-]?Inf(inity)?$/.test(text)) return { sign: 2 * sign, exponent: 0, digits: '' }
  const [, whole, fraction = '', exponent = 0] =
    /^[+-]?(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?0*\d{1,10}))?$/i.exec(text) ?? []
  if (whole === undefined) return { sign: 3, exponent: 0, digits: '' }
  const digits = (whole + fraction).replace(/^0+/, '')
  return {
    sign: digits ? sign : 0,
    exponent: digits.length - fraction.length + Number(exponent),
    digits,
  }
}
