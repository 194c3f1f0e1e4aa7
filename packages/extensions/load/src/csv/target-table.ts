import type { Database, OperationOptions } from '@quorumlite/client'
import {
  type ColumnType,
  foldName,
  parseColumnType,
  quoteName,
  readColumnTypes,
  TABLE_COLUMNS_SQL,
} from '@quorumlite/wire'

/** SQLite's declared type, and the decimal or time type that refines it. */
export interface Declaration {
  readonly type: string
  readonly columnType?: ColumnType | undefined
}

export interface TableColumn extends Declaration {
  readonly table: string
  readonly name: string
  readonly isNotNull: boolean
  readonly isGenerated: boolean
}

/** Returns no columns if the table does not exist. */
export async function readColumns(
  db: Pick<Database, 'query'>,
  table: string,
  options?: OperationOptions,
): Promise<TableColumn[]> {
  type Row = { name: string; type: string; required: number; hidden: number; sql: string | null }
  const rows = await db.query<Row>(TABLE_COLUMNS_SQL, [table], options)
  const types = readColumnTypes(rows[0]?.sql ?? '')
  return Array.from(rows, ({ name, type, required, hidden }) => ({
    table,
    name,
    type,
    columnType: types.get(name),
    isNotNull: Boolean(required),
    isGenerated: Boolean(hidden),
  }))
}

/** Reads a type of the `types` option. A decimal gets the most compact storage that is exact. */
export function parseType(name: string): Declaration | undefined {
  if (/^(?:text|integer|real|datetime|blob)$/i.test(name)) return { type: name.toUpperCase() }
  return ['INTEGER', 'REAL', 'TEXT']
    .map((type) => ({ type, columnType: parseColumnType(name, type) }))
    .find(({ columnType }) => columnType)
}

/** The advice for a value that needs another type of column. */
export function howToRetype({ table, name }: TableColumn, type: string): string {
  const column = quoteName(name)
  return `change the type with the migration ALTER TABLE ${quoteName(table)} ALTER COLUMN ${column} TO ${column} ${type}, followed by the column's constraints and default`
}

/** Finds the one column that a name stands for: `E-Mail ` may stand for `email`. */
export function findColumn<T extends { readonly name: string }>(
  columns: readonly T[],
  name: string,
): T | undefined {
  const same = columns.find((column) => foldName(column.name) === foldName(name))
  if (same) return same
  const key = toKey(name)
  const similar = columns.filter((column) => toKey(column.name) === key)
  return key !== '' && similar.length === 1 ? similar[0] : undefined
}

function toKey(name: string): string {
  return name
    .normalize('NFKC')
    .toUpperCase()
    .replaceAll(/[\s\p{Cf}_.-]/gu, '')
}

/**
 * A `decimal` column keeps every digit, and a `number` column those of an INTEGER or a REAL. `other`
 * is a type such as UUID, for which SQLite converts text that looks like a number.
 */
export type ColumnKind =
  | 'integer'
  | 'real'
  | 'number'
  | 'decimal'
  | 'date'
  | 'text'
  | 'blob'
  | 'other'
  | 'any'

/** Refines https://sqlite.org/datatype3.html#determination_of_column_affinity */
export function kindOf({ type, columnType }: Declaration): ColumnKind {
  if (columnType && columnType.kind !== 'boolean')
    return columnType.kind === 'decimal' || columnType.kind === 'money' ? 'decimal' : 'date'
  if (/^(?:tiny|small|medium|big|unsigned big )?int(?!erval)|^bool/i.test(type)) return 'integer'
  if (/int/i.test(type)) return 'other'
  if (/char|clob|text/i.test(type)) return 'text'
  if (/blob/i.test(type)) return 'blob'
  if (/^(?:any)?$/i.test(type)) return 'any'
  if (/real|floa|doub/i.test(type)) return 'real'
  if (/^date|^timestamp/i.test(type)) return 'date'
  return /^(?:num|dec|money)/i.test(type) ? 'number' : 'other'
}
