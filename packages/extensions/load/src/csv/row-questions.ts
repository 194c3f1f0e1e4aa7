// Asks about rows that may not be data. The answers change which values each column has.

import { MARKS, type MarkSurvey } from './column-survey.ts'
import { type Layout, numberedNames, useHeader, WITHOUT_QUOTES } from './find-layout.ts'
import type { CsvAnswer, CsvFormatOptions, CsvQuestion } from './options.ts'
import type { Field } from './plan-columns.ts'
import { answer, ask, namedLines, shown, skip } from './questions.ts'
import type { CsvRow } from './row-reader.ts'
import { isSum } from './sum-rows.ts'
import type { Lines, Survey } from './survey.ts'

/** Returns the questions about the syntax of the file, and about the length of its rows. */
export function askAboutShape(
  survey: Survey,
  layout: Layout,
  options: CsvFormatOptions,
): CsvQuestion[] {
  const { swallowing, exactMark, escaped, notes, short, long, repeatedHeaders } = survey
  const { names, header, dialect } = layout
  if (swallowing) {
    const problem = 'a quote either starts a field of several lines, or is an ordinary character'
    const quoting = answer({ quotes: 'double' }, 'read one field')
    return [ask(swallowing.line, problem, WITHOUT_QUOTES, quoting)]
  }
  const questions: CsvQuestion[] = []
  const aboutLength = ({ listed, count, width }: Lines): string =>
    `expected ${names.length} fields, but found ${width}${count > 1 ? ` (such rows are in ${namedLines(listed, count)})` : ''}`
  for (const lines of [notes, short].filter(({ count }) => count > 0)) {
    const [line] = lines.listed as [number]
    const answers = [answer({ shortRows: true }, 'leave the other fields empty')]
    const areFew = notes.count + short.count <= survey.fullRows
    const areNotes = areFew && (lines === notes || line > survey.lastFullLine)
    if (lines.isComplete) answers[areNotes ? 'unshift' : 'push'](skip(lines.listed))
    questions.push(ask(line, aboutLength(lines), ...answers))
  }
  if (long.count > 0) {
    const all = numberedNames(survey.fieldsMax)
    const written = names.map((name, i) => name.replaceAll(',', '') || all[i]!)
    const widen = (columns: string[], effect: string): CsvAnswer =>
      answer({ columns, ...(header && { headerLine: header.line }), shortRows: true }, effect)
    const answers = [widen([...written, ...all.slice(names.length)], 'add columns at the end')]
    // R writes no name above the names of rows.
    if (survey.lastFullLine === 0 && all.length === names.length + 1)
      answers.unshift(widen([all[0]!, ...written], 'add a column at the start'))
    if (options.columns) answers.length = 0
    // The first answer must not leave out the bulk of the file.
    if (long.isComplete && long.count < survey.fullRows) answers.unshift(skip(long.listed))
    else if (long.isComplete && answers.length > 0) answers.push(skip(long.listed))
    const [line] = long.listed as [number]
    if (!options.columns && line > survey.lastFullLine) answers.push(useHeader(line))
    const problem = `${aboutLength(long)}. A value with ${shown(dialect.separator)} needs quotes`
    questions.push(ask(line, problem, ...answers))
  }
  if (repeatedHeaders.count > 0) {
    const { listed } = repeatedHeaders
    const keep = answer({ keepLines: listed }, 'load it as a row')
    questions.push(ask(listed[0]!, 'the header is repeated', skip(listed), keep))
  }
  if (exactMark) {
    const problem = `${shown(exactMark.text)} is written as in the output of --mode csv-exact`
    const exact = answer({ exact: true }, 'restore each value with its type')
    questions.push(
      ask(exactMark.line, problem, exact, answer({ exact: false }, 'read ordinary CSV')),
    )
  } else if (escaped && !options.apostrophes) {
    const problem = `${shown(escaped.text)} has an apostrophe that may only protect it from a spreadsheet, as in the output of --mode csv`
    const answers = (['remove', 'keep'] as const).map((it) =>
      answer({ apostrophes: it }, `${it} it`),
    )
    questions.push(ask(escaped.line, problem, ...answers))
  }
  return questions
}

/** Returns the questions about totals, units and notes that have as many fields as the header. */
export function askAboutEdges(
  survey: Survey,
  fields: readonly Field[],
  options: CsvFormatOptions,
): CsvQuestion[] {
  const { head, tail, lastValueRow: last } = survey
  const { keepLines = [], exact } = options
  if (!last || exact) return []
  const questions: CsvQuestion[] = []
  const isTotal = equalsSums(last, survey)
  const sums = (isTotal ? [last.line] : survey.sums.lines).filter((it) => !keepLines.includes(it))
  const endsWithSum = sums.includes(last.line)
  for (const edge of endsWithSum ? [head] : [head, tail]) {
    if (!edge.isComplete || survey.columns.length < 2) continue
    // Such rows would be the only reason to keep a column of numbers or dates as text.
    const [stray] = fields.flatMap(({ name, survey: { strays, strayCount, lastLine }, isText }) => {
      const isAtEdges = (line: number): boolean => [...head.listed, ...tail.listed].includes(line)
      const isCause = strayCount < survey.rows / 2 && strays.every(({ line }) => isAtEdges(line))
      const found = strays.find(
        ({ line }) => edge.listed.includes(line) && !keepLines.includes(line),
      )
      return found && lastLine > 0 && isCause && !isText ? { ...found, name } : []
    })
    if (!stray) continue
    const { line, text, name } = stray
    const answers = [
      skip(edge.listed),
      answer({ keepLines: edge.listed }, `load ${namedLines(edge.listed)}`),
    ]
    // Units follow a header, and are more than digits and signs.
    const hasHeader = !options.columns || options.headerLine !== undefined
    if (edge === head && (!hasHeader || /^\P{L}*\d\P{L}*$/u.test(text))) answers.reverse()
    questions.push(
      ask(
        line,
        `${shown(text)} is ${edge === head ? 'above' : 'below'} the values of column ${shown(name)}, like a unit or a note`,
        ...answers,
        edge === head && useHeader(edge.listed.at(-1)!),
      ),
    )
  }
  if (sums.length === 0) return questions
  const lines = [...sums, ...(endsWithSum && tail.isComplete ? tail.listed : [])]
  const keep = answer({ keepLines: lines }, `load ${namedLines(lines)}`)
  const problem = isTotal
    ? `${shown(last.cells.join(' ').trim())} has the sums of the rows above it`
    : `the numbers in ${namedLines(sums)} are sums or averages of other rows`
  return [...questions, ask(sums[0]!, problem, skip(lines), keep)]
}

/** The last row is the usual place of a total, so it needs less evidence than `SumRows` does. */
function equalsSums(row: CsvRow, survey: Survey): boolean {
  const { columns } = survey
  const hasGap = survey.hasGap(row)
  const summandsIfTotal = ({ sum, last, summands }: MarkSurvey): number =>
    last !== 0 && isSum(last, sum - last, summands - 1) ? summands - 1 : 0
  const counts = columns.flatMap((column, i) => {
    const marks = MARKS.filter((mark) => !column.first.has(`not ${mark}`))
    const isZero = marks.every((mark) => column[mark].last === 0)
    if (column.lastLine !== row.line || column.dates > 0 || isZero) return []
    // Row numbers 1, 2 and 3 are no sum.
    if (i === 0 && column.point.last === 3) return 0
    return Math.max(0, ...marks.map((mark) => summandsIfTotal(column[mark])))
  })
  // A row of totals may also have averages, so one sum of three values is enough. Most columns have
  // to agree if fewer values add up, or if the row is complete and has a date, as a sale has.
  const most = Math.max(0, ...counts)
  const agree = counts.filter(Boolean).length > counts.length / 2
  return agree ? most >= 2 || hasGap : most >= 3 && (hasGap || !survey.isDated(row))
}
