import { quoteText } from '@quorumlite/wire'
import { decimal, fixed } from '../storage/numbers.ts'
import { isNumber } from '../storage/storage.ts'
import { asNumber, asText, atClock, comparable, unify } from './casts.ts'
import { changeCase, collationOf } from './collation.ts'
import { textOf } from './constants.ts'
import { likeToGlob, translateRegexp } from './patterns.ts'
import { bare, condition, type Scope, storageOf, type Term, unsupported } from './term.ts'

export async function applyOperator(
  operator: string,
  a: Term,
  b: Term,
  scope: Scope,
): Promise<Term> {
  const { format } = a.storage
  if (/^(=|<>|[<>]=?|IS|IS NOT)$/.test(operator)) {
    const need = /^[<>]=?$/.test(operator) ? 'order' : 'equality'
    const operands = (await unify([a, b], scope)).map((it) => comparable(it, need, scope))
    return condition(scope, operands.join(` ${operator} `))
  }
  if (isNumber(a.storage) && isNumber(b.storage)) return calculate(operator, a, b, scope)
  if (/^!?~~?\*?$/.test(operator) && /^(text|citext|padded)$/.test(format))
    return match(operator, a, textOf(b, 'a pattern'), scope)
  if (
    operator === '||' &&
    [a, b].some(({ storage }) => storage.format === 'text') &&
    ![a, b].some(({ storage }) => storage.type.element)
  ) {
    const sql = `(${await asText(a, scope)} || ${await asText(b, scope)})`
    return { sql, storage: storageOf(scope, 'text') }
  }
  if (/^->>?$/.test(operator) && format === 'json') return extractJson(operator, a, b, scope)
  if (/^[+-]$/.test(operator) && a.clock !== undefined && b.constant !== undefined)
    return shiftClock(a, `${operator}(${b.constant})`, b.storage.format === 'integer', scope)
  if (operator === '-' && a.storage.digits === -1 && b.storage.digits === -1) {
    const sql = `CAST(julianday(${a.sql}) - julianday(${b.sql}) AS INTEGER)`
    return { sql, storage: storageOf(scope, 'int4') }
  }
  return unsupported(`the operator ${operator} on ${a.storage.type.name}`)
}

/**
 * Sums and products of short decimals are rounded to their exact scale. That removes the error in an
 * index, and in other builds of SQLite.
 */
function calculate(operator: string, a: Term, b: Term, scope: Scope): Term {
  const formats = [a.storage.format, b.storage.format]
  const sql = `${a.sql} ${operator} ${b.sql}`
  const isNumeric = [a, b].some(({ storage }) => storage.type.name === 'numeric')
  const isTyped = !formats.includes('float') && [a, b].some(({ storage }) => storage.isTyped)
  const isMoney = [a, b].some(({ storage }) => storage.type.name === 'money')
  if (isTyped && isMoney && !/^[-+]$/.test(operator) && (operator !== '*' || isNumeric))
    unsupported(`the operator ${operator} on money`)
  if (
    isTyped &&
    /^[-+*/%]$/.test(operator) &&
    (/^[/%]$/.test(operator) || formats.includes('decimal'))
  ) {
    const storage = {
      ...decimal(scope.catalog.types.builtIn(isMoney ? 'money' : 'numeric')),
      isTyped,
    }
    return { sql: `(${asNumber(a)} ${operator} ${asNumber(b)})`, storage }
  }
  if (
    formats.every((it) => it === 'integer') &&
    /^[-+*/%&|]$/.test(operator) &&
    !(isNumeric && operator === '/')
  )
    return {
      sql: `(${sql})`,
      storage: { ...(b.storage.type.name === 'numeric' ? b : a).storage, isTyped },
    }
  if (!/^[-+*/]$/.test(operator)) unsupported(`the operator ${operator} on these numbers`)
  if (operator !== '/' && !formats.includes('float') && !formats.includes('decimal')) {
    const scales = [a.storage.scale!, b.storage.scale!] as const
    const scale = operator === '*' ? scales[0] + scales[1] : Math.max(...scales)
    const storage = { ...fixed(scope.catalog.types.builtIn('numeric'), scale), isTyped }
    return { sql: scale === 0 ? `(${sql})` : `round(${sql}, ${scale})`, storage }
  }
  const isFloat = [a, b].some(({ storage }) => storage.type.name.startsWith('float'))
  if (!isFloat && scope.usage !== 'view')
    unsupported(operator === '/' ? 'exact division' : 'exact arithmetic on long decimals')
  const storage = storageOf(scope, 'float8')
  return { sql: `(CAST(${bare(a.sql)} AS REAL) ${operator} ${b.sql})`, storage }
}

function match(operator: string, text: Term, pattern: string, scope: Scope): Term {
  const not = operator.startsWith('!') ? 'NOT ' : ''
  const ignoresCase = operator.endsWith('*') || text.storage.format === 'citext'
  if (text.storage.format === 'padded') {
    const [length = 0] = text.storage.type.modifiers
    const padded = `(${text.sql} || substr(format('%${length}s', ''), length(${text.sql}) + 1))`
    return match(operator, { sql: padded, storage: storageOf(scope, 'text') }, pattern, scope)
  }
  const collation = collationOf(scope)
  if (operator.includes('~~')) {
    const operands = [text.sql, quoteText(likeToGlob(pattern))]
    const folded = operands.map((sql) => (ignoresCase ? changeCase('lower', sql, collation) : sql))
    return condition(scope, folded.join(` ${not}GLOB `))
  }
  // SQLite's (?i) ignores the case of all letters, without the Turkish exceptions.
  const otherCase = { ascii: /\P{ASCII}/u, turkish: /^/ }[collation.letterCase as string]
  if (ignoresCase && otherCase?.test(pattern))
    unsupported(`ignoring the case of this pattern under the collation ${collation.name}`)
  const regexp = translateRegexp(pattern, collation.letterCase === 'ascii')
  return condition(
    scope,
    `${text.sql} ${not}REGEXP ${quoteText((ignoresCase ? '(?i)' : '') + regexp)}`,
  )
}

function extractJson(operator: string, json: Term, key: Term, scope: Scope): Term {
  const isIndex = key.storage.format === 'integer' && /^\d+$/.test(key.sql)
  const path = quoteText(
    isIndex ? `$[${key.sql}]` : `$.${JSON.stringify(textOf(key, 'a JSON key'))}`,
  )
  const member = `${json.sql} -> ${path}`
  if (operator === '->') return { sql: `(${member})`, storage: json.storage }
  // SQLite's ->> returns numbers and booleans as numbers, but PostgreSQL's returns their text.
  const sql = `iif(json_type(${json.sql}, ${path}) IN ('text', 'null'), ${json.sql} ->> ${path}, ${member})`
  return { sql, storage: storageOf(scope, 'text') }
}

async function shiftClock(
  time: Term,
  signed: string,
  isDays: boolean,
  scope: Scope,
): Promise<Term> {
  const interval = isDays ? `(${signed}) * interval '1 day'` : signed.replace(/^\+/, '')
  const wholeMonths = `date_trunc('month', ${interval})`
  const [months, seconds] =
    (await scope.snapshot.evaluate([
      `extract(year FROM ${wholeMonths}) * 12 + extract(month FROM ${wholeMonths})`,
      `extract(epoch FROM ${interval} - ${wholeMonths})`,
    ])) ?? unsupported('this calculation with the current time')
  let clock = time.clock!
  // PostgreSQL goes to the end of a month that is too short, and SQLite to the next month.
  if (Number(months) !== 0) clock += `, '${Number(months)} months', 'floor'`
  if (Number(seconds) !== 0) clock += `, '${Number(seconds)} seconds'`
  const becomesTimestamp = time.storage.type.name === 'date' && !isDays
  return atClock(clock, becomesTimestamp ? storageOf(scope, 'timestamp') : time.storage, scope)
}
