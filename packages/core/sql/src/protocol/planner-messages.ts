// Messages with which the leader keeps the statistics of SQLite's query planner current.

/** The rows of sqlite_stat1 for one table. */
export interface TableStatistics {
  readonly table: string
  /** Whether the size of the table has changed, or only one of its indexes has no statistics. */
  readonly reason: 'size' | 'index'
  /** The number of rows that its present statistics state, or 0. */
  readonly statedRows: number
  readonly rows: readonly { readonly index: string | null; readonly figures: readonly number[] }[]
}

export interface MeasuredTables {
  /** The schema cookie, which also changes with the statistics. The tables are valid only for it. */
  readonly cookie: number
  readonly tables: readonly TableStatistics[]
}

/** Measures the tables whose statistics are missing or outdated. Answer: `tablesMeasured`. */
export interface MeasureTablesCommand {
  readonly kind: 'measureTables'
  readonly requestId: number
  readonly database: number
  /** Set if the database has had no commit in this term. It is then read only if it lacks statistics. */
  readonly isUnchanged: boolean
}

export interface TablesMeasured extends MeasuredTables {
  readonly kind: 'tablesMeasured'
  readonly requestId: number
}

export interface StatisticsUpdate extends MeasuredTables {
  /** True once the update was postponed for so long that it yields only to old transactions. */
  readonly isOverdue: boolean
}

/**
 * Commits measured statistics. Answer: `executed`, or `refused`. The refusal is UNAVAILABLE if the
 * update has to be sent again later, and TRANSACTION_CONFLICT if the schema has changed.
 */
export interface StoreStatisticsCommand {
  readonly kind: 'storeStatistics'
  readonly requestId: number
  readonly database: number
  readonly update: StatisticsUpdate
}
