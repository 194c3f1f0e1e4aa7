// Reads what a table declares, so that it can be compared with its rebuilt version. Names are in
// lower case, except where they are only shown.

import type { Connection } from '@quorumlite/sqlite'
import {
  firstTokens,
  foldName,
  splitDefinition,
  type SqlToken,
  unquoteName,
} from '@quorumlite/wire'
import { textsOf } from './schema-queries.ts'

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
  /** The columns of its WHERE clause, if it is a partial index. */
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
  WHERE "unique" AND origin <> 'pk'`
const INDEXED = "SELECT ifnull(lower(name), '') FROM temp.pragma_index_info(?, 'main')"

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
  const columns = rows.map(([column, type, hidden, hasDefault, pk], i) => ({
    name: String(column),
    type: String(type),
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
    const indexed = textsOf(connection, INDEXED, String(index))
    if (origin !== 'c') return { index: undefined, columns: indexed, filter: undefined }
    const object = objects.find((it) => it.type === 'index' && it.name === index)
    const parts = splitDefinition(object?.sql ?? '')
    return {
      index: object,
      columns: indexed.flatMap((column, i) => column || namesIn(parts.items[i] ?? [])),
      filter: parts.tail.length > 0 ? namesIn(parts.tail) : undefined,
    }
  }
  const primary = columns.filter((it) => it.isPrimary).map((it) => it.name)
  const keys = connection.cached(UNIQUE_INDEXES).all([table]).map(readKey)
  if (primary.length > 0) keys.push({ index: undefined, columns: primary, filter: undefined })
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

export function nameOf({ text }: SqlToken): string {
  return foldName(unquoteName(text))
}

function operandsOf(keyword: string, tokens: readonly SqlToken[]): SqlToken[] {
  return tokens.filter((_, i) => i > 0 && isWord(tokens[i - 1]!, keyword))
}

function isWord({ text }: SqlToken, keyword: string): boolean {
  return foldName(text) === keyword
}
