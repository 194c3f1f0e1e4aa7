// The interface of a prepared statement. wasm-statement.ts implements it.
import type { StatementKind } from './statement-kind.ts'
import type { IntegerMode, SqlParameters, SqlValue } from './values.ts'

export interface CellBatch {
  readonly rowCount: number
  /**
   * The cells of all rows, row after row; a copy. See "Statements" in wasm/include/quorumlite.h.
   */
  readonly cells: Uint8Array
  /** True if there are no more rows. The statement is reset then. */
  readonly done: boolean
}

/** A `CellBatch` whose cells are divided into parts, which can end within a row. */
export interface CellParts extends Omit<CellBatch, 'cells'> {
  readonly parts: readonly Uint8Array[]
}

/** Limits the rows of `stepCells` while they are produced. */
export interface RowsLimit {
  /** How many more bytes of cells the result may have. */
  readonly bytesLeft: number
  /** Counts a slice of the result. It throws to stop the statement. */
  consume(cells: Uint8Array, rowCount: number, width: number): void
  /** Returns the error for more cells than `bytesLeft`. */
  exceeded(): Error
}

export interface RowBatch {
  readonly rows: SqlValue[][]
  readonly done: boolean
}

export interface ColumnOrigin {
  readonly table: string
  readonly column: string
}

export interface StepOptions {
  /** How integers are decoded. Default: the connection's `integers`. */
  readonly integers?: IntegerMode
}

/** Every method throws ClosedError once the statement, its connection or its store is closed. */
export interface Statement extends Disposable {
  /** The SQL text of this statement alone, without the rest of its script. */
  readonly sql: string
  readonly kind: StatementKind
  /** True if the text of the statement may call a function of `defineFunctions`. */
  readonly mayCallFunction: boolean
  /**
   * Column names; empty if the statement returns no rows. After a schema change, updated by the
   * next step.
   */
  readonly columns: readonly string[]
  /**
   * The declared type of each column; empty if it has none, like an expression. It is updated
   * together with `columns`.
   */
  readonly columnTypes: readonly string[]
  /**
   * The table and the table column that each result column is taken from. Both are empty for an
   * expression.
   */
  readonly columnOrigins: readonly ColumnOrigin[]
  readonly parameterCount: number
  /**
   * The name of each parameter by position, with its prefix (`:`, `@` or `$`). Undefined for a
   * plain `?`.
   */
  readonly parameterNames: readonly (string | undefined)[]
  /**
   * True if the statement does not change the database: https://sqlite.org/c3ref/stmt_readonly.html
   */
  readonly readonly: boolean
  /** True for `EXPLAIN` and `EXPLAIN QUERY PLAN`, which never change the database. */
  readonly isExplain: boolean
  readonly closed: boolean
  /** How often SQLite has compiled it again, as it does in its first run after a schema change. */
  readonly compilations: number

  /**
   * Resets the statement and binds encoded parameters. With `names`, cell i is the parameter
   * names[i]. Throws ParameterError if the cells do not fit the statement's parameters.
   */
  bindCells(cells: Uint8Array, names?: readonly string[]): void
  /** Reports the next run to the engine's `RunObserver`. */
  observeRun(): void
  /** Like `bindCells`, but takes JavaScript values. */
  bind(parameters: SqlParameters): void
  /** Runs the statement to its end, discards rows, and resets it. */
  run(parameters?: SqlParameters): void
  /**
   * Runs the statement for each of several rows of encoded parameters, and calls `onRun` after
   * each. `names` is empty for positional parameters. The time limit applies to all runs together.
   */
  runMany(rows: Uint8Array, names: readonly string[], onRun: () => void): void
  /**
   * Returns at most `maxRows` rows and about `maxBytes` bytes, but at least one row if there is
   * one. The rows stay encoded, so that they can be sent to a client unchanged.
   *
   * @throws the errors of `limit`. The statement is reset then, and a write has to be rolled back.
   */
  stepCells(maxRows: number, maxBytes: number, limit?: RowsLimit): CellBatch
  /**
   * As `stepCells`, but a large row is never in one buffer. Returns undefined and resets the
   * statement, without copying anything, if the cells would exceed `limitBytes`.
   */
  stepParts(
    maxRows: number,
    maxBytes: number,
    limitBytes: number,
    partBytes: number,
  ): CellParts | undefined
  /** Returns at most `maxRows` decoded rows. */
  step(maxRows: number, options?: StepOptions): RowBatch
  /** Resets the statement, binds the parameters if given, and returns all rows. */
  all(parameters?: SqlParameters, options?: StepOptions): SqlValue[][]
  /** As `all`, but returns only the first row. */
  get(parameters?: SqlParameters, options?: StepOptions): SqlValue[] | undefined
  /** Ends the current run of the statement. The bound parameters are kept. */
  reset(): void
}
