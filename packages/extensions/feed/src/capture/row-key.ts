import type { Row } from '@quorumlite/client'
import { toRow } from '@quorumlite/client/internal'
import type { SqlValue } from '@quorumlite/wire'
import type { TableInfo } from '../change-types.ts'

/**
 * Returns the `key` of a change: the row's primary key, or its rowid if the table has no primary
 * key or the key contains a NULL.
 */
export function keyOf({ primaryKey }: TableInfo, row: Row, rowid: SqlValue | undefined): Row {
  const values = primaryKey.map((name) => row[name] as SqlValue)
  return values.length === 0 || values.includes(null)
    ? { rowid: rowid! }
    : toRow(primaryKey, values)
}
