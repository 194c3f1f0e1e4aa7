import type { Clock } from '@quorumlite/runtime'
import {
  type CacheState,
  type ClientRequestBody,
  type ClientResponseBody,
  currentCode,
  decodeRecordedFailure,
  type Failure,
  type MetricSample,
  parseSlowPath,
  type SlowPath,
} from '@quorumlite/wire'
import type { Counter, Histogram, MetricFamily, MetricRegistry } from './metric-registry.ts'
import { IdleLockMonitor } from './idle-lock-monitor.ts'
import { RemoteLockMonitor } from './remote-lock-monitor.ts'
import { type PathCounts, SlowPathMonitor } from './slow-path-monitor.ts'

const TIMED_KINDS = ['write', 'query', 'begin', 'step', 'commit'] as const
/** The error series for these codes are created at 0, so that alerts see their first increase. */
const ALERTING_CODES = ['INTERNAL', 'ENGINE_FAILED', 'MEMORY_LOW', 'DISK_LOW']
/**
 * The name of a limit is taken only from errors with these codes. Messages of other errors can
 * quote the client, whose text must not become a label.
 */
const LIMIT_CODES: ReadonlySet<string> = new Set([
  'TOO_MANY_REQUESTS',
  'INTERRUPTED',
  'TIMEOUT',
  'TRANSACTION_TIMEOUT',
  'TRANSACTION_TOO_LARGE',
  'RESULT_TOO_LARGE',
  'SNAPSHOT_TOO_OLD',
  'DATABASE_FULL',
  'MEMORY_LOW',
])
/** Matches the name of a limit in an error, in the form that `limitExceeded` writes. */
const LIMIT_NAME = /\(limit (?:experimental\.)?(\w{1,48})[,)]/

/** Queries that the thread of the application has answered by itself, without a request. */
export interface CallingThreadQueries {
  readonly byDatabase: ReadonlyMap<string, number>
  readonly durations: MetricSample
  /** The paths of all its queries and transactions, also of those that it has left to others. */
  readonly paths: PathCounts
}

interface PendingResponse {
  readonly count: number
  readonly startedMs: number
  whenAnswered(then: (response: ClientResponseBody | undefined) => void): void
}

/** Durations and errors of the requests of all clients. */
export class RequestMetrics {
  readonly slowPaths: SlowPathMonitor
  readonly remoteLocks: RemoteLockMonitor
  readonly idleLocks: IdleLockMonitor
  readonly #cacheReads: MetricFamily<Counter>
  readonly #clock: Clock
  readonly #durations = new Map<string, Histogram>()
  readonly #errors: MetricFamily<Counter>
  readonly #refusals: MetricFamily<Counter>
  readonly #localTransactions: Counter
  readonly #mismatches: Counter

  constructor(metrics: MetricRegistry, clock: Clock) {
    this.#clock = clock
    this.slowPaths = new SlowPathMonitor(metrics, clock)
    this.remoteLocks = new RemoteLockMonitor(clock)
    this.idleLocks = new IdleLockMonitor(clock)
    this.#cacheReads = metrics.counter(
      'page_cache_reads_total',
      'Number of page reads in the page caches of clients, as they reported them to this node.',
    )
    const durations = metrics.histogram(
      'request_duration_seconds',
      'Time from receiving a request to sending its final response.',
    )
    for (const kind of TIMED_KINDS) this.#durations.set(kind, durations.with({ kind }))
    this.#errors = metrics.counter(
      'request_errors_total',
      'Number of requests that returned an error.',
    )
    for (const code of ALERTING_CODES) this.#errors.with({ code })
    this.#refusals = metrics.counter(
      'limit_exceeded_total',
      'Number of requests that failed because they exceeded a limit.',
    )
    this.#localTransactions = metrics
      .counter(
        'local_transactions_total',
        "Number of transactions that ran in an application's calling thread and were verified by this node.",
      )
      .with({})
    this.#mismatches = metrics
      .counter(
        'local_transaction_mismatches_total',
        "Number of statements whose result on this node differed from their result in the application's calling thread.",
      )
      .with({})
  }

  onRequest({ kind, value }: ClientRequestBody, response: PendingResponse): void {
    if (kind === 'commit' && value.grant) this.#countGrantCommit(value.grant.count, response)
    if (kind === 'rollback' && value.isMismatch) this.#mismatches.add()
    const duration = this.#durations.get(kind)
    if (!duration) return
    const { startedMs, count } = response
    response.whenAnswered(() => duration.record(this.#clock.nowMs() - startedMs, count))
  }

  onCallingThreadQueries({ durations, paths }: CallingThreadQueries): void {
    this.slowPaths.add(paths)
    this.#durations.get('query')!.merge(durations)
  }

  /** A tenant can report anything, so only holders of the cluster secret affect the status. */
  onCacheCounts({ hits, misses, paths }: CacheState, hasSecret: boolean): void {
    this.#cacheReads.with({ result: 'hit' }).add(hits)
    this.#cacheReads.with({ result: 'miss' }).add(misses)
    const transaction = new Map<SlowPath | 'local', number>()
    for (const { path, count } of paths)
      transaction.set(path === 'local' ? path : parseSlowPath(path), count)
    this.slowPaths.add({ query: new Map(), transaction }, hasSecret)
  }

  onResponse(body: ClientResponseBody): void {
    if (body.kind === 'failure') return this.#count(body.value)
    // A write that fails gets a response of its own, so a response to several writes has no
    // failure.
    if (body.kind !== 'writeResult' || body.value.count > 1) return
    const failure = decodeRecordedFailure(body.value.result)
    if (failure) this.#count(failure)
  }

  #countGrantCommit(transactions: number, response: PendingResponse): void {
    response.whenAnswered((body) => {
      if (body?.kind === 'writeResult' && !decodeRecordedFailure(body.value.result))
        this.#localTransactions.add(transactions)
      else if (body?.kind === 'failure' && body.value.code === 'TRANSACTION_CONFLICT')
        this.#mismatches.add(body.value.conflicts?.length ? 0 : 1)
    })
  }

  #count({ code, message, hint }: Failure): void {
    this.#errors.with({ code: currentCode(code) }).add()
    // A query that exceeds `readerMemoryBytesMax` fails with SQL_ERROR, so that limit is looked for
    // in the hints of all other errors.
    const limit = LIMIT_CODES.has(code)
      ? LIMIT_NAME.exec(message + hint)?.[1]
      : /readerMemoryBytesMax/.exec(hint)?.[0]
    if (limit) this.#refusals.with({ limit }).add()
  }
}
