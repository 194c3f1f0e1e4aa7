// What the translation of expressions works with. PostgreSQL prints the expressions of its catalog
// with explicit casts, so the type of each part follows from the types of its operands.

import { parseSync } from '@quorumlite/load/vendor/postgres'
import type { Node, SelectStmt } from 'libpg-query'
import type { Catalog } from '../source/catalog.ts'
import type { Snapshot } from '../source/snapshot.ts'
import { defaultStorage } from '../storage/choose-storage.ts'
import type { Storage } from '../storage/storage.ts'

/** A translated expression. Its SQL can be an operand without further parentheses. */
export interface Term {
  readonly sql: string
  readonly storage: Storage
  /** For a constant: its SQL in PostgreSQL, which can be converted to any storage. */
  readonly constant?: string
  /** For a time relative to the present: the arguments of an SQLite date function. */
  readonly clock?: string
}

export interface Query {
  readonly sql: string
  readonly columns: readonly { readonly name: string; readonly storage: Storage }[]
}

/** The place of an expression. */
export interface Scope {
  readonly snapshot: Snapshot
  readonly catalog: Catalog
  /** Only a view may approximate decimals and the order of text, as a query would. */
  readonly usage: 'default' | 'check' | 'stored' | 'view'
  readonly column: (names: readonly string[]) => Term
  /** The operands of the current operation that have been translated so far. */
  readonly operands?: Term[]
  readonly subquery?: (select: SelectStmt) => Promise<Query>
  /** Reports that the translation behaves differently. */
  readonly warn: (difference: string) => void
}

/** An expression has no equivalent. The message names the part that is missing. */
export class Untranslatable extends Error {}

export function unsupported(what: string): never {
  throw new Untranslatable(what)
}

/** Returns the result, or the reason why there is none. */
export async function attempt<T>(translate: () => Promise<T>): Promise<T | Untranslatable> {
  try {
    return await translate()
  } catch (error) {
    if (error instanceof Untranslatable) return error
    throw error
  }
}

/** Translates one item after the other, because each may query the source. */
export async function inOrder<T, R>(
  items: readonly T[] | undefined,
  translate: (item: T, index: number) => Promise<R>,
): Promise<R[]> {
  const results: R[] = []
  for (const item of items ?? []) results.push(await translate(item, results.length))
  return results
}

export function storageOf({ catalog }: Scope, builtInType: string): Storage {
  return defaultStorage(catalog.types.builtIn(builtInType))
}

export function condition(scope: Scope, sql: string): Term {
  return { sql: `(${sql})`, storage: storageOf(scope, 'bool') }
}

/** Removes the parentheses around the SQL of a term. */
export function bare(sql: string): string {
  return sql.startsWith('(') && !/^\((SELECT|WITH) /.test(sql) ? sql.slice(1, -1) : sql
}

export function stringsOf(nodes: readonly Node[] | undefined): string[] {
  return (nodes ?? []).map((node) =>
    'String' in node ? (node.String.sval ?? '') : unsupported('*'),
  )
}

export function parseStatement(sql: string): Node {
  try {
    return parseSync(sql).stmts![0]!.stmt!
  } catch (error) {
    return unsupported(`its syntax (${(error as Error).message})`)
  }
}

export function parseExpression(sql: string): Node {
  const { SelectStmt } = parseStatement(`SELECT ${sql}`) as { SelectStmt: SelectStmt }
  return (SelectStmt.targetList![0] as { ResTarget: { val: Node } }).ResTarget.val
}
