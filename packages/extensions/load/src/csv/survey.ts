import { isQuotedWhenExact, removeApostrophes } from '@quorumlite/wire'
import { type CellForm, cellForm } from './cell-form.ts'
import { DecimalSpellings } from './dotted-codes.ts'
import type { Layout } from './find-layout.ts'
import { CURRENCY, startsWithWord } from './number-text.ts'
import { type CsvFormatOptions, type Refuse, shown } from './options.ts'
import { type CsvRow, isEmptyRow } from './row-reader.ts'

export interface Example {
  readonly line: number
  readonly text: string
}

/** The first field of each form. */
export type Forms = Map<CellForm, Example>

export interface ColumnSurvey {
  readonly bare: Forms
  /** Fields that contain the separator, so that their quotes say nothing about their type. */
  readonly enclosed: Forms
  readonly quoted: Forms
  readonly currencies: Set<string>
  readonly decimals: DecimalSpellings
  /** A line in which the field is ordinary text, or 0. It is the first only if it is the only one. */
  lastTextLine: number
  /** Whether several fields are ordinary text. */
  isProse: boolean
}

/** The forms that `CsvWriter` leaves without quotes in its exact format. */
const EXACT_FORMS: ReadonlySet<CellForm> = new Set([
  'integer',
  'negative',
  'big',
  'real',
  'eitherPoint',
  'blob',
  'empty',
  'text',
])
/** A substring keeps its whole chunk in memory, so an example is a short copy. */
const EXAMPLE_CHARS = 64

/** Collects, in constant memory, what the rows of a file look like. */
export class Survey {
  readonly columns: readonly ColumnSurvey[]
  emptyRows = 0
  firstRow: CsvRow | undefined
  lastRow: CsvRow | undefined
  /** The first field with an apostrophe that may only protect it from a spreadsheet. */
  escaped: Example | undefined
  /** Whether a field has quotes that only the exact format of `CsvWriter` would add. */
  hasExactQuotes = false
  readonly #layout: Layout
  readonly #options: CsvFormatOptions
  readonly #refuse: Refuse
  #mayBeExact: boolean

  constructor(layout: Layout, options: CsvFormatOptions, refuse: Refuse) {
    this.#layout = layout
    this.#options = options
    this.#refuse = refuse
    this.#mayBeExact = layout.hasExactHeader
    this.columns = layout.names.map(() => ({
      bare: new Map(),
      enclosed: new Map(),
      quoted: new Map(),
      currencies: new Set(),
      decimals: new DecimalSpellings(layout.names.length),
      lastTextLine: 0,
      isProse: false,
    }))
  }

  /** Whether `CsvWriter` could have written every row in its exact format. */
  get mayBeExact(): boolean {
    return this.#mayBeExact && this.#options.apostrophes !== 'remove'
  }

  /** @throws QuorumliteError INVALID_ARGUMENT if the row does not fit the header */
  add(row: CsvRow): void {
    const { columns } = this
    const { cells, quoted, line } = row
    if (isEmptyRow(row)) {
      this.emptyRows++
      this.#mayBeExact &&= cells.length === columns.length && cells.join('') === ''
      return
    }
    this.firstRow ??= row
    this.lastRow = row
    if (cells.length !== columns.length) this.#checkLength(row)
    if (cells[0] === this.#layout.header?.cells[0]) this.#refuseRepeatedHeader(row)
    const { separator } = this.#layout.dialect
    for (let i = 0; i < columns.length; i++) {
      const column = columns[i]!
      const text = cells[i] ?? ''
      const isQuoted = quoted?.[i] === true
      // Further words change nothing about a column that is known to have text.
      if (column.isProse && !this.#mayBeExact && startsWithWord(text) && !text.includes("'")) {
        const forms = isQuoted ? column.quoted : column.bare
        if (forms.has('text') || (isQuoted && column.enclosed.has('text'))) continue
      }
      let form = !isQuoted && text === this.#options.null ? 'empty' : cellForm(text)
      if (form === 'text' && text.includes("'")) this.#checkApostrophes(text, isQuoted, line)
      if (this.#mayBeExact)
        this.#mayBeExact = isQuoted ? isQuotedWhenExact(text) : EXACT_FORMS.has(form)
      if (this.#mayBeExact && isQuoted) this.hasExactQuotes ||= /^[^",;\sx]+$/.test(text)
      if (isQuoted && form === 'blob') form = 'text'
      const { bare, enclosed, currencies } = column
      const forms = !isQuoted ? bare : text.includes(separator) ? enclosed : column.quoted
      if (!forms.has(form)) forms.set(form, toExample(text, line))
      if (form === 'real' || form === 'eitherPoint') column.decimals.add(text, line)
      if (form === 'text') {
        column.isProse = column.lastTextLine > 0
        column.lastTextLine = line
      }
      if (form === 'integer' || form === 'text' || form === 'real' || form === 'iso') continue
      const currency = CURRENCY.exec(text)?.[0]
      if (currency) currencies.add(currency)
    }
  }

  #checkApostrophes(text: string, isQuoted: boolean, line: number): void {
    if (removeApostrophes(text) === text) return
    this.escaped ??= toExample(text, line)
    this.#mayBeExact &&= isQuoted
  }

  #checkLength({ cells, line }: CsvRow): void {
    const { names } = this.#layout
    this.#mayBeExact = false
    const problem = `expected ${names.length} fields, but found ${cells.length}`
    if (cells.slice(names.length).some((cell) => cell.trim() !== '')) {
      const { separator } = this.#layout.dialect
      throw this.#refuse(
        line,
        `${problem}: put quotes around values that contain ${shown(separator)}, or check --separator and --header-line`,
      )
    }
    if (this.#options.shortRows || names.slice(cells.length).every((name) => name === '')) return
    throw this.#refuse(
      line,
      `${problem}: pass --skip-line ${line} if it is not a row, or --short-rows if the other fields are empty`,
    )
  }

  #refuseRepeatedHeader({ cells, line }: CsvRow): void {
    const names = this.#layout.header!.cells
    if (this.#options.exact || names.length < 2 || names.some((name, i) => name !== cells[i]))
      return
    throw this.#refuse(
      line,
      `the header is repeated: pass --skip-line ${line}, or --exact to keep it`,
    )
  }
}

function toExample(text: string, line: number): Example {
  return { line, text: Buffer.from(text.slice(0, EXAMPLE_CHARS)).toString() }
}
