import {
  escapeFormulas,
  looksLikeNull,
  looksLikeValue,
  removeApostrophes,
} from './spreadsheet-text.ts'

type Value = null | number | bigint | string | Uint8Array

/**
 * - `exact` changes no value. It is for programs, and quotes text that they could take for another
 *   value.
 * - `no-formulas` puts an apostrophe before text that a spreadsheet would run as a formula.
 * - `spreadsheet` also puts one before text that a spreadsheet would convert to a number or a date,
 *   and before integers that it would round. The file starts with a byte order mark, without which
 *   Excel does not read it as UTF-8.
 */
export type CsvFormat = 'exact' | 'no-formulas' | 'spreadsheet'

export interface CsvOptions {
  readonly format: CsvFormat
  /** How the rows represent INTEGER values. With `bigint`, every number is a REAL. */
  readonly integers: 'bigint' | 'mixed'
}

/** Spreadsheets keep 15 significant digits. */
const ROUNDED_INTEGER = /^-?\d{16,}$/
/**
 * Depending on its locale, a spreadsheet also splits at semicolons or tabs. Text that starts like a
 * blob is quoted to distinguish it from one, and readers drop a byte order mark or spaces at the
 * edge of an unquoted field.
 */
const NEEDS_QUOTES = /[",;\t\r\n]|^$|^x'|^\s|\s$/
const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

/**
 * Writes one RFC 4180 file, line by line. NULL is an empty field, empty text is `""`, and a blob is
 * `x'00ff'`.
 */
export class CsvWriter {
  readonly #options: CsvOptions
  #start: string
  #escapedCount = 0

  constructor(options: CsvOptions) {
    this.#options = options
    this.#start = options.format === 'spreadsheet' ? '\ufeff' : ''
  }

  /** The number of values so far that were given an apostrophe. */
  get escapedCount(): number {
    return this.#escapedCount
  }

  /** Returns the next line, with its line ending. Pass the column names first. */
  line(values: readonly Value[]): string {
    const start = this.#start
    this.#start = ''
    const fields = values.map((value) => this.#field(value)).join(',')
    // Many readers skip a blank line, which is what a single NULL would be.
    return `${start}${fields === '' && this.#options.format !== 'exact' ? '""' : fields}\r\n`
  }

  #field(value: Value): string {
    if (value === null) return ''
    if (typeof value === 'string') return this.#text(value)
    if (typeof value === 'object') return `x'${Array.from(value, (byte) => HEX[byte]).join('')}'`
    const { format, integers } = this.#options
    const text = String(value)
    if (typeof value === 'number' && (integers === 'bigint' || !Number.isSafeInteger(value)))
      return text.replace(/^-?\d+$/, '$&.0').replace('Infinity', '9e999')
    if (format !== 'spreadsheet' || !ROUNDED_INTEGER.test(text)) return text
    this.#escapedCount++
    return `'${text}`
  }

  #text(value: string): string {
    const { format } = this.#options
    let text = format === 'exact' ? value : escapeFormulas(value)
    if (format === 'spreadsheet' && looksLikeValue(text)) text = `'${text}`
    if (text !== value) this.#escapedCount++
    const isQuoted = format === 'exact' ? isQuotedWhenExact(text) : NEEDS_QUOTES.test(text)
    return isQuoted ? `"${text.replaceAll('"', '""')}"` : text
  }
}

export function isQuotedWhenExact(text: string): boolean {
  if (NEEDS_QUOTES.test(text) || text.includes('|') || text === '\x1a') return true
  const isValue = text[0] !== '=' && looksLikeValue(text)
  return isValue || looksLikeNull(text) || removeApostrophes(text) !== text
}
