export type MetricLabels = Readonly<Record<string, string>>

/** One time series of a metric. */
export interface MetricSample {
  readonly labels: MetricLabels
  /** Of a histogram: the sum of its observations. */
  readonly value: number
  /** Of a histogram: the observations up to each of its `bounds`, and then the number of all. Otherwise empty. */
  readonly buckets: readonly number[]
}

/** Counters and histograms begin at 0 when the node starts. The unit is part of the name. */
export interface Metric {
  readonly type: 'counter' | 'gauge' | 'histogram'
  readonly help: string
  /** Of a histogram: the upper bounds of its buckets, ascending. Otherwise empty. */
  readonly bounds: readonly number[]
  /** Empty if the metric does not apply now, such as the lag of peers on a follower. */
  readonly samples: readonly MetricSample[]
}

/** By name, such as `quorumlite_raft_term`. */
export type Metrics = Readonly<Record<string, Metric>>

/** The slow runs of one statement on one node. */
export interface SlowStatement {
  readonly database: string
  /** Without comments, with `?` for each literal, and shortened to 2,000 characters. */
  readonly sql: string
  /** Lines of EXPLAIN QUERY PLAN, indented by depth. Empty if the statement has none, or it could not be determined. */
  readonly plan: readonly string[]
  readonly count: number
  /** Time in SQLite, without waiting. */
  readonly totalMs: number
  readonly maxMs: number
  /** The last run, in milliseconds since 1970 by the node's clock. */
  readonly lastAtMs: number
}

/** What one node has measured. */
export interface NodeMetrics {
  readonly metrics: Metrics
  /** At most 32, the most recent one first. */
  readonly slowStatements: readonly SlowStatement[]
}
