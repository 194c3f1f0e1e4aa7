import { QuorumliteError, toPrometheusText } from '@quorumlite/wire'
import type { Node, ReadMetrics } from '../api/node.ts'
import type { HealthMonitor } from '../monitoring/health-monitor.ts'

/** Implements `node.metrics()`. */
export function createMetricsReader(node: Node, monitor: HealthMonitor): ReadMetrics {
  const read = async (format?: string): Promise<unknown> => {
    if (format !== undefined && format !== 'prometheus') {
      throw new QuorumliteError('INVALID_ARGUMENT', "the format of metrics is 'prometheus' or none")
    }
    const collected = await monitor.whileLive(() => node.collectMetrics())
    return format ? toPrometheusText(collected.metrics) : collected
  }
  return read as ReadMetrics
}
