import type { StatementTotals } from '@quorumlite/wire'

/** What a thread has counted since its previous report. It precedes each `memory` report. */
export interface StatementCountsReport {
  readonly kind: 'statementCounts'
  readonly counts: readonly StatementCounts[]
  /** Each of these statements is also in `counts`. */
  readonly slowRuns: readonly SlowRun[]
}

export interface StatementCounts {
  readonly database: number
  /** The normalized text. */
  readonly sql: string
  /** Set if the text may not have compiled. Its names must be checked before it is shown. */
  readonly hasUncheckedNames?: boolean | undefined
  /** Undefined if the statement has no query plan, or is too long to keep. */
  readonly sample: StatementSample | undefined
  readonly totals: StatementTotals
}

/** A text as it has run. It is kept because the plan can depend on literals, and is never shown. */
export interface StatementSample {
  readonly sql: string
  readonly parameterCount: number
}

/** A run that has taken `slowStatementMs` or longer, whether it succeeded or not. */
export interface SlowRun {
  readonly database: number
  readonly sql: string
  readonly principal: number
  readonly durationMs: number
}
