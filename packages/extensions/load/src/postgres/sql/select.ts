// Translates the query of a view.

import { quoteName } from '@quorumlite/wire'
import type { Alias, JoinExpr, Node, RangeVar, SelectStmt } from 'libpg-query'
import { isNumber, type Storage } from '../storage/storage.ts'
import { comparable } from './casts.ts'
import { translate, translateOrder, truthOf } from './expression.ts'
import { Names } from './names.ts'
import { applyOperator } from './operators.ts'
import { bare, inOrder, type Query, type Scope, stringsOf, type Term, unsupported } from './term.ts'

/** A table or view of the target. Its columns are listed by their names in the source. */
export interface Readable {
  readonly name: string
  readonly columns: ReadonlyMap<string, { readonly name: string; readonly storage: Storage }>
}

export interface ViewScope extends Scope {
  readonly relation: (name: RangeVar) => Promise<Readable>
  /** The aliases of the whole view. */
  readonly aliases: Names
}

/** An item of a FROM clause, and its columns by their alias and name in the source. */
interface From {
  readonly sql: string
  readonly columns: readonly {
    readonly alias: string
    readonly name: string
    readonly term: Term
  }[]
}

/** A query, whose `columns` have their names in SQLite. */
export interface NamedQuery extends Query {
  readonly sourceNames: readonly string[]
}

const JOINS: Readonly<Record<string, string>> = {
  JOIN_INNER: 'JOIN',
  JOIN_LEFT: 'LEFT JOIN',
  JOIN_RIGHT: 'RIGHT JOIN',
  JOIN_FULL: 'FULL JOIN',
}

/** @throws Untranslatable */
export async function translateSelect(select: SelectStmt, outer: ViewScope): Promise<NamedQuery> {
  if (select.valuesLists) unsupported('VALUES')
  if (select.lockingClause ?? select.windowClause) unsupported('a locking or WINDOW clause')
  if (select.limitOption === 'LIMIT_OPTION_WITH_TIES') unsupported('WITH TIES')
  const { prefix, scope } = await translateWith(select, outer)
  const body =
    select.op === 'SETOP_NONE'
      ? await translateSimple(select, scope)
      : await translateCompound(select, scope)
  const [count, offset] = await inOrder([select.limitCount, select.limitOffset], async (node) =>
    node ? (await translate(node, scope)).sql : 'NULL',
  )
  const limit =
    count === 'NULL' && offset === 'NULL' ? '' : ` LIMIT ${count === 'NULL' ? -1 : count}`
  return {
    ...body,
    sql: prefix + body.sql + limit + (offset === 'NULL' ? '' : ` OFFSET ${offset}`),
  }
}

export function toReadable(
  name: string,
  { columns, sourceNames }: NamedQuery,
  renamed?: readonly Node[],
): Readable {
  const names = stringsOf(renamed)
  return { name, columns: new Map(columns.map((it, i) => [names[i] ?? sourceNames[i]!, it])) }
}

async function translateWith(
  { withClause }: SelectStmt,
  outer: ViewScope,
): Promise<{ prefix: string; scope: ViewScope }> {
  if (withClause?.recursive) unsupported('WITH RECURSIVE')
  const tables = new Map<string, Readable>()
  const scope: ViewScope = {
    ...outer,
    relation: async (name) =>
      (name.schemaname === undefined && tables.get(name.relname!)) || outer.relation(name),
  }
  const definitions = await inOrder(withClause?.ctes, async (node) => {
    if (!('CommonTableExpr' in node)) return unsupported('this WITH clause')
    const { ctename, ctequery, aliascolnames } = node.CommonTableExpr
    const query = await translateSelect(selectIn(ctequery), scope)
    // The prefix keeps it from hiding a table, which SQLite does not qualify with a schema.
    const name = outer.aliases.claim(`with ${ctename}`)
    tables.set(ctename!, toReadable(name, query, aliascolnames))
    return `${quoteName(name)} AS (${query.sql})`
  })
  return { prefix: definitions.length > 0 ? `WITH ${definitions.join(', ')} ` : '', scope }
}

async function translateSimple(select: SelectStmt, outer: ViewScope): Promise<NamedQuery> {
  const from = await inOrder(select.fromClause, (node) => translateFrom(node, outer))
  const scope = scopeOf(from, outer)
  const names = new Names()
  const targets = await inOrder(select.targetList, async (node) => {
    const { name, val } = 'ResTarget' in node ? node.ResTarget : unsupported('this select list')
    const sourceName =
      name ?? ('ColumnRef' in val! ? stringsOf(val.ColumnRef.fields).at(-1)! : '?column?')
    return { sourceName, name: names.claim(sourceName), term: await translate(val, scope) }
  })
  const isDistinct = select.distinctClause !== undefined
  if (select.distinctClause?.some((node) => Object.keys(node).length > 0))
    unsupported('DISTINCT ON')
  const list = targets.map(
    ({ name, term }) => `${bare(selectable(term, isDistinct, scope))} AS ${quoteName(name)}`,
  )
  const resolve = async (node: Node): Promise<Term> => {
    const [name, ...more] = 'ColumnRef' in node ? stringsOf(node.ColumnRef.fields) : []
    const output = more.length === 0 ? targets.find((it) => it.sourceName === name) : undefined
    return notPosition(output?.term ?? (await translate(node, scope)))
  }
  const filter = async (keyword: string, node: Node | undefined): Promise<string> =>
    node ? ` ${keyword} ${bare(truthOf(await translate(node, scope)))}` : ''
  const groups = await inOrder(select.groupClause, async (node) =>
    comparable(notPosition(await translate(node, scope)), 'equality', scope),
  )
  const sql = [
    `SELECT ${isDistinct ? 'DISTINCT ' : ''}${list.join(', ') || 'NULL'}`,
    from.length > 0
      ? ` FROM ${from.map((it) => (from.length > 1 ? grouped(it) : it.sql)).join(', ')}`
      : '',
    await filter('WHERE', select.whereClause),
    groups.length > 0 ? ` GROUP BY ${groups.join(', ')}` : '',
    await filter('HAVING', select.havingClause),
    await translateOrder(select.sortClause, scope, resolve),
  ].join('')
  const columns = targets.map(({ name, term }) => ({ name, storage: term.storage }))
  return { sql, columns, sourceNames: targets.map((it) => it.sourceName) }
}

/** A result keeps its collation, so that queries on the view compare it correctly. */
function selectable(term: Term, isCompared: boolean, scope: Scope): string {
  const { collation, format } = term.storage
  if (isCompared && format === 'citext') unsupported('DISTINCT on citext')
  if (isCompared) comparable(term, 'equality', scope)
  if (collation === undefined || term.storage.isTyped) return term.sql
  return `(CAST(${bare(term.sql)} AS TEXT) COLLATE ${collation})`
}

/** SQLite takes an integer in GROUP BY or ORDER BY for the position of a column. */
function notPosition(term: Term): Term {
  return /^-?\d+$/.test(term.sql) ? { ...term, sql: `(${term.sql} + 0)` } : term
}

async function translateCompound(select: SelectStmt, scope: ViewScope): Promise<NamedQuery> {
  const operator = select.op!.replace('SETOP_', '') + (select.all ? ' ALL' : '')
  if (select.all && operator !== 'UNION ALL') unsupported(operator)
  const [left, right] = [
    await translateSelect(select.larg!, scope),
    await translateSelect(select.rarg!, scope),
  ]
  const columns = left.columns.map(({ name, storage }, i) => {
    const other = right.columns[i]!.storage
    const areDecimals = [storage, other].every((it) => it.isTyped && isNumber(it))
    if (storage.format !== other.format && !areDecimals)
      unsupported(`${operator} of differently stored columns`)
    selectable({ sql: '', storage }, !select.all, scope)
    return { name, storage: (other.scale ?? 0) > (storage.scale ?? 0) ? other : storage }
  })
  const order = await translateOrder(select.sortClause, scope, async (node) => {
    const position = 'A_Const' in node ? node.A_Const.ival?.ival : undefined
    const { name, storage } =
      columns[(position ?? 0) - 1] ?? unsupported(`this order of a ${operator}`)
    return { sql: quoteName(name), storage }
  })
  const sql = `SELECT * FROM (${left.sql}) ${operator} SELECT * FROM (${right.sql})`
  return { ...left, columns, sql: order ? `SELECT * FROM (${sql})${order}` : sql }
}

async function translateFrom(node: Node, scope: ViewScope): Promise<From> {
  if ('JoinExpr' in node) return translateJoin(node.JoinExpr, scope)
  if ('RangeVar' in node) {
    const relation = await scope.relation(node.RangeVar)
    return withAlias(
      quoteName(relation.name),
      relation,
      node.RangeVar.alias ?? { aliasname: node.RangeVar.relname! },
      scope,
    )
  }
  if (!('RangeSubselect' in node) || node.RangeSubselect.lateral)
    return unsupported('LATERAL or a function in FROM')
  const query = await translateSelect(selectIn(node.RangeSubselect.subquery), scope)
  return withAlias(`(${query.sql})`, toReadable('', query), node.RangeSubselect.alias ?? {}, scope)
}

function withAlias(
  sql: string,
  { columns }: Readable,
  { aliasname = '', colnames }: Alias,
  scope: ViewScope,
): From {
  const alias = quoteName(scope.aliases.claim(aliasname))
  const renamed = stringsOf(colnames)
  return {
    sql: alias === sql ? sql : `${sql} AS ${alias}`,
    columns: [...columns].map(([sourceName, { name, storage }], i) => ({
      alias: aliasname,
      name: renamed[i] ?? sourceName,
      term: { sql: `${alias}.${quoteName(name)}`, storage },
    })),
  }
}

async function translateJoin(join: JoinExpr, outer: ViewScope): Promise<From> {
  if (join.alias ?? join.isNatural) unsupported('a join with an alias')
  const [left, right] = [
    await translateFrom(join.larg!, outer),
    await translateFrom(join.rarg!, outer),
  ]
  const scope = scopeOf([left, right], outer)
  const tests = await inOrder(stringsOf(join.usingClause), (name) =>
    applyOperator(
      '=',
      scopeOf([left], outer).column([name]),
      scopeOf([right], outer).column([name]),
      scope,
    ),
  )
  if (join.quals) tests.push(await translate(join.quals, scope))
  const on = tests.length > 0 ? ` ON ${tests.map((it) => truthOf(it)).join(' AND ')}` : ''
  const sql = `${left.sql} ${JOINS[join.jointype!]} ${grouped(right)}${on}`
  return { sql, columns: [...left.columns, ...right.columns] }
}

function grouped({ sql, columns }: From): string {
  return columns.some(({ alias }) => alias !== columns[0]!.alias) ? `(${sql})` : sql
}

function scopeOf(from: readonly From[], outer: ViewScope): ViewScope {
  const columns = from.flatMap((it) => it.columns)
  const scope: ViewScope = {
    ...outer,
    column(names) {
      const [name, alias] = names.toReversed()
      const found = columns.filter((it) => it.name === name && (alias ?? it.alias) === it.alias)
      if (found.length > 1) unsupported(`the merged column ${name}`)
      return found[0]?.term ?? outer.column(names)
    },
    subquery: (select) => translateSelect(select, scope),
  }
  return scope
}

export function selectIn(node: Node | undefined): SelectStmt {
  return node && 'SelectStmt' in node ? node.SelectStmt : unsupported('this statement')
}
