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
