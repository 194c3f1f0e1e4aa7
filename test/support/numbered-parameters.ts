// Random queries with `$N` parameters, among texts that only look like parameters.

import { DatabaseSync } from 'node:sqlite'
import * as fc from 'fast-check'

export interface NumberedSelect {
  readonly sql: string
  readonly values: string[]
  /** The parameters that the generator has put into `sql`. */
  readonly names: readonly string[]
}

const decoy = fc.constantFrom('$1', '$3', '$99', '?', '?2', ':name', '@a', '$1::int', '#')
const name = fc
  .tuple(fc.constantFrom('', '', '', '0'), fc.integer({ min: 1, max: 12 }))
  .map(([zero, number]) => `$${zero}${number}`)

const COLUMNS: ((a: string, b: string, decoy: string) => string)[] = [
  (a, b) => `${a}||${b}`,
  (a, b, text) => `coalesce(${a},${b}) || 'it''s ${text}'`,
  (a, b, text) => `${a} /* ' ${text} */ || ${b}`,
  (a, b, text) => `${a} -- " ${text}\n || ${b}`,
  (a, b, text) => `${a} || ${b} as "a""${text}"`,
  (a, b, text) => `${a} || ${b} as [b'${text}]`,
  (a, b, text) => `${a} || ${b} as \`c${text}\``,
  (a, b) => `${a} || ${b} as d$7`,
  (a, b) => `(select é$2 from (select ${a} é$2)) || json_extract(json_array(${b}), '$[0]')`,
]

export const numberedSelect: fc.Arbitrary<NumberedSelect> = fc
  .array(fc.tuple(fc.constantFrom(...COLUMNS), name, name, decoy), { minLength: 1, maxLength: 6 })
  .map((columns) => {
    const names = columns.flatMap(([, a, b]) => [a, b])
    const length = Math.max(...names.map((it) => Number(it.slice(1))))
    return {
      sql: `select ${columns.map(([toColumn, ...parts]) => toColumn(...parts)).join(', ')}`,
      values: Array.from({ length }, (_, i) => `value ${i + 1}`),
      names,
    }
  })

/** Runs the query on node:sqlite, with each value under the name of its parameter. */
export function selectByName({ sql, names }: NumberedSelect): object[] {
  using reference = new DatabaseSync(':memory:')
  const named = Object.fromEntries(names.map((it) => [it, `value ${Number(it.slice(1))}`]))
  return reference.prepare(sql).all(named)
}
