// Counts on which paths the calls of a load have run, from the metrics of the nodes.

import { setTimeout as pause } from 'node:timers/promises'
import type { Metrics } from '@quorumlite/wire'
import { metricOf } from './metric-of.ts'
import type { Servers } from './servers/servers.ts'

/** A process reports the calls of its own thread to its node within a second. */
const REPORT_MS = 1_100

/** Sums over all nodes and all slices of one contestant. */
export class PathCounts {
  localTransactions = 0
  localQueries = 0
  pageMisses = 0
  /** The keys consist of the kind of call and the reason. */
  readonly slowPaths: Map<string, number> = new Map()

  addDifference(before: readonly Metrics[], after: readonly Metrics[]): void {
    for (const metrics of before) this.#add(metrics, -1)
    for (const metrics of after) this.#add(metrics, 1)
  }

  /** The build of `--base` may lack any of the metrics. */
  #add(metrics: Metrics, sign: 1 | -1): void {
    const valueOf = (name: string, label?: string): number =>
      sign * (metricOf(metrics, name, label) || 0)
    this.localTransactions += valueOf('local_transactions_total')
    this.localQueries += valueOf('short_queries_total', 'calling_thread')
    this.pageMisses += valueOf('page_misses_total')
    for (const { labels, value } of metrics['quorumlite_slow_paths_total']?.samples ?? []) {
      const key = `${labels['call']}/${labels['reason']}`
      this.slowPaths.set(key, (this.slowPaths.get(key) ?? 0) + sign * value)
    }
  }
}

/**
 * Reads the metrics around each slice. Other systems are measured while the reports of a slice
 * are on their way, so that the wait seldom prolongs the run.
 */
export class PathCounter {
  readonly #warmUpReported = pause(REPORT_MS)
  readonly #pending = new Map<Servers, Promise<void>>()

  /** Resolves when all earlier calls to these servers have been counted. */
  async settled(servers: Servers): Promise<void> {
    await (this.#pending.get(servers) ?? this.#warmUpReported)
  }

  /** The servers must have settled before, and `counts` is complete when they have settled again. */
  async count<T>(servers: Servers, counts: PathCounts, slice: () => Promise<T>): Promise<T> {
    const { metrics } = servers
    if (!metrics) return slice()
    const before = await metrics()
    const result = await slice()
    const counted = pause(REPORT_MS).then(async () => counts.addDifference(before, await metrics()))
    // `settled` reports a failure.
    counted.catch(() => undefined)
    this.#pending.set(servers, counted)
    return result
  }
}
