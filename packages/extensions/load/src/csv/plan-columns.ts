import { foldName, QuorumliteError } from '@quorumlite/wire'
import { NULL_FORMS, NUMBER_FORMS } from './cell-form.ts'
import { allForms, chooseReading, type FileTraits, typeFor } from './column-reading.ts'
import { dateOrderOf, decimalMarkOf, firstOf } from './conventions.ts'
import {
  booleanConverter,
  type Converter,
  dateConverter,
  exactConverter,
  numberConverter,
  textConverter,
} from './converters.ts'
import { hasDottedCodes } from './dotted-codes.ts'
import type { Layout } from './find-layout.ts'
import { type CsvFormatOptions, type Refuse, shown } from './options.ts'
import { refuseStrayRows } from './stray-rows.ts'
import type { ColumnSurvey, Survey } from './survey.ts'
import { findColumn, howToRetype, kindOf, type TableColumn } from './target-table.ts'

export interface ColumnPlan {
  /** The index of the column's field in a row of the file. */
  readonly index: number
  readonly name: string
  readonly type: string
  /** Names the conversion, so that two plans can be compared as JSON. */
  readonly conversion: string
  readonly convert: Converter
  /** What to do about a field that `convert` refuses. */
  readonly remedy: string
}

export interface Plan {
  readonly columns: readonly ColumnPlan[]
  readonly keepsEmptyRows: boolean
}

interface Field {
  readonly index: number
  readonly name: string
  readonly survey: ColumnSurvey
  readonly target: TableColumn | undefined
}

/**
 * Decides where each field goes, and what it becomes.
 *
 * @param existing the columns of the table; empty if it has to be created
 * @throws QuorumliteError INVALID_ARGUMENT if the file is ambiguous, or does not fit the table
 */
export function planColumns(
  layout: Layout,
  survey: Survey,
  existing: readonly TableColumn[],
  options: CsvFormatOptions,
  refuse: Refuse,
): Plan {
  const fields = matchFields(layout, survey, existing, options, refuse)
  const asText = (options.text ?? []).map((name) => {
    const field = findColumn(fields, name)
    if (field) return field
    throw new QuorumliteError('INVALID_ARGUMENT', `--text: the file has no column ${shown(name)}`)
  })
  const traits = traitsOf(survey, options)
  checkApostrophes(survey, traits, options, refuse)
  const open = fields.filter((field) => !asText.includes(field))
  if (!traits.exactness)
    refuseStrayRows(survey, new Map(open.map(({ index, name }) => [index, name])), refuse)
  const readings = fields.map((field) => {
    const { name, survey, target } = field
    if (!asText.includes(field)) {
      const reading = chooseReading(survey, target, traits, refuse)
      const isInferred = reading === 'number' && kindOf(target?.type ?? '') === 'any'
      const hasCodes =
        isInferred && hasDottedCodes(name, allForms(survey), survey.decimals, options, refuse)
      return hasCodes ? 'text' : reading
    }
    // SQLite itself would still convert some text in a numeric column.
    chooseReading(survey, target, { ...traits, exactness: 'given' }, refuse)
    return 'text'
  })
  const valueFields = fields.filter((_, i) => readings[i] === 'number' || readings[i] === 'date')
  const fileForms = new Map(valueFields.flatMap((field) => [...allForms(field.survey)]))
  const context = { fileForms, separator: layout.dialect.separator, options, refuse }
  const isAllQuoted =
    !traits.exactness &&
    layout.header?.quoted?.[0] === true &&
    survey.columns.every(({ bare }) => bare.size === 0)
  const columns = fields.map(({ index, name, survey, target }, i): ColumnPlan => {
    const reading = readings[i]!
    const forms = allForms(survey)
    const type = target?.type ?? typeFor(reading, survey)
    const rules = {
      removesApostrophes: options.apostrophes === 'remove',
      isAllQuoted,
      isNotNull: target?.isNotNull === true && kindOf(type) === 'text',
    }
    const isWhole = target !== undefined && kindOf(type) === 'integer'
    const fix = firstOf(forms, ['eitherPoint', 'eitherComma']) ? 'check --decimal' : 'correct it'
    const remedy = isWhole
      ? `it takes only whole numbers, so ${fix}, or ${howToRetype(target, 'REAL')}`
      : `check ${reading === 'date' ? '--date-order' : '--decimal'}, or store it with --text`
    const planned = (convert: Converter, how: unknown): ColumnPlan => {
      return { index, name, type, conversion: `${reading} ${JSON.stringify(how)}`, convert, remedy }
    }
    if (reading === 'text') return planned(textConverter(rules), rules)
    if (reading === 'exact') return planned(exactConverter(rules), rules)
    if (reading === 'boolean')
      return { ...planned(booleanConverter, null), remedy: 'it takes only true and false' }
    if (reading === 'date') {
      const order = dateOrderOf(name, forms, context)
      return planned(dateConverter(order), order)
    }
    const mark = decimalMarkOf(name, forms, context)
    return planned(numberConverter(forms, mark, isWhole), mark)
  })
  // With one column, an empty line is the only way to write NULL.
  const isNullable = survey.mayBeExact && layout.names.length === 1
  return { columns, keepsEmptyRows: traits.exactness !== undefined || isNullable }
}

function traitsOf(survey: Survey, options: CsvFormatOptions): FileTraits {
  // Spreadsheets write neither blobs nor quotes that only tell text from other values.
  const isMarked = ({ bare, quoted }: ColumnSurvey): boolean =>
    bare.has('blob') || [...quoted.keys()].some((form) => form !== 'text' && form !== 'blank')
  const isEvident = survey.mayBeExact && survey.columns.some(isMarked)
  return {
    exactness: options.exact ? 'given' : isEvident ? 'evident' : undefined,
    hasBareNumbers: survey.columns.some(({ bare }) => firstOf(bare, NUMBER_FORMS)),
  }
}

function checkApostrophes(
  { escaped, hasExactQuotes, mayBeExact }: Survey,
  { exactness }: FileTraits,
  { apostrophes }: CsvFormatOptions,
  refuse: Refuse,
): void {
  if (!escaped || apostrophes || exactness === 'given' || (mayBeExact && hasExactQuotes)) return
  throw refuse(
    escaped.line,
    `${shown(escaped.text)} has an apostrophe that may only protect it from a spreadsheet, as in the output of --mode csv: pass --apostrophes remove or --apostrophes keep`,
  )
}

function matchFields(
  { names, dialect }: Layout,
  { columns }: Survey,
  existing: readonly TableColumn[],
  { skipColumns = [] }: CsvFormatOptions,
  refuse: Refuse,
): Field[] {
  const skipped = skipColumns.map((name) => ({ name }))
  const fields = new Map<string, Field>()
  for (const [index, given] of names.entries()) {
    const survey = columns[index]!
    const isEmpty = [...allForms(survey).keys()].every((form) => NULL_FORMS.includes(form))
    const label = given || `column${index + 1}`
    if ((given === '' && isEmpty) || findColumn(skipped, label)) continue
    const target = findColumn(existing, given)
    if (existing.length > 0 && !target) {
      const known = existing.slice(0, 20).map(({ name }) => shown(name))
      throw refuse(
        dialect.firstLine,
        `the table has no column ${shown(label)}. Its columns are ${known.join(', ')}: pass --skip-column ${shown(label)}, or rename the fields with --columns and --header-line ${dialect.firstLine}`,
      )
    }
    if (target?.isGenerated) continue
    const name = target?.name ?? label
    if (fields.has(foldName(name))) {
      throw refuse(
        dialect.firstLine,
        `two fields are named ${shown(name)}: rename them with --columns and --header-line ${dialect.firstLine}`,
      )
    }
    fields.set(foldName(name), { index, name, survey, target })
  }
  if (fields.size === 0) throw refuse(dialect.firstLine, 'the header names no column to fill')
  return [...fields.values()]
}
