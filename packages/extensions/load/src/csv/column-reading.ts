// Chooses what the fields of a column are: numbers, booleans, dates, text, or each a type of its own.

import { type CellForm, DATE_FORMS, NULL_FORMS, NUMBER_FORMS } from './cell-form.ts'
import { firstOf } from './conventions.ts'
import { type Refuse, shown } from './options.ts'
import type { ColumnSurvey, Forms } from './survey.ts'
import { howToRetype, kindOf, type TableColumn } from './target-table.ts'

/** With `exact`, a field is text if it has quotes, and otherwise the value that it spells. */
export type Reading = 'number' | 'boolean' | 'date' | 'text' | 'exact'

export interface FileTraits {
  /** `given` by the option, or `evident` from the quotes in the file. */
  readonly exactness: 'given' | 'evident' | undefined
  /** If some numbers have no quotes, then the quotes around others mark them as text. */
  readonly hasBareNumbers: boolean
}

export const EXACT_NUMBERS: readonly CellForm[] = [
  'integer',
  'negative',
  'big',
  'real',
  'eitherPoint',
]
const FRACTIONS: readonly CellForm[] = ['real', 'point', 'comma', 'eitherPoint', 'eitherComma']

export function allForms({ bare, enclosed, quoted }: ColumnSurvey): Forms {
  const entries = [...bare, ...enclosed, ...quoted]
  return new Map(entries.sort((a, b) => b[1].line - a[1].line))
}

/**
 * @param target the column of an existing table
 * @throws QuorumliteError INVALID_ARGUMENT if a field does not fit its type
 */
export function chooseReading(
  survey: ColumnSurvey,
  target: TableColumn | undefined,
  traits: FileTraits,
  refuse: Refuse,
): Reading {
  const forms = allForms(survey)
  const kind = kindOf(target?.type ?? '')
  const refuseForms = (wrong: readonly CellForm[], problem: string): void => {
    const example = firstOf(forms, wrong)
    if (!example) return
    const column = `the ${target!.type} column ${shown(target!.name)}`
    throw refuse(example.line, `${shown(example.text)} ${problem.replace('$', () => column)}`)
  }
  if (kind !== 'text' && kind !== 'any') {
    const changed: CellForm[] = kind === 'real' ? ['code'] : ['code', 'precise']
    if (kind !== 'real' && kind !== 'decimal') changed.push('power', 'oddPower')
    const toText = howToRetype(target!, 'TEXT')
    refuseForms(changed, `would become another value in $, even with --text: ${toText}`)
    const isRounded = kind === 'real' && !Number.isSafeInteger(Number(forms.get('big')?.text ?? 0))
    if (isRounded) refuseForms(['big'], `would be rounded in $: ${toText}`)
  }
  const isTyped = kind !== 'text' && kind !== 'any' && kind !== 'numeric'
  if (traits.exactness === 'given' || (traits.exactness && !isTyped))
    return kind === 'text' ? 'text' : 'exact'
  if (!isTyped) {
    if (survey.bare.has('blob')) return kind === 'text' ? 'text' : 'exact'
    if (hasOnly(forms, DATE_FORMS)) return 'date'
    const isMarkedAsText =
      traits.hasBareNumbers && !firstOf(survey.bare, NUMBER_FORMS) && survey.enclosed.size === 0
    return kind !== 'text' && !isMarkedAsText && isNumbers(survey, forms) ? 'number' : 'text'
  }
  // PostgreSQL writes booleans as t and f. In other columns, these letters may mean anything.
  if (/^bool/i.test(target!.type) && /^[tf]$/i.test(forms.get('text')?.text.trim() ?? ''))
    return 'boolean'
  // Times are also stored as numbers.
  if (kind === 'date' && hasOnly(forms, EXACT_NUMBERS)) {
    if (/^\d{5}(?:\.|$)/.test(firstOf(forms, EXACT_NUMBERS)!.text))
      refuseForms(
        EXACT_NUMBERS,
        "looks like a spreadsheet's day number, which is no date in $: format the cells as dates, or store the numbers with --text",
      )
    return 'number'
  }
  const fitting: readonly CellForm[] =
    kind === 'date'
      ? DATE_FORMS
      : [...NUMBER_FORMS, 'doubtful', 'power', 'oddPower', 'signed', 'precise', 'boolean']
  refuseForms(
    [...forms.keys()].filter((form) => !fitting.includes(form) && !NULL_FORMS.includes(form)),
    `is not a ${kind === 'date' ? 'date' : 'number'}, as $ requires: correct it, declare it as NULL with --null, or store it with --text`,
  )
  if (survey.currencies.size > 1)
    refuseForms(NUMBER_FORMS, 'is one of several currencies, which $ cannot tell apart')
  return kind === 'date' ? 'date' : 'number'
}

/** The declared type for a new column. */
export function typeFor(reading: Reading, survey: ColumnSurvey): string {
  const forms = allForms(survey)
  if (reading === 'text') return 'TEXT'
  if (reading === 'date') {
    const hasTime = DATE_FORMS.some((form) => forms.get(form)?.text.includes(':'))
    return hasTime ? 'DATETIME' : 'DATE'
  }
  // Without a type, a column converts nothing.
  if (reading === 'number')
    return !firstOf(forms, FRACTIONS) ? 'INTEGER' : forms.has('big') ? '' : 'REAL'
  const types = new Set(survey.quoted.size + survey.enclosed.size > 0 ? ['TEXT'] : [])
  for (const form of survey.bare.keys()) {
    if (EXACT_NUMBERS.includes(form)) types.add(FRACTIONS.includes(form) ? 'REAL' : 'INTEGER')
    else if (form !== 'empty') types.add(form === 'blob' ? 'BLOB' : 'TEXT')
  }
  return types.size > 1 ? '' : ([...types][0] ?? 'TEXT')
}

function isNumbers({ currencies }: ColumnSurvey, forms: Forms): boolean {
  const hasSigns = firstOf(forms, ['negative', 'formatted', ...FRACTIONS]) !== undefined
  const tolerated: CellForm[] = hasSigns ? ['doubtful', 'signed'] : ['doubtful']
  if (firstOf(forms, FRACTIONS)) tolerated.push('power')
  return currencies.size <= 1 && hasOnly(forms, NUMBER_FORMS, tolerated)
}

/** Whether some field has one of the `wanted` forms, and no field has an unexpected one. */
function hasOnly(
  forms: Forms,
  wanted: readonly CellForm[],
  tolerated: readonly CellForm[] = [],
): boolean {
  const allowed = new Set([...wanted, ...tolerated, ...NULL_FORMS])
  return firstOf(forms, wanted) !== undefined && [...forms.keys()].every((it) => allowed.has(it))
}
