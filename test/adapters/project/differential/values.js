// Random values, with many of those at which the types of JavaScript and SQLite part.

import { createSeededRandom } from '@quorumlite/runtime'

const random = createSeededRandom(Number(process.env.QL_SEED))

export const below = (limit) => Math.floor(random.next() * limit)
export const oneOf = (...choices) => choices[below(choices.length)]
/** Calls one of the functions. */
export const anyOf = (...draws) => oneOf(...draws)()

export const small = () => below(21) - 5
export const whole = () => oneOf(small(), small(), below(1000), 99, 2 ** 31 - 1, -(2 ** 31))
export const fraction = () => oneOf(0.5, -2.25, 0.1, below(10_000) / 100, 1e-7, random.next())
export const number = () =>
  oneOf(whole(), whole(), fraction(), -0, 2 ** 31, 1e15, 2 ** 53 - 1, 2 ** 53, 2 ** 63, 1e300)
/** Without NaN, which better-sqlite3 stores as NULL and the adapters refuse. */
export const notFinite = () => oneOf(Infinity, -Infinity)
export const bigint = () =>
  oneOf(BigInt(small()), 2n ** 31n, 2n ** 53n - 1n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n))
export const text = () =>
  oneOf('', 'Oslo', "it's", 'Sète ⚓ 🚢', 'a\0b', '7', '7.0', '007', ' 12', '1e3', String(whole()))
export const boolean = () => oneOf(true, false)
export const date = () => new Date(oneOf(0, -1500, 1e12, below(2e12)))
export const bytes = () => Buffer.from(Array.from({ length: below(5) }, () => below(256)))
export const json = () => anyOf(whole, fraction, boolean, () => ({ a: [whole(), text(), null] }))

/** Anything that better-sqlite3 binds. */
export const bindable = () =>
  anyOf(whole, whole, number, number, bigint, text, bytes, notFinite, () =>
    oneOf(null, new Uint8Array(bytes()), Float32Array.of(1, fraction()).subarray(1)),
  )

/** An object with a value or null for some of the keys of `draws`, and for at least one. */
export function someOf(draws) {
  const keys = Object.keys(draws)
  const chosen = [oneOf(...keys), ...keys.filter(boolean)]
  return Object.fromEntries(chosen.map((key) => [key, below(8) === 0 ? null : draws[key]()]))
}

/** SQL whose result depends on the types of two operands: the texts before, between and after them. */
export const expression = () =>
  oneOf(
    ...['+', '-', '*', '/', '%', '||', '=', '<', '&'].map((operator) => [
      '(',
      ` ${operator} `,
      ')',
    ]),
    ['typeof(', ') || typeof(', ')'],
    ['quote(', ') || cast(', ' as text)'],
    ['max(', ', ', ')'],
    ['coalesce(', ', ', ') / 2'],
    ['json_array(iif(', ', 1, 0), 7 / ', ')'],
  )
