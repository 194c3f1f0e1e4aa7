// Tells decimals from codes that would lose their last zeros as numbers, such as version `1.10`.

import { type CellForm, NULL_FORMS } from './cell-form.ts'
import { type CsvFormatOptions, type Refuse, shown } from './options.ts'

/** The different decimals that are remembered for a file. A column with more holds no codes. */
const REMEMBERED_MAX = 50_000
const CODE_FORMS: ReadonlySet<CellForm> = new Set(['integer', 'real', 'eitherPoint', ...NULL_FORMS])
const CODE_NAME =
  /(?:^|[^a-z])(?:version|ver|revision|(?:tele)?phone|telefon|tel|fax|sku|code|section|chapter)(?:[^a-z]?(?:number|nummer|no|nr))?[^a-z]*$/i
const DROPS_ZERO = /\.\d*[1-9]0+$/
const PHONE_NUMBER = /^[2-9]\d\d\.\d{4}$/

interface Decimal {
  readonly line: number
  readonly text: string
}

/** Collects how the decimals of one column are written. */
export class DecimalSpellings {
  /** The first decimal whose fraction has zeros after other digits. */
  padded: Decimal | undefined
  /** The first decimal that equals an earlier one, but has another number of zeros. */
  respelled: Decimal | undefined
  arePhoneNumbers = true
  /** The length of each value's text. Undefined once the column needs no more comparisons. */
  #lengths: Map<number, number> | undefined = new Map()
  readonly #sizeMax: number

  constructor(columns: number) {
    this.#sizeMax = REMEMBERED_MAX / columns
  }

  add(cell: string, line: number): void {
    const lengths = this.#lengths
    if (!lengths && this.padded && !this.arePhoneNumbers) return
    const text = cell.trim()
    this.arePhoneNumbers &&= PHONE_NUMBER.test(text)
    if (!this.padded && text.endsWith('0') && DROPS_ZERO.test(text)) this.padded = { line, text }
    if (!lengths) return
    const value = Number(text)
    if (Number.isInteger(value)) return
    const length = lengths.get(value)
    if (length === undefined) lengths.set(value, text.length)
    else if (length !== text.length && !/e/i.test(text)) this.respelled = { line, text }
    if (value < 0 || this.respelled || lengths.size > this.#sizeMax) this.#lengths = undefined
  }
}

/**
 * Whether a column of numbers without a declared type has to stay text.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if it could have either numbers or codes
 */
export function hasDottedCodes(
  name: string,
  forms: ReadonlyMap<CellForm, unknown>,
  { padded, respelled, arePhoneNumbers }: DecimalSpellings,
  { decimal }: CsvFormatOptions,
  refuse: Refuse,
): boolean {
  if (!padded || [...forms.keys()].some((form) => !CODE_FORMS.has(form))) return false
  if (CODE_NAME.test(name.replaceAll(/(?<=[a-z])(?=[A-Z])/g, ' '))) return true
  if (decimal || (!respelled && (!arePhoneNumbers || forms.has('integer')))) return false
  const { line, text } = respelled ?? padded
  const problem = respelled
    ? 'would become the same number as an earlier value that is written differently'
    : 'could be a phone number, which would lose its last zero'
  throw refuse(
    line,
    `${shown(text)} in column ${shown(name)} ${problem}: keep the text with --text ${shown(name)}, or pass --decimal point to store numbers`,
  )
}
