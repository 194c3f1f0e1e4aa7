import { type Row, toRow } from '@quorumlite/client'
import type { SqlValue } from '@quorumlite/wire'
import type { TableInfo } from '../change.ts'

/** The `key` of a change. */
export function keyOf({ primaryKey }: TableInfo, row: Row, rowid: SqlValue | undefined): Row {
  const values = primaryKey.map((name) => row[name] as SqlValue)
  return values.length === 0 || values.includes(null)
    ? { rowid: rowid! }
    : toRow(primaryKey, values)
}
