// Converts metrics and their labels between the lists in which they are sent and the records, keyed
// by name, in which they are used.

import type * as pb from '../../generated/messages.js'
import type { Metric, MetricSample, NodeMetrics } from '../messages/node-metrics.ts'

export function writeNodeMetrics({ metrics, slowStatements }: NodeMetrics): pb.NodeMetrics {
  const writeSample = (sample: MetricSample): pb.MetricSample => ({
    ...sample,
    labels: Object.entries(sample.labels).map(([name, value]) => ({ name, value })),
  })
  return {
    metrics: Object.entries(metrics).map(([name, metric]) => ({
      ...metric,
      name,
      samples: metric.samples.map(writeSample),
    })),
    slowStatements,
  }
}

export function readNodeMetrics({ metrics, slowStatements }: pb.NodeMetrics): NodeMetrics {
  return { metrics: Object.fromEntries(metrics.flatMap(readMetric)), slowStatements }
}

function readMetric({ name, type, help, bounds, samples }: pb.Metric): [string, Metric][] {
  if (type !== 'counter' && type !== 'gauge' && type !== 'histogram') return []
  return [[name, { type, help, bounds, samples: samples.map(readSample) }]]
}

function readSample(sample: pb.MetricSample): MetricSample {
  const labels = Object.fromEntries(sample.labels.map(({ name, value }) => [name, value]))
  return { ...sample, labels }
}
