import { ROW_BYTES_MAX } from '@quorumlite/wire'
import Papa from 'papaparse'

const QUOTE = 0x22

export interface CsvRow {
  readonly cells: string[]
  /** True at the index of each cell that was in quotes. Undefined if none was. */
  quoted: boolean[] | undefined
  readonly line: number
}

export interface Dialect {
  readonly separator: string
  /** A carriage return before a line feed is removed, so that line endings may be mixed. */
  readonly newline: '\n' | '\r'
  /** Earlier lines are skipped without being parsed. */
  readonly firstLine: number
  /** Whether spaces around fields only align them. */
  readonly isPadded: boolean
}

/**
 * Parses a CSV file piece by piece with Papa Parse. It adds what Papa Parse does not report: the
 * line of each row, and which fields were in quotes.
 */
export class RowReader {
  /** Set if the text after the returned rows is invalid. */
  failure: { readonly line: number; readonly problem: string } | undefined
  readonly #dialect: Dialect
  #pending = ''
  /** An incomplete row is parsed again only when it has doubled, so that the work stays linear. */
  #parseAtLength = 0
  #line = 1

  constructor(dialect: Dialect) {
    this.#dialect = dialect
  }

  /** Returns the rows that are complete. */
  push(text: string): CsvRow[] {
    this.#pending += text
    if (this.#pending.length < this.#parseAtLength) return []
    const rows = this.#parse()
    this.#parseAtLength = Math.min(2 * this.#pending.length, ROW_BYTES_MAX + 1)
    if (this.#pending.length > ROW_BYTES_MAX)
      this.#fail(`the row is longer than ${ROW_BYTES_MAX} characters, or a quote is never closed`)
    return rows
  }

  end(): CsvRow[] {
    const { newline } = this.#dialect
    if (this.#pending !== '' && !this.#pending.endsWith(newline)) this.#pending += newline
    const rows = this.#parse()
    if (this.#pending !== '') this.#fail('a quote is never closed, so the file may be incomplete')
    return rows
  }

  #fail(problem: string): void {
    this.failure ??= { line: this.#line, problem }
  }

  #parse(): CsvRow[] {
    const { separator, newline, firstLine, isPadded } = this.#dialect
    for (let at; this.#line < firstLine && (at = this.#pending.indexOf(newline)) >= 0; this.#line++)
      this.#pending = this.#pending.slice(at + 1)
    const end = this.#pending.lastIndexOf(newline) + 1
    // The empty first row keeps Papa Parse from removing a field's leading U+FEFF.
    const text = newline + this.#pending.slice(0, end)
    let completed: string[][] = []
    const { data, errors } = Papa.parse<string[]>(text, {
      delimiter: separator,
      newline,
      complete: (results) => void (completed = results.data),
    })
    const invalidRow = errors.find(({ code }) => code === 'InvalidQuotes')?.row
    const hasQuotes = text.includes('"')
    const rows: CsvRow[] = []
    let offset = hasQuotes ? 1 : text.length
    // The last row is empty, or ends within quotes.
    for (let i = 1; i < (invalidRow ?? data.length - 1); i++) {
      const row: CsvRow = { cells: data[i]!, quoted: undefined, line: this.#line++ }
      if (hasQuotes) offset = this.#findQuotes(row, text, offset)
      const { cells, quoted } = row
      const last = cells.length - 1
      while (!quoted?.[last] && cells[last]!.endsWith('\r')) cells[last] = cells[last]!.slice(0, -1)
      if (isPadded) removePadding(row)
      rows.push(row)
    }
    // Papa Parse's objects last until a full garbage collection, and would keep all rows until then.
    data.length = completed.length = 0
    if (invalidRow !== undefined)
      this.#fail('a quoted field is followed by more text. Write a quote within quotes as ""')
    this.#pending = this.#pending.slice(offset - 1)
    return rows
  }

  /** Follows the fields of a row through the text. Returns the offset of the next row. */
  #findQuotes(row: CsvRow, text: string, start: number): number {
    const { separator, newline } = this.#dialect
    const newlineCode = newline.charCodeAt(0)
    const { cells } = row
    let offset = start
    for (let i = 0; i < cells.length; i++) {
      const cell = cells[i]!
      const ending = i < cells.length - 1 ? separator : newline
      if (text[offset] === '"') {
        ;(row.quoted ??= [])[i] = true
        // A quote within the field is doubled in the text.
        let end = offset + 2 + cell.length
        for (let at = offset + 1; at < end - 1; at++) {
          const code = text.charCodeAt(at)
          if (code === newlineCode) this.#line++
          if (code !== QUOTE) continue
          at++
          end++
        }
        offset = text.indexOf(ending, end)
      } else offset += cell.length
      offset += ending.length
    }
    return offset
  }
}

function removePadding(row: CsvRow): void {
  for (const [i, cell] of row.cells.entries()) {
    if (row.quoted?.[i]) continue
    const text = cell.trim()
    const isQuoted = text.length > 1 && text.startsWith('"') && text.endsWith('"')
    if (isQuoted) (row.quoted ??= [])[i] = true
    row.cells[i] = isQuoted ? text.slice(1, -1).replaceAll('""', '"') : text
  }
}

/** Whether the row has no value. Ctrl-Z marks the end of a file in some old programs. */
export function isEmptyRow({ cells, quoted }: CsvRow): boolean {
  if (quoted) return false
  return cells.every((cell) => cell.trim() === '') || (cells.length === 1 && cells[0] === '\x1a')
}
