// Resource limits for running SQL in a thread that has other work to do, and the reasons for
// falling back to a worker.

import { type Backoff, backoffMs, type Clock } from '@quorumlite/runtime'
import {
  ClosedError,
  type Connection,
  PageStoreError,
  ParameterError,
  type ReaderEngine,
  SqliteError,
} from '@quorumlite/sqlite'
import { QuorumliteError, type SlowPath } from '@quorumlite/wire'
import { isUnreadable, RowError } from '../execution/errors.ts'
import type { VersionHistory } from '../execution/version-history.ts'
import { FastDiskReads } from './fast-disk-reads.ts'
import type { StatementRecorder } from '../execution/statement-recorder.ts'

export const READ_BUDGET = {
  /** The time for running a query. */
  runMs: 1,
  /**
   * The time limit for a statement in a transaction that holds the write lock. It is longer because
   * moving the transaction to the leader would delay every waiting writer by one round trip per
   * remaining statement.
   */
  runWithWriteLockMs: 5,
  /** The time for compiling a statement. It is longer, because the result is kept for later calls. */
  compileMs: 10,
  /** How much of an unread schema one call reads. That takes a few milliseconds. */
  schemaBytes: 65_536,
  /** The memory that one connection may take for a schema and its statistics. */
  schemaMemoryBytesMax: 67_108_864,
  rowsMax: 1_000,
  /** The length of the SQL text, in UTF-16 code units. */
  textUnitsMax: 16_384,
  /** A text is skipped for a while after this many failures in a row. */
  failuresMax: 3,
} as const

/**
 * Aborts a schema read step if the schema was crafted to be slow to parse. Ordinary steps use a
 * tenth of this limit. It measures work rather than time, so a busy machine never loses the
 * progress of earlier steps.
 */
const SCHEMA_STEPS_MAX = 300_000
/** The number of calls for which a failing text is skipped. It counts calls, not milliseconds. */
const SKIPPED_CALLS: Backoff = { firstMs: 8, maxMs: 1_024 }
/** The number of SQL texts for which a connection keeps the statement and the past failures. */
export const TEXTS_MAX = 256

export interface ThreadBudgetOptions {
  readonly engine: ReaderEngine
  readonly versions: VersionHistory
  readonly clock: Clock
  /** The size limit of a result, and of each value that a statement computes. */
  readonly bytesMax: number
  /** When the thread reads a page that is not in memory from the page source of its engine. */
  readonly readsDisk: 'never' | 'while it is fast'
  /** The counters of the page cache, if the engine reads from one. */
  readonly cacheReads?: { readonly misses: number }
  /** Counts the statements of the engine from now on. */
  readonly statements?: StatementRecorder | undefined
}

/** Runs the work of all connections of one thread within `READ_BUDGET`. */
export class ThreadBudget {
  readonly engine: ReaderEngine
  readonly versions: VersionHistory
  readonly clock: Clock
  readonly bytesMax: number
  readonly statements: StatementRecorder | undefined
  readonly #pages: FastDiskReads | undefined
  readonly #cacheReads: ThreadBudgetOptions['cacheReads']

  constructor({
    engine,
    versions,
    clock,
    bytesMax,
    readsDisk,
    cacheReads,
    statements,
  }: ThreadBudgetOptions) {
    this.statements = statements
    statements?.observe(engine)
    this.engine = engine
    this.versions = versions
    this.clock = clock
    this.bytesMax = bytesMax
    const source = readsDisk === 'never' ? undefined : engine.pageSource
    this.#pages = source && new FastDiskReads(source, clock)
    this.#cacheReads = cacheReads
  }

  get isDiskSlow(): boolean {
    return this.#pages?.isPaused ?? false
  }

  /** Calls `work` with the time for a compilation. Returns the reason if it fails as a statement can. */
  attempt<T>(work: () => T): T | SlowPath {
    const cache = this.#cacheReads
    const misses = cache?.misses
    let result: T | SlowPath
    try {
      result = this.engine.withinBudget(READ_BUDGET.compileMs, this.#pages, work)
    } catch (error) {
      result = cache && isMalformed(error) ? 'mismatch' : toSlowPath(error)
    }
    // SQLite ignores some failed reads, so the result cannot be trusted after a miss.
    return cache?.misses === misses ? result : 'cache_miss'
  }

  /**
   * Lets a connection read a further part of its schema, within `attempt`. Returns undefined if it has
   * all of it. So each call takes a bounded time, and a schema of any size is read after some calls.
   */
  readSchema(connection: Connection, failures: Failures): SlowPath | undefined {
    const { engine } = this
    const skipped = failures.skips()
    if (skipped) return skipped
    engine.setTimeLimit(undefined)
    engine.setStepLimit(SCHEMA_STEPS_MAX)
    try {
      const state = connection.readSchema(READ_BUDGET.schemaBytes, READ_BUDGET.schemaMemoryBytesMax)
      if (state !== 'complete') return state === 'partial' ? 'schema_unread' : 'large_schema'
      failures.clear()
      return undefined
    } catch (error) {
      if (!(error instanceof SqliteError) || !error.interruptedBy) throw error
      return failures.add('large_schema')
    } finally {
      engine.setStepLimit(undefined)
      engine.setTimeLimit(READ_BUDGET.compileMs)
    }
  }
}

/** Counts consecutive failures of a repeated operation, and decides when to skip it. */
export class Failures {
  #count = 0
  #skipsLeft = 0
  #reason: SlowPath | undefined

  /** Returns the reason of the last failure if this call should be skipped, and counts the call. */
  skips(): SlowPath | undefined {
    if (this.#skipsLeft === 0) return undefined
    this.#skipsLeft--
    return this.#reason
  }

  /** Counts a failure, and returns its reason. */
  add(reason: SlowPath): SlowPath {
    const excess = Math.max(0, ++this.#count - READ_BUDGET.failuresMax + 1)
    this.#skipsLeft = backoffMs(excess, SKIPPED_CALLS)
    return (this.#reason = reason)
  }

  clear(): void {
    this.#count = 0
  }
}

function isMalformed(error: unknown): boolean {
  if (error instanceof RowError) return isMalformed(error.cause)
  return error instanceof SqliteError && /^SQLITE_(CORRUPT|NOTADB)/.test(error.name)
}

/** @throws `error` if no statement can cause it */
function toSlowPath(error: unknown): SlowPath {
  if (error instanceof RowError) return toSlowPath(error.cause)
  if (error instanceof SqliteError) {
    if (error.interruptedBy) return 'slow_statement'
    if (error.name === 'SQLITE_SCHEMA') return 'schema_unread'
    if (error.name === 'SQLITE_TOOBIG') return 'large_result'
    if (error.name === 'SQLITE_ABORT_ROLLBACK') return 'node_unavailable'
    return isUnreadable(error) ? 'slow_disk' : 'error'
  }
  if (error instanceof QuorumliteError)
    return error.code === 'RESULT_TOO_LARGE' ? 'large_result' : 'error'
  if (error instanceof ParameterError) return 'error'
  if (error instanceof ClosedError || error instanceof PageStoreError)
    return isUnreadable(error) ? 'slow_disk' : 'node_unavailable'
  throw error
}
