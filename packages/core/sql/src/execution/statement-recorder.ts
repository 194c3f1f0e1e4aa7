// Counts the statements of clients in one thread. A statement can run several times, and counts once:
// - A run that may be repeated elsewhere belongs to an *attempt*, which is kept or discarded.
// - A transaction that holds the write lock in the calling thread counts when the leader replays it.
//   That covers page caches, without trusting their clients.
// - A concurrent transaction counts where it runs first. Its replay adds only write lock time.

import type { EngineBase, ObservedStatement, RunObserver } from '@quorumlite/sqlite'
import {
  addTotals,
  firstWord,
  isInternalSql,
  type NodeLimits,
  type StatementTotals,
  withoutRestriction,
} from '@quorumlite/wire'
import type { SlowRun, StatementCountsReport } from '../protocol/statistics-messages.ts'
import { StatementCounter } from './statement-counter.ts'

export interface StatementRecorderOptions {
  readonly limits: Pick<NodeLimits, 'slowStatementMs' | 'statementStatisticsMax'>
  readonly report: (report: StatementCountsReport) => void
  /** Set for the thread of the application, whose writes are replayed by the leader. */
  readonly isCallingThread?: boolean
}

/** The counters are reported without a `flush` when their texts reach this size. */
const LISTED_UNITS_MAX = 1024 * 1024
/** The size of a counter without its texts. */
const COUNTER_UNITS = 1024

export class StatementRecorder implements RunObserver {
  /** Set while a statement runs that has been counted elsewhere. */
  isReplay = false
  readonly #options: StatementRecorderOptions
  readonly #isCallingThread: boolean
  readonly #slowMs: number
  /** False if only slow runs are recorded. */
  readonly #countsAll: boolean
  readonly #listed = new Map<string, StatementCounter>()
  #listedUnits = 0
  #slowRuns: SlowRun[] = []
  #database = 0
  #principal = 0
  /** The statement of the present request that has run last. */
  #last: ObservedStatement | undefined
  #attempt: 'none' | 'ordinary' | 'unlocked' = 'none'
  /** The latest run of the attempt, not counted yet. Most attempts have no other. */
  #ended: ObservedStatement | undefined
  #wasReplay = false
  /** The linked list of counters for the attempt's earlier runs. */
  #tentative: StatementCounter | undefined
  #tentativeRuns = 0
  #tentativeMs = 0

  constructor(options: StatementRecorderOptions) {
    this.#options = options
    this.#isCallingThread = options.isCallingThread ?? false
    this.#slowMs = options.limits.slowStatementMs
    this.#countsAll = options.limits.statementStatisticsMax > 0
  }

  observe(engine: Pick<EngineBase, 'observeRuns'>): void {
    if (this.#countsAll || this.#slowMs < Infinity) engine.observeRuns(this)
  }

  /** Attributes the statements that follow to a request. */
  beginRequest(database: number, principal: number = 0): void {
    this.#database = database
    this.#principal = principal
    this.#last = undefined
    this.isReplay = false
  }

  /** With `unlocked`, the statements may write, but on a private connection. */
  beginAttempt(kind: 'ordinary' | 'unlocked' = 'ordinary'): void {
    if (this.#attempt !== 'none') this.endAttempt(false)
    this.#attempt = kind
  }

  /** Discards the runs of the present attempt, if there is one, because they will be repeated. */
  restartAttempt(): void {
    if (this.#attempt !== 'none') this.beginAttempt(this.#attempt)
  }

  /** @param lockedMs how long the attempt has held the write lock, which its statements share */
  endAttempt(isKept: boolean, lockedMs: number = 0): void {
    if (isKept && this.#ended) this.#count(this.#ended, lockedMs > 0)
    if (this.#tentative) this.#endTentative(isKept, lockedMs)
    this.#ended = undefined
    this.#attempt = 'none'
    this.#reportIfDue()
  }

  /** Sets the present attempt aside. The returned function makes it a part of a later one. */
  suspendAttempt(): () => void {
    if (this.#ended) this.#count(this.#ended, true)
    const [runCount, ms] = [this.#tentativeRuns, this.#tentativeMs]
    const parts: [StatementCounter, StatementTotals, number][] = []
    for (let counter = this.#tentative; counter; counter = counter.leaveAttempt())
      parts.push([counter, { ...counter.tentative }, counter.tentativeRuns])
    this.#tentative = undefined
    this.#tentativeRuns = this.#tentativeMs = 0
    this.endAttempt(true)
    return () => {
      for (const [counter, totals, runs] of parts) {
        addTotals(this.#tentativeOf(counter), totals)
        counter.tentativeRuns += runs
      }
      this.#tentativeRuns += runCount
      this.#tentativeMs += ms
    }
  }

  begin(statement: ObservedStatement): number | undefined {
    const isReplayedLater = statement.isOnWritableConnection && this.#attempt !== 'unlocked'
    if (isReplayedLater && this.#isCallingThread) return undefined
    if (this.#ended) this.#count(this.#ended, true)
    this.#last = statement
    return this.#principal
  }

  end(statement: ObservedStatement): void {
    if (this.#ended) this.#count(this.#ended, true)
    this.#last = this.#ended = statement
    this.#wasReplay = this.isReplay
    if (this.#attempt !== 'none') return
    this.#count(statement, false)
    this.#reportIfDue()
  }

  /** Counts the failure of a text of the present request, unless it was that of a run. */
  fail(sql: string, { message }: { readonly message: string }): void {
    const last = this.#last
    this.#last = undefined
    if (!this.#countsAll || this.isReplay || last?.hasFailed) return
    if (isInternalSql(withoutRestriction(sql))) return
    const hasCompiled = last?.sql === withoutRestriction(sql).trim()
    const error = hasCompiled ? undefined : message
    const counter = this.#list(StatementCounter.ofText(this.#database, sql, error))
    const totals = this.#attempt === 'none' ? counter.totals : this.#tentativeOf(counter)
    totals.errors++
    if (!isTextOf(last, sql)) totals.calls++
    this.#reportIfDue()
  }

  /** As `fail`, for `db.local`, whose reads are not requests. */
  failLocally(database: number, sql: string, error: Error): void {
    // The last run may be that of an earlier read.
    if (!this.#last?.hasFailed || !sql.startsWith(this.#last.sql)) this.#last = undefined
    this.#database = database
    this.fail(sql, error)
  }

  /** Returns the counter of a text that has just run here or in a write thread, if it has a plan. */
  find(database: number, sql: string, error?: string): StatementCounter | undefined {
    if (!this.#countsAll) return undefined
    const memo = isTextOf(this.#last, sql) ? (this.#last?.memo as StatementCounter) : undefined
    // A block has no plan, and normalizing its whole script would be slow.
    if (!memo && firstWord(sql) === 'begin') return undefined
    const counter =
      memo?.database === database ? memo : StatementCounter.ofText(database, sql, error)
    return counter.hasPlan ? counter : undefined
  }

  addLockTime(counter: StatementCounter, ms: number): void {
    this.#list(counter).totals.writeLockMs += ms
    this.#reportIfDue()
  }

  /** Adds the report of another thread. */
  merge({ counts, slowRuns }: StatementCountsReport): void {
    for (const each of counts) addTotals(this.#list(new StatementCounter(each)).totals, each.totals)
    for (const run of slowRuns) this.#slowRuns.push(run)
    this.#reportIfDue()
  }

  /** Reports what was counted since the last report. */
  flush(): void {
    if (this.#listed.size === 0 || this.#attempt !== 'none') return
    const counts = Array.from(this.#listed.values(), (counter) => counter.take()).filter(
      ({ totals }) => totals.calls > 0 || totals.errors > 0 || totals.writeLockMs > 0,
    )
    const slowRuns = this.#slowRuns
    this.#listed.clear()
    this.#listedUnits = 0
    this.#slowRuns = []
    this.#options.report({ kind: 'statementCounts', counts, slowRuns })
  }

  #count(statement: ObservedStatement, isTentative: boolean): void {
    const { durationMs } = statement
    this.#ended = undefined
    const isSlow = durationMs >= this.#slowMs && !this.#wasReplay
    const counter = (this.#countsAll || isSlow) && this.#counterOf(statement)
    if (!counter) return
    const totals = isTentative ? this.#tentativeOf(counter) : counter.totals
    if (isTentative) {
      counter.tentativeRuns++
      this.#tentativeRuns++
      this.#tentativeMs += durationMs
    }
    if (statement.isOnWritableConnection && this.#attempt !== 'unlocked')
      totals.writeLockMs += durationMs
    if (this.#wasReplay) return
    totals.calls++
    totals.totalMs += durationMs
    if (durationMs > totals.maxMs) totals.maxMs = durationMs
    if (statement.hasFailed) totals.errors++
    else if (statement.isReadOnly || !counter.hasPlan) totals.rows += statement.rowsReturned
    else totals.rows += statement.rowsChanged
    if (!isSlow) return
    const { database, sql } = counter
    this.#slowRuns.push({ database, sql, principal: statement.owner, durationMs })
  }

  #endTentative(isKept: boolean, lockedMs: number): void {
    const idleMs = Math.max(0, lockedMs - this.#tentativeMs) / (this.#tentativeRuns || 1)
    for (let counter = this.#tentative; counter; counter = counter.leaveAttempt()) {
      counter.tentative.writeLockMs += idleMs * counter.tentativeRuns
      if (isKept) addTotals(this.#list(counter).totals, counter.tentative)
    }
    this.#tentative = undefined
    this.#tentativeRuns = this.#tentativeMs = 0
    if (!isKept) this.#slowRuns.length = 0
  }

  #reportIfDue(): void {
    if (this.#slowRuns.length > 0 || this.#listedUnits > LISTED_UNITS_MAX) this.flush()
  }

  #counterOf(statement: ObservedStatement): StatementCounter | undefined {
    const known = statement.memo as StatementCounter | undefined
    if (known?.isListed) return known
    const counter = known ?? StatementCounter.ofCompiled(statement)
    return (statement.memo = counter && this.#list(counter))
  }

  /** Returns the listed counter for the same normalized statement. */
  #list(counter: StatementCounter): StatementCounter {
    if (counter.isListed) return counter
    const listed = this.#listed.get(counter.key)
    if (listed) {
      listed.sample ??= counter.sample
      return listed
    }
    this.#listed.set(counter.key, counter)
    this.#listedUnits += COUNTER_UNITS + counter.sql.length + (counter.sample?.sql.length ?? 0)
    counter.isListed = true
    return counter
  }

  #tentativeOf(counter: StatementCounter): StatementTotals {
    if (!counter.isTentative) {
      counter.isTentative = true
      counter.nextTentative = this.#tentative
      this.#tentative = counter
    }
    return counter.tentative
  }
}

/** A text can have comments and other statements before the compiled one, and blanks after it. */
function isTextOf(statement: ObservedStatement | undefined, sql: string): boolean {
  if (!statement) return false
  return statement.sql === sql || sql.trimEnd().endsWith(statement.sql.trimEnd())
}
