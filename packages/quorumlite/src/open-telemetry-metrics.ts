import type { BatchObservableCallback, Meter, MeterProvider, Observable } from '@opentelemetry/api'
import { findOpenTelemetryProvider } from '@quorumlite/client/internal'
import { type NodeWithMonitoring } from '@quorumlite/node'
import { flattenMetric, type Metric, PRODUCT_VERSION } from '@quorumlite/wire'

/**
 * Offers the metrics of a node to the global MeterProvider, if there is one. Returns a function
 * that ends this.
 */
export async function observeNodeMetrics(node: NodeWithMonitoring): Promise<() => void> {
  const provider = findOpenTelemetryProvider('metrics') as MeterProvider | undefined
  if (!provider) return () => undefined
  const meter = provider.getMeter('quorumlite', PRODUCT_VERSION)
  const read = async (): Promise<[string, Metric][]> =>
    Object.entries((await node.metrics()).metrics)
  const instruments = new Map(
    (await read()).flatMap(([name, metric]) => createInstruments(meter, name, metric)),
  )
  if (instruments.size === 0) return () => undefined
  const attributes = { node: String(node.info.nodeId) }
  const observe: BatchObservableCallback = async (result) => {
    const samples = await read().then(
      (metrics) => metrics.flatMap(([name, metric]) => flattenMetric(name, metric)),
      // The node has failed. An OpenTelemetry SDK may repeat the last values, so these must not say
      // that the node works.
      () =>
        ['quorumlite_ready', 'quorumlite_is_leader'].map((name) => ({
          name,
          labels: {},
          value: 0,
        })),
    )
    for (const { name, labels, value } of samples) {
      const instrument = instruments.get(name)
      if (instrument) result.observe(instrument, value, { ...attributes, ...labels })
    }
  }
  const all = [...instruments.values()]
  meter.addBatchObservableCallback(observe, all)
  return () => meter.removeBatchObservableCallback(observe, all)
}

/**
 * Creates the instruments for one metric. Their names are those of `/metrics`, so that the same
 * alerts and dashboard apply.
 */
function createInstruments(
  meter: Meter,
  name: string,
  { type, help }: Metric,
): [string, Observable][] {
  const options = { description: help }
  if (type === 'gauge') return [[name, meter.createObservableGauge(name, options)]]
  if (type === 'counter') return [[name, meter.createObservableCounter(name, options)]]
  // OpenTelemetry has no observable histogram, so its parts become up-down counters. Exporters
  // would append `_total` to the names of monotonic counters.
  return ['_bucket', '_sum', '_count'].map((part) => [
    name + part,
    meter.createObservableUpDownCounter(name + part, options),
  ])
}
