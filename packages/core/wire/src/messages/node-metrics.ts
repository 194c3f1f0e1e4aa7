import type * as pb from '../../generated/messages.js'

export type { SlowStatement } from '../../generated/messages.js'

export type MetricLabels = Readonly<Record<string, string>>

/** One time series of a metric. */
export interface MetricSample extends Omit<pb.MetricSample, 'labels'> {
  readonly labels: MetricLabels
}

/**
 * One metric of a node, with its time series. Counters and histograms begin at 0 when the node
 * starts. The unit is part of the metric's name.
 */
export interface Metric extends Pick<pb.Metric, 'help' | 'bounds'> {
  readonly type: 'counter' | 'gauge' | 'histogram'
  /** Empty if the metric does not apply now, such as the lag of peers on a follower. */
  readonly samples: readonly MetricSample[]
}

/** Metrics by their names, such as `quorumlite_raft_term`. */
export type Metrics = Readonly<Record<string, Metric>>

/** What one node has measured. */
export interface NodeMetrics extends Omit<pb.NodeMetrics, 'metrics'> {
  readonly metrics: Metrics
}
