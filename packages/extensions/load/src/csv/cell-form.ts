import { looksLikeNull } from '@quorumlite/wire'
import { type DateForm, dateForm } from './date-text.ts'
import { type NumberForm, numberForm, smallInteger } from './number-text.ts'

/** What the text of a field looks like. `missing` is a word such as `N/A`. */
export type CellForm =
  | NumberForm
  | DateForm
  | 'empty'
  | 'blank'
  | 'missing'
  | 'boolean'
  | 'blob'
  | 'text'

export const NUMBER_FORMS: readonly CellForm[] = [
  'integer',
  'negative',
  'big',
  'real',
  'point',
  'comma',
  'formatted',
  'eitherPoint',
  'eitherComma',
]
export const DATE_FORMS: readonly CellForm[] = [
  'iso',
  'date',
  'dmy',
  'mdy',
  'eitherOrder',
  'dotted',
  'shortYear',
]
/** These are NULL in a column of numbers or dates. */
export const NULL_FORMS: readonly CellForm[] = ['empty', 'blank', 'missing']

/** No number or date begins with a bracket, or with three words. */
const PLAIN_TEXT = /^(?:[[{<]|[A-Za-z]+ [A-Za-z]+ [A-Za-z])/
const FULL_WIDTH_DIGIT = /[\uff10-\uff19]/

export function cellForm(cell: string): CellForm {
  if (smallInteger(cell) >= 0) return 'integer'
  const text = cell.trim()
  if (text === '') return cell === '' ? 'empty' : 'blank'
  if (isBlob(cell)) return 'blob'
  if (PLAIN_TEXT.test(text)) return 'text'
  if (/\d/.test(text)) return numberForm(text) ?? dateForm(text) ?? 'text'
  if (FULL_WIDTH_DIGIT.test(text)) {
    const form = numberForm(text.normalize('NFKC')) ?? 'text'
    return form === 'real'
      ? 'point'
      : /^(?:integer|negative)$/.test(form)
        ? 'formatted'
        : form === 'big'
          ? 'code'
          : form
  }
  return looksLikeNull(text) ? 'missing' : /^(?:true|false)$/i.test(text) ? 'boolean' : 'text'
}

/** Whether the text is a blob as `CsvWriter` writes it. */
export function isBlob(text: string): boolean {
  return text[0] === 'x' && text.length % 2 === 1 && /^x'[\da-fA-F]*'$/.test(text)
}

export function isNumberOrDate(text: string): boolean {
  const form = cellForm(text)
  return form === 'code' || NUMBER_FORMS.includes(form) || DATE_FORMS.includes(form)
}
