// Random authors. Each tool gives them a column of every type that it offers for SQLite.

import { below, boolean, bytes, date, fraction, oneOf, someOf, whole } from '../values.js'

export const someId = () => 1 + below(25)
const text = () => oneOf('', "it's", 'Sète ⚓ 🚢', '7', '007', '?', String(whole()))
export const CHOICES = ['red', 'green', '7']

/** Functions that draw a value for each kind of column. */
export const draw = {
  whole,
  big: () => oneOf(whole(), 2 ** 31, 2 ** 53 - 1, '9007199254740990'),
  fraction,
  decimal: () => oneOf(fraction(), whole(), '12.50'),
  boolean,
  text,
  bytes,
  date,
  day: () => date().toISOString().slice(0, 10),
  time: () => date().toISOString().slice(11, 19),
  uuid: () => `0190a000-0000-7000-8000-${String(below(1e12)).padStart(12, '0')}`,
  choice: () => oneOf(...CHOICES),
  list: () => Array.from({ length: below(3) }, () => oneOf(...CHOICES)),
  json: () => ({ a: [whole(), text(), null, fraction()] }),
}

/**
 * `kinds` has pairs of a function of `draw` and the types of the tool that take its values. Returns
 * the `types` by the names of their columns, and functions that draw rows.
 */
export function defineAuthors(kinds) {
  const columns = kinds
    .flatMap(([value, types]) => types.map((type) => ({ type, value })))
    .map((column, i) => ({ ...column, name: `c${i}` }))
  const draws = Object.fromEntries(columns.map(({ name, value }) => [name, value]))
  const someFields = () => someOf({ ...draws, note: text })
  return {
    types: Object.fromEntries(columns.map(({ name, type }) => [name, type])),
    someFields,
    someAuthor: () => ({ id: someId(), name: `name-${below(40)}`, ...someFields() }),
  }
}

/** Makes a transaction roll back, one time in three. */
export function sometimesFailing() {
  const fails = below(3) === 0
  return () => {
    if (fails) throw new Error('rolled back on purpose')
  }
}
