import type { Clock } from '@quorumlite/runtime'
import type { MeasuredTables, PublishedIndex, SqlClient, StatisticsUpdate } from '@quorumlite/sql'
import { type QuorumliteError, stateOf } from '@quorumlite/wire'
import type { Database } from '../state-machine/database-catalog.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'

export interface PlannerStatisticsOptions {
  readonly state: StateMachine
  readonly sql: SqlClient
  readonly published: PublishedIndex
  readonly clock: Clock
  /** Runs the update as a write. Resolves with its error, or with undefined if it is committed. */
  readonly store: (
    database: string,
    update: StatisticsUpdate,
  ) => Promise<QuorumliteError | undefined>
}

interface Watch {
  /** The commit at which the sizes were checked last. Undefined if they have to be checked. */
  checkedSequence: number | undefined
  /** Nothing is done before this time. It is Infinity while work is in progress. */
  pausedUntilMs: number
  /** Statistics that are not stored yet. */
  unstored: MeasuredTables | undefined
  /** Since when statistics have been waiting for transactions or long writes. */
  postponedSinceMs: number | undefined
}

const SCAN_MS = 250
/** The sizes of a database that is being written are checked this often. */
const CHECK_MS = 1_000
/** Concurrent transactions that were open during a measurement have registered after this time. */
const REGISTRATION_MS = 500
const FAILURE_PAUSE_MS = 30_000
/** Short concurrent transactions that always overlap can postpone statistics for this long. */
const OVERDUE_MS = 60_000
/** The schema, a table, its index and the statistics each have a page. */
const PAGES_MIN = 4

/**
 * Keeps the statistics of SQLite's query planner current, on the leader. One instance serves one term.
 * It has the SQL worker check the sizes of a database's tables once, and then only after commits.
 * Those sizes decide what is measured. The times here only pace the work.
 */
export class PlannerStatistics {
  readonly #options: PlannerStatisticsOptions
  readonly #watches = new WeakMap<Database, Watch>()
  /** The sequence of each database when the term began. */
  readonly #firstSequences: WeakMap<Database, number>
  readonly #queue = new Set<Database>()
  /** The applied index at which no database had work left. */
  #settledIndex = 0
  #scanAtMs: number
  #isMeasuring = false

  constructor(options: PlannerStatisticsOptions) {
    this.#options = options
    this.#firstSequences = new WeakMap(
      Array.from(options.state.databases.all(), (it) => [it, it.sequence]),
    )
    this.#scanAtMs = options.clock.nowMs() + CHECK_MS
  }

  /** Visits at most one database, so that thousands of them leave room for clients. */
  tick(): void {
    if (this.#isMeasuring) return
    if (this.#queue.size === 0) this.#scan()
    const [database] = this.#queue
    if (!database) return
    this.#queue.delete(database)
    if (!this.#isWritable(database)) return
    const watch = this.#watches.get(database)!
    watch.pausedUntilMs = Infinity
    const { unstored } = watch
    const work = unstored ? this.#store(database, watch, unstored) : this.#measure(database, watch)
    void work.then((pauseMs) => (watch.pausedUntilMs = this.#options.clock.nowMs() + pauseMs))
  }

  #scan(): void {
    const { state, clock } = this.#options
    if (state.appliedIndex === this.#settledIndex) return
    const nowMs = clock.nowMs()
    if (nowMs < this.#scanAtMs) return
    this.#scanAtMs = nowMs + SCAN_MS
    let isSettled = true
    for (const database of state.databases.all()) {
      if (database.pageCount < PAGES_MIN || !this.#isWritable(database)) continue
      let watch = this.#watches.get(database)
      if (!watch) this.#watches.set(database, (watch = createWatch()))
      const isBusy = watch.unstored !== undefined || watch.pausedUntilMs === Infinity
      if (!isBusy && watch.checkedSequence === database.sequence) continue
      isSettled = false
      if (watch.pausedUntilMs <= nowMs) this.#queue.add(database)
    }
    if (isSettled) this.#settledIndex = state.appliedIndex
  }

  /** Copies, drafts and databases that are moving or being imported are left alone. */
  #isWritable(database: Database): boolean {
    const { databases } = this.#options.state
    return databases.find(database.name) === database && stateOf(database) === 'active'
  }

  /** Resolves with the time until the next visit, as `#store` does. */
  async #measure(database: Database, watch: Watch): Promise<number> {
    const { id, sequence } = database
    const isUnchanged = this.#firstSequences.get(database) === sequence
    const { sql, state, published } = this.#options
    this.#isMeasuring = true
    try {
      await new Promise<void>((resolve) => published.whenPublished(state.appliedIndex, resolve))
      const command = { kind: 'measureTables', database: id, isUnchanged } as const
      const { cookie, tables } = await sql.request(command, 'tablesMeasured')
      watch.checkedSequence = sequence
      if (tables.length > 0) watch.unstored = { cookie, tables }
      else watch.postponedSinceMs = undefined
      return watch.unstored ? REGISTRATION_MS : CHECK_MS
    } catch {
      // A read fails if the SQL worker is overloaded or is repairing pages, which clients report.
      return FAILURE_PAUSE_MS
    } finally {
      this.#isMeasuring = false
    }
  }

  async #store({ name }: Database, watch: Watch, measured: MeasuredTables): Promise<number> {
    const { store, clock } = this.#options
    watch.postponedSinceMs ??= clock.nowMs()
    const isOverdue = clock.nowMs() - watch.postponedSinceMs >= OVERDUE_MS
    const error = await store(name, { ...measured, isOverdue })
    if (error?.code === 'UNAVAILABLE') return SCAN_MS
    watch.unstored = undefined
    if (!error) watch.postponedSinceMs = undefined
    // A database at its size limit is tried again only after its next commit.
    if (error?.code !== 'DATABASE_FULL') watch.checkedSequence = undefined
    return !error || error.code === 'TRANSACTION_CONFLICT' ? 0 : FAILURE_PAUSE_MS
  }
}

function createWatch(): Watch {
  return {
    checkedSequence: undefined,
    pausedUntilMs: 0,
    unstored: undefined,
    postponedSinceMs: undefined,
  }
}
