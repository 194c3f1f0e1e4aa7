export type { StatementList, StatementRecord } from '../../generated/messages.js'

/** The figures of a normalized statement. */
export interface StatementTotals {
  /** The number of executions, including failed ones. */
  calls: number
  /** The time spent running in SQLite. It excludes compilation, queues and replication. */
  totalMs: number
  maxMs: number
  /** The number of rows that a query returned, or that a write inserted, updated or deleted. */
  rows: number
  errors: number
  /**
   * The time for which the statement held the write lock. In a transaction, this includes the time
   * until the next statement or the end of the transaction.
   */
  writeLockMs: number
}

export const STATEMENT_ORDERS = ['total', 'mean', 'max', 'calls', 'rows', 'errors', 'lock'] as const
export type StatementOrder = (typeof STATEMENT_ORDERS)[number]

/** The maximum number of statements that one node lists. */
export const LISTED_STATEMENTS_MAX = 1_000

const FIGURES: Readonly<Record<StatementOrder, (totals: StatementTotals) => number>> = {
  total: ({ totalMs }) => totalMs,
  mean: ({ totalMs, calls }) => totalMs / (calls || 1),
  max: ({ maxMs }) => maxMs,
  calls: ({ calls }) => calls,
  rows: ({ rows }) => rows,
  errors: ({ errors }) => errors,
  lock: ({ writeLockMs }) => writeLockMs,
}

/** Returns a comparator that puts the highest figure first. */
export function byFigure(
  order: StatementOrder,
): (a: StatementTotals, b: StatementTotals) => number {
  const figure = FIGURES[order]
  return (a, b) => figure(b) - figure(a) || b.totalMs - a.totalMs || b.calls - a.calls
}

export function noTotals(): StatementTotals {
  return { calls: 0, totalMs: 0, maxMs: 0, rows: 0, errors: 0, writeLockMs: 0 }
}

export function addTotals(sum: StatementTotals, more: StatementTotals): void {
  sum.calls += more.calls
  sum.totalMs += more.totalMs
  sum.maxMs = Math.max(sum.maxMs, more.maxMs)
  sum.rows += more.rows
  sum.errors += more.errors
  sum.writeLockMs += more.writeLockMs
}
