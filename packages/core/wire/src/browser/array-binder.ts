// Decides which element of an array each parameter of a statement gets, for the driver, local reads
// and offline devices: an array binds either `?` and `?N`, or `$N`, which is its Nth element.
//
// For SQLite, `$2` is a name, and names are numbered in the order of their first appearance:
// https://sqlite.org/lang_expr.html#varparam. The binder therefore puts the values into that order.
// The SQL text stays as it is, and so do column names, error offsets and statement statistics.

import { tokenize } from './tokenizer.ts'

/** For each parameter of a statement, in SQLite's order, the N of its `$N`. */
export type ParameterNumbers = readonly number[]

/** Creates the error for parameters that cannot be bound. */
export type RefuseParameters = (message: string) => Error

/** Most statements have none of these characters, and need no tokenizing. */
const MAY_HAVE_NAME = /[$:@#]/
const NUMBERED = /^\$0*[1-9]\d*$/
/** The cache is emptied when its texts exceed this length together. */
const CACHED_CHARS_MAX = 1024 * 1024

const cache = new Map<string, ParameterNumbers>()
let cachedChars = 0

/**
 * Returns undefined if the statement has no `$N`, so that an array is in SQLite's order already.
 *
 * @throws the error of `refuse` if an array cannot bind the parameters of the statement
 */
export function findParameterNumbers(
  sql: string,
  refuse: RefuseParameters,
): ParameterNumbers | undefined {
  if (!MAY_HAVE_NAME.test(sql)) return undefined
  let numbers = cache.get(sql)
  if (!numbers) {
    numbers = readNumbers(sql, refuse)
    if ((cachedChars += sql.length) > CACHED_CHARS_MAX) {
      cache.clear()
      cachedChars = sql.length
    }
    cache.set(sql, numbers)
  }
  return numbers.length > 0 ? numbers : undefined
}

/**
 * Returns the values in SQLite's order.
 *
 * @throws the error of `refuse` unless the last value belongs to the highest number
 */
export function orderByNumbers<T>(
  numbers: ParameterNumbers,
  values: readonly T[],
  refuse: RefuseParameters,
): T[] {
  const count = numbers.reduce((max, number) => Math.max(max, number))
  if (values.length === count) return numbers.map((number) => values[number - 1]!)
  throw refuse(`wrong number of parameters: expected ${count}, got ${values.length}`)
}

/** Returns the N of a parameter that is named `$N`. */
export function numberOfParameter(name: string): number | undefined {
  return NUMBERED.test(name) ? Number(name.slice(1)) : undefined
}

function readNumbers(sql: string, refuse: RefuseParameters): ParameterNumbers {
  const numbers = new Map<string, number>()
  let hasQuestionMark = false
  for (const { kind, text, start } of tokenize(sql)) {
    if (kind !== 'other') continue
    hasQuestionMark ||= text[0] === '?'
    if (!MAY_HAVE_NAME.test(text[0]!)) continue
    // SQLite would read `$1::int` as one name, and would not convert the value.
    if (sql.startsWith('::', start))
      throw refuse('SQLite has no :: operator: write cast(value as type) instead')
    const number = numberOfParameter(text)
    // In the syntax of Tcl, parentheses belong to the name.
    if (number === undefined || sql[start + text.length] === '(')
      throw refuse(
        `an array cannot bind the parameter ${text.slice(0, 100)}: write ? or $1, $2 and so on, or pass named parameters as an object`,
      )
    numbers.set(text, number)
  }
  if (hasQuestionMark && numbers.size > 0)
    throw refuse('a statement cannot mix ? with $1, $2 and so on: use only one of these styles')
  return [...numbers.values()]
}
