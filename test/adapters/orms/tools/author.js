// Random authors, with one column of each type that all four tools have.

import { below, bytes, boolean, date, fraction, oneOf, someOf, whole } from '../values.js'

export const someId = () => 1 + below(25)
export const someText = () => oneOf('', "it's", 'Sète ⚓ 🚢', '7', '007', '?', String(whole()))

export const someFields = () =>
  someOf({
    count: whole,
    big: () => oneOf(whole(), 2 ** 31, 2 ** 53 - 1),
    score: fraction,
    price: fraction,
    active: boolean,
    born: date,
    note: someText,
    photo: bytes,
    data: () => ({ a: [whole(), someText(), null] }),
  })

export const someAuthor = () => ({ id: someId(), name: `name-${below(40)}`, ...someFields() })

/** Makes a transaction roll back, one time in three. */
export function sometimesFailing() {
  const fails = below(3) === 0
  return () => {
    if (fails) throw new Error('rolled back on purpose')
  }
}
