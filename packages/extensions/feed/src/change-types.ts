// What the change feed yields.

import type { Row } from '@quorumlite/client'
import type { LogPosition, SqlValue } from '@quorumlite/wire'

/**
 * An opaque position in a database's change feed, which is valid on every node. A cursor contains
 * only letters, digits, `-` and `_`, so you can store it as text.
 */
export type Cursor = string

/**
 * A batch of changes from one commit, or of rows from a snapshot. A batch contains up to about 1
 * MiB of data, unless a single row is larger. One commit may contain several transactions.
 */
export interface ChangeBatch {
  /**
   * The position after this batch. Pass it as `after` to resume with the next batch. You can resume
   * after any batch, even in the middle of a commit or snapshot.
   */
  readonly cursor: Cursor
  /** The commit time on the leader, in milliseconds since the Unix epoch. */
  readonly timeMs: number
  /** The changes, in the order in which they were made. Empty if only the cursor advanced. */
  readonly changes: readonly Change[]
  /** False if the same commit continues in the next batch. */
  readonly last: boolean
  /**
   * True if a copy of the data matches an actual state of the database once this batch is applied.
   * This means that the commit is complete, and no snapshot or reload rows are still pending.
   */
  readonly consistent: boolean
  /**
   * Pass this `position` to a read with `session` consistency to see these changes. The read may
   * also see later changes.
   */
  readonly position: LogPosition
  /** Set if the batch was read with the `lossless` option. */
  readonly lossless?: true
}

export type Change = RowChange | SchemaChange | ReloadChange | ResetChange
export type RowChange = InsertChange | UpdateChange | DeleteChange

interface RowChangeBase {
  readonly table: string
  /** The table's definition at this point in the feed. Changes within a batch share this object. */
  readonly tableInfo: TableInfo
  /**
   * The row's primary key, taken from `before`, or from `after` for an insert. If the table has no
   * primary key, or the key contains a NULL, this is `{ rowid }`.
   */
  readonly key: Row
  /**
   * Set if the row is being copied for a snapshot or reload, rather than changed by a statement.
   */
  readonly snapshot?: true
}

/**
 * An inserted row. In every kind of change, rows include all columns except virtual generated
 * columns, and rowids are undefined for WITHOUT ROWID tables.
 */
export interface InsertChange extends RowChangeBase {
  readonly op: 'insert'
  readonly before?: undefined
  readonly after: Row
  readonly rowidBefore?: undefined
  readonly rowidAfter: number | bigint | undefined
}

/** An updated row. The update may have changed its key. */
export interface UpdateChange extends RowChangeBase {
  readonly op: 'update'
  readonly before: Row
  readonly after: Row
  readonly rowidBefore: number | bigint | undefined
  readonly rowidAfter: number | bigint | undefined
}

export interface DeleteChange extends RowChangeBase {
  readonly op: 'delete'
  readonly before: Row
  readonly after?: undefined
  readonly rowidBefore: number | bigint | undefined
  readonly rowidAfter?: undefined
}

/** A schema change made by a statement. */
export interface SchemaChange {
  readonly op: 'schema'
  /**
   * The CREATE, ALTER or DROP statement. If a table with indexes or triggers is added to the feed,
   * this contains several statements, separated by semicolons. Empty if the SQL is not safe to run.
   */
  readonly sql: string
  /** The captured tables that the statement created, altered or dropped. */
  readonly tables: readonly TableChange[]
}

/** `before` is null for a new table, and `after` is null for a dropped table. */
export interface TableChange {
  readonly before: TableInfo | null
  readonly after: TableInfo | null
  /**
   * For ADD COLUMN, the new column's value in all existing rows. Undefined if the table is empty or
   * the column is virtual.
   */
  readonly addedValue?: SqlValue
}

/**
 * Tells the consumer to delete all of this table's rows from its copy. The feed then resends the
 * rows as inserts with `snapshot` set, interleaved with other changes, until a batch is
 * `consistent`. You may receive several reloads for a table before its rows arrive.
 */
export interface ReloadChange {
  readonly op: 'reload'
  readonly table: string
  readonly tableInfo: TableInfo
}

/** The start of a snapshot. Drop everything from your copy, and create this schema. */
export interface ResetChange {
  readonly op: 'reset'
  /** The captured tables. */
  readonly tables: readonly TableInfo[]
  /**
   * The definitions of the captured tables with their indexes and triggers, in an order in which
   * they can be created. If all tables are captured, views and virtual tables are included.
   */
  readonly schema: readonly SchemaObject[]
}

export interface SchemaObject {
  readonly type: 'table' | 'index' | 'view' | 'trigger'
  readonly name: string
  /**
   * For an index or trigger, the table or view that it belongs to. Otherwise the object's own name.
   */
  readonly table: string
  /**
   * Exactly one CREATE statement, without a semicolon. Empty if the stored text is not safe to run.
   */
  readonly sql: string
}

export interface TableInfo {
  readonly name: string
  /** The columns, in declaration order. */
  readonly columns: readonly ColumnInfo[]
  /** The primary key columns, in key order. Empty if the table has no primary key. */
  readonly primaryKey: readonly string[]
  readonly withoutRowid: boolean
  /** Whether the table has a unique index besides its primary key. */
  readonly unique: boolean
  /**
   * Set if the PRIMARY KEY clause has its own COLLATE. Comparing the key columns with `=` can then
   * match several rows, so compare them with `COLLATE BINARY` as well.
   */
  readonly keyCollation?: true
}

export interface ColumnInfo {
  readonly name: string
  /** The declared type, or an empty string if the column has none. */
  readonly type: string
  readonly generated: false | 'stored' | 'virtual'
  /**
   * The decimal, time or boolean type that the column declares, such as `decimal(12,2)` or
   * `timestamptz epoch-ms`. See docs/reference/column-types.md.
   */
  readonly columnType?: string
}
