import type { LogPosition, SqlValue } from '@quorumlite/wire'

/** A row, keyed by column name. If two columns have the same name, the last one wins. */
export type Row = Record<string, SqlValue>

/**
 * Each column's type as declared in CREATE TABLE, such as `DATETIME`. Null for expressions and
 * untyped columns.
 */
export type ColumnTypes = readonly (string | null)[]

export interface ColumnDescription {
  /** The name of the column in the result. */
  readonly name: string
  /** The declared type of the column. See {@link ColumnTypes}. */
  readonly type: string | null
  /**
   * The table that the column comes from, even through views and subqueries; null for an
   * expression.
   */
  readonly table: string | null
  /** The name of the column in `table`; null for an expression. */
  readonly column: string | null
}

/** The result of `describe`: what a statement returns, and which parameters it takes. */
export interface StatementDescription {
  /** The columns of the result; empty if the statement returns no rows. */
  readonly columns: readonly ColumnDescription[]
  /**
   * The name of each parameter by position, with its prefix, such as `:id`; null for a plain `?`.
   * `$2` is at the second position, wherever it stands in the statement.
   */
  readonly parameters: readonly (string | null)[]
  /** Whether the statement only reads, so that `query()` can run it. */
  readonly readOnly: boolean
  /**
   * The tables that the query's result depends on, including the tables underlying views and
   * virtual tables. Null if any commit could change the result, or if the statement writes. Present
   * only with the `tables` option.
   */
  readonly tables?: readonly string[] | null
}

/** The rows of a query: an array with additional properties, which are not enumerable. */
export type Rows<T = Row> = T[] & {
  /** The column names in result order, including duplicates. */
  readonly columns: readonly string[]
  /** The declared column types. Present only with the `columnTypes` option. */
  readonly columnTypes?: ColumnTypes
  /**
   * The rows reflect exactly the commits up to this log position, so `commits({ after: position })`
   * yields all subsequent commits. In a write transaction, the rows may also reflect later commits.
   */
  readonly position: LogPosition
  /** The ID of the node that served the query. */
  readonly nodeId: number
}

/** The result of one statement of a write. */
export interface ExecuteResult<T = Row> {
  /** Rows that this statement inserted, changed or deleted, as `sqlite3_changes()` counts them. */
  readonly changes: number
  /**
   * The rowid of the last inserted row, as a bigint if it is above 2^53-1. Undefined if the
   * statement inserted no row that has a rowid.
   */
  readonly lastInsertRowid: number | bigint | undefined
  /** The rows of a RETURNING clause. */
  readonly rows: T[]
  /** The columns of `rows`. */
  readonly columns: readonly string[]
  /**
   * The declared types of `columns`. Present only if the `columnTypes` option is set and the result
   * has columns.
   */
  readonly columnTypes?: ColumnTypes
  /** The log position of the write. A `session` read with this position sees it. */
  readonly position: LogPosition
}

export interface ExecuteManyResult {
  /** The number of times the statement was executed. */
  readonly rowCount: number
  /** The total number of rows inserted, updated or deleted. */
  readonly changes: number
  /** The log position of the last commit; undefined if there were no rows. */
  readonly position: LogPosition | undefined
}

/** The outcome of a write, as reported by `Client.outcomeOf` and `OutcomeUnknownError.ask`. */
export type WriteOutcome =
  /** The write was committed. `results` is undefined if they were too large to be kept. */
  | { readonly kind: 'executed'; readonly results: readonly ExecuteResult[] | undefined }
  /** The write ran, failed with `error`, and changed nothing. */
  | { readonly kind: 'failed'; readonly error: Error }
  /** The write was not executed, and never will be. */
  | { readonly kind: 'not-executed' }

/**
 * Identifies a write, and can be used from any process. Take it from the `details` of an
 * OUTCOME_UNKNOWN error.
 */
export interface WriteHandle {
  readonly session: number
  readonly sequenceNumber: number
  /** Distinguishes the write from writes by another process resumed from the same VM snapshot. */
  readonly fingerprint?: number
  /** In a fleet: the cluster to which the write was sent. */
  readonly cluster?: string
}
