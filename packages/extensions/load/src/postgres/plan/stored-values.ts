// The engine refuses a unique index whose expressions would mean something else in a query
// (wasm/src/sql/typing/unique-indexes.h). Translated ones are written for the stored values.

import { type ColumnType, quoteName, tokenize } from '@quorumlite/wire'
import type { Table } from './planning.ts'

/**
 * Returns a key or the condition of a unique index, in which typed columns are converted to ordinary
 * values. The forms that the engine accepts stay as they are, so that ON CONFLICT can name them.
 */
export function withStoredValues(sql: string, { columns }: Table): string {
  const types = new Map(columns.map((it) => [quoteName(it.name), it.storage.columnType]))
  const parts = [...tokenize(sql)].map(({ text, start }) => {
    const type = types.get(text)
    if (!type || type.kind === 'boolean') return text
    if (isAccepted(sql.slice(0, start), sql.slice(start + text.length), type)) return text
    // A cast of a time returns PostgreSQL's text. A cast of a decimal keeps its collation.
    return type.storage === 'TEXT' && !isDecimal(type)
      ? `substr(${text}, 1)`
      : `CAST(${text} AS ${type.storage})`
  })
  return parts.join('')
}

function isAccepted(before: string, after: string, type: ColumnType): boolean {
  const literal = type.storage === 'TEXT' ? "'[^']{1,100}'" : String.raw`-?[\d.]{1,16}`
  const isFollowedBy = (pattern: string): boolean => new RegExp(`^${pattern}`).test(after)
  if (before === '' && isFollowedBy('( DESC)?$')) return true
  if (before === 'coalesce(' && !(isDecimal(type) && type.storage === 'TEXT'))
    return isFollowedBy(String.raw`, ${literal}\)( DESC)?$`)
  if (before.endsWith('substr(')) return isFollowedBy(',')
  const test = `(IS (NOT )?NULL|(=|<>|[<>]=?) ${literal})`
  return /(^|\()$/.test(before) && isFollowedBy(String.raw` ${test}(\)|$)`)
}

function isDecimal({ kind }: ColumnType): boolean {
  return kind === 'decimal' || kind === 'money'
}
