// Turns two successive collections of the members' metrics into the rates, percentiles and gauges
// that `quorumlite top` and the web console display.

import type { Metrics, MetricSample, SlowStatement } from '@quorumlite/wire'
import type { MemberMetrics } from './metrics.ts'

type Figure =
  | 'term'
  | 'elections'
  | 'lagEntries'
  | 'sessions'
  | 'clients'
  | 'transactions'
  | 'writesPerSecond'
  | 'readsPerSecond'
  | 'errorsPerSecond'
  | 'writeP99Ms'
  | 'readP99Ms'
  | 'executeP99Ms'
  | 'replicateP99Ms'
  | 'fsyncP99Ms'
  | 'writeQueue'
  | 'applyQueue'
  | 'logBytesPerSecond'
  | 'checkpointBytesPerSecond'
  | 'pageBytes'
  | 'residentBytes'
  | 'diskFreeBytes'

/**
 * The displayed numbers of a node. A figure is undefined if it is not known, or if nothing happened
 * in the interval to compute it from.
 */
export type Figures = Readonly<Record<Figure, number | undefined>>

/**
 * What `top` and the console show of one node. Rates and percentiles are those of the last
 * interval.
 */
export interface NodeFigures extends Figures {
  readonly nodeId: number
  readonly name: string
  readonly state: 'leader' | 'follower' | 'not ready' | 'no metrics' | 'no answer'
  readonly error: string | undefined
  readonly slowStatements: readonly SlowStatement[]
}

export function toFigures(
  before: readonly MemberMetrics[],
  now: readonly MemberMetrics[],
): NodeFigures[] {
  const intervals = now.map(
    ({ nodeId, metrics }) =>
      new Interval(before.find((each) => each.nodeId === nodeId)?.metrics ?? {}, metrics),
  )
  const leader = intervals.find((each) => each.value('is_leader') === 1)
  return now.map(({ nodeId, name, error, slowStatements }, i) => {
    const own = intervals[i]!
    return {
      nodeId,
      name,
      state: error ? 'no answer' : stateOf(own),
      error: error?.message,
      term: own.value('raft_term'),
      elections: own.value('elections_total'),
      lagEntries: leader?.value('peer_lag_entries', String(nodeId)),
      sessions: own.value('sessions'),
      clients: own.value('client_streams'),
      transactions: own.value('open_transactions'),
      writesPerSecond: own.rate('request_duration_seconds', 'write', 'commit'),
      readsPerSecond: own.rate('request_duration_seconds', 'query'),
      errorsPerSecond: own.rate('request_errors_total'),
      writeP99Ms: own.p99Ms('request_duration_seconds', 'write', 'commit'),
      readP99Ms: own.p99Ms('request_duration_seconds', 'query'),
      executeP99Ms: own.p99Ms('commit_stage_duration_seconds', 'execute'),
      replicateP99Ms: own.p99Ms('commit_stage_duration_seconds', 'replicate'),
      fsyncP99Ms: own.p99Ms('log_fsync_duration_seconds'),
      writeQueue: own.value('queue_length', 'writes'),
      applyQueue: own.value('queue_length', 'apply'),
      logBytesPerSecond: own.rate('log_written_bytes_total'),
      checkpointBytesPerSecond: own.rate('checkpoint_written_bytes_total'),
      pageBytes: own.value('memory_bytes', 'pages', 'snapshots'),
      residentBytes: own.value('memory_resident_bytes'),
      diskFreeBytes: own.value('disk_free_bytes'),
      slowStatements,
    }
  })
}

function stateOf(interval: Interval): NodeFigures['state'] {
  const ready = interval.value('ready')
  if (ready === undefined) return 'no metrics'
  if (ready === 0) return 'not ready'
  return interval.value('is_leader') === 1 ? 'leader' : 'follower'
}

/**
 * The metrics of one node at the start and the end of an interval. Each method adds up the series
 * of a metric that have one of the given label values, or all series if none is given.
 */
class Interval {
  readonly #before: Metrics
  readonly #now: Metrics
  /**
   * The length of the interval by the node's own clock. It is 0 if the node has restarted, or did
   * not answer both times.
   */
  readonly #seconds: number

  constructor(before: Metrics, now: Metrics) {
    this.#before = before
    this.#now = now
    const [from = Infinity, to = 0] = [before, now].map((each) => sum(each, 'uptime_seconds', []))
    this.#seconds = Math.max(0, to - from)
  }

  value(name: string, ...labels: string[]): number | undefined {
    return sum(this.#now, name, labels)
  }

  /** The increase of a counter per second. For a histogram it is the observations per second. */
  rate(name: string, ...labels: string[]): number | undefined {
    return this.#seconds > 0 ? this.#increase(name, labels) / this.#seconds : undefined
  }

  /**
   * The 99th percentile of a histogram in this interval. It interpolates within a bucket, as
   * `histogram_quantile` of Prometheus does.
   */
  p99Ms(name: string, ...labels: string[]): number | undefined {
    const rank = 0.99 * this.#increase(name, labels)
    if (this.#seconds === 0 || rank === 0) return undefined
    let [lower, below] = [0, 0]
    for (const [bucket, upper] of this.#now[PREFIX + name]!.bounds.entries()) {
      const count = this.#increase(name, labels, bucket)
      if (count >= rank)
        return 1_000 * (lower + ((upper - lower) * (rank - below)) / (count - below))
      lower = upper
      below = count
    }
    return 1_000 * lower
  }

  #increase(name: string, labels: string[], bucket?: number): number {
    const [from = 0, to = 0] = [this.#before, this.#now].map((each) =>
      sum(each, name, labels, bucket),
    )
    return Math.max(0, to - from)
  }
}

const PREFIX = 'quorumlite_'

function sum(metrics: Metrics, name: string, labels: string[], bucket = -1): number | undefined {
  const matches = (sample: MetricSample): boolean =>
    labels.length === 0 || Object.values(sample.labels).some((value) => labels.includes(value))
  const samples = metrics[PREFIX + name]?.samples.filter(matches) ?? []
  if (samples.length === 0) return undefined
  return samples.reduce((total, { value, buckets }) => total + (buckets.at(bucket) ?? value), 0)
}
