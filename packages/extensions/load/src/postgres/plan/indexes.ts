// Translates indexes, including those of primary keys and unique constraints.

import { quoteName } from '@quorumlite/wire'
import type { IndexElem, IndexStmt } from 'libpg-query'
import type { Index } from '../source/catalog.ts'
import { labelOf } from '../source/relations.ts'
import { changeCase, coarserKey, collate } from '../sql/collation.ts'
import { translate, truthOf } from '../sql/expression.ts'
import {
  attempt,
  bare,
  inOrder,
  parseStatement,
  type Scope,
  stringsOf,
  type Term,
  unsupported,
  Untranslatable,
} from '../sql/term.ts'
import {
  claimName,
  columnOf,
  type Definition,
  idOf,
  lacks,
  type Planning,
  type Table,
  tableScope,
  type TargetColumn,
  translateCondition,
} from './planning.ts'
import { withStoredValues } from './stored-values.ts'

export interface Indexes {
  readonly definitions: readonly Definition[]
  /** The source's names of the columns of each unique key, to which a foreign key can refer. */
  readonly uniqueKeys: readonly (readonly string[])[]
}

interface Translated {
  readonly keys: readonly (Term & {
    readonly order: string
    readonly coarser: string | undefined
  })[]
  readonly where: string
  readonly statement: IndexStmt
}

export function primaryKeyOf({ catalog }: Planning, table: Table): TargetColumn[] {
  const index = catalog.indexes.get(table.source.oid)!.find((it) => isOwnPrimaryKey(it, table))
  return index ? elementsOf(parseIndex(index)).map(({ name }) => columnOf(table, name!)) : []
}

/** @param isKeyDeclared whether CREATE TABLE declares the primary key of the source */
export async function planIndexes(
  planning: Planning,
  table: Table,
  isKeyDeclared: boolean,
): Promise<Indexes> {
  const { catalog, report } = planning
  const definitions = new Map<string, Definition>()
  const uniqueKeys: string[][] = []
  for (const index of catalog.indexes.get(table.source.oid)!) {
    const isConstraint = index.isUnique || index.isExclusion || index.isViolated
    const object = `${index.isPrimary ? 'primary key' : isConstraint ? 'constraint' : 'index'} ${index.name} on ${labelOf(table.source)}`
    if (index.isViolated)
      report.add('lost-constraint', object, 'The rows of inheriting tables repeat its keys.')
    const id = idOf(table.name, 'index', `${index.relation} ${index.name}`)
    const scope = tableScope(planning, withoutTypes(table), 'stored', object)
    const result = await attempt(() => translateIndex(index, scope, table))
    const problem = result instanceof Untranslatable ? lacks(result) : planning.divergences.get(id)
    if (result instanceof Untranslatable || problem !== undefined) {
      report.add(isConstraint ? 'lost-constraint' : 'not-translated', object, problem!)
      continue
    }
    const add = (keys: readonly string[], name: string): void => {
      const unique = index.isUnique ? 'UNIQUE ' : ''
      const write = (sql: string): string => (unique ? withStoredValues(sql, table) : sql)
      const where = result.where && ` WHERE ${write(result.where)}`
      const rest = `ON ${quoteName(table.name)} (${keys.map(write).join(', ')})${where}`
      // Partitions often have the same index.
      if (definitions.has(unique + rest)) return
      const claimed = claimName(planning, name, `${table.name}_${name}`)
      definitions.set(unique + rest, {
        id,
        sql: `CREATE ${unique}INDEX ${quoteName(claimed)} ${rest}`,
      })
    }
    const plain = result.keys.map((key) => withCollation(key) + key.order)
    if (!isKeyDeclared || !isOwnPrimaryKey(index, table)) add(plain, index.name)
    if (!index.isUnique) continue
    const strict = stricterKeys(result, scope)
    if (strict) add(strict, `${index.name}_strict`)
    const loose = result.keys.find(({ storage }) => storage.compares === 'none')
    if (loose) {
      const message = `It now compares ${loose.storage.type.name} values as text, so it accepts equal values that are written differently.`
      report.add('lost-constraint', object, message)
    }
    if (!index.isImmediate) scope.warn('The key is checked after each row, and cannot be deferred.')
    const elements = elementsOf(result.statement)
    if (!result.where && elements.every(({ name }) => name !== undefined))
      uniqueKeys.push(elements.map(({ name }) => name!))
  }
  return { definitions: [...definitions.values()], uniqueKeys }
}

/** The engine evaluates the expressions of an index as other builds of SQLite do. */
function withoutTypes(table: Table): Table {
  const columns = table.columns.map((it) => ({ ...it, storage: { ...it.storage, isTyped: false } }))
  return { ...table, columns }
}

function isOwnPrimaryKey({ isPrimary, isExclusion, relation }: Index, { source }: Table): boolean {
  return isPrimary && !isExclusion && relation === source.oid
}

function parseIndex({ definition }: Index): IndexStmt {
  return (parseStatement(definition) as { IndexStmt: IndexStmt }).IndexStmt
}

function elementsOf({ indexParams = [] }: IndexStmt): IndexElem[] {
  return indexParams.map((node) => (node as { IndexElem: IndexElem }).IndexElem)
}

async function translateIndex(index: Index, scope: Scope, table: Table): Promise<Translated> {
  if (index.isExclusion) unsupported('exclusion constraints')
  const statement = parseIndex(index)
  const method = statement.accessMethod
  if (method !== 'btree' && method !== 'hash') unsupported(`${method} indexes`)
  const keys = await inOrder(elementsOf(statement), async (element) => {
    const { name, expr, collation, opclass, ordering } = element
    const term = name === undefined ? await translate(expr, scope) : scope.column([name])
    // An operator class with a schema is not built in, and has its own notion of equality.
    const [, operatorClass] = stringsOf(opclass)
    if (index.isUnique && operatorClass !== undefined && term.storage.format !== 'citext')
      unsupported(`the operator class ${operatorClass}`)
    const collated = collation
      ? collate(term, await scope.catalog.collations.find(stringsOf(collation)))
      : term
    // In an index, SQLite takes a string for the name of a column.
    const sql = term.constant === undefined ? term.sql : `coalesce(${term.sql}, NULL)`
    const order = ordering === 'SORTBY_DESC' ? ' DESC' : ''
    return { ...collated, sql, order, coarser: coarserKey(term) }
  })
  const conditions = statement.whereClause
    ? [truthOf(await translate(statement.whereClause, scope))]
    : []
  // The unique index of a partition applies only to the rows of that partition.
  const { bound } = scope.catalog.relations.get(index.relation)!
  if (index.isUnique && index.relation !== table.source.oid && bound !== null)
    conditions.push(await translateCondition(bound, scope))
  const where = conditions.length === 1 ? bare(conditions[0]!) : conditions.join(' AND ')
  return { keys, statement, where }
}

function withCollation({ sql, storage: { collation } }: Term): string {
  return collation === undefined || sql.startsWith('"') ? sql : `${sql} COLLATE ${collation}`
}

/** Returns the keys of a second index, if the first one would accept duplicates. */
function stricterKeys({ keys, statement }: Translated, scope: Scope): string[] | undefined {
  const isLoose = keys.some(({ storage, coarser }) => storage.format === 'citext' || coarser)
  if (!isLoose && !statement.nulls_not_distinct) return undefined
  return keys.flatMap(({ sql, storage, coarser = sql }) => {
    const value =
      storage.format === 'citext'
        ? changeCase('lower', sql, scope.catalog.collations.default)
        : coarser
    if (!statement.nulls_not_distinct) return [withCollation({ sql: value, storage })]
    return [`${sql} IS NULL`, withCollation({ sql: `coalesce(${value}, 0)`, storage })]
  })
}
