// Chooses how to read one column. It is converted only if exactly one format explains all of its own
// values, or the options name that format. Other columns only influence what a question suggests.

import { type ColumnSurvey, type Example, MARKS, ORDERS, type Trait } from './column-survey.ts'
import { readDate } from './date-text.ts'
import { readNumber } from './number-text.ts'
import type { CsvAnswer, CsvFormatOptions, CsvQuestion, DateOrder, DecimalMark } from './options.ts'
import { answer, ask, namedLines, shown, skip } from './questions.ts'
import type { ColumnKind } from './target-table.ts'

/** With a question, the column is text until that is answered. */
export type Reading =
  | { readonly as: 'text'; readonly question?: CsvQuestion }
  | { readonly as: 'number'; readonly mark: DecimalMark; readonly type: string }
  | { readonly as: 'date'; readonly order: DateOrder; readonly type: string }

export interface ColumnContext {
  readonly name: string
  readonly survey: ColumnSurvey
  /** What the table or the `types` option declares. */
  readonly kind: ColumnKind
  readonly isNamed: boolean
  readonly options: CsvFormatOptions
  readonly separator: string
  /** What to suggest. The first question fills in what the other columns do not show. */
  readonly likely: { decimal?: DecimalMark | undefined; dateOrder?: DateOrder | undefined }
  /** Whether another column of numbers has decimal commas. */
  readonly hasDecimalCommas: boolean
}

const TEXT: Reading = { as: 'text' }

export function chooseReading(column: ColumnContext): Reading {
  const { kind, survey } = column
  if (kind === 'text') return TEXT
  if (kind === 'date') return chooseOrder(column)
  if (kind !== 'any' && kind !== 'other' && kind !== 'blob') return chooseMark(column)
  if (survey.isText || survey.numbers + survey.dates === 0) return TEXT
  if (survey.first.has('second currency')) return TEXT
  if (survey.strayCount > 0 || (survey.numbers > 0 && survey.dates > 0))
    return askAboutStrays(column)
  if (survey.numbers > 0) return inferNumbers(column)
  const doubtful = survey.first.get('doubtful date')
  if (!doubtful || column.options.dateOrder === 'ymd') return chooseOrder(column)
  const problem = 'is either a date or a code, such as a version'
  return asking(column, doubtful, problem, keepText(column), nameType(column, dateTypeOf(survey)))
}

/** Text among plain numbers makes a column of text. Among amounts, that would hide a wrong sum. */
function askAboutStrays(column: ColumnContext): Reading {
  const { first, numbers, dates, strays, strayCount, strayTexts, hasFewStrayTexts } = column.survey
  const [values, what] = dates > numbers ? [dates, 'date'] : [numbers, 'number']
  const others = strayCount + numbers + dates - values
  const isMixed = others > strayCount
  if (values < (hasFewStrayTexts && !isMixed ? strayTexts.size : others)) return TEXT
  const isFormatted =
    what === 'date'
      ? first.has('formatted date') || first.has('dotted date') || first.has('short date')
      : first.has('formatted') ||
        (first.has('either bare') && column.separator[0] !== ',' && !first.has('not comma'))
  // Spreadsheets write their errors as #DIV/0!
  const arePlaceholders =
    hasFewStrayTexts && !isMixed && [...strayTexts].every((it) => /^#|^[^\p{L}\p{N}]+$/u.test(it))
  if (!isFormatted && (!arePlaceholders || first.has('code'))) return TEXT

  if (isMixed)
    return asking(
      column,
      first.get('date')!,
      'is a date, but the column also has numbers',
      keepText(column),
    )
  const [example, lines] = [strays[0]!, strays.map(({ line }) => line)]

  const asNull = hasFewStrayTexts && answer({ null: [...strayTexts] }, 'store NULL instead')
  const skipping = lines.length === strayCount && skip(lines)
  const isLast = example.line > column.survey.lastLine && strayCount === 1
  const answers = arePlaceholders
    ? [asNull, keepText(column)]
    : isLast && what === 'date'
      ? [skipping, asNull, keepText(column)]
      : [keepText(column), asNull, skipping]
  const more = strayCount > 1 ? ` (such fields are in ${namedLines(lines, strayCount)})` : ''
  return asking(column, example, `is not a ${what}, unlike the other values${more}`, ...answers)
}

/** For a column that has only what may be numbers. */
function inferNumbers(column: ColumnContext): Reading {
  const { survey, options, separator } = column
  const { first } = survey
  const has = (...traits: Trait[]): boolean => traits.some((it) => first.has(it))
  const hasFractions = has('plain') && survey.point.storages.has('REAL') && has('not comma')
  const isAmount = has('formatted', 'negative')
  const code = first.get('code') ?? first.get('plus')
  if (code && !(has('code') ? has('formatted') : isAmount)) return TEXT
  if (has('power') && !hasFractions && !has('formatted')) return TEXT
  const marks = MARKS.filter((it) => !first.has(`not ${it}`))
  const type = numberTypeOf(survey, marks[0] ?? 'point')
  const [text, number] = [keepText(column), nameType(column, type === '' ? 'decimal' : type)]
  if (code)
    return asking(
      column,
      code,
      `would lose its ${has('code') ? 'spelling' : 'plus sign'} as a number`,
      number,
      text,
    )
  const doubtful = first.get('doubtful')
  if (doubtful && !has('formatted') && !hasFractions) {
    const answers =
      has('negative') && !doubtful.text.startsWith('(') ? [number, text] : [text, number]
    return asking(column, doubtful, 'is either a number or a code', ...answers)
  }
  const reading = chooseMark(column)
  if (reading.as !== 'number') return reading
  if (reading.type === 'decimal' && !has('formatted')) return TEXT
  if (options.decimal === reading.mark) return reading
  const { shortest, padded } = survey[reading.mark]
  // A number format pads every fraction to the same minimum length, and no fraction beyond it.
  if (padded && padded.digits > shortest!.digits) {
    const problem = `has a last zero that a number would lose, unlike ${shown(shortest!.text)} in line ${shortest!.line}`
    return asking(column, padded, problem, ...(isAmount ? [number, text] : [text, number]))
  }
  if (separator[0] !== ',' || !has('not point') || has('amount', 'negative')) return reading
  return asking(column, first.get('not point')!, 'is either a number or a list', number, text)
}

function chooseMark(column: ColumnContext): Reading {
  const { survey, options, separator, likely, isNamed } = column
  const { first } = survey
  const read = (mark: DecimalMark): Reading => ({
    as: 'number',
    mark,
    type: numberTypeOf(survey, mark),
  })
  const marks = MARKS.filter((it) => !first.has(`not ${it}`))
  const either = first.get('either') ?? first.get('either bare')
  const given = options.decimal
  const currency = first.get('second currency')
  if (currency) return asking(column, currency, 'has another currency than the rows above it')
  if (marks.length === 0) return askAboutConflict(column, 'not point', 'not comma')
  if (given && marks.includes(given)) return read(given)
  if (!either || (marks.length === 1 && (!given || isNamed))) return read(marks[0]!)
  if (marks.length === 1)
    return askAboutOption(
      column,
      `not ${given!}`,
      `--decimal ${given}`,
      numberTypeOf(survey, marks[0]!),
    )
  // Programs write a decimal point between commas.
  if (separator[0] === ',' && !first.has('either') && !column.hasDecimalCommas) return read('point')
  const number = readNumber(either.text)!
  const grouping = number.point!.includes('.') ? 'comma' : 'point'
  likely.decimal ??= number.currency ? grouping : separator[0] === ';' ? 'comma' : 'point'
  const answers = preferring(MARKS, likely.decimal).map((decimal) =>
    answer({ decimal }, `read ${Number(number[decimal])}`),
  )
  return asking(column, either, 'has either decimals or thousands', ...answers, keepText(column))
}

function chooseOrder(column: ColumnContext): Reading {
  const { survey, options, likely, isNamed } = column
  const { first } = survey
  const type = dateTypeOf(survey)
  const read = (order: DateOrder): Reading => ({ as: 'date', order, type })
  const orders = ORDERS.filter((it) => !first.has(`not ${it}`))
  const short = first.get('short date')
  const unclear = short ?? first.get('either order')
  const given = options.dateOrder
  if (orders.length === 0) return askAboutConflict(column, 'not dmy', 'not mdy')
  if (given && orders.includes(given)) return read(given)
  if (!unclear || (orders.length === 1 && (isNamed || !(short ?? given)))) return read(orders[0]!)
  if (given && orders.length === 1)
    return askAboutOption(column, `not ${given}`, `--date-order ${given}`, type)
  if (!short && !first.has('formatted date') && orders[0] === 'dmy') return read('dmy')
  const date = readDate(unclear.text)!
  const choices = preferring(orders, likely.dateOrder ?? (column.separator === ',' ? 'mdy' : 'dmy'))
  const isShared = (likely.dateOrder ??= choices[0]) === choices[0] && !given
  const answers = choices.map((dateOrder) => answer({ dateOrder }, `read ${date[dateOrder]}`))
  // One option cannot settle two columns that need different orders.
  answers[isShared ? 'push' : 'unshift'](keepText(column))
  if (!isShared && orders.length === 1) answers.unshift(nameType(column, type))
  const problem = short
    ? 'may be a date with a year of two digits, which stands for 1969 to 2068'
    : 'has either the day or the month first'
  return asking(column, unclear, problem, ...answers)
}

function askAboutConflict(column: ColumnContext, ...traits: [Trait, Trait]): Reading {
  const [earlier, later] = traits
    .map((it) => column.survey.first.get(it)!)
    .sort((a, b) => a.line - b.line)
  const problem = `is written differently than ${shown(earlier!.text)} in line ${earlier!.line}`
  return asking(column, later!, problem, keepText(column))
}

function askAboutOption(column: ColumnContext, trait: Trait, flag: string, type: string): Reading {
  const own =
    column.kind === 'any' || column.kind === 'other'
      ? type || 'decimal'
      : (NAMES[column.kind] ?? type)
  const example = column.survey.first.get(trait)!
  return asking(column, example, `contradicts ${flag}`, nameType(column, own), keepText(column))
}

/** The name in the `types` option for a column that is declared already. */
const NAMES: Partial<Record<ColumnKind, string>> = {
  integer: 'integer',
  real: 'real',
  number: 'real',
  decimal: 'decimal',
}

/** A column without a type converts nothing, so it can hold both fractions and large integers. */
function numberTypeOf(survey: ColumnSurvey, mark: DecimalMark): string {
  const { storages } = survey[mark]
  if (storages.has('TEXT')) return 'decimal'
  return !storages.has('REAL') ? 'integer' : storages.has('BIGINT') ? '' : 'real'
}

function dateTypeOf({ first }: ColumnSurvey): string {
  return first.has('time') ? 'datetime' : 'date'
}

function preferring<T>(choices: readonly T[], preferred: T | undefined): T[] {
  return choices.toSorted((a, b) => Number(b === preferred) - Number(a === preferred))
}

function keepText({ name }: ColumnContext): CsvAnswer {
  return answer({ text: [name] }, 'keep the text')
}

function nameType({ name }: ColumnContext, type: string): CsvAnswer {
  return answer(
    { types: { [name]: type } },
    `store ${type.startsWith('date') ? 'dates' : 'numbers'}`,
  )
}

function asking(
  { name }: ColumnContext,
  { line, text }: Example,
  problem: string,
  ...answers: (CsvAnswer | false)[]
): Reading {
  const question = ask(line, `${shown(text)} in column ${shown(name)} ${problem}`, ...answers)
  return { as: 'text', question }
}
