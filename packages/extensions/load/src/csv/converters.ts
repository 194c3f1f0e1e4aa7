// Converts the fields of a column, whose forms the survey has already checked.

import { looksLikeNull, real, removeApostrophes, type SqlParameter } from '@quorumlite/wire'
import { cellForm, isBlob } from './cell-form.ts'
import { EXACT_NUMBERS } from './column-reading.ts'
import { toIsoDate } from './date-text.ts'
import { type DecimalMark, smallInteger, toPlain } from './number-text.ts'
import type { DateOrder } from './options.ts'
import type { Forms } from './survey.ts'

/** Returns undefined if the text has no value of the column's type. */
export type Converter = (text: string, isQuoted: boolean) => SqlParameter | undefined

export interface TextRules {
  readonly removesApostrophes: boolean
  /** Set if the file has quotes around every field, so that it has no other way to write NULL. */
  readonly isAllQuoted: boolean
  /** Set if the column cannot be NULL, so that an empty field must be empty text. */
  readonly isNotNull: boolean
}

export function textConverter({
  removesApostrophes,
  isAllQuoted,
  isNotNull,
}: TextRules): Converter {
  return (text, isQuoted) => {
    if (text === '') return isNotNull || (isQuoted && !isAllQuoted) ? '' : null
    if (!isQuoted && isBlob(text)) return Buffer.from(text.slice(2, -1), 'hex')
    return removesApostrophes ? removeApostrophes(text) : text
  }
}

export function exactConverter(rules: TextRules): Converter {
  const toText = textConverter(rules)
  return (text, isQuoted) =>
    !isQuoted && EXACT_NUMBERS.includes(cellForm(text))
      ? toNumber(text.trim())
      : toText(text, isQuoted)
}

export function numberConverter(forms: Forms, mark: DecimalMark, isWhole: boolean): Converter {
  const isPlain = (form: string): boolean =>
    /^(?:integer|negative|big|empty|blank)$/.test(form) || (mark === 'point' && form === 'real')
  const needsRewriting = [...forms.keys()].some((form) => !isPlain(form))
  return (cell) => {
    const small = smallInteger(cell)
    if (small >= 0) return small
    const text = cell.trim()
    if (text === '') return null
    let plain = text
    if (needsRewriting && !(mark === 'point' && /^-?\d+(?:\.\d+)?$/.test(text))) {
      if (looksLikeNull(text)) return null
      if (/^(?:true|false)$/i.test(text)) return Number(/^t/i.test(text))
      plain = toPlain(/\d/.test(text) ? text : text.normalize('NFKC'), mark)
    }
    const number = Number(plain)
    if (Number.isNaN(number) || (isWhole && !Number.isInteger(number))) return undefined
    return toNumber(plain, number)
  }
}

export const booleanConverter: Converter = (cell) => {
  const text = cell.trim()
  if (text === '' || looksLikeNull(text)) return null
  return /^(?:t|true|1)$/i.test(text) ? 1 : /^(?:f|false|0)$/i.test(text) ? 0 : undefined
}

export function dateConverter(order: DateOrder): Converter {
  return (cell) => {
    const text = cell.trim()
    return text === '' || looksLikeNull(text) ? null : toIsoDate(text, order)
  }
}

function toNumber(plain: string, number: number = Number(plain)): SqlParameter {
  if (!Number.isInteger(number)) return number
  if (/[.e]/i.test(plain)) return real(number)
  return Number.isSafeInteger(number) ? number + 0 : BigInt(plain)
}
