// Finds the separator and the header from the beginning of a file.

import { CsvWriter, looksLikeNull } from '@quorumlite/wire'
import { readDate } from './date-text.ts'
import { readNumber } from './number-text.ts'
import type { CsvAnswer, CsvFormatOptions, CsvQuestion } from './options.ts'
import { answer, ask, shown } from './questions.ts'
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
/** Details such as an account and a period take at most this many rows above a header. */
const DETAIL_ROWS_MAX = 30

interface Candidate {
  readonly dialect: Dialect
  /** The rows that are not empty. */
  readonly rows: readonly CsvRow[]
  readonly failure: RowReader['failure']
  /** The most frequent number of fields above one, and the number of rows that have it. */
  readonly width: number
  readonly score: number
}

export function findLayout(
  sample: Sample,
  columns: readonly TableColumn[],
  options: CsvFormatOptions,
): Layout | CsvQuestion {
  const { text } = sample
  const newline = /\r*\n|\r/.exec(text.replaceAll(/"[^"]*"/g, ''))?.[0] === '\r' ? '\r' : '\n'
  // Excel's way to declare the separator.
  const declared = /^"?sep=(.)"?[\r\n]/i.exec(text)?.[1]
  const firstLine = options.headerLine ?? (declared ? 2 : 1)
  const named = /^(?:tab|\\t)$/.test(options.separator ?? '') ? '\t' : options.separator
  const given = named ?? declared ?? (options.exact ? ',' : undefined)
  const candidates = (given ? [given] : SEPARATORS).map((separator) => {
    const parse = (hasQuotes: boolean): Candidate =>
      parseSample(sample, { separator, newline, firstLine, isPadded: false, hasQuotes })
    const candidate = parse(options.quotes !== 'none')
    // Databases write tabs without quoting. If the first quote is invalid, that is the only reading.
    const isUnquoted = separator === '\t' && !options.quotes && candidate.failure?.isFirstQuote
    return isUnquoted ? parse(false) : candidate
  })
  const chosen = findDecimalColumn(candidates, options) ?? chooseSeparator(candidates)
  if ('problem' in chosen) return chosen
  const { dialect, rows, width, failure } = chosen
  if (rows.length === 0) {
    const problem = sample.isWholeFile ? 'no header' : 'no header, or one that is too long'
    return failure ? askAboutSyntax(failure) : ask(firstLine, problem)
  }
  const isGiven = options.headerLine !== undefined || options.exact
  const header =
    options.columns && options.headerLine === undefined
      ? undefined
      : isGiven
        ? rows[0]!
        : findHeader(rows, width, columns)
  if (header && 'problem' in header) return header
  const names = options.columns ?? namesOf(header!)
  const exactHeader = new CsvWriter({ format: 'exact', integers: 'bigint' }).line(names)
  const isPadded = !options.exact && hasPadding(header, rows)
  return {
    dialect: { ...dialect, firstLine: header?.line ?? firstLine, isPadded },
    names,
    header,
    hasExactHeader: text.startsWith(exactHeader),
  }
}

export function askAboutSyntax(failure: NonNullable<RowReader['failure']>): CsvQuestion {
  return ask(failure.line, failure.problem, failure.isFirstQuote && WITHOUT_QUOTES)
}

export const WITHOUT_QUOTES: CsvAnswer = answer(
  { quotes: 'none' },
  'read quotes as ordinary characters',
)

export function useHeader(line: number): CsvAnswer {
  return answer({ headerLine: line }, `take the names from line ${line}`)
}

export function numberedNames(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `column${i + 1}`)
}

function parseSample({ text, isWholeFile }: Sample, dialect: Dialect): Candidate {
  const reader = new RowReader(dialect)
  const rows: CsvRow[] = []
  for (const groups of [reader.push(text), isWholeFile ? reader.end() : []])
    for (const row of Iterator.from(groups).flatMap((group) => group))
      if (rows.length < SAMPLE_ROWS && !isEmptyRow(row)) rows.push(row)
  const counts = new Map<number, number>()
  for (const { cells } of rows)
    if (cells.length > 1) counts.set(cells.length, (counts.get(cells.length) ?? 0) + 1)
  const [width = 1, score = 0] = [...counts].sort((a, b) => b[1] - a[1] || b[0] - a[0])[0] ?? []
  return { dialect, rows, failure: reader.failure, width, score }
}

/** A spreadsheet with decimal commas writes a single column without a separator or quotes. */
function findDecimalColumn(
  candidates: readonly Candidate[],
  { columns, decimal }: CsvFormatOptions,
): Candidate | CsvQuestion | undefined {
  const single = candidates.find(({ dialect, width }) => dialect.separator === ';' && width === 1)
  const [first, ...later] = single?.rows ?? []
  if (!first || candidates.length === 1 || /[\t|]/.test(first.cells[0]!)) return undefined
  const hasComma = ({ cells, quoted }: CsvRow): boolean => !quoted && cells[0]!.includes(',')
  if (columns ? columns.length > 1 : hasComma(first)) return undefined
  const texts = later.map(({ cells }) => cells[0]!.trim())
  if (!texts.every((text) => readNumber(text) ?? looksLikeNull(text))) return undefined
  if (decimal === 'comma') return single
  const example = later.find(hasComma)
  if (!example) return undefined
  return ask(
    example.line,
    `${shown(example.cells[0]!)} is either one number or several fields`,
    answer({ separator: ';' }, 'read one number'),
    answer({ separator: ',' }, 'read several fields'),
  )
}

function chooseSeparator(candidates: readonly Candidate[]): Candidate | CsvQuestion {
  const [best, second] = candidates
    .filter(isTable)
    .sort((a, b) => b.score - a.score || b.width - a.width)
  if (!best) return { ...candidates[0]!, width: 1 }
  const isTied = second?.score === best.score && second.width === best.width
  if (!isTied || second.dialect.separator[0] === best.dialect.separator[0]) return best
  const answers = [second, best].map(({ dialect: { separator } }) =>
    answer({ separator: separator.replace('\t', 'tab') }, `split at ${shown(separator)}`),
  )
  return ask(best.rows[0]!.line, 'two separators fit the file', ...answers)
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
): CsvRow | CsvQuestion {
  const usedWidth = Math.max(1, ...rows.filter(({ cells }) => cells.length === width).map(widthOf))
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
  const data = rows.slice(index + 1)
  const values = header.cells.filter(isNumberOrDate)
  const areYears = values.length > 1 && values.every((cell) => /^(?:19|20)\d\d$/.test(cell.trim()))
  const hasLabels = labelsValues(header, data)
  const first = rows[0]!
  const unnamed = answer(
    { columns: numberedNames(Math.max(width, header.cells.length)) },
    `load line ${header.line} as a row, under these names`,
  )
  const later = findLaterHeader(header, data, values.length > 0 && !areYears)
  if (later) {
    // Unlike details, the rows of a table have a column of only numbers or only dates.
    const above = data.slice(0, data.indexOf(later))
    const isUniform = (i: number): boolean =>
      [readNumber, readDate].some((read) => above.every((it) => read(unpadded(it.cells[i] ?? ''))))
    const isTableAbove = above.length > data.length / 2 && header.cells.some((_, i) => isUniform(i))
    const answers = [useHeader(later.line), useHeader(header.line), unnamed]
    if (isTableAbove) answers.unshift(...answers.splice(hasLabels || areYears ? 1 : 2, 1))
    const problem = `the column names could be in this line or in line ${later.line}`
    return ask(header.line, problem, ...answers)
  }
  if (!areYears && ((values.length > 0 && !hasLabels) || resemblesData(header, data, hasLabels))) {
    const answers = [unnamed, useHeader(header.line)]
    // What seemed to be a title is the header if it has only names, and data follows at once.
    const isFirstHeader =
      first.cells.length > 1 && header.line === first.line + 1 && !first.cells.some(isNumberOrDate)
    if (index > 0) answers[isFirstHeader ? 'unshift' : 'push'](useHeader(first.line))
    const problem = `${shown(header.cells.join(' '))} looks like data, not like column names`
    return ask(header.line, problem, ...answers)
  }
  // Lines are titles only if an empty line or the types of the columns set the header apart.
  if (index === 0 || header.line > first.line + index || hasLabels || areYears) return header
  const isOneColumn = first.cells.length === 1 && index === 1
  return ask(
    first.line,
    `the column names could be in this line or in line ${header.line}`,
    useHeader(header.line),
    isOneColumn ? answer({ separator: 'tab' }, 'read a single column') : useHeader(first.line),
  )
}

/** Finds the widest row that could be the real header, if `header` only begins a list of details. */
function findLaterHeader(
  header: CsvRow,
  data: readonly CsvRow[],
  hasValues: boolean,
): CsvRow | undefined {
  const candidates = data.slice(0, DETAIL_ROWS_MAX).filter((row, i) => {
    const [previous, next, width] = [data[i - 1] ?? header, data[i + 1], widthOf(row)]
    if (!next || widthOf(next) > width || next.cells.length < width) return false
    if (filledCells(row).length <= Math.max(1, width / 2) || row.cells.some(isNumberOrDate))
      return false
    if (row.cells.join() === header.cells.join()) return false
    const isWider = [header, ...data.slice(0, i)].every((it) => widthOf(it) < width)
    const isApart = row.line > previous.line + previous.cells.join().split('\n').length
    if (isWider && isApart) return true
    return (isWider || isApart || hasValues) && labelsValues(row, data.slice(i + 1))
  })
  return candidates.sort((a, b) => widthOf(b) - widthOf(a))[0]
}

/** Whether a word of the row stands above a column of numbers or dates. */
function labelsValues({ cells }: CsvRow, data: readonly CsvRow[]): boolean {
  const isWord = (cell: string): boolean =>
    /\p{L}/u.test(cell) && !isNumberOrDate(cell) && !looksLikeNull(cell.trim())
  return cells.some((cell, i) => isWord(cell) && hasMostly(data, i, isNumberOrDate))
}

/** Whether a field of the row has the structure of the fields below it, and is no plain word. */
function resemblesData({ cells }: CsvRow, data: readonly CsvRow[], hasLabels: boolean): boolean {
  const structures = cells.map(structureOf)
  const hasNames =
    hasLabels ||
    structures.some((it, i) => !it && hasMostly(data, i, (cell) => structureOf(cell) !== ''))
  return structures.some((structure, i) => {
    const cell = cells[i]!.trim()
    // A range such as 5-11 may name a column of numbers, and the index of a data frame has no name.
    if (!cell.startsWith('+') && hasMostly(data, i, isNumberOrDate))
      return i > 0 && !hasLabels && (cell === '' || looksLikeNull(cell))
    // Names such as `line1` and `user.id` have words too, so another column can settle it.
    if (!structure || (structure.includes('a') && hasNames)) return false
    return hasMostly(data, i, (it) => structureOf(it) === structure)
  })
}

/** Returns a pattern in which `a` stands for words and `9` for digits, or nothing for plain words. */
function structureOf(cell: string): string {
  const text = unpadded(cell).slice(0, 200)
  if (/\S@\S+\.\S/.test(text)) return '@'
  if (text.includes('://')) return '://'
  if (/\d/.test(text) && /^\P{L}+$|^[\da-f-]{16,}$/iu.test(text)) return '9'
  if (/^\S+[./]\S+$/.test(text)) return 'a.a'
  if (!/\d/.test(text)) return ''
  return text.replaceAll(/\p{L}[\p{L}\p{M} .]*/gu, 'a').replaceAll(/\d+/g, '9')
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

function hasMostly(
  rows: readonly CsvRow[],
  column: number,
  test: (cell: string) => boolean,
): boolean {
  const cells = rows
    .map((row) => row.cells[column]?.trim() ?? '')
    .filter((cell) => cell !== '' && !looksLikeNull(cell))
  return cells.filter(test).length > cells.length / 2
}

function widthOf({ cells }: CsvRow): number {
  return cells.findLastIndex((cell) => cell.trim() !== '') + 1
}

function filledCells({ cells }: CsvRow): string[] {
  return cells.filter((cell) => cell.trim() !== '')
}

function isNumberOrDate(cell: string): boolean {
  const text = unpadded(cell)
  return (readNumber(text) ?? readDate(text)) !== undefined
}

function unpadded(cell: string): string {
  return cell.trim().replace(/^"(.*)"$/, '$1')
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
    (quoted?.[i] ? cell : unpadded(cell)).replaceAll(/\s+/g, ' ').trim(),
  )
}
