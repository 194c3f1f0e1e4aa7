import type { Clock } from '@quorumlite/runtime'
import type { LocalCall, NodeStatus, SlowPath } from '@quorumlite/wire'
import type { Counter, MetricFamily, MetricRegistry } from './metric-registry.ts'

/** How many calls have run in the thread of the application, and how many have taken each slow path. */
export type PathCounts = Readonly<Record<LocalCall, Map<SlowPath | 'local', number>>>

/** The status covers the calls made within this time window. */
const WINDOW_MS = 60_000
/** Counts are summed over intervals of this length, because each BEGIN can report some. */
const BUCKET_MS = 1_000
/** With fewer slow calls than this in that time, their cost does not matter. */
const SLOW_CALLS_MIN = 100
const CALLS: readonly LocalCall[] = ['query', 'transaction']

/** Counts the calls that could not run in the thread of the application, for metrics and the status. */
export class SlowPathMonitor {
  readonly #clock: Clock
  readonly #total: MetricFamily<Counter>
  #recent: { readonly atMs: number; readonly counts: PathCounts }[] = []

  constructor(metrics: MetricRegistry, clock: Clock) {
    this.#clock = clock
    this.#total = metrics.counter(
      'slow_paths_total',
      "Number of queries and transactions that could not run in the application's calling thread.",
    )
  }

  add(counts: PathCounts, affectsStatus = true): void {
    const sums = this.#currentSums()
    for (const call of CALLS) {
      for (const [reason, count] of counts[call]) {
        if (reason !== 'local') this.#total.with({ call, reason }).add(count)
        if (affectsStatus) sums[call].set(reason, (sums[call].get(reason) ?? 0) + count)
      }
    }
  }

  /**
   * Reports each kind of call for which most recent calls took a slow path, excluding slow paths
   * forced by an option.
   */
  get status(): Pick<NodeStatus, 'slowPaths'> {
    this.#forgetOld()
    const slowPaths = CALLS.flatMap((call) => {
      const byReason = new Map<SlowPath, number>()
      let [calls, slowCalls] = [0, 0]
      for (const [path, count] of this.#recent.flatMap(({ counts }) => [...counts[call]])) {
        calls += count
        if (path === 'local' || path === 'option') continue
        slowCalls += count
        byReason.set(path, (byReason.get(path) ?? 0) + count)
      }
      if (slowCalls < SLOW_CALLS_MIN || slowCalls <= calls / 2) return []
      const [reason] = [...byReason].reduce((most, next) => (next[1] > most[1] ? next : most))
      return { call, calls, slowCalls, reason }
    })
    return slowPaths.length > 0 ? { slowPaths } : {}
  }

  #currentSums(): PathCounts {
    const atMs = this.#clock.nowMs()
    const last = this.#recent.at(-1)
    if (last && atMs < last.atMs + BUCKET_MS) return last.counts
    this.#forgetOld()
    const counts: PathCounts = { query: new Map(), transaction: new Map() }
    this.#recent.push({ atMs, counts })
    return counts
  }

  #forgetOld(): void {
    const sinceMs = this.#clock.nowMs() - WINDOW_MS
    this.#recent = this.#recent.filter(({ atMs }) => atMs > sinceMs)
  }
}
