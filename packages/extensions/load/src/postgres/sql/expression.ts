// Translates an expression that PostgreSQL has printed. Whatever is not listed here has no
// translation, because a constraint that means something else is worse than a reported loss.

import { quoteText } from '@quorumlite/wire'
import type { A_Expr, CaseExpr, FuncCall, Node, SelectStmt, SubLink } from 'libpg-query'
import { defaultStorage } from '../storage/choose-storage.ts'
import { isNumber } from '../storage/storage.ts'
import { atClock, cast, comparable, unify, warnOfTimeZone } from './casts.ts'
import { collate, withDerivedCollation } from './collation.ts'
import { resolveType, translateLiteral } from './constants.ts'
import { applyAggregate, applyFunction } from './functions.ts'
import { applyOperator } from './operators.ts'
import {
  bare,
  condition,
  inOrder,
  type Scope,
  storageOf,
  stringsOf,
  type Term,
  unsupported,
} from './term.ts'

/** The flag of a window whose frame is not the default one. */
const FRAMEOPTION_NONDEFAULT = 1

/** A null test on a composite value applies to all of its fields. In text, a null field is empty. */
const FIELD = String.raw`(?:"(?:[^"\\]|\\.)*"|[^,"\\]|\\.)+`
const NON_NULL_FIELDS = String.raw`(?s)^\(${FIELD}(?:,${FIELD})*\)$`
const NULL_FIELDS = String.raw`^\(,*\)$`

/** @throws Untranslatable */
export async function translate(node: Node | undefined, scope: Scope): Promise<Term> {
  if (!node) return unsupported('an incomplete expression')
  const inner = { ...scope, operands: [] }
  const term = withDerivedCollation(await translateNode(node, inner), node, inner)
  scope.operands?.push(term)
  return term
}

async function translateNode(node: Node, scope: Scope): Promise<Term> {
  const all = (nodes: readonly Node[] | undefined): Promise<Term[]> =>
    inOrder(nodes, (it) => translate(it, scope))
  if ('ColumnRef' in node) return scope.column(stringsOf(node.ColumnRef.fields))
  if ('A_Const' in node) return translateLiteral(node.A_Const, scope)
  if ('TypeCast' in node)
    return cast(
      await translate(node.TypeCast.arg, scope),
      resolveType(node.TypeCast.typeName!, scope),
      scope,
    )
  if ('A_Expr' in node) return translateOperator(node.A_Expr, scope)
  if ('FuncCall' in node) return translateCall(node.FuncCall, scope)
  if ('CaseExpr' in node) return translateCase(node.CaseExpr, scope)
  if ('SubLink' in node) return translateSubquery(node.SubLink, scope)
  if ('SQLValueFunction' in node) return translateClock(node.SQLValueFunction.op!, scope)
  if ('BoolExpr' in node) {
    const operator = node.BoolExpr.boolop!.replace('_EXPR', '')
    const operands = (await all(node.BoolExpr.args)).map((it) => truthOf(it))
    return condition(
      scope,
      operator === 'NOT' ? `NOT ${operands[0]}` : operands.join(` ${operator} `),
    )
  }
  if ('NullTest' in node) {
    const { sql, storage } = await translate(node.NullTest.arg, scope)
    const test = node.NullTest.nulltesttype!.replaceAll('_', ' ')
    if (!storage.type.isComposite || storage.type.element) return condition(scope, `${sql} ${test}`)
    const fields = `${sql} REGEXP ${quoteText(test === 'IS NULL' ? NULL_FIELDS : NON_NULL_FIELDS)}`
    return condition(scope, `coalesce(${fields}, ${Number(test === 'IS NULL')})`)
  }
  if ('BooleanTest' in node) {
    // In SQLite, TRUE and FALSE would refer to columns with those names.
    const test = node.BooleanTest.booltesttype!.replaceAll('_', ' ')
      .replace('TRUE', '1')
      .replace('FALSE', '0')
      .replace('UNKNOWN', 'NULL')
    return condition(scope, `${truthOf(await translate(node.BooleanTest.arg, scope))} ${test}`)
  }
  if ('CoalesceExpr' in node) {
    const terms = await unify(await all(node.CoalesceExpr.args), scope)
    if (terms.length === 1) return terms[0]!
    return {
      sql: `coalesce(${terms.map(({ sql }) => bare(sql)).join(', ')})`,
      storage: terms[0]!.storage,
    }
  }
  if ('CollateClause' in node) {
    const term = await translate(node.CollateClause.arg, scope)
    const names = stringsOf(node.CollateClause.collname)
    return collate(term, await scope.catalog.collations.find(names), true)
  }
  if ('A_ArrayExpr' in node) {
    const elements = await all(node.A_ArrayExpr.elements)
    if (elements.some((it) => it.constant === undefined)) unsupported('an array of variables')
    // The array gets its type from the cast or the column that it is assigned to.
    const constant = `ARRAY[${elements.map((it) => it.constant).join(', ')}]`
    if (scope.usage === 'default' || elements.length === 0)
      return { sql: constant, constant, storage: storageOf(scope, '_text') }
    const { type } = elements[0]!.storage
    const array = {
      ...type,
      name: `_${type.name}`,
      sql: `${type.sql}[]`,
      labels: null,
      element: type,
    }
    return cast({ sql: constant, constant, storage: defaultStorage(array) }, array, scope)
  }
  return unsupported(`an expression of the kind ${Object.keys(node)[0]}`)
}

/** Returns the SQL of a condition. */
export function truthOf({ sql, storage }: Term): string {
  return storage.format === 'boolean' || sql === 'NULL'
    ? sql
    : unsupported('a boolean that is stored as text')
}

/** Translates the terms of ORDER BY. In PostgreSQL, NULL is the largest value. */
export async function translateOrder(
  nodes: readonly Node[] | undefined,
  scope: Scope,
  resolve: (node: Node) => Promise<Term> = (node) => translate(node, scope),
): Promise<string> {
  const terms = await inOrder(nodes, async (node) => {
    if (!('SortBy' in node) || node.SortBy.useOp) return unsupported('ORDER BY with USING')
    const { sortby_dir: direction, sortby_nulls: nulls } = node.SortBy
    const isDescending = direction === 'SORTBY_DESC'
    const areNullsFirst =
      nulls === 'SORTBY_NULLS_DEFAULT' ? isDescending : nulls === 'SORTBY_NULLS_FIRST'
    const sql = comparable(await resolve(node.SortBy.node!), 'order', scope)
    return `${sql}${isDescending ? ' DESC' : ''} NULLS ${areNullsFirst ? 'FIRST' : 'LAST'}`
  })
  return terms.length > 0 ? ` ORDER BY ${terms.join(', ')}` : ''
}

async function translateOperator(
  { kind, name, lexpr, rexpr }: A_Expr,
  scope: Scope,
): Promise<Term> {
  const [operator = '', schema = 'pg_catalog'] = stringsOf(name).toReversed()
  if (!lexpr) {
    const { sql, storage } = await translate(rexpr, scope)
    if (
      operator !== '-' ||
      !isNumber(storage) ||
      (storage.format === 'decimal' && !storage.isTyped)
    )
      unsupported(`the operator ${operator}`)
    return { sql: `(- ${sql})`, storage }
  }
  const left = await translate(lexpr, scope)
  if (schema !== 'pg_catalog' && left.storage.format !== 'citext')
    unsupported(`the operator ${schema}.${operator}`)
  if (kind === 'AEXPR_OP_ANY' || kind === 'AEXPR_OP_ALL')
    return quantify(operator, kind === 'AEXPR_OP_ANY', left, await elementsOf(rexpr!, scope), scope)
  const right = await translate(rexpr, scope)
  if (kind === 'AEXPR_OP') return applyOperator(operator, left, right, scope)
  if (kind === 'AEXPR_DISTINCT') return applyOperator('IS NOT', left, right, scope)
  if (kind === 'AEXPR_NOT_DISTINCT') return applyOperator('IS', left, right, scope)
  if (kind !== 'AEXPR_NULLIF') unsupported(`the operator ${operator}`)
  const isEqual = await applyOperator('=', left, right, scope)
  return { sql: `iif(${bare(isEqual.sql)}, NULL, ${left.sql})`, storage: left.storage }
}

/** PostgreSQL prints `x IN (...)` as `x = ANY (ARRAY[...])`. */
async function quantify(
  operator: string,
  isAny: boolean,
  left: Term,
  elements: readonly Term[],
  scope: Scope,
): Promise<Term> {
  if (elements.length === 0) return condition(scope, isAny ? '0' : '1')
  if (operator === (isAny ? '=' : '<>')) {
    const [value, ...list] = (await unify([left, ...elements], scope)).map((it) =>
      comparable(it, 'equality', scope),
    )
    return condition(scope, `${value} ${isAny ? '' : 'NOT '}IN (${list.join(', ')})`)
  }
  const tests = await inOrder(elements, (it) => applyOperator(operator, left, it, scope))
  return condition(scope, tests.map(({ sql }) => sql).join(isAny ? ' OR ' : ' AND '))
}

async function elementsOf(node: Node, scope: Scope): Promise<Term[]> {
  if ('A_ArrayExpr' in node) return inOrder(node.A_ArrayExpr.elements, (it) => translate(it, scope))
  if (!('TypeCast' in node)) return unsupported('ANY or ALL with an array that is not a list')
  const { arg, typeName } = node.TypeCast
  const { arrayBounds: _, ...elementType } = typeName!
  const type = resolveType(elementType, scope)
  const literal = 'A_Const' in arg! ? arg.A_Const.sval?.sval : undefined
  if (literal === undefined)
    return inOrder(await elementsOf(arg!, scope), (it) => cast(it, type, scope))
  const [json] =
    (await scope.snapshot.evaluate([
      `to_json(ARRAY(SELECT unnest(${quoteText(literal)}::text[])))`,
    ])) ?? unsupported('this array')
  return inOrder(JSON.parse(json!) as (string | null)[], (sval) =>
    cast(
      translateLiteral(sval === null ? { isnull: true } : { sval: { sval } }, scope),
      type,
      scope,
    ),
  )
}

async function translateCall(call: FuncCall, scope: Scope): Promise<Term> {
  const names = stringsOf(call.funcname)
  if (call.func_variadic || call.agg_within_group) unsupported(`this call of ${names.join('.')}()`)
  const args = await inOrder(call.args, (it) => translate(it, scope))
  if (scope.usage !== 'view' || names.length > 1) return applyFunction(names, args, scope)
  let suffix = call.agg_filter
    ? ` FILTER (WHERE ${truthOf(await translate(call.agg_filter, scope))})`
    : ''
  if (call.over) {
    const { name, refname, frameOptions = 0, partitionClause, orderClause } = call.over
    if (name ?? refname ?? frameOptions & FRAMEOPTION_NONDEFAULT)
      unsupported('a named window or a window frame')
    const keys = await inOrder(partitionClause, async (it) =>
      comparable(await translate(it, scope), 'equality', scope),
    )
    suffix += ` OVER (${keys.length > 0 ? `PARTITION BY ${keys.join(', ')}` : ''}${await translateOrder(orderClause, scope)})`
  }
  const clauses = {
    isDistinct: call.agg_distinct === true,
    order: await translateOrder(call.agg_order, scope),
    suffix,
  }
  return (
    (await applyAggregate(names[0]!, args, clauses, scope)) ?? applyFunction(names, args, scope)
  )
}

async function translateCase({ arg, args, defresult }: CaseExpr, scope: Scope): Promise<Term> {
  const subject = arg && (await translate(arg, scope))
  const branches = (args ?? []).flatMap((it) => ('CaseWhen' in it ? [it.CaseWhen] : []))
  const tests = await inOrder(branches, async ({ expr }) => {
    const test = await translate(expr, scope)
    return bare(truthOf(subject ? await applyOperator('=', subject, test, scope) : test))
  })
  const nodes = [
    ...branches.map(({ result }) => result),
    defresult ?? { A_Const: { isnull: true } },
  ]
  const results = await unify(await inOrder(nodes, (it) => translate(it, scope)), scope)
  const whens = tests.map((test, i) => `WHEN ${test} THEN ${results[i]!.sql}`)
  return {
    sql: `CASE ${whens.join(' ')} ELSE ${results.at(-1)!.sql} END`,
    storage: results[0]!.storage,
  }
}

async function translateSubquery(link: SubLink, scope: Scope): Promise<Term> {
  if (!scope.subquery) return unsupported('a subquery')
  const { sql, columns } = await scope.subquery(
    (link.subselect as { SelectStmt: SelectStmt }).SelectStmt,
  )
  if (link.subLinkType === 'EXISTS_SUBLINK') return condition(scope, `EXISTS (${sql})`)
  const { storage } = columns[0]!
  if (link.subLinkType === 'EXPR_SUBLINK') return { sql: `(${sql})`, storage }
  if (link.subLinkType !== 'ANY_SUBLINK' || link.operName) unsupported('this kind of subquery')
  const value = await translate(link.testexpr, scope)
  if (value.storage.format !== storage.format || storage.format === 'citext')
    unsupported('IN with a subquery of this type')
  return condition(scope, `${comparable(value, 'equality', scope)} IN (${sql})`)
}

function translateClock(operation: string, scope: Scope): Term {
  const [, name = ''] = /^SVFOP_(\w+?)(_N)?$/.exec(operation) ?? []
  const types: Record<string, string> = {
    CURRENT_TIMESTAMP: 'timestamptz',
    LOCALTIMESTAMP: 'timestamp',
    CURRENT_DATE: 'date',
    CURRENT_TIME: 'time',
    LOCALTIME: 'time',
  }
  const type = types[name] ?? unsupported(name)
  if (type !== 'timestamptz') warnOfTimeZone(scope)
  return atClock(type === 'date' ? 'CURRENT_DATE' : "'now'", storageOf(scope, type), scope)
}
