// Converts terms between storages, for casts, assignments and comparisons.

import { quoteText } from '@quorumlite/wire'
import type { PgType } from '../source/types.ts'
import { defaultStorage } from '../storage/choose-storage.ts'
import { fixed } from '../storage/numbers.ts'
import { isInstant, isNumber, type Storage } from '../storage/storage.ts'
import { changeCase } from './collation.ts'
import { convertConstant, shorten } from './constants.ts'
import { bare, inOrder, type Scope, storageOf, type Term, unsupported } from './term.ts'

/** Translates `term::type`. */
export async function cast(term: Term, type: PgType, scope: Scope): Promise<Term> {
  const target = defaultStorage(type)
  const from = term.storage
  // Old releases of PostgreSQL have stored CURRENT_DATE and its like as casts of this string.
  if (term.sql === "'now'" && target.fromClock) return atClock("'now'", target, scope)
  if (term.constant !== undefined) return shorten(await assign(term, target, scope))
  const isUnlimited = type.modifiers.length === 0
  if (isUnlimited && term.clock === undefined && from.type.name === type.name) return term
  if (isUnlimited && from.format === 'text' && target.format === 'text') return term
  if (isUnlimited && type.name === 'numeric' && from.format === 'integer')
    return { sql: term.sql, storage: fixed(type, 0) }
  const result = await assign(term, target, scope)
  if (target.format !== 'text' || isUnlimited) return result
  return { sql: `substr(${bare(result.sql)}, 1, ${type.modifiers[0]})`, storage: target }
}

/** Converts a term to the value that a column with this storage would get. */
export async function assign(term: Term, storage: Storage, scope: Scope): Promise<Term> {
  const from = term.storage
  if (isInstant(from.type) && isZoned(from) !== isZoned(storage)) warnOfTimeZone(scope)
  if (term.constant !== undefined) return convertConstant(term, storage, scope, false)
  if (term.clock !== undefined) {
    const isTruncated = storage.type.name === 'date' && from.type.name !== 'date'
    return atClock(term.clock + (isTruncated ? ", 'start of day'" : ''), storage, scope)
  }
  const sql =
    isNumber(from) && isNumber(storage) ? toNumber(term, storage, scope) : convert(term, storage)
  if (sql === undefined) unsupported(`a conversion from ${from.type.name} to ${storage.type.name}`)
  const staysTyped = from.isTyped && storage.type.name === 'numeric'
  return { sql, storage: staysTyped ? { ...storage, isTyped: true } : storage }
}

/** Returns the time that the arguments of an SQLite date function denote. */
export function atClock(clock: string, storage: Storage, scope: Scope): Term {
  // SQLite allows only the keyword CURRENT_DATE in a CHECK constraint, not 'now'.
  if (scope.usage === 'check' && clock.startsWith("'now'")) unsupported('the current time')
  if (!storage.fromClock) unsupported(`the current time as ${storage.type.name}`)
  return { sql: storage.fromClock(clock), storage, clock }
}

export function warnOfTimeZone({ snapshot: { timeZone }, warn }: Scope): void {
  if (!/^(Etc\/)?(UTC|GMT)$/i.test(timeZone))
    warn(`The local date or time is now that of UTC, instead of ${timeZone}.`)
}

function isZoned({ type }: Storage): boolean {
  return type.name === 'timestamptz'
}

function toNumber({ sql, storage: from }: Term, to: Storage, scope: Scope): string | undefined {
  if (to.format === 'float') return from.format === 'float' ? sql : `CAST(${bare(sql)} AS REAL)`
  if (from.isTyped && to.type.name !== 'numeric' && to.format === 'integer')
    return `CAST(round(${bare(sql)}) AS INTEGER)`
  if (from.isTyped) {
    const [, digits] = to.type.modifiers
    if (digits === undefined || (digits < 0 && to.isTyped)) return sql
    return digits === from.scale ? sql : `round(${bare(sql)}, ${digits})`
  }
  const isExact = from.scale !== undefined && from.format !== 'decimal'
  const scale = to.scale ?? from.scale
  if (from.format === 'decimal' && to.format === 'decimal' && scale === from.scale) return sql
  if (isExact && from.scale <= scale!) {
    if (to.format === 'integer')
      return from.format === 'integer' ? sql : `CAST(${bare(sql)} AS INTEGER)`
    if (to.format === 'fixed') return sql
    if (from.format === 'fixed')
      return `iif(${sql} IS NULL, NULL, format('%.${scale}f', ${bare(sql)}))`
    return `(${sql} || ${quoteText(scale === 0 ? '' : `.${'0'.repeat(scale!)}`)})`
  }
  // Rounding a REAL can differ from PostgreSQL in the last digit. A default has no other source
  // than the clock or a random number, for which that does not matter.
  if (scope.usage !== 'view' && scope.usage !== 'default') return undefined
  const rounded = to.scale === undefined ? sql : `round(${bare(sql)}, ${to.scale})`
  return `CAST(${rounded} AS ${to.declared})`
}

function convert({ sql, storage: from }: Term, to: Storage): string | undefined {
  if (from.format === to.format) return sql
  if (from.digits !== undefined && to.digits !== undefined) {
    // A year with a sign has no fixed length.
    if (to.digits < 0) return from.compares === 'order' ? `substr(${sql}, 1, 10)` : undefined
    if (to.digits < from.digits) return undefined
    const padding =
      from.digits < 0 ? `T00:00:00.${'0'.repeat(to.digits)}` : '0'.repeat(to.digits - from.digits)
    const suffix = padding + (isZoned(to) ? 'Z' : '')
    return `replace(rtrim(${sql}, 'Z') || '${suffix}', 'y${suffix}', 'y')`
  }
  if (from.format === 'boolean' && to.format === 'integer') return sql
  if (!['text', 'citext', 'padded'].includes(to.format)) return undefined
  if (from.format === 'padded') return `rtrim(${sql})`
  if (from.format === 'uuid') return `lower(${bare(sql)})`
  if (from.format === 'boolean') return `CASE ${sql} WHEN 1 THEN 'true' WHEN 0 THEN 'false' END`
  if (from.format === 'text' || from.type.labels) return sql
  // Unlike CAST, a concatenation does not keep the collation of a column.
  return from.format === 'citext' || from.format === 'integer' ? `(${sql} || '')` : undefined
}

/** Converts terms to one storage, in which they can be compared or be the results of one CASE. */
export async function unify(terms: readonly Term[], scope: Scope): Promise<Term[]> {
  const values = terms.filter(({ sql }) => sql !== 'NULL')
  if (values.length > 0 && values.every(({ storage }) => isNumber(storage)))
    return unifyNumbers(terms, values)
  const variables = values.filter((it) => it.constant === undefined && it.clock === undefined)
  const candidates = variables.length > 0 ? variables : values.length > 0 ? values : terms
  const { storage } = candidates.reduce((a, b) =>
    (b.storage.digits ?? -2) > (a.storage.digits ?? Infinity) ? b : a,
  )
  const compares = weakest(variables.length > 0 ? variables : candidates)
  return inOrder(terms, async (term) => {
    if (term.storage.format === storage.format || term.sql === 'NULL')
      return { sql: term.sql, storage: { ...storage, compares } }
    const isDayAndTime =
      term.clock !== undefined && storage.type.name === 'date' && term.storage.type.name !== 'date'
    if (isDayAndTime) unsupported('comparing a date with the current time')
    const { sql } = await (term.constant === undefined
      ? assign(term, storage, scope)
      : convertConstant(term, storage, scope, true))
    return { sql, storage: { ...storage, compares } }
  })
}

function weakest(terms: readonly Term[]): Storage['compares'] {
  const levels = ['none', 'equality', 'locale', 'order'] as const
  return levels.find((level) => terms.some(({ storage }) => storage.compares === level))!
}

function unifyNumbers(terms: readonly Term[], values: readonly Term[]): Term[] {
  const widest = ['float', 'decimal', 'fixed', 'integer']
    .map((format) => values.find((it) => it.storage.format === format))
    .find((it) => it !== undefined)!.storage
  const { scale: _, ...unscaled } = widest
  const scale = Math.max(...values.map((it) => it.storage.scale ?? Infinity))
  const isTyped = widest.format !== 'float' && values.some((it) => it.storage.isTyped)
  const storage = { ...(scale === Infinity ? unscaled : { ...widest, scale }), isTyped }
  if (isTyped) return terms.map((term) => ({ sql: asNumber(term), storage }))
  return terms.map(({ sql, storage: from, constant }) => {
    if (sql === 'NULL' || (from.format === 'decimal') === (storage.format === 'decimal'))
      return { sql, storage }
    if (constant !== undefined && storage.format === 'decimal') return { sql: `'${sql}'`, storage }
    return { sql: `CAST(${bare(sql)} AS ${storage.format === 'float' ? 'REAL' : 'TEXT'})`, storage }
  })
}

/** A literal keeps its digits beside a typed value, and other builds of SQLite read it as a number. */
export function asNumber({ sql, constant }: Term): string {
  return constant === undefined ? sql : sql.replace(/^'(-?[\d.]+)'$/, '$1')
}

/** Returns SQL under which SQLite compares the term as PostgreSQL does. */
export function comparable(term: Term, need: 'equality' | 'order', scope: Scope): string {
  const { sql, storage } = term
  const { compares, collation, type } = storage
  if (need === 'order' && type.labels && compares !== 'none') {
    const ranks = type.labels.map((label, rank) => `WHEN ${quoteText(label)} THEN ${rank}`)
    return `CASE ${sql} ${ranks.join(' ')} END`
  }
  const isOrdered = compares === 'order' || (compares === 'locale' && scope.usage === 'view')
  if (need === 'order' ? !isOrdered : compares === 'none')
    unsupported(`${need === 'order' ? 'ordering' : 'comparing'} values of type ${type.name}`)
  if (storage.format === 'citext') return changeCase('lower', sql, scope.catalog.collations.default)
  // Other builds of SQLite evaluate a CHECK constraint too, and would compare the text.
  if (storage.isTyped && collation === 'decimal')
    return scope.usage === 'check' && !/^(-?\d|'|NULL$)/.test(sql) ? `(${sql} + 0)` : sql
  // A column has its own collation, which also applies to a literal that it is compared with.
  const isSimple = /^('(?:[^']|'')*'|NULL|("(?:[^"]|"")*"\.?)+)$/.test(sql)
  return collation === undefined || isSimple ? sql : `(${sql} COLLATE ${collation})`
}

/** Returns the SQL of a term as a string. */
export async function asText(term: Term, scope: Scope): Promise<string> {
  if (term.storage.format === 'text') return term.sql
  return (await assign(term, storageOf(scope, 'text'), scope)).sql
}
