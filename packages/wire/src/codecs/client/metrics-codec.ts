import type { Metric, MetricSample, NodeMetrics } from '../../monitoring/node-metrics.ts'
import { readList, readNumber, readPlainList, readText } from '../../protobuf/fields.ts'
import type { pb } from '../../protobuf/protobufjs-codec.ts'

export function writeNodeMetrics({ metrics, slowStatements }: NodeMetrics): object {
  const writeSample = (sample: MetricSample): object => ({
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

export function readNodeMetrics(value: pb.NodeMetrics.$Properties): NodeMetrics {
  return {
    metrics: Object.fromEntries(readPlainList(value.metrics).flatMap(readMetric)),
    slowStatements: readList(value.slowStatements, (slow) => ({
      database: readText(slow.database),
      sql: readText(slow.sql),
      plan: readPlainList(slow.plan),
      count: readNumber(slow.count),
      totalMs: readNumber(slow.totalMs),
      maxMs: readNumber(slow.maxMs),
      lastAtMs: readNumber(slow.lastAtMs),
    })),
  }
}

function readMetric(metric: pb.Metric.$Properties): [string, Metric][] {
  const { type } = metric
  if (type !== 'counter' && type !== 'gauge' && type !== 'histogram') return []
  const samples = readList(metric.samples, ({ labels, value, buckets }) => ({
    labels: Object.fromEntries(
      readList(labels, (label) => [readText(label.name), readText(label.value)]),
    ),
    value: readNumber(value),
    buckets: readPlainList(buckets),
  }))
  const bounds = readPlainList(metric.bounds)
  return [[readText(metric.name), { type, help: readText(metric.help), bounds, samples }]]
}
