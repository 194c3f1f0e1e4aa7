import type { Clock } from '@quorumlite/runtime'
import type { PublishedIndex, SqlClient } from '@quorumlite/sql'
import { stateOf, type TrimChangesRequest } from '@quorumlite/wire'
import type { Database } from '../state-machine/database-catalog.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import { FeedAges } from './feed-ages.ts'
import { findLastExpired, readFeedSummary } from './feed-queries.ts'
import { TrustedClock } from './trusted-clock.ts'

export interface FeedExpiryOptions {
  readonly state: StateMachine
  readonly sql: SqlClient
  readonly published: PublishedIndex
  readonly clock: Clock
  /** The names of the databases that have an interactive transaction, by its id. */
  readonly openTransactions: ReadonlyMap<number, string>
  /** Runs the request as a write, and resolves when it has ended in any way. */
  readonly trim: (request: TrimChangesRequest) => Promise<void>
}

/** The schedule of one database. Times are by the monotonic clock. */
interface Watch {
  readonly database: Database
  sequence: number
  changedAtMs: number
  /** Undefined until the database is read, and if it has no feed. */
  ages: FeedAges | undefined
  /** When the feed has to be read. Infinity if it has not changed since `readAtMs`. */
  readDueMs: number
  readAtMs: number
  /** The times of rows lead to one search in each interval, because each may end in a commit. */
  datedNotBeforeMs: number
  /** Nothing is done before this time. It is Infinity while work is in progress. */
  pausedUntilMs: number
  /** The row through which the last trim should have deleted. */
  trimmedThrough: number
  /** Since when a trim has waited for the transactions of the database. */
  yieldsSinceMs: number | undefined
}

const SCAN_MS = 250
/** Without commits, the databases are scanned only when one is due, and at least this often. */
const IDLE_SCAN_MS = 10_000
const RETRY_MS = 10_000
/** A write that waits for the write lock can end an idle transaction, so a trim first yields. */
const YIELD_MS_MAX = 60_000
/** Databases are read one at a time, and only so many in each tick, to leave room for clients. */
const VISITS_PER_TICK = 50
const TRIMS_MAX = 64
/** The schema and the two tables of a feed each have a page. */
export const FEED_PAGES_MIN = 3

/**
 * Deletes the rows of change feeds that are older than their `keepMs`, on the leader, whether or
 * not the databases are written. One instance serves one term. A database without a feed is read
 * once, and then again only if its feed is configured.
 */
export class FeedExpiry {
  readonly #options: FeedExpiryOptions
  readonly #trusted: TrustedClock
  readonly #watches = new Map<number, Watch>()
  readonly #queue = new Set<Watch>()
  #scannedIndex = 0
  #scanAtMs: number
  #dueMs = 0
  #isVisiting = false
  #trims = 0

  constructor(options: FeedExpiryOptions) {
    this.#options = options
    this.#trusted = new TrustedClock(options.clock, options.state)
    this.#scanAtMs = options.clock.nowMs() + SCAN_MS
  }

  tick(): void {
    const { clock, state } = this.#options
    this.#trusted.observe()
    const nowMs = clock.nowMs()
    const hasNews = state.appliedIndex !== this.#scannedIndex || nowMs >= this.#dueMs
    if (hasNews && nowMs >= this.#scanAtMs) this.#scan(nowMs)
    if (this.#queue.size > 0 && !this.#isVisiting) void this.#visitQueued()
  }

  /** Called after a request to enable, change or disable the feed of this database. */
  onConfigured(name: string): void {
    const database = this.#options.state.databases.find(name)
    const watch = database && this.#watches.get(database.id)
    if (watch) watch.readDueMs = 0
  }

  #scan(nowMs: number): void {
    const { state, clock } = this.#options
    const offsetMs = clock.wallMs() - nowMs
    this.#scannedIndex = state.appliedIndex
    this.#scanAtMs = nowMs + SCAN_MS
    this.#dueMs = nowMs + IDLE_SCAN_MS
    for (const id of this.#watches.keys()) if (!state.databases.get(id)) this.#watches.delete(id)
    for (const database of state.databases.all()) {
      if (database.pageCount < FEED_PAGES_MIN || !this.#isServed(database)) continue
      const watch = this.#watches.get(database.id) ?? this.#watch(database, nowMs)
      this.#noteCommits(watch, nowMs)
      const { ages, readDueMs, datedNotBeforeMs, pausedUntilMs } = watch
      const datedMs = Math.max((ages?.datedAtWallMs ?? Infinity) - offsetMs, datedNotBeforeMs)
      const workMs = Math.min(readDueMs, ages?.sureAtMs ?? Infinity)
      const dueMs = Math.max(Math.min(workMs, datedMs), pausedUntilMs)
      if (dueMs > nowMs) this.#dueMs = Math.min(this.#dueMs, dueMs)
      else if (workMs <= nowMs || ages?.ruleAt(nowMs)) this.#queue.add(watch)
      else this.#dueMs = Math.min(this.#dueMs, workMs)
    }
  }

  #isServed(database: Database): boolean {
    const { databases } = this.#options.state
    return databases.find(database.name) === database && stateOf(database) === 'active'
  }

  #watch(database: Database, nowMs: number): Watch {
    const watch: Watch = {
      database,
      sequence: database.sequence,
      changedAtMs: nowMs,
      ages: undefined,
      readDueMs: 0,
      readAtMs: 0,
      datedNotBeforeMs: 0,
      pausedUntilMs: 0,
      trimmedThrough: 0,
      yieldsSinceMs: undefined,
    }
    this.#watches.set(database.id, watch)
    return watch
  }

  #noteCommits(watch: Watch, nowMs: number): void {
    if (watch.sequence === watch.database.sequence) return
    watch.sequence = watch.database.sequence
    watch.changedAtMs = nowMs
    if (watch.ages)
      watch.readDueMs = Math.min(watch.readDueMs, watch.readAtMs + watch.ages.intervalMs)
  }

  async #visitQueued(): Promise<void> {
    this.#isVisiting = true
    let visits = 0
    for (const watch of this.#queue) {
      if (visits++ === VISITS_PER_TICK || this.#trims === TRIMS_MAX) break
      this.#queue.delete(watch)
      if (!this.#isServed(watch.database)) continue
      watch.pausedUntilMs = Infinity
      // A read fails if the SQL worker is overloaded or is repairing pages, which clients report.
      await this.#visit(watch).catch(() => {
        watch.readDueMs = 0
        this.#pause(watch, RETRY_MS)
      })
    }
    this.#isVisiting = false
  }

  async #visit(watch: Watch): Promise<void> {
    const { sql, clock } = this.#options
    if (watch.readDueMs <= clock.nowMs()) await this.#read(watch)
    const { ages, database } = watch
    this.#trusted.observe()
    const rule = ages?.ruleAt(clock.nowMs())
    if (!ages || !rule) return this.#pause(watch, 0)
    if (this.#yields(watch)) return this.#pause(watch, SCAN_MS)
    await this.#published()
    const last = await findLastExpired(sql, database.id, rule)
    if (!last) {
      ages.forgetThrough(rule.sureThrough)
      watch.datedNotBeforeMs = clock.nowMs() + ages.intervalMs
      watch.yieldsSinceMs = undefined
    }
    const hasFailed = last?.number === watch.trimmedThrough
    watch.trimmedThrough = last && !hasFailed ? last.number : 0
    if (!last || hasFailed) return this.#pause(watch, hasFailed ? RETRY_MS : 0)
    if (!this.#isServed(database)) return this.#pause(watch, 0)
    this.#trims++
    void this.#options.trim({ database: database.name, ...last, keepsRow: false }).then(() => {
      this.#trims--
      this.#queue.add(watch)
    })
  }

  async #read(watch: Watch): Promise<void> {
    const { sql, clock } = this.#options
    this.#noteCommits(watch, clock.nowMs())
    watch.readAtMs = clock.nowMs()
    watch.readDueMs = Infinity
    await this.#published()
    const summary = await readFeedSummary(sql, watch.database.id)
    watch.ages = summary && (watch.ages ?? new FeedAges(summary, this.#trusted))
    // The summary may include a commit that was applied during the read.
    this.#noteCommits(watch, clock.nowMs())
    this.#trusted.observe()
    if (summary) watch.ages?.update(summary, watch.changedAtMs)
  }

  #yields(watch: Watch): boolean {
    const { openTransactions, clock } = this.#options
    if (![...openTransactions.values()].includes(watch.database.name)) return false
    watch.yieldsSinceMs ??= clock.nowMs()
    return clock.nowMs() - watch.yieldsSinceMs < YIELD_MS_MAX
  }

  #pause(watch: Watch, durationMs: number): void {
    watch.pausedUntilMs = this.#options.clock.nowMs() + durationMs
    this.#dueMs = 0
  }

  /** Resolves when reads see all commits that are applied now. */
  #published(): Promise<void> {
    const { published, state } = this.#options
    return new Promise((resolve) => published.whenPublished(state.appliedIndex, resolve))
  }
}
