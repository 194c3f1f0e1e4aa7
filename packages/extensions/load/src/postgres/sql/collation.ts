// Derives the collation of an operation from those of its operands, as PostgreSQL does:
// https://www.postgresql.org/docs/current/collation.html#COLLATION-CONCEPTS

import type { Node } from 'libpg-query'
import type { Collation } from '../source/collations.ts'
import { bare, type Scope, stringsOf, type Term, unsupported } from './term.ts'

/** The result of these depends on the collation only through the case of letters. */
const WITHOUT_COMPARISONS =
  /^(\|\||lower|upper|(char_|character_|octet_)?length|[blr]trim|substr(ing)?|left|right|concat|num_(non)?nulls)$/

/** Applies a collation of PostgreSQL, which changes only what SQLite's comparisons are good for. */
export function collate(term: Term, collation: Collation, isExplicit = false): Term {
  const { storage } = term
  const { isDeterministic, isBinary } = collation
  const isText = /^(text|padded|citext)$/.test(storage.format)
  if (!isText && (isDeterministic || !storage.type.element)) return term
  const compares = !isDeterministic ? 'none' : isBinary ? 'order' : 'locale'
  return { ...term, storage: { ...storage, compares, sourceCollation: { collation, isExplicit } } }
}

/** The collation of the operation that is being translated. */
export function collationOf(scope: Scope): Collation {
  return derive(scope).collation
}

/** Gives the result of an operation its collation. @throws Untranslatable */
export function withDerivedCollation(term: Term, node: Node, scope: Scope): Term {
  if (scope.operands?.length === 0 || 'CollateClause' in node) return term
  const { collation, isExplicit } = derive(scope)
  const names = 'A_Expr' in node ? node.A_Expr.name : 'FuncCall' in node && node.FuncCall.funcname
  const operation = stringsOf(names || []).at(-1)
  if (operation !== undefined && !collation.isDeterministic && !WITHOUT_COMPARISONS.test(operation))
    unsupported(`comparing text under the nondeterministic collation ${collation.name}`)
  const isOrder = /^[<>]=?$/.test(operation ?? '') && scope.usage !== 'view'
  if (isOrder && !collation.isDefault && !collation.isBinary)
    unsupported(`ordering text under the collation ${collation.name}`)
  return collate(term, collation, isExplicit)
}

function derive({ operands = [], catalog }: Scope): { collation: Collation; isExplicit: boolean } {
  const all = operands.flatMap(({ storage }) => storage.sourceCollation ?? [])
  const chosen = all.find((it) => it.isExplicit) ?? all.find((it) => !it.collation.isDefault)
  return chosen ?? { collation: catalog.collations.default, isExplicit: false }
}

export function changeCase(to: 'lower' | 'upper', sql: string, { letterCase }: Collation): string {
  if (letterCase === 'ascii') return `${to}(${bare(sql)})`
  const exceptions = {
    simple: {},
    full: { upper: "'ß', 'SS'" },
    turkish: { lower: "'I', 'ı'", upper: "'i', 'İ'" },
  }[letterCase] as Record<string, string | undefined>
  return `unicode_${to}(${exceptions[to] ? `replace(${bare(sql)}, ${exceptions[to]})` : bare(sql)})`
}

/**
 * Under full case mapping, PostgreSQL gives some strings the same lower() or upper() that differ
 * under simple mapping, such as those with a final sigma. Returns a key that they have in common.
 */
export function coarserKey({ sql, storage }: Term): string | undefined {
  const [, to, argument] = /^unicode_(lower|upper)\((.*)\)$/s.exec(sql) ?? []
  if (!to || storage.sourceCollation?.collation.letterCase !== 'full') return undefined
  return to === 'upper'
    ? `casefold(${sql})`
    : `replace(unicode_lower(replace(${argument}, 'İ', 'i' || char(775))), 'ς', 'σ')`
}
