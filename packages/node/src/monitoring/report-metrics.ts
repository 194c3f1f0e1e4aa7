import { EVENT_LEVELS, type NodeEventListener } from '../api/events.ts'
import type { NodeHealth } from '../api/node.ts'
import type { MetricRegistry } from './metrics.ts'

interface Listeners {
  readonly onEvent?: NodeEventListener
  readonly onHealth?: (health: NodeHealth) => void
}

/** Returns listeners that turn the events and the health of a node into metrics, and pass them on. */
export function measureReports(metrics: MetricRegistry, next: Listeners): Required<Listeners> {
  const events = metrics.counter('events_total', 'Events, including those that the log left out.')
  for (const [kind, level] of Object.entries(EVENT_LEVELS)) events.with({ kind, level })
  let isReady = false
  metrics.gauge('ready', '1 if the node is ready for requests.', () => Number(isReady))
  return {
    onEvent: (event) => {
      events.with({ kind: event.kind, level: EVENT_LEVELS[event.kind] }).add()
      next.onEvent?.(event)
    },
    onHealth: (health) => {
      isReady = health.ready
      next.onHealth?.(health)
    },
  }
}
