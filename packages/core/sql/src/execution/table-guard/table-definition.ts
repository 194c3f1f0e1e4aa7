// Reads what a table declares, so that it can be compared with its rebuilt version. Names are in
// lower case, except where they are only shown.

import type { Connection } from '@quorumlite/sqlite'
import {
  type ColumnType,
  firstTokens,
  foldName,
  readColumnTypes,
  splitDefinition,
  type SqlToken,
  unquoteName,
} from '@quorumlite/wire'

export interface TableDefinition {
  /** As the schema spells it. */
  readonly name: string
  readonly columns: readonly Column[]
  readonly keys: readonly UniqueKey[]
  readonly triggers: readonly SchemaObject[]
  readonly isStrict: boolean
  readonly hasAutoincrement: boolean
  /** The text of each CHECK constraint, by its tokens without quotes. */
  readonly checks: ReadonlyMap<string, string>
}

export interface Column {
  readonly name: string
  readonly type: string
  readonly columnType: ColumnType | undefined
  readonly isPrimary: boolean
  readonly isGenerated: boolean
  readonly hasDefault: boolean
  readonly collation: string | undefined
}

interface UniqueKey {
  /** Undefined for a PRIMARY KEY or UNIQUE constraint. */
  readonly index: SchemaObject | undefined
  /** The columns that it has, or that its expressions use. */
  readonly columns: readonly string[]
  /** The key columns in which a collation or an expression can make different values collide. */
  readonly folded: readonly string[]
  /** The columns of its WHERE clause, unless that only leaves out NULLs, which never collide. */
  readonly filter: readonly string[] | undefined
}

export interface SchemaObject {
  readonly name: string
  readonly sql: string
}

const OBJECTS = `SELECT lower(type), CAST(name AS TEXT), CAST(sql AS TEXT) FROM main.sqlite_schema
  WHERE tbl_name = ? COLLATE NOCASE AND sql NOT NULL`
const COLUMNS = `SELECT lower(name), type, hidden, dflt_value NOT NULL, pk
  FROM temp.pragma_table_xinfo(?, 'main')`
const UNIQUE_INDEXES = `SELECT name, origin FROM temp.pragma_index_list(?, 'main')
  WHERE "unique"`
const INDEXED = `SELECT lower(name), lower(coll) FROM temp.pragma_index_xinfo(?, 'main') WHERE "key"`
/** Decimals are the subject of a rule of their own. */
const EXACT_COLLATIONS: ReadonlySet<unknown> = new Set(['binary', 'decimal'])

/** Returns undefined if there is no such table. */
export function readDefinition(connection: Connection, table: string): TableDefinition | undefined {
  const objects = connection
    .cached(OBJECTS)
    .all([table])
    .map(([type, name, sql]) => ({ type, name: String(name), sql: String(sql) }))
  const own = objects.find(({ type }) => type === 'table')
  if (!own) return undefined
  const { name, sql } = own
  const { items, tail } = splitDefinition(sql)
  const rows = connection.cached(COLUMNS).all([table])
  const types = new Map([...readColumnTypes(sql)].map(([it, type]) => [foldName(it), type]))
  const columns = rows.map(([column, type, hidden, hasDefault, pk], i) => ({
    name: String(column),
    type: String(type),
    columnType: types.get(String(column)),
    isPrimary: pk !== 0,
    isGenerated: hidden !== 0,
    hasDefault: hasDefault === 1,
    collation: operandsOf('collate', items[i] ?? [])
      .map(nameOf)
      .at(-1),
  }))
  const namesIn = (tokens: readonly SqlToken[]): string[] => {
    const words = firstTokens(tokens.map(({ text }) => text).join(' '), Infinity).map(nameOf)
    return columns.map((it) => it.name).filter((it) => words.includes(it))
  }
  const readKey = ([index, origin]: unknown[]): UniqueKey => {
    const object = objects.find((it) => origin === 'c' && it.type === 'index' && it.name === index)
    const parts = object && splitDefinition(object.sql)
    const fields = connection.cached(INDEXED).all([String(index)])
    const namesOf = ([column]: unknown[], i: number): string[] =>
      typeof column === 'string' ? [column] : namesIn(parts?.items[i] ?? [])
    const isExact = ([column, collation]: unknown[]): boolean =>
      column !== null && EXACT_COLLATIONS.has(collation)
    const where = parts?.tail ?? []
    const plain = fields.map(([column]) => column)
    return {
      index: object,
      columns: fields.flatMap(namesOf),
      folded: fields.flatMap((field, i) => (isExact(field) ? [] : namesOf(field, i))),
      filter: skipsOnlyNulls(where, plain) ? undefined : namesIn(where),
    }
  }
  const primary = columns.filter((it) => it.isPrimary)
  const indexes = connection.cached(UNIQUE_INDEXES).all([table])
  const keys = indexes.map(readKey)
  // An INTEGER PRIMARY KEY has no index.
  if (primary.length > 0 && !indexes.some(([, origin]) => origin === 'pk'))
    keys.push({ index: undefined, columns: [primary[0]!.name], folded: [], filter: undefined })
  const checks = items.flatMap((item) => operandsOf('check', item))
  return {
    name,
    columns,
    keys,
    triggers: objects.filter(({ type }) => type === 'trigger'),
    isStrict: tail.map(nameOf).includes('strict'),
    hasAutoincrement: firstTokens(sql, Infinity).some((it) => isWord(it, 'autoincrement')),
    checks: new Map(
      checks.map(({ text }) => [firstTokens(text, Infinity).map(nameOf).join(), text]),
    ),
  }
}

/** Whether `key` makes `other` unnecessary, judging by their columns. */
export function implies(key: UniqueKey, other: UniqueKey): boolean {
  const isAsStrict = (column: string): boolean =>
    other.columns.includes(column) &&
    (key.folded.includes(column) || !other.folded.includes(column))
  return (other.filter !== undefined || key.filter === undefined) && key.columns.every(isAsStrict)
}

export function nameOf({ text }: SqlToken): string {
  return foldName(unquoteName(text))
}

/** Whether a WHERE clause is empty, or only says that some of `columns` are not NULL. */
function skipsOnlyNulls(where: readonly SqlToken[], columns: readonly unknown[]): boolean {
  const words = firstTokens(where.map(({ text }) => text).join(' '), Infinity)
    .filter(({ text }) => text !== '(' && text !== ')')
    .map((it) => (it.kind !== 'literal' && columns.includes(nameOf(it)) ? '?' : foldName(it.text)))
  return /^((where|and) \? (is not null|not null|notnull) ?)*$/.test(words.join(' '))
}

function operandsOf(keyword: string, tokens: readonly SqlToken[]): SqlToken[] {
  return tokens.filter((_, i) => i > 0 && isWord(tokens[i - 1]!, keyword))
}

function isWord({ text }: SqlToken, keyword: string): boolean {
  return foldName(text) === keyword
}
