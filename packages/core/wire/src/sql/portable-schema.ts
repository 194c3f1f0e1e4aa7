// Adapts schema statements for other builds of SQLite. They ignore column types, so they compare and
// calculate with the stored values, and most of them lack the `decimal` collation.

import { readColumnTypes } from '../browser/column-types.ts'
import { splitDefinition } from '../browser/grouped-tokens.ts'
import { foldName, unquoteName } from '../browser/quoting.ts'
import { firstTokens, firstWords, type SqlToken, tokenize } from '../browser/tokenizer.ts'

/**
 * Returns a CREATE or ALTER statement without the `decimal` collation, and without the digit
 * separators of SQLite 3.46. A column of a new table that had the collation keeps its type. A view
 * or trigger keeps the collation, so that it fails rather than compares digits as text.
 */
export function toPortableSql(sql: string): string {
  if (!/decimal|_/i.test(sql)) return sql
  const head = firstWords(sql, 2)
  const keepsCollation = head === 'create view' || head === 'create trigger'
  const implicit = head === 'create table' ? findImplicitDecimals(sql) : []
  const tokens = [...tokenize(sql)].filter(({ kind }) => kind !== 'blank')
  let [result, copied] = ['', 0]
  const replace = (first: SqlToken, last: SqlToken, text: string): void => {
    result += sql.slice(copied, first.start) + text
    copied = endOf(last)
  }
  for (const [i, token] of tokens.entries()) {
    const { kind, text, start } = token
    if (kind === 'literal' && /^[\d.]/.test(text)) replace(token, token, text.replaceAll('_', ''))
    if (keepsCollation || !isDecimalCollation(tokens, i)) continue
    const clause = implicit.includes(start) ? 'CONSTRAINT "type decimal"' : ''
    replace(token, tokens[i + 1]!, clause)
  }
  return result + sql.slice(copied)
}

/**
 * Returns a CREATE INDEX without the collations that the types of its columns imply. quorumlite adds
 * them again when it runs the statement.
 */
export function withoutImpliedCollations(
  createIndex: string,
  definitionOf: (table: string) => string | undefined,
): string {
  if (!/decimal/i.test(createIndex)) return createIndex
  const { head, items } = splitDefinition(createIndex)
  const types = readColumnTypes(definitionOf(unquoteName(head.at(-1)!.text)) ?? '')
  const decimals = [...types]
    .filter(([, { kind, storage }]) => storage === 'TEXT' && /decimal|money/.test(kind))
    .map(([name]) => foldName(name))
  let sql = createIndex
  for (const item of items.toReversed()) {
    const [column, , collation] = item
    if (item.length < 3 || item.length > 4 || !isDecimalCollation(item, 1)) continue
    if (!decimals.includes(foldName(unquoteName(column!.text)))) continue
    sql = sql.slice(0, endOf(column!)) + sql.slice(endOf(collation!))
  }
  return sql
}

/** Returns the folded names of a table's columns that other builds would compute differently with. */
export function readTypedColumns(createTable: string): Set<string> {
  const typed = [...readColumnTypes(createTable)].filter(([, { kind }]) => kind !== 'boolean')
  return new Set(typed.map(([name]) => foldName(name)))
}

/**
 * Whether an expression may have another result in other builds, because it uses the `decimal`
 * collation or the value of one of these columns. A test for NULL does not use the value.
 */
export function dependsOnTypes(expression: string, typed: ReadonlySet<string>): boolean {
  const tokens = firstTokens(expression, Infinity)
  const words = tokens.map(({ text }) => foldName(unquoteName(text)))
  const [open, left, is, right, close] = words
  if (words.length === 5 && `${open}${is}${close}` === '(is)' && left === right) return false
  return tokens.some(({ kind }, i) => {
    if (isDecimalCollation(tokens, i)) return true
    if (kind === 'literal' || !typed.has(words[i]!) || words[i + 1] === '(') return false
    const context = `${words[i - 1]} ? ${words.slice(i + 1, i + 4).join(' ')}`
    return !/^(\(|and|or|not|where) \? is (not )?null\b/.test(context)
  })
}

/** Replaces some CHECK constraints of a CREATE TABLE or an ALTER TABLE with ones that always hold. */
export function withoutChecks(sql: string, isRemoved: (expression: string) => boolean): string {
  let [result, copied, depth] = ['', 0, 0]
  let check: { readonly start: number; readonly depth: number } | undefined
  for (const { text, start } of tokenize(sql)) {
    if (foldName(text) === 'check') check = { start, depth }
    if (text === '(') depth++
    if (text !== ')' || --depth !== check?.depth) continue
    if (isRemoved(sql.slice(check.start + 'check'.length, start + 1))) {
      result += `${sql.slice(copied, check.start)}check (1)`
      copied = start + 1
    }
    check = undefined
  }
  return result + sql.slice(copied)
}

/** Returns the positions of the COLLATE clauses that alone make their columns decimals. */
function findImplicitDecimals(createTable: string): number[] {
  const types = readColumnTypes(createTable)
  return splitDefinition(createTable).items.flatMap((item) => {
    const type = types.get(unquoteName(item[0]?.text ?? ''))
    if (type?.kind !== 'decimal' || type.precision !== undefined) return []
    if (item.some(({ text }) => /^.type /i.test(text))) return []
    return item.filter((_, i) => isDecimalCollation(item, i)).map(({ start }) => start)
  })
}

function isDecimalCollation(tokens: readonly SqlToken[], i: number): boolean {
  const name = tokens[i + 1]?.text ?? ''
  return foldName(tokens[i]!.text) === 'collate' && foldName(unquoteName(name)) === 'decimal'
}

function endOf({ start, text }: SqlToken): number {
  return start + text.length
}
