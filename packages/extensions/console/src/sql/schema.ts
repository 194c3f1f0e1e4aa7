import { type ColumnType, readColumnTypes } from '@quorumlite/wire/browser'
import type { SqlClient } from '../api/sql-client.ts'

export interface TableEntry {
  readonly name: string
  readonly kind: 'table' | 'view' | 'virtual'
  readonly hasRowid: boolean
  readonly isStrict: boolean
}

export interface Column {
  readonly name: string
  /** The declared type, which may be empty. */
  readonly type: string
  /** The decimal or time type, if the column has one. */
  readonly columnType?: ColumnType | undefined
  readonly notNull: boolean
  readonly defaultSql: string | null
  /**
   * The position of the column in the primary key, from 1. It is 0 if the column is not in the key.
   */
  readonly keyPosition: number
  readonly isGenerated: boolean
}

export interface Table extends TableEntry {
  readonly columns: readonly Column[]
  /** The columns that identify a row. Empty if none do, as in a view. */
  readonly key: readonly KeyColumn[]
  /** Whether the user may not read all columns of the primary key. `key` is then empty. */
  readonly isKeyHidden: boolean
  /** Whether a constraint may skip or replace rows instead of failing. */
  readonly hasConflictClause: boolean
}

interface KeyColumn {
  readonly name: string
  /** The collation under which the key is unique, if it may differ from the column's own. */
  readonly collation?: string | undefined
}

export interface TableDetails {
  readonly foreignKeys: readonly { from: string; table: string; to: string; onDelete: string }[]
  /**
   * The statements that created the table, its indexes and its triggers. There are none for a user
   * with table grants, because they can mention anything that is hidden.
   */
  readonly definitions: readonly { type: string; name: string; sql: string }[]
}

const USER_TABLES = `select name, type, wr, strict from temp.pragma_table_list
  where schema = 'main' and type <> 'shadow' and name not like 'sqlite\\_%' escape '\\'`

/** A condition for what the user may read. Older nodes lack the function, and have no table grants. */
function isReadable({ isRestricted }: SqlClient, names: string): string {
  return isRestricted ? `quorumlite_readable(${names})` : '1'
}

export async function listTables(client: SqlClient, signal?: AbortSignal): Promise<TableEntry[]> {
  const sql = `${USER_TABLES} and ${isReadable(client, 'name')} order by name collate nocase`
  const rows = await client.query({ sql }, signal)
  return rows.map(([name, kind, withoutRowid, strict]) => ({
    name: name as string,
    kind: kind as TableEntry['kind'],
    hasRowid: kind !== 'view' && !withoutRowid,
    isStrict: Boolean(strict),
  }))
}

export async function describeTable(
  client: SqlClient,
  entry: TableEntry,
  signal?: AbortSignal,
): Promise<Table> {
  const sql = `select name, type, "notnull", dflt_value, pk, hidden, ${isReadable(client, '?1, name')}
    from temp.pragma_table_xinfo(?1) where hidden <> 1`
  const read = (text: string) => client.query({ sql: text, args: [entry.name] }, signal)
  const [rows, definitions] = await Promise.all([
    read(sql),
    read(`select sql from sqlite_schema where type = 'table' and name = ?`),
  ])
  const definition = (definitions[0]?.[0] ?? '') as string
  const types = new Map([...readColumnTypes(definition)].filter(([, it]) => it.kind !== 'boolean'))
  const isKeyHidden = rows.some((row) => row[4] && !row[6])
  const columns = rows
    .filter((row) => row[6])
    .map(([name, type, notNull, defaultSql, keyPosition, hidden]) => ({
      name: name as string,
      type: type as string,
      columnType: types.get(name as string),
      notNull: Boolean(notNull),
      defaultSql: defaultSql as string | null,
      keyPosition: Number(keyPosition),
      isGenerated: Boolean(hidden),
    }))
  const isCollated = entry.kind === 'table' && !entry.hasRowid && /collate/i.test(definition)
  const key = isCollated
    ? (
        await read('select name, coll from temp.pragma_index_xinfo(?) where key order by seqno')
      ).map(([name, collation]) => ({ name: name as string, collation: collation as string }))
    : keyOf(entry, columns).map((name) => ({ name }))
  const hasConflictClause = /\bconflict\b[^]*\b(ignore|replace)\b/i.test(definition)
  return { ...entry, columns, key: isKeyHidden ? [] : key, isKeyHidden, hasConflictClause }
}

/**
 * Returns the columns that identify a row. If the table has a rowid, that is used instead of the
 * primary key, which may contain NULL in such a table.
 */
function keyOf({ hasRowid }: TableEntry, columns: readonly Column[]): string[] {
  if (hasRowid) {
    const names = columns.map(({ name }) => name.toLowerCase())
    return ['rowid', '_rowid_', 'oid'].filter((alias) => !names.includes(alias)).slice(0, 1)
  }
  return columns
    .filter(({ keyPosition }) => keyPosition > 0)
    .toSorted((a, b) => a.keyPosition - b.keyPosition)
    .map(({ name }) => name)
}

/** Returns -1 if there is no such column. SQLite ignores the case of ASCII letters in names. */
export function indexOfColumn(columns: readonly Column[], name: string): number {
  const fold = (text: string): string => text.replace(/[A-Z]/g, (letter) => letter.toLowerCase())
  const exact = columns.findIndex((column) => column.name === name)
  return exact >= 0 ? exact : columns.findIndex((column) => fold(column.name) === fold(name))
}

/** Returns the type that decides a column's affinity. ANY has none only in a STRICT table. */
export function typeForAffinity({ isStrict }: Table, { type }: Column): string {
  return !isStrict && /^any$/i.test(type) ? 'numeric' : type
}

export async function readDetails(
  client: SqlClient,
  table: string,
  signal: AbortSignal,
): Promise<TableDetails> {
  const read = (sql: string) => client.query({ sql, args: [table] }, signal) as Promise<string[][]>
  const [keys, definitions] = await Promise.all([
    read(
      `select "from", "table", iif(${isReadable(client, '"table", "to"')}, coalesce("to", ''), ''), on_delete
        from temp.pragma_foreign_key_list(?) where ${isReadable(client, '"table"')}`,
    ),
    client.isRestricted
      ? []
      : read(`select type, name, sql from sqlite_schema where tbl_name = ? collate nocase and sql not null
      order by type not in ('table', 'view'), type, name`),
  ])
  return {
    foreignKeys: keys.map(([from = '', table = '', to = '', onDelete = '']) => ({
      from,
      table,
      to,
      onDelete,
    })),
    definitions: definitions.map(([type = '', name = '', sql = '']) => ({ type, name, sql })),
  }
}

/** The names of the columns of each table and view, for completion. */
export async function listColumns(
  client: SqlClient,
  signal: AbortSignal,
): Promise<Map<string, string[]>> {
  const read = (condition: string) => {
    const sql = `select t.name, c.name from (${USER_TABLES} ${condition}) t, temp.pragma_table_xinfo(t.name) c
      where c.hidden <> 1 and ${isReadable(client, 't.name, c.name')}`
    return client.query({ sql }, signal) as Promise<[string, string][]>
  }
  // A view on a dropped table makes the whole query fail, so the second attempt leaves views out.
  const rows = await read('').catch(() => read(`and type = 'table'`))
  const tables = new Map<string, string[]>()
  for (const [table, column] of rows) tables.set(table, [...(tables.get(table) ?? []), column])
  return tables
}
