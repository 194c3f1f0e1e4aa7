import type { Database, OperationOptions } from '@quorumlite/client'
import { foldName, quoteName, TABLE_COLUMNS_SQL } from '@quorumlite/wire'

export interface TableColumn {
  readonly table: string
  readonly name: string
  readonly type: string
  readonly isNotNull: boolean
  readonly isGenerated: boolean
}

/** Returns no columns if the table does not exist. */
export async function readColumns(
  db: Pick<Database, 'query'>,
  table: string,
  options?: OperationOptions,
): Promise<TableColumn[]> {
  const rows = await db.query<{ name: string; type: string; required: number; hidden: number }>(
    TABLE_COLUMNS_SQL,
    [table],
    options,
  )
  return Array.from(rows, ({ name, type, required, hidden }) => ({
    table,
    name,
    type,
    isNotNull: Boolean(required),
    isGenerated: Boolean(hidden),
  }))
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

/** `numeric` is a type such as UUID, for which SQLite converts text that looks like a number. */
export type ColumnKind = 'integer' | 'real' | 'decimal' | 'date' | 'text' | 'numeric' | 'any'

/** Refines https://sqlite.org/datatype3.html#determination_of_column_affinity */
export function kindOf(type: string): ColumnKind {
  if (/^(?:tiny|small|medium|big|unsigned big )?int(?!erval)|^bool/i.test(type)) return 'integer'
  if (/int/i.test(type)) return 'numeric'
  if (/char|clob|text/i.test(type)) return 'text'
  if (/blob|^(?:any)?$/i.test(type)) return 'any'
  if (/real|floa|doub/i.test(type)) return 'real'
  if (/^date|^timestamp/i.test(type)) return 'date'
  return /^(?:num|dec|money)/i.test(type) ? 'decimal' : 'numeric'
}
