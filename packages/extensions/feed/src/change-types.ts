// What the change feed yields.

import type { Row } from '@quorumlite/client'
import type { LogPosition, SqlValue } from '@quorumlite/wire'

/**
 * A place in the change feed of one database, valid on every node. It is opaque, and consists of
 * letters, digits, `-` and `_`. Store it as text.
 */
export type Cursor = string

/**
 * Changes of one commit, or rows of a snapshot. A batch has about 1 MiB at most, or one larger row.
 * One commit may hold several transactions.
 */
export interface ChangeBatch {
  /**
   * The position after this batch. Pass it as `after` to continue with the next batch. That works
   * for every batch, also within a commit or a snapshot.
   */
  readonly cursor: Cursor
  /** When the leader made the commit, in milliseconds since 1970. */
  readonly timeMs: number
  /** The changes, in the order in which they happened. Empty if only the cursor has moved. */
  readonly changes: readonly Change[]
  /** False if the next batch has more changes of the same commit. */
  readonly last: boolean
  /**
   * Whether a copy that has applied this batch equals a state that the database had: the commit is
   * complete, and no rows of a snapshot or a reload are outstanding.
   */
  readonly consistent: boolean
  /**
   * A read with this `position` and `session` consistency sees these changes, and maybe later ones.
   */
  readonly position: LogPosition
  /** Set if the batch was read with the option `lossless`. */
  readonly lossless?: true
}

export type Change = RowChange | SchemaChange | ReloadChange | ResetChange
export type RowChange = InsertChange | UpdateChange | DeleteChange

interface RowChangeBase {
  readonly table: string
  /** The table's definition at this point of the feed. The changes of a batch share this object. */
  readonly tableInfo: TableInfo
  /**
   * The primary key of `before`, or for an insert that of `after`. It is `{ rowid }` if the table
   * has no primary key, or the key contains a NULL.
   */
  readonly key: Row
  /** Set if no statement made this change: the row is copied for a snapshot or a reload. */
  readonly snapshot?: true
}

/**
 * An inserted row. In all changes, rows have every column except virtual generated ones, and rowids
 * are undefined for a table WITHOUT ROWID.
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

/** A statement has changed the schema. */
export interface SchemaChange {
  readonly op: 'schema'
  /**
   * Statements that begin with CREATE, ALTER or DROP, separated by semicolons: one, unless a table
   * enters the feed with indexes or triggers. Empty if the text is not safe to run.
   */
  readonly sql: string
  /** The captured tables that the statement has created, altered or dropped. */
  readonly tables: readonly TableChange[]
}

/** `before` is null for a new table, and `after` for a dropped one. */
export interface TableChange {
  readonly before: TableInfo | null
  readonly after: TableInfo | null
  /**
   * After ADD COLUMN, the value that all existing rows have in the new column. Undefined if the
   * table has no rows, or the column is virtual.
   */
  readonly addedValue?: SqlValue
}

/**
 * Tells the consumer to delete all rows of this table from its copy. The rows follow again as
 * inserts with `snapshot`, between other changes, until a batch is `consistent`. A table may get
 * several reloads before its rows.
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
  /** The columns, in the order of the table's definition. */
  readonly columns: readonly ColumnInfo[]
  /** The columns of the primary key, in the order of the key. Empty if the table has none. */
  readonly primaryKey: readonly string[]
  readonly withoutRowid: boolean
  /** Whether the table has a unique index besides its primary key. */
  readonly unique: boolean
}

export interface ColumnInfo {
  readonly name: string
  /** The declared type, or an empty string if the column has none. */
  readonly type: string
  readonly generated: false | 'stored' | 'virtual'
}
