import type { Transaction } from '@quorumlite/client'
import {
  capturedBy,
  FEED_FILTER_SQL,
  type FilteredFeed,
  QuorumliteError,
  SCHEMA_OBJECTS_SQL,
  type SqlValue,
  TABLE_SHAPES_SQL,
  toStoredTable,
} from '@quorumlite/wire'
import type { SchemaObject, TableInfo } from '../change-types.ts'
import { toTableInfo } from './decode-changes.ts'
import { readSettings } from './stored-cursors.ts'

/**
 * Returns the tables that the feed captures, as a transaction sees them. For a principal with table
 * grants, these are the tables of the node's `filter`.
 *
 * @throws QuorumliteError CHANGES_NOT_ENABLED
 */
export async function readCapturedTables(
  tx: Pick<Transaction, 'query'>,
): Promise<{ tables: TableInfo[]; filter?: FilteredFeed }> {
  const settings = await readSettings(tx)
  if (!settings)
    throw new QuorumliteError(
      'CHANGES_NOT_ENABLED',
      'the change feed is not enabled for this database',
    )
  const [row] = await tx.query<{ feed_filter: string | null }>(FEED_FILTER_SQL)
  if (row!.feed_filter !== null) {
    const filter = JSON.parse(row!.feed_filter) as FilteredFeed
    return { tables: filter.tables.map(toTableInfo), filter }
  }
  const captures = capturedBy(settings)
  const parse = (json: string): SqlValue[][] => JSON.parse(json) as SqlValue[][]
  const rows = await tx.query<{ name: string; wr: number; columns: string; indexes: string }>(
    TABLE_SHAPES_SQL,
  )
  const objects = await tx.query<SchemaObject>(SCHEMA_OBJECTS_SQL)
  const definitions = new Map(
    objects.filter(({ type }) => type === 'table').map(({ name, sql }) => [name, sql]),
  )
  const tables = rows
    .filter(({ name }) => captures(name))
    .map((it) =>
      toTableInfo(
        toStoredTable(
          it.name,
          definitions.get(it.name) ?? '',
          !!it.wr,
          parse(it.columns),
          parse(it.indexes),
        ),
      ),
    )
  return { tables }
}
