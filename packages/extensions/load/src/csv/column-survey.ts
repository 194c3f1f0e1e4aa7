import { looksLikeNull } from '@quorumlite/wire'
import { type DateText, readDate } from './date-text.ts'
import { type NumberText, readNumber, smallInteger, storageOf } from './number-text.ts'
import type { DateOrder, DecimalMark } from './options.ts'
import { LISTED_MAX } from './questions.ts'

export const MARKS: readonly DecimalMark[] = ['point', 'comma']
export const ORDERS: readonly DateOrder[] = ['dmy', 'mdy', 'ymd']

export interface Example {
  readonly line: number
  readonly text: string
}

/**
 * - The styles are those of `NumberText` and `DateText`.
 * - `not point` is a number that a decimal point does not explain, and so on.
 * - `either` has two readings. `either bare` is `3.141` without quotes or a currency.
 * - `amount` is a number that cannot be a list of integers, as `4,12` can.
 */
export type Trait =
  | NumberText['style']
  | `${DateText['style']} date`
  | `not ${DecimalMark | DateOrder}`
  | 'either'
  | 'either bare'
  | 'either order'
  | 'date'
  | 'time'
  | 'plus'
  | 'negative'
  | 'amount'
  | 'second currency'

/** What a column's numbers are with one decimal mark. */
export class MarkSurvey {
  sum = 0
  last = 0
  /** The number of values that are not zero. */
  summands = 0
  readonly storages: Set<ReturnType<typeof storageOf>> = new Set()
  /** The shortest fraction, and the longest one that ends in a zero. */
  shortest: (Example & { digits: number }) | undefined
  padded: (Example & { digits: number }) | undefined

  addValue(value: number): void {
    this.sum += value
    this.last = value
    if (value !== 0) this.summands++
  }

  add(plain: string, text: string, line: number): void {
    this.addValue(Number(plain))
    this.storages.add(storageOf(plain))
    const point = plain.indexOf('.')
    if (point < 0) return
    const digits = plain.length - point - 1
    const isShortest = digits < (this.shortest?.digits ?? Infinity)
    const isPadded = digits > (this.padded?.digits ?? 0) && plain.endsWith('0')
    if (!(isShortest || isPadded) || /e/i.test(plain)) return
    if (isShortest) this.shortest = { ...toExample(text, line), digits }
    if (isPadded) this.padded = { ...toExample(text, line), digits }
  }
}

/** A substring keeps its whole chunk in memory, so an example is a short copy. */
const EXAMPLE_CHARS = 64

/** Collects, in constant memory, which formats explain the fields of one column. */
export class ColumnSurvey {
  /** The first field with each trait. */
  readonly first: Map<Trait, Example> = new Map()
  readonly point: MarkSurvey = new MarkSurvey()
  readonly comma: MarkSurvey = new MarkSurvey()
  numbers = 0
  dates = 0
  /** The line of the last number or date. */
  lastLine = 0
  /** Strays are neither numbers nor dates. These are the first ones, and their different texts. */
  readonly strays: Example[] = []
  readonly strayTexts: Set<string> = new Set()
  strayCount = 0
  /** Whether `strayTexts` is complete. */
  hasFewStrayTexts = true
  /** Set once text prevails so clearly that later fields need no reading. */
  isText = false
  #currency: string | undefined
  readonly #nulls: ReadonlySet<string>

  constructor(nulls: ReadonlySet<string>) {
    this.#nulls = nulls
  }

  /** Returns whether the field is a number or a date. */
  add(cell: string, isQuoted: boolean, line: number): boolean {
    const small = smallInteger(cell)
    const text = small < 0 ? cell.trim() : cell
    if (text === '' || (this.#nulls.size > 0 && this.#nulls.has(text))) return false
    if (small >= 0) {
      this.numbers++
      this.point.addValue(small)
      this.comma.addValue(small)
    } else if (this.strayCount > 0 && this.strayTexts.has(text)) return this.#addStray(text, line)
    else {
      const number = readNumber(text)
      const date = number ? undefined : readDate(text)
      if (number) this.#addNumber(number, text, isQuoted, line)
      else if (date) this.#addDate(date, text, line)
      else return !looksLikeNull(text) && this.#addStray(text, line)
    }

    this.lastLine = line
    return true
  }

  #note(trait: Trait, text: string, line: number): void {
    if (!this.first.has(trait)) this.first.set(trait, toExample(text, line))
  }

  #addNumber(number: NumberText, text: string, isQuoted: boolean, line: number): void {
    const { point, comma, style, currency } = number
    this.numbers++
    this.#note(style, text, line)
    if (!point) this.#note('not point', text, line)
    else if (!this.first.has('not point')) this.point.add(point, text, line)
    if (!comma) this.#note('not comma', text, line)
    else if (!this.first.has('not comma')) this.comma.add(comma, text, line)
    if (point && comma && point !== comma)
      this.#note(style === 'plain' && !isQuoted ? 'either bare' : 'either', text, line)
    if (number.hasPlus && !currency) this.#note('plus', text, line)
    if ((point ?? comma)![0] === '-') this.#note('negative', text, line)
    if (style !== 'plain' && !/^[1-9]\d*,[1-9]\d*$/.test(text)) this.#note('amount', text, line)
    if (currency && (this.#currency ??= currency) !== currency)
      this.#note('second currency', text, line)
  }

  #addDate({ dmy, mdy, ymd, style }: DateText, text: string, line: number): void {
    this.dates++
    this.#note('date', text, line)
    if (text.includes(':')) this.#note('time', text, line)
    if (style === 'iso') return
    this.#note(`${style} date`, text, line)
    if (!dmy) this.#note('not dmy', text, line)
    if (!mdy) this.#note('not mdy', text, line)
    if (!ymd) this.#note('not ymd', text, line)
    if (dmy && mdy && dmy !== mdy) this.#note('either order', text, line)
  }

  #addStray(text: string, line: number): false {
    const { strays, strayTexts } = this
    if (this.strayCount++ < LISTED_MAX) strays.push(toExample(text, line))
    if (!strayTexts.has(text)) {
      this.hasFewStrayTexts &&= strayTexts.size < LISTED_MAX && text.length <= EXAMPLE_CHARS
      if (this.hasFewStrayTexts) strayTexts.add(toExample(text, line).text)
    }
    const values = this.numbers + this.dates
    this.isText = !this.hasFewStrayTexts && this.strayCount > 2 * values + 10 * LISTED_MAX
    return false
  }
}

export function toExample(text: string, line: number): Example {
  return { line, text: Buffer.from(text.slice(0, EXAMPLE_CHARS)).toString() }
}
