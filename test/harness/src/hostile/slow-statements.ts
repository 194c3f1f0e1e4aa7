// Queries of one column that spend minutes or hours in their compilation, or in one step of SQLite's virtual machine.

const list = (count: number, item: (i: number) => string): string =>
  Array.from({ length: count }, (_, i) => item(i)).join(', ')

const HAYSTACK = 'hex(zeroblob(4000000))'
const NEEDLE = "hex(zeroblob(500000)) || '1'"
const OBJECT = `'{${list(40_000, (i) => `"${i}":1`)}}'`

export const SLOW_STATEMENTS: Readonly<Record<string, string>> = {
  'common table expressions': `with c0(x) as (select random()), ${list(24, (i) => `c${i + 1}(x) as not materialized (select x + x from c${i})`)} select x from c24`,
  'window functions': `select length(json_array(${list(900, (i) => `sum(x) over (order by x + ${i})`)})) from (select 1 x)`,
  instr: `select instr(${HAYSTACK}, ${NEEDLE})`,
  replace: `select length(replace(${HAYSTACK}, ${NEEDLE}, ''))`,
  like: `select ${HAYSTACK} like '%' || hex(zeroblob(2000)) || '1'`,
  glob: `select ${HAYSTACK} glob '*' || hex(zeroblob(2000)) || '1'`,
  trim: `select trim(${HAYSTACK}, printf('%.*c0', 100000, 'x'))`,
  json_patch: `select length(json_patch(${OBJECT}, ${OBJECT}))`,
  'many calls without a jump': `with v(x) as materialized (select ${HAYSTACK}) select max(${list(900, () => 'length(x)')}) from v`,
}
