// Decides how to read `1.234` and `05/01/2027`: from the other values of the column, from an option,
// or from the other columns. It never guesses.

import type { CellForm } from './cell-form.ts'
import type { DecimalMark } from './number-text.ts'
import { type CsvFormatOptions, type DateOrder, type Refuse, shown } from './options.ts'
import type { Example, Forms } from './survey.ts'

export interface ConventionContext {
  /** The forms in all columns of numbers or dates. */
  readonly fileForms: Forms
  readonly separator: string
  readonly options: CsvFormatOptions
  readonly refuse: Refuse
}

/** The first field that has one of the forms. */
export function firstOf(forms: Forms, wanted: readonly CellForm[]): Example | undefined {
  return wanted.flatMap((form) => forms.get(form) ?? []).sort((a, b) => a.line - b.line)[0]
}

/** @throws QuorumliteError INVALID_ARGUMENT */
export function decimalMarkOf(name: string, forms: Forms, context: ConventionContext): DecimalMark {
  const { fileForms, separator, options, refuse } = context
  const evidence = { point: ['real', 'point', 'precise'], comma: ['comma'] } as const
  const unclear = firstOf(forms, ['eitherPoint', 'eitherComma'])
  const mark = settle(name, forms, evidence, unclear && options.decimal, '--decimal', context)
  if (mark || !unclear) return mark ?? 'point'
  const [point, comma] = [evidence.point, evidence.comma].map((it) => firstOf(fileForms, it))
  if (!point !== !comma) return point ? 'point' : 'comma'
  // Programs use commas between fields only where the decimal mark is a point.
  if (separator[0] === ',' && !comma && !forms.has('eitherComma')) return 'point'
  throw refuse(
    unclear.line,
    `${shown(unclear.text)} in column ${shown(name)} has either decimals or thousands: pass --decimal point or --decimal comma, or keep the text with --text ${shown(name)}`,
  )
}

/** @throws QuorumliteError INVALID_ARGUMENT */
export function dateOrderOf(name: string, forms: Forms, context: ConventionContext): DateOrder {
  const { fileForms, options, refuse } = context
  const keep = `or keep the text with --text ${shown(name)}`
  const short = forms.get('shortYear')
  if (short && !options.dateOrder) {
    throw refuse(
      short.line,
      `${shown(short.text)} in column ${shown(name)} has a year of two digits: pass --date-order dmy, mdy or ymd to read it as 1969 to 2068, ${keep}`,
    )
  }
  const unclear = firstOf(forms, ['eitherOrder', 'dotted'])
  // A year of four digits at the end leaves only two orders.
  const fits = options.dateOrder !== 'ymd' || !unclear
  const given = fits && (short ?? unclear) ? options.dateOrder : undefined
  const order = settle(name, forms, { dmy: ['dmy'], mdy: ['mdy'] }, given, '--date-order', context)
  if (order || !unclear) return order ?? 'dmy'
  const [dmy, mdy] = [fileForms.has('dmy'), fileForms.has('mdy')]
  if (!forms.has('eitherOrder')) return 'dmy'
  if (dmy !== mdy) return dmy ? 'dmy' : 'mdy'
  throw refuse(
    unclear.line,
    `${shown(unclear.text)} in column ${shown(name)} has either the day or the month first: pass --date-order dmy or --date-order mdy, ${keep}`,
  )
}

/** Returns the convention that the column shows, or else `given`. They must not contradict. */
function settle<Shown extends string, Given extends string>(
  name: string,
  forms: Forms,
  evidence: Readonly<Record<Shown, readonly CellForm[]>>,
  given: Given | undefined,
  flag: string,
  { refuse }: ConventionContext,
): Shown | Given | undefined {
  const [first, second] = (Object.keys(evidence) as Shown[])
    .flatMap((convention) => {
      const example = firstOf(forms, evidence[convention])
      return example ? [{ convention, ...example }] : []
    })
    .sort((a, b) => a.line - b.line)
  if (first && second) {
    throw refuse(
      second.line,
      `${shown(second.text)} in column ${shown(name)} is written differently than ${shown(first.text)} in line ${first.line}: correct it, or keep the text with --text ${shown(name)}`,
    )
  }
  if (first && given && first.convention !== (given as string))
    throw refuse(
      first.line,
      `${shown(first.text)} in column ${shown(name)} contradicts ${flag} ${given}`,
    )
  return first?.convention ?? given
}
