import type { Clock } from '@quorumlite/runtime'
import type { FromStream, SqlTime, SqlTimeReport } from '../protocol/request-messages.ts'
import type { StatementCountsReport } from '../protocol/statistics-messages.ts'
import { StatementRecorder, type StatementRecorderOptions } from './statement-recorder.ts'
import { NO_REQUEST, SQL_WORKER_THREAD, type ThreadSignals } from './thread-signals.ts'

export interface RunningRequestOptions {
  readonly signals: ThreadSignals
  /** The number of this thread in `signals`. */
  readonly thread: number
  readonly clock: Pick<Clock, 'nowMs' | 'wallMs'>
  readonly limits: StatementRecorderOptions['limits']
  readonly report: (report: SqlTimeReport | StatementCountsReport) => void
}

/**
 * When times have been collected for this many owners (pairs of database and principal), they are
 * reported without waiting for a call of `reportTimes`.
 */
const OWNERS_MAX = 1_024

/**
 * The request that one thread runs. Shows it to the other threads, lets them cancel it, and adds up
 * the time of each owner.
 */
export class RunningRequest {
  readonly signals: ThreadSignals
  readonly statements: StatementRecorder
  readonly #options: RunningRequestOptions
  readonly #times = new Map<string, SqlTime>()
  /** The entry of `#times` that was used last, which saves a lookup. */
  #last: SqlTime | undefined
  #cancellable = NO_REQUEST
  /** The database of the running request, or 0 between requests. */
  #database = 0
  #principal = 0
  #mayReadDeleted = false
  #startedMs = 0
  #startedWallMs = 0

  constructor(options: RunningRequestOptions) {
    this.signals = options.signals
    this.statements = new StatementRecorder(options)
    this.#options = options
  }

  /** The engine polls this, and interrupts its statement if it is true. */
  get isCancelled(): boolean {
    return this.#cancellable !== NO_REQUEST && this.signals.isCancelled(this.#cancellable)
  }

  /** The engine asks this when a statement reads a table that keeps deleted values. */
  get mayReadDeleted(): boolean {
    return this.#mayReadDeleted
  }

  /** As `begin`, for a short query, which is neither timed nor cancellable. */
  beginShort(database: number, { principal, isAdmin }: FromStream): void {
    this.#mayReadDeleted = !principal || isAdmin === true
    this.statements.beginRequest(database, principal)
  }

  /**
   * Attributes the statements that follow to this request. The clock is not read between
   * consecutive requests of the same database and principal.
   */
  begin(requestId: number, database: number, owner: FromStream): void {
    const { clock, thread } = this.#options
    const { principal = 0 } = owner
    if (database !== this.#database || principal !== this.#principal) {
      this.end()
      this.#database = database
      this.#principal = principal
      this.#startedMs = clock.nowMs()
      // The wall clock is only needed to choose a reader thread for a read, so the SQL worker does
      // not read it.
      if (thread !== SQL_WORKER_THREAD) this.#startedWallMs = clock.wallMs()
    }
    this.beginShort(database, owner)
    this.#cancellable = requestId
    this.signals.setRunning(thread, requestId, this.#startedWallMs)
  }

  /**
   * Makes the request uncancellable, for work that must not be interrupted: a rollback, or a commit
   * that other requests share.
   */
  protect(): void {
    this.#cancellable = NO_REQUEST
  }

  end(): void {
    if (this.#database === 0) return
    const { clock, thread } = this.#options
    this.protect()
    this.signals.setRunning(thread, NO_REQUEST, 0)
    this.addTime(this.#database, this.#principal, clock.nowMs() - this.#startedMs)
    this.#database = 0
  }

  addTime(database: number, principal: number, ms: number): void {
    if (ms <= 0) return
    if (this.#last?.database !== database || this.#last.principal !== principal) {
      if (this.#times.size >= OWNERS_MAX) this.reportTimes()
      const key = `${database}/${principal}`
      this.#last = this.#times.get(key) ?? { database, principal, ms: 0 }
      this.#times.set(key, this.#last)
    }
    this.#last.ms += ms
  }

  /** Reports the times and the statements since the last report. */
  reportTimes(): void {
    this.statements.flush()
    if (this.#times.size === 0) return
    this.#options.report({ kind: 'sqlTime', times: [...this.#times.values()] })
    this.#times.clear()
    this.#last = undefined
  }
}
