import { isQuotedWhenExact, removeApostrophes } from '@quorumlite/wire'
import { ColumnSurvey, type Example, toExample } from './column-survey.ts'
import { exactValue, isBlob } from './converters.ts'
import type { Layout } from './find-layout.ts'
import type { CsvFormatOptions } from './options.ts'
import { LISTED_MAX } from './questions.ts'
import { type CsvRow, isEmptyRow } from './row-reader.ts'
import { SumRows } from './sum-rows.ts'

/** Counts rows, and remembers the first ones. */
export class Lines {
  count = 0
  readonly listed: number[] = []
  /** The number of fields in the first row. */
  width = 0

  get isComplete(): boolean {
    return this.count === this.listed.length
  }

  add({ line, cells }: CsvRow): void {
    if (this.count++ < LISTED_MAX) this.listed.push(line)
    this.width ||= cells.length
  }
}

/** Collects, in constant memory, what the rows of a file look like. */
export class Survey {
  readonly columns: readonly ColumnSurvey[]
  /** With the `exact` option, the storage classes of each column. */
  readonly exactTypes: readonly Set<string>[]
  rows = 0
  emptyRows = 0
  /** Rows with fewer fields than the header. A note has at most one value. */
  readonly short: Lines = new Lines()
  readonly notes: Lines = new Lines()
  readonly long: Lines = new Lines()
  readonly repeatedHeaders: Lines = new Lines()
  fieldsMax = 0
  fullRows = 0
  lastFullLine = 0
  readonly sums: SumRows
  /** The first and the last row that have a number or a date, and the rows around them. */
  firstValueRow: CsvRow | undefined
  lastValueRow: CsvRow | undefined
  readonly head: Lines = new Lines()
  tail: Lines = new Lines()
  /** The first field with an apostrophe that may only protect it from a spreadsheet. */
  escaped: Example | undefined
  /** The first field in quotes that would be whole rows if the file had no quoting. */
  swallowing: Example | undefined
  /** The first field that is a mark of `CsvWriter`'s exact format, unless another one rules it out. */
  exactMark: Example | undefined
  hasBareField = false
  readonly #layout: Layout
  readonly #options: CsvFormatOptions
  readonly #kept: ReadonlySet<number>
  /** The header may end with fields that have no name. */
  readonly #namedWidth: number
  #mayBeExact: boolean

  constructor(layout: Layout, options: CsvFormatOptions) {
    this.#layout = layout
    this.#options = options
    this.#kept = new Set(options.keepLines)
    this.#namedWidth = layout.names.findLastIndex(Boolean) + 1
    this.#mayBeExact = layout.hasExactHeader && options.exact === undefined && !options.apostrophes
    const nulls = new Set([options.null ?? []].flat())
    this.columns = layout.names.map(() => new ColumnSurvey(nulls))
    this.sums = new SumRows(this.columns)
    this.exactTypes = options.exact ? layout.names.map(() => new Set()) : []
  }

  add(row: CsvRow): void {
    const { cells, quoted, line } = row
    const { columns } = this
    if (!this.#options.exact && isEmptyRow(row)) {
      this.emptyRows++
      return
    }
    this.rows++
    if (quoted && this.#layout.dialect.separator === '\t' && !this.#options.quotes)
      this.#checkSwallowing(row)
    if (this.#mayBeExact) this.#checkExact(row)
    if (!this.#hasShapeOfData(row)) return
    this.fullRows++
    let values = 0
    for (let i = 0; i < columns.length && i < cells.length; i++) {
      const column = columns[i]!
      const cell = cells[i]!
      const isQuoted = quoted?.[i] === true
      if (!column.isText && column.add(cell, isQuoted, line)) values++
      if (!isQuoted) this.hasBareField = true
      if (this.#options.exact) this.exactTypes[i]!.add(exactValue(cell, isQuoted).type)
      else if (!this.escaped && cell.includes("'") && removeApostrophes(cell) !== cell)
        this.escaped = toExample(cell, line)
    }
    if (values > 0) {
      this.firstValueRow ??= row
      this.lastValueRow = row
      // A row of sums has a label or a gap. A complete row with a date is a record.
      this.sums.add(line, values < columns.length && (!this.isDated(row) || this.hasGap(row)))
      if (this.tail.count > 0) this.tail = new Lines()
    } else (this.firstValueRow ? this.tail : this.head).add(row)
  }

  /** For the latest row with values. */
  isDated({ line }: CsvRow): boolean {
    return this.columns.some(({ dates, lastLine }) => dates > 0 && lastLine === line)
  }

  /** Whether the row lacks a field that the first row with values has. */
  hasGap({ cells }: CsvRow): boolean {
    return cells.some((cell, i) => cell.trim() === '' && this.firstValueRow!.cells[i]?.trim())
  }

  #hasShapeOfData(row: CsvRow): boolean {
    const { cells, line } = row
    const { names, header } = this.#layout
    const { shortRows, exact } = this.#options
    let problem: Lines | undefined
    if (cells.length > names.length) {
      const width = cells.findLastIndex((cell) => cell.trim() !== '') + 1
      this.fieldsMax = Math.max(this.fieldsMax, width)
      if (width > names.length) problem = this.long
    } else if (cells.length < this.#namedWidth && !shortRows)
      problem = cells.slice(1).every((cell) => cell.trim() === '') ? this.notes : this.short
    if (cells[0] === header?.cells[0] && names.length > 1 && !exact && !this.#kept.has(line))
      if (header!.cells.every((name, i) => name === cells[i])) problem = this.repeatedHeaders
    if (problem) problem.add(row)
    else this.lastFullLine = line
    return !problem
  }

  #checkSwallowing({ cells, line }: CsvRow): void {
    const cell = cells.find((it) => it.includes('\t') && /[\r\n]/.test(it))
    if (cell) this.swallowing ??= toExample(cell, line)
  }

  /** Spreadsheets write neither blobs nor quotes that only tell text from other values. */
  #checkExact({ cells, quoted, line }: CsvRow): void {
    const mark = cells.find((cell, i) => (quoted?.[i] ? /^[^",;\s]+$/.test(cell) : isBlob(cell)))
    if (mark) this.exactMark ??= toExample(mark, line)
    // The full check is slow, so it waits for a mark once the first rows have passed it.
    if (!this.exactMark && this.rows > LISTED_MAX) return
    this.#mayBeExact = cells.every((cell, i) =>
      quoted?.[i]
        ? isQuotedWhenExact(cell)
        : exactValue(cell, false).type !== 'TEXT' || !isQuotedWhenExact(cell),
    )
    if (!this.#mayBeExact) this.exactMark = undefined
  }
}
