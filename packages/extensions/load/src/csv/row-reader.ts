import { ROW_BYTES_MAX } from '@quorumlite/wire'

const QUOTE = 0x22
/** The repetition is bounded, because each one takes space on the stack. */
const QUOTED_TEXT = /[^"]*(?:""[^"]*){0,1000}/y
const SPACE = 0x20
const TAB = 0x09
const CARRIAGE_RETURN = 0x0d
/** The width of a spreadsheet, which may save all of its empty columns. */
const FIELDS_MAX = 16_384
/** A group of rows ends after this much text, which bounds its memory. */
const GROUP_CHARS = 64 * 1024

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
  readonly hasQuotes: boolean
}

export interface SyntaxFailure {
  readonly line: number
  readonly problem: string
  /** Whether a quote is at fault, and no earlier field was in quotes. */
  readonly isFirstQuote: boolean
}

/**
 * Parses RFC 4180 piece by piece. Unlike the parsers on npm, it reports the line of each row and
 * which fields were in quotes, and stops within a row that has too many fields.
 */
export class RowReader {
  /** Set if the text after the returned rows is invalid. */
  failure: SyntaxFailure | undefined
  readonly #dialect: Dialect
  readonly #isRead: (index: number) => boolean
  #pending = ''
  /** An incomplete row is parsed again only when it has doubled, so that the work stays linear. */
  #parseAtLength = 0
  #line = 1
  #hasQuotedField = false
  /** In the text that is being parsed: the start of the next row, and the next separator. */
  #offset = 0
  #separatorAt = -1

  /** @param isRead false for a field whose quotes may stay doubled, which saves time */
  constructor(dialect: Dialect, isRead: (index: number) => boolean = () => true) {
    this.#isRead = isRead
    this.#dialect = dialect
  }

  /** Yields the rows that are complete, in groups. */
  *push(text: string): Generator<CsvRow[], void> {
    this.#pending += text
    if (this.#pending.length < this.#parseAtLength) return
    yield* this.#parse()
    this.#parseAtLength = Math.min(2 * this.#pending.length, ROW_BYTES_MAX + 1)
    if (this.#pending.length > ROW_BYTES_MAX)
      this.#fail(`the row is longer than ${ROW_BYTES_MAX} characters, or a quote is never closed`)
  }

  *end(): Generator<CsvRow[], void> {
    const { newline } = this.#dialect
    if (this.#pending !== '' && !this.#pending.endsWith(newline)) this.#pending += newline
    yield* this.#parse()
    if (this.#pending !== '')
      this.#fail('a quote is never closed, so the file may be incomplete', true)
  }

  #fail(problem: string, isOfQuote = false): undefined {
    this.failure ??= { line: this.#line, problem, isFirstQuote: isOfQuote && !this.#hasQuotedField }
  }

  *#parse(): Generator<CsvRow[], void> {
    const { newline, firstLine, isPadded } = this.#dialect
    const text = this.#pending
    this.#offset = 0
    this.#separatorAt = -1
    for (let at; this.#line < firstLine && (at = text.indexOf(newline, this.#offset)) >= 0;) {
      this.#offset = at + 1
      this.#line++
    }
    let rows: CsvRow[] = []
    for (let row, start = this.#offset; !this.failure && (row = this.#readRow(text));) {
      if (isPadded) removePadding(row)
      rows.push(row)
      if (this.#offset - start < GROUP_CHARS) continue
      yield rows
      rows = []
      start = this.#offset
    }
    this.#pending = text.slice(this.#offset)
    yield rows
  }

  /** Returns undefined if the row is incomplete or invalid. */
  #readRow(text: string): CsvRow | undefined {
    const { separator, newline, hasQuotes } = this.#dialect
    const row: CsvRow = { cells: [], quoted: undefined, line: this.#line }
    const { cells } = row
    let at = this.#offset
    let lineEnd = text.indexOf(newline, at)
    let lines = 1
    if (lineEnd < 0) return undefined
    for (;;) {
      if (cells.length === FIELDS_MAX) return this.#fail(`the row has over ${FIELDS_MAX} fields`)
      if (!hasQuotes || text.charCodeAt(at) !== QUOTE) {
        if (this.#separatorAt < at) this.#separatorAt = text.indexOf(separator, at)
        if (this.#separatorAt < 0) this.#separatorAt = text.length
        if (this.#separatorAt < lineEnd) {
          cells.push(text.slice(at, this.#separatorAt))
          at = this.#separatorAt + separator.length
          continue
        }
        let end = lineEnd
        while (end > at && text.charCodeAt(end - 1) === CARRIAGE_RETURN) end--
        cells.push(text.slice(at, end))
        break
      }
      let end = at + 1
      do {
        QUOTED_TEXT.lastIndex = end
        QUOTED_TEXT.test(text)
        end = QUOTED_TEXT.lastIndex
      } while (text.charCodeAt(end + 1) === QUOTE)
      for (; lineEnd >= 0 && lineEnd < end; lines++) lineEnd = text.indexOf(newline, lineEnd + 1)
      if (lineEnd < 0) return undefined
      const cell = text.slice(at + 1, end)
      ;(row.quoted ??= [])[cells.length] = true
      cells.push(cell.includes('"') && this.#isRead(cells.length) ? undouble(cell) : cell)
      for (at = end + 1; at < lineEnd && !text.startsWith(separator, at); at++) {
        const code = text.charCodeAt(at)
        if (code !== SPACE && code !== TAB && code !== CARRIAGE_RETURN)
          return this.#fail(
            'a quoted field is followed by more text. Write a quote in it as ""',
            true,
          )
      }
      if (at === lineEnd) break
      at += separator.length
    }
    this.#hasQuotedField ||= row.quoted !== undefined
    this.#offset = lineEnd + 1
    this.#line += lines
    return row
  }
}

/** `replaceAll` returns a string of many pieces, which is slow to build and to encode. */
function undouble(cell: string): string {
  if (cell.length > 1024) return cell.replaceAll('""', '"')
  const codes: number[] = []
  for (let i = 0; i < cell.length; i++) {
    const code = cell.charCodeAt(i)
    codes.push(code)
    if (code === QUOTE) i++
  }
  return String.fromCharCode(...codes)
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
