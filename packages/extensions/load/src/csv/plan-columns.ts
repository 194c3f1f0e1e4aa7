import { COLUMNS_MAX, foldName, printColumnType, QuorumliteError } from '@quorumlite/wire'
import { chooseReading, type Reading } from './column-reading.ts'
import { type ColumnSurvey, MARKS, ORDERS } from './column-survey.ts'
import {
  blobConverter,
  type Converter,
  dateConverter,
  exactValue,
  numberConverter,
  textConverter,
} from './converters.ts'
import type { Layout } from './find-layout.ts'
import type { CsvFormatOptions, CsvQuestion } from './options.ts'
import { answer, ask, shown } from './questions.ts'
import type { Survey } from './survey.ts'
import {
  type Declaration,
  findColumn,
  kindOf,
  parseType,
  type TableColumn,
} from './target-table.ts'

/** A column of the file that is loaded. */
export interface Field {
  /** The index of the field in a row of the file. */
  readonly index: number
  readonly name: string
  readonly survey: ColumnSurvey
  readonly target: TableColumn | undefined
  /** The type of the table's column, or else that of the `types` option. */
  readonly declared: Declaration
  readonly isNamed: boolean
  /** Whether the options or the table ask for the text as it is written. */
  readonly isText: boolean
}

export interface ColumnPlan extends Field {
  readonly convert: Converter
}

/**
 * Decides which column of the table each field goes to.
 *
 * @param existing the columns of the table; empty if it has to be created
 * @throws QuorumliteError INVALID_ARGUMENT if an option names no column, or contradicts the table
 */
export function matchFields(
  { names, dialect: { firstLine } }: Layout,
  survey: Survey,
  existing: readonly TableColumn[],
  { skipColumns = [], text = [], types = {} }: CsvFormatOptions,
): { fields: Field[]; questions: CsvQuestion[] } {
  const labels = withSuffixes(names).map((name, index) => ({ name, index }))
  const indexOf = (name: string, flag: string): number => {
    const found = findColumn(labels, name)
    if (found) return found.index
    throw new QuorumliteError('INVALID_ARGUMENT', `${flag}: the file has no column ${shown(name)}`)
  }
  const skipped = new Set(skipColumns.map((name) => findColumn(labels, name)?.index))
  const asText = new Set(text.map((name) => indexOf(name, '--text')))
  const named = new Map(
    Object.entries(types).map(([name, type]) => [indexOf(name, '--type'), parseType(type)!]),
  )
  const fields: Field[] = []
  const questions: CsvQuestion[] = []
  for (const { name, index } of labels) {
    const column = survey.columns[index]!
    const isEmpty = column.numbers + column.dates + column.strayCount === 0
    if ((names[index] === '' && isEmpty) || skipped.has(index)) continue
    const target = findColumn(existing, name)
    if (target?.isGenerated) continue
    const isTaken = target && fields.some((field) => field.target === target)
    if (existing.length > 0 && (!target || isTaken)) {
      const problem = isTaken
        ? `two fields are named ${shown(target.name)}`
        : `the table has no column ${shown(name)}`
      const known = existing.slice(0, 20).map((it) => shown(it.name))
      const advice = `. Its columns are ${known.join(', ')}, and --columns with --header-line ${firstLine} renames the fields`
      const skipping = answer({ skipColumns: [name] }, 'leave it out')
      questions.push(ask(firstLine, questions.length > 0 ? problem : problem + advice, skipping))
      continue
    }
    const type = named.get(index)
    const declared = target && (!type || kindOf(target) !== 'any') ? target : (type ?? { type: '' })
    if (type && familyOf(type) !== familyOf(declared) && familyOf(declared) !== 'other') {
      const message = `--type: the table's column ${shown(name)} has the type ${typeName(declared)}`
      throw new QuorumliteError('INVALID_ARGUMENT', message)
    }
    const isText = asText.has(index) || kindOf(type ?? declared) === 'text'
    fields.push({
      index,
      name,
      survey: column,
      target,
      declared,
      isNamed: type !== undefined,
      isText,
    })
  }
  if (fields.length === 0) questions.push(ask(firstLine, 'the header names no column to fill'))
  if (fields.length > COLUMNS_MAX)
    questions.push(ask(firstLine, `a table cannot have more than ${COLUMNS_MAX} columns`))
  return { fields, questions }
}

/** Decides what the values of each field become. */
export function planColumns(
  fields: readonly Field[],
  { dialect: { separator }, header }: Layout,
  survey: Survey,
  options: CsvFormatOptions,
): { columns: ColumnPlan[]; questions: CsvQuestion[] } {
  const nulls = new Set([options.null ?? []].flat())
  const isAllQuoted = !options.exact && (header?.quoted?.[0] ?? !header) && !survey.hasBareField
  const clean = fields.filter((it) => !it.isText && it.survey.strayCount === 0)
  const isRuledOut = (format: 'point' | 'comma' | 'dmy' | 'mdy' | 'ymd'): boolean =>
    clean.some((it) => it.survey.first.has(`not ${format}`))
  const theOnly = <T extends Parameters<typeof isRuledOut>[0]>(
    formats: readonly T[],
  ): T | undefined => {
    const left = formats.filter((it) => !isRuledOut(it))
    return left.length === 1 ? left[0] : undefined
  }
  const likely = { decimal: theOnly(MARKS), dateOrder: theOnly(ORDERS) }
  const context = { options, separator, likely, hasDecimalCommas: isRuledOut('point') }
  const questions: CsvQuestion[] = []
  const columns = fields.map((field): ColumnPlan => {
    const { name, target, isNamed, isText, index } = field
    const kind = kindOf(field.declared)
    const isExact = options.exact && !isNamed && !field.declared.columnType
    const reading: Reading =
      isText || isExact
        ? { as: 'text' }
        : chooseReading({ ...context, name, survey: field.survey, kind, isNamed })
    let { declared } = field
    if (!target && !isNamed) {
      const [only = 'TEXT', other] = [...(survey.exactTypes[index] ?? [])].filter(Boolean)
      const type = reading.as !== 'text' ? reading.type : isText ? 'TEXT' : other ? '' : only
      declared = type === 'decimal' ? parseType(type)! : { type: type.toUpperCase() }
    }
    const planned = (convert: Converter): ColumnPlan => ({ ...field, declared, convert })
    if (reading.as === 'date') return planned(dateConverter(reading.order, declared, nulls))
    if (reading.as === 'number')
      return planned(numberConverter(reading.mark, declared, nulls, isNamed))
    if (reading.question) {
      questions.push(reading.question)
      return planned((cell) => cell)
    }
    const removesApostrophes = options.apostrophes === 'remove'
    const isNotNull = target?.isNotNull === true && kind === 'text'
    const toText = textConverter({ nulls, removesApostrophes, isAllQuoted, isNotNull }, declared)
    if (!isExact || (isText && !target))
      return planned(kind === 'blob' && !isText ? blobConverter(toText) : toText)
    return planned((cell, isQuoted) => {
      const { type, value } = nulls.has(cell)
        ? { type: '', value: undefined }
        : exactValue(cell, isQuoted)
      return (isText && type !== 'BLOB' ? undefined : value) ?? toText(cell, isQuoted)
    })
  })
  return { columns, questions }
}

export function typeName({ type, columnType }: Declaration): string {
  return columnType ? printColumnType(columnType) : type
}

function familyOf(declared: Declaration): string {
  return kindOf(declared).replace(/integer|real|decimal/, 'number')
}

/** Names the fields that have no name, and numbers those whose name is taken: `a`, `a_2`. */
function withSuffixes(names: readonly string[]): string[] {
  const written = new Set(names.map(foldName))
  const counts = new Map<string, number>()
  return names.map((given, i) => {
    const base = given || `column${i + 1}`
    let count = counts.get(foldName(base)) ?? (given || !written.has(base) ? 0 : 1)
    do count++
    while (count > 1 && written.has(foldName(`${base}_${count}`)))
    counts.set(foldName(base), count)
    return count > 1 ? `${base}_${count}` : base
  })
}
