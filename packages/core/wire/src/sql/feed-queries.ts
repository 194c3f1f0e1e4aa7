// The queries with which consumers read the change feed. Only the role `admin` may read the feed's
// table, so the node recognizes these exact texts, and returns what a principal may see.

import { CAPTURE_STATE_TABLE, CHANGES_TABLE, type StoredTable } from './change-format.ts'
import type { Omission } from './table-projection.ts'

const PAGE_ROWS = 512
const PAGE_BYTES = 1 << 20
/** Without the schema, the name could resolve to the feed of an attached database. */
const TABLE = `main.${CHANGES_TABLE}`
const FIELDS = 'history, number, tag, previous_tag, time, last'

/** Selects the entries of the state table whose names match the pattern `?1`. */
export const FEED_STATE_SQL: string = `select name, value from main.${CAPTURE_STATE_TABLE} where name glob ?`

/** Selects the newest row, without its changes. */
export const FEED_HEAD_SQL: string = `select ${FIELDS}, null as rows from ${TABLE} where number = (select max(number) from ${TABLE})`

/**
 * Selects the newest row, and then a page of rows from `?1` on. It is one statement, so that both
 * come from the same snapshot. `?2` is the tag of the row before `?1`, which only the filter checks.
 */
export const FEED_PAGE_SQL: string = `${FEED_HEAD_SQL} union all select * from (
  select ${FIELDS}, rows from ${TABLE} where number >= ?1 and number < ?1 + ${PAGE_ROWS} and ?2 not null
    and bytes_before < (select bytes_before from ${TABLE} where number = ?1) + ${PAGE_BYTES}
  order by number)`

/** Selects a `FilteredFeed` as JSON, or NULL for a principal that may read the whole database. */
export const FEED_FILTER_SQL = 'select null as feed_filter'

/** Selects the newest row's position, and how much the feed holds. */
export const FEED_EXTENT_SQL: string = `select new.history, new.number, new.tag, old.time as oldestTimeMs, new.number - old.number + 1 as batches,
      new.bytes_before + length(new.rows) - old.bytes_before as bytes
    from ${TABLE} old, ${TABLE} new
    where old.number = (select min(number) from ${TABLE}) and new.number = (select max(number) from ${TABLE})`

export const FEED_QUERIES: readonly string[] = [
  FEED_STATE_SQL,
  FEED_HEAD_SQL,
  FEED_PAGE_SQL,
  FEED_FILTER_SQL,
  FEED_EXTENT_SQL,
]

/**
 * Stored tags are below this number, and those that are hashed with a principal's key are not. The
 * latter allow reading only the rows after their own.
 */
export const KEYED_TAGS_MIN: number = 2 ** 52 + 2 ** 51

/** What the change feed delivers to a principal with table grants. */
export interface FilteredFeed {
  readonly tables: readonly StoredTable[]
  /** The definitions of these tables, and then of their indexes, without what is hidden. */
  readonly schema: readonly {
    readonly type: 'table' | 'index'
    readonly name: string
    readonly table: string
    readonly sql: string
  }[]
  /** What is granted, but cannot be delivered. */
  readonly omitted: readonly Omission[]
}

/** Reports a table, view or virtual table that the feed does not capture. */
export function notCaptured(type: Omission['type'], name: string): Omission {
  const why = type === 'table' ? 'is not enabled for this table' : `does not capture ${type}s`
  return { type, name, reason: `the change feed ${why}` }
}
