// Constants are converted by PostgreSQL, with the same expression as the imported rows.

import { quoteName, quoteText, REAL_DIGITS } from '@quorumlite/wire'
import type { A_Const, TypeName } from 'libpg-query'
import type { PgType } from '../source/types.ts'
import { fixed } from '../storage/numbers.ts'
import { isInstant, type Storage } from '../storage/storage.ts'
import { type Scope, storageOf, stringsOf, type Term, unsupported } from './term.ts'

export function translateLiteral(literal: A_Const, scope: Scope): Term {
  const term = (sql: string, type: string, constant = sql): Term => ({
    sql,
    constant,
    storage: storageOf(scope, type),
  })
  // The parser leaves out fields that are 0, false or empty.
  if (literal.isnull) return term('NULL', 'text')
  if (literal.ival) return term(String(literal.ival.ival ?? 0), 'int4')
  if (literal.boolval)
    return literal.boolval.boolval ? term('1', 'bool', 'true') : term('0', 'bool', 'false')
  if (literal.sval) return term(quoteText(literal.sval.sval ?? ''), 'text')
  const digits = literal.fval?.fval ?? unsupported('a bit string')
  return shorten(term(quoteText(digits), 'numeric', digits))
}

/** Returns the text of a constant. */
export function textOf({ sql, constant }: Term, what: string): string {
  if (constant === undefined || !sql.startsWith("'")) unsupported(`${what} that is not a constant`)
  return sql.slice(1, -1).replaceAll("''", "'")
}

/** Makes a decimal constant a number if that is exact, so that it needs no collation. */
export function shorten(term: Term): Term {
  const [, digits, fraction = ''] = /^'(-?\d+(?:\.(\d+))?)'$/.exec(term.sql) ?? []
  if (term.storage.format !== 'decimal' || digits === undefined) return term
  if (digits.replace(/^[-0.]+/, '').replace('.', '').length > REAL_DIGITS) return term
  return { ...term, sql: digits, storage: fixed(term.storage.type, fraction.length) }
}

/**
 * Casts a constant. With `isCompared`, the conversion must not change its value, whereas an
 * assignment rounds it.
 */
export async function convertConstant(
  term: Term,
  storage: Storage,
  scope: Scope,
  isCompared: boolean,
): Promise<Term> {
  const constant = `(${term.constant})::${storage.type.sql}`
  if (term.sql === 'NULL') return { sql: 'NULL', storage, constant: 'NULL' }
  const { format, type } = storage
  const isVerbatim = /^(text|citext|integer|boolean|label of .*)$/.test(format)
  const isSame =
    term.storage.format === format ||
    (term.sql === term.constant && term.sql.startsWith("'") && storage.declared === 'TEXT')
  if (isVerbatim && isSame && type.modifiers.length === 0)
    return { sql: term.sql, storage, constant }
  const changes = [
    storage.loses?.(constant),
    isInstant(type) && isInstant(term.storage.type) && `${constant} <> ${term.constant}`,
  ]
  const results = await scope.snapshot.evaluate([
    storage.convert(`(${constant})`),
    storage.fallback?.when(`(${constant})`) ?? 'false',
    (isCompared && changes.filter(Boolean).join(' OR ')) || 'false',
  ])
  if (!results || results[1] === 'true' || results[2] === 'true')
    unsupported(`the value ${term.sql} in this column`)
  return { sql: toLiteral(results[0] ?? null, storage), storage, constant }
}

function toLiteral(text: string | null, { declared }: Storage): string {
  if (text === null) return 'NULL'
  if (declared === 'BLOB') return `x'${text.slice(2)}'`
  if (declared === 'TEXT' || text === 'NaN') return quoteText(text)
  if (declared === 'INTEGER') return text
  return /^-?\d+$/.test(text) ? `${text}.0` : text.replace('Infinity', '9e999')
}

export function resolveType({ names, typmods, arrayBounds }: TypeName, scope: Scope): PgType {
  const [name = '', schema = 'pg_catalog'] = stringsOf(names).toReversed()
  const modifiers = (typmods ?? []).map((node) =>
    'A_Const' in node && node.A_Const.ival
      ? (node.A_Const.ival.ival ?? 0)
      : unsupported(`the type ${name}`),
  )
  const suffix = (modifiers.length > 0 ? `(${modifiers.join()})` : '') + (arrayBounds ? '[]' : '')
  const sql = `${quoteName(schema)}.${quoteName(name)}${suffix}`
  const type = scope.catalog.types.find(schema, name, arrayBounds !== undefined, sql)
  if (!type) unsupported(`the type ${name}`)
  if (name === 'numeric' && modifiers.length === 1) modifiers.push(0)
  return modifiers.length > 0 ? { ...type, modifiers } : type
}
