// A full-text index finds a table's rows by their rowids. A copy that leaves those out numbers the
// rows anew, and searches then return other rows.

import { createHash } from 'node:crypto'
import type { Connection } from '@quorumlite/sqlite'
import { firstTokens, foldName, quoteName, splitDefinition, unquoteName } from '@quorumlite/wire'
import { rowidOf, unlessInvalid } from '../lineage/read-columns.ts'
import { hasRows } from './schema-queries.ts'
import { nameOf, type TableDefinition } from './table-definition.ts'

/** The keys by which a full-text index refers to the rows of a table. */
export interface IndexedRowids {
  readonly index: string
  /** The column that the index names. Undefined if it uses the rowid. */
  readonly column: string | undefined
  /** That column or the rowid, as a `StoredColumn` names it. */
  readonly key: string
  /** For each column that identifies a row, a hash of its values with their keys. Empty if the key is a copied column. */
  readonly digests: ReadonlyMap<string, string>
}

const VIRTUAL_TABLES = `SELECT name, sql FROM main.sqlite_schema
  WHERE type = 'table' AND NOT ifnull(rootpage, 0)`
const ROWID = /^(rowid|_rowid_|oid)$/
const STEP_BYTES = 1024 * 1024

/**
 * Finds the indexes that have the table as their content, or that its triggers fill with its rowids.
 *
 * @param names all names that the table has had
 * @param isCopied whether a copy has received a column unchanged
 */
export function readIndexedRowids(
  connection: Connection,
  table: TableDefinition,
  names: readonly string[],
  isCopied: (column: string) => boolean,
): IndexedRowids[] {
  const triggers = table.triggers.map(({ sql }) => firstTokens(sql, Infinity).map(nameOf))
  const storesRowid = (words: string[], index: string): boolean =>
    words.some((it, i) => words[i - 1] === 'into' && it === foldName(index)) &&
    words.some((it, i) => words[i - 2] === 'new' && ROWID.test(it))
  const references = connection
    .cached(VIRTUAL_TABLES)
    .all()
    .flatMap(([name, sql]) => {
      const index = String(name)
      const { head, items } = splitDefinition(String(sql))
      if (!/^fts[345]$/.test(nameOf(head.at(-1)!))) return []
      const options = items.filter((it) => it[1]?.text === '=' && it[2])
      const option = (key: string): string | undefined =>
        options.filter((it) => nameOf(it[0]!) === key).map((it) => unquoteName(it[2]!.text))[0]
      const content = contentKey(
        connection,
        option('content'),
        option('content_rowid') ?? 'rowid',
        names,
      )
      const used = content ?? (triggers.some((it) => storesRowid(it, index)) ? 'rowid' : undefined)
      return used === undefined ? [] : [{ index, column: ROWID.test(used) ? undefined : used }]
    })
  if (references.length === 0) return []
  if (!hasRows(connection, `SELECT 1 FROM main.${quoteName(table.name)}`)) return []
  return references.map(({ index, column }) => {
    const key = column ?? rowidOf(connection, { schema: 'main', table: table.name })
    const primary = table.columns.filter(({ isPrimary }) => isPrimary)
    const hasOtherKey = primary.length > 0 && primary.every(({ name }) => isCopied(name))
    const hashed = key !== 'rowid' && isCopied(key) ? [] : hasOtherKey ? primary : table.columns
    const digests = hashed.flatMap(({ name }) => {
      const digest = digestOf(connection, table.name, column, name)
      return digest === undefined ? [] : [[name, digest] as const]
    })
    return { index, column, key, digests: new Map(digests) }
  })
}

/**
 * Whether the rows of `table` have the keys of the rows that they were copied from. They can also
 * have them by chance, as when the old keys had no gaps.
 *
 * @param copied the columns that have received an old column unchanged
 */
export function keepsRowids(
  connection: Connection,
  { column, key, digests }: IndexedRowids,
  table: string,
  copied: readonly { readonly column: string; readonly source: string }[],
): boolean {
  const newKey = column ?? rowidOf(connection, { schema: 'main', table })
  if (copied.some((it) => it.source === key && it.column === newKey)) return true
  const hashed = copied.filter(({ source }) => digests.has(source))
  return (
    hashed.length > 0 &&
    hashed.every((it) => digestOf(connection, table, column, it.column) === digests.get(it.source))
  )
}

/** Returns the column from which an index reads its keys, if its content is the table or a view of it. */
function contentKey(
  connection: Connection,
  content: string | undefined,
  key: string,
  names: readonly string[],
): string | undefined {
  if (!content) return undefined
  if (names.includes(foldName(content))) return foldName(key)
  return unlessInvalid(() => {
    const sql = `SELECT ${quoteName(key)} FROM main.${quoteName(content)}`
    using query = connection.prepare(sql).statement!
    const { table, column } = query.columnOrigins[0]!
    return names.includes(foldName(table)) ? foldName(column) : undefined
  })
}

function digestOf(
  connection: Connection,
  table: string,
  key: string | undefined,
  column: string,
): string | undefined {
  const sql = `SELECT ${quoteName(key ?? '_rowid_')}, CAST(${quoteName(column)} AS TEXT) FROM main.${quoteName(table)} ORDER BY 1`
  using query = unlessInvalid(() => connection.prepare(sql).statement)
  if (!query) return undefined
  const hash = createHash('sha256')
  for (;;) {
    const { cells, done } = query.stepCells(STEP_BYTES, STEP_BYTES)
    hash.update(cells)
    if (done) return hash.digest('base64')
  }
}
