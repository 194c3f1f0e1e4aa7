import type { Clock, Timer } from '@quorumlite/runtime'
import type { LocalCall, SlowPath } from '@quorumlite/wire'
import { Histogram } from '../monitoring/metric-registry.ts'
import type { CallingThreadQueries } from '../monitoring/request-metrics.ts'
import type { PathCounts } from '../monitoring/slow-path-monitor.ts'

/** A query is in the metrics after at most this time. */
const REPORT_MS = 1_000

/**
 * Counts the queries that the calling thread answers. The replica worker keeps the metrics, and a
 * message for each query would cost more than the query itself, so they are reported in sums.
 */
export class QueryTally {
  readonly #clock: Clock
  readonly #report: (queries: CallingThreadQueries) => void
  #byDatabase = new Map<string, number>()
  #durations = new Histogram()
  #paths: PathCounts = { query: new Map(), transaction: new Map() }
  #timer: Timer | undefined

  constructor(clock: Clock, report: (queries: CallingThreadQueries) => void) {
    this.#clock = clock
    this.#report = report
  }

  /** Counts a query that has just been answered. */
  add(database: string, startedMs: number): void {
    this.#durations.record(this.#clock.nowMs() - startedMs)
    this.#byDatabase.set(database, (this.#byDatabase.get(database) ?? 0) + 1)
    this.countPath('query', 'local')
  }

  countPath(call: LocalCall, path: SlowPath | 'local'): void {
    const counts = this.#paths[call]
    counts.set(path, (counts.get(path) ?? 0) + 1)
    this.#timer ??= this.#clock.setTimer(REPORT_MS, () => this.flush())
  }

  /** Reports the queries since the last report, if there were any. */
  flush(): void {
    if (!this.#timer) return
    this.#timer.cancel()
    this.#timer = undefined
    this.#report({
      byDatabase: this.#byDatabase,
      durations: this.#durations.sample({}),
      paths: this.#paths,
    })
    this.#paths = { query: new Map(), transaction: new Map() }
    this.#byDatabase = new Map()
    this.#durations = new Histogram()
  }
}
