// Finds the separator and the header from the beginning of a file.

import { COLUMNS_MAX, CsvWriter } from '@quorumlite/wire'
import { cellForm, isNumberOrDate, NULL_FORMS, NUMBER_FORMS } from './cell-form.ts'
import { type CsvFormatOptions, type Refuse, shown } from './options.ts'
import { type CsvRow, type Dialect, isEmptyRow, RowReader } from './row-reader.ts'
import { findColumn, type TableColumn } from './target-table.ts'

export interface Layout {
  readonly dialect: Dialect
  /** A name is empty if the header has none for that field. */
  readonly names: readonly string[]
  /** Undefined if the first row already has data. */
  readonly header: CsvRow | undefined
  /** Whether the file begins as `CsvWriter` would begin it. */
  readonly hasExactHeader: boolean
}

export interface Sample {
  readonly text: string
  readonly isWholeFile: boolean
}

/** The last two are for quoted fields that follow a space, which would otherwise fall apart. */
const SEPARATORS = [',', ';', '\t', '|', ', ', '; ']
const SAMPLE_ROWS = 200

interface Candidate {
  readonly separator: string
  /** The rows that are not empty. */
  readonly rows: readonly CsvRow[]
  readonly failure: RowReader['failure']
  /** The most frequent number of fields above one, and the number of rows that have it. */
  readonly width: number
  readonly score: number
}

/** @throws QuorumliteError INVALID_ARGUMENT */
export function findLayout(
  sample: Sample,
  columns: readonly TableColumn[],
  options: CsvFormatOptions,
  refuse: Refuse,
): Layout {
  const { text } = sample
  const newline = /\r*\n|\r/.exec(text.replaceAll(/"[^"]*"/g, ''))?.[0] === '\r' ? '\r' : '\n'
  // Excel's way to declare the separator.
  const declared = /^"?sep=(.)"?[\r\n]/i.exec(text)?.[1]
  const firstLine = options.headerLine ?? (declared ? 2 : 1)
  const named = /^(?:tab|\\t)$/.test(options.separator ?? '') ? '\t' : options.separator
  const given = named ?? declared ?? (options.exact ? ',' : undefined)
  const candidates = (given ? [given] : SEPARATORS).map((separator) =>
    parseSample(sample, { separator, newline, firstLine, isPadded: false }),
  )
  const { separator, rows, width, failure } =
    findDecimalColumn(candidates, options, refuse) ?? chooseSeparator(candidates, refuse)
  if (rows.length === 0) throw refuse(failure?.line ?? firstLine, failure?.problem ?? 'no header')
  const isGiven = options.headerLine !== undefined || options.exact
  const header =
    options.columns && options.headerLine === undefined
      ? undefined
      : isGiven
        ? rows[0]!
        : findHeader(rows, width, columns, refuse)
  const names = options.columns ?? namesOf(header!)
  if (names.length > COLUMNS_MAX)
    throw refuse(rows[0]!.line, `a table cannot have more than ${COLUMNS_MAX} columns`)
  const exactHeader = new CsvWriter({ format: 'exact', integers: 'bigint' }).line(names)
  const isPadded = !options.exact && hasPadding(header, rows)
  return {
    dialect: { separator, newline, firstLine: header?.line ?? firstLine, isPadded },
    names,
    header,
    hasExactHeader: text.startsWith(exactHeader),
  }
}

function parseSample({ text, isWholeFile }: Sample, dialect: Dialect): Candidate {
  const reader = new RowReader(dialect)
  const parsed = [...reader.push(text), ...(isWholeFile && !reader.failure ? reader.end() : [])]
  const rows = parsed.filter((row) => !isEmptyRow(row)).slice(0, SAMPLE_ROWS)
  const counts = new Map<number, number>()
  for (const { cells } of rows)
    if (cells.length > 1) counts.set(cells.length, (counts.get(cells.length) ?? 0) + 1)
  const [width = 1, score = 0] = [...counts].sort((a, b) => b[1] - a[1] || b[0] - a[0])[0] ?? []
  return { separator: dialect.separator, rows, failure: reader.failure, width, score }
}

/** A spreadsheet with decimal commas writes a single column without a separator or quotes. */
function findDecimalColumn(
  candidates: readonly Candidate[],
  { columns, decimal }: CsvFormatOptions,
  refuse: Refuse,
): Candidate | undefined {
  const single = candidates.find(({ separator, width }) => separator === ';' && width === 1)
  const [first, ...later] = single?.rows ?? []
  if (!first || candidates.length === 1 || /[\t|]/.test(first.cells[0]!)) return undefined
  const hasComma = ({ cells, quoted }: CsvRow): boolean => !quoted && cells[0]!.includes(',')
  if (columns ? columns.length > 1 : hasComma(first)) return undefined
  const forms = [...NUMBER_FORMS, ...NULL_FORMS, 'doubtful', 'signed']
  if (!later.every(({ cells }) => forms.includes(cellForm(cells[0]!)))) return undefined
  if (decimal === 'comma') return single
  const example = later.find(hasComma)
  if (!example) return undefined
  throw refuse(
    example.line,
    `${shown(example.cells[0]!)} is either one number or several fields: pass --decimal comma, or --separator with --header-line or --columns`,
  )
}

function chooseSeparator(candidates: readonly Candidate[], refuse: Refuse): Candidate {
  const [best, second] = candidates
    .filter(isTable)
    .sort((a, b) => b.score - a.score || b.width - a.width)
  if (!best) return { ...candidates[0]!, width: 1 }
  const isTied = second?.score === best.score && second.width === best.width
  if (!isTied || second.separator[0] === best.separator[0]) return best
  throw refuse(
    best.rows[0]!.line,
    `the fields could be separated by ${shown(best.separator)} or by ${shown(second.separator)}: choose one with --separator`,
  )
}

/** False if the separator merely occurs in some values of a single column. */
function isTable({ rows, width, score }: Candidate): boolean {
  const first = rows.findIndex(({ cells }) => cells.length === width)
  if (score === 0) return false
  if (rows[0]!.cells.length > 1 || rows[first]!.line > rows[first - 1]!.line + 1) return true
  return score > 1 && score > (rows.length - first) / 2
}

function findHeader(
  rows: readonly CsvRow[],
  width: number,
  columns: readonly TableColumn[],
  refuse: Refuse,
): CsvRow {
  const usedWidth = Math.max(
    1,
    ...rows
      .filter(({ cells }) => cells.length === width)
      .map(({ cells }) => cells.findLastIndex((cell) => cell.trim() !== '') + 1),
  )
  const index = Math.max(
    0,
    rows.findIndex((row, i) => width === 1 || !isTitle(row, rows[i + 1], usedWidth)),
  )
  const header = rows[index]!
  // The names of an existing table settle it.
  const named = [header, ...rows.slice(0, 20)].find((row) => {
    const known = filledCells(row).filter((cell) => findColumn(columns, cell))
    return known.length > filledCells(row).length / 2 && filledCells(row).length > usedWidth / 2
  })
  if (named) return named
  const [titles, data] = [rows.slice(0, index), rows.slice(index + 1)]
  const valueColumns = [...header.cells.keys()].filter((i) => hasOnlyValues(data, i))
  const values = header.cells.filter((cell, i) => !header.quoted?.[i] && isNumberOrDate(cell))
  const areYears = values.length > 1 && values.every((cell) => /^(?:19|20)\d\d$/.test(cell.trim()))
  const hasLabels = valueColumns.some((i) => !isNumberOrDate(header.cells[i]!))
  const isAllQuoted = header.cells.length > 1 && header.cells.every((_, i) => header.quoted?.[i])
  const looksLikeData = values.length > 0 || (isAllQuoted && valueColumns.length > 0)
  if (looksLikeData && !areYears && !hasLabels) {
    throw refuse(
      header.line,
      `${shown(header.cells.join(' '))} looks like data, not like column names: name the columns with --columns, or pass --header-line or --separator`,
    )
  }
  const hasGap = header.line > rows[0]!.line + index
  const areSentences =
    titles.every((row) => filledCells(row).length === 1 && !isSingleWord(row)) && !isProse(header)
  if (index === 0 || hasGap || hasLabels || areYears || areSentences) return header
  throw refuse(
    rows[0]!.line,
    `the column names could be in this line or in line ${header.line}: choose one with --header-line, and check --separator`,
  )
}

function isTitle(row: CsvRow, next: CsvRow | undefined, width: number): boolean {
  if (!next) return false
  const filled = filledCells(row)
  const first = row.cells[0]!.trim()
  // A data frame has no name above its index.
  if (first === '' && filled.length === width - 1) return false
  if (filled.length <= width / 2) return true
  const isBeforeNames = filledCells(next).length >= width && !next.cells.some(isNumberOrDate)
  if (!isBeforeNames) return false
  const isRemark = /^#[^#]|:$/.test(first) || (isProse(row) && !isProse(next))
  const isApart = next.line > row.line + 1
  const hasValue = filled.some(isNumberOrDate)
  if (filled.length < width) return isRemark || isApart || hasValue
  return (isRemark && (isApart || hasValue || first.includes(' '))) || (hasValue && isApart)
}

function hasOnlyValues(rows: readonly CsvRow[], column: number): boolean {
  const cells = rows.map((row) => row.cells[column]?.trim() ?? '').filter(Boolean)
  return cells.length > 0 && cells.every(isNumberOrDate)
}

function filledCells({ cells }: CsvRow): string[] {
  return cells.filter((cell) => cell.trim() !== '')
}

function isSingleWord({ cells }: CsvRow): boolean {
  return cells.length === 1 && !/[\s#]/.test(cells[0]!)
}

/** Whether each separator is followed by a space, as the commas of a sentence are. */
function isProse({ cells }: CsvRow): boolean {
  const later = cells.slice(1).filter(Boolean)
  return later.length > 0 && later.every((cell) => cell.startsWith(' '))
}

/** Spaces are padding if the header has them too, or if they follow every separator. */
function hasPadding(header: CsvRow | undefined, rows: readonly CsvRow[]): boolean {
  const isPadded = ({ cells, quoted }: CsvRow): boolean =>
    cells.some((cell, i) => !quoted?.[i] && cell !== cell.trim())
  const data = rows.filter(({ line }) => line > (header?.line ?? 0))
  if (header && isPadded(header)) return true
  return (
    data.length > 1 && data.every((row) => row.cells.length > 2 && isProse(row) && isPadded(row))
  )
}

function namesOf({ cells, quoted }: CsvRow): string[] {
  return cells.map((cell, i) =>
    (quoted?.[i] ? cell : cell.trim().replace(/^"(.*)"$/, '$1')).replaceAll(/\s+/g, ' ').trim(),
  )
}
