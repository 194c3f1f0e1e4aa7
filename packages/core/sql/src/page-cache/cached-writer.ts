// SQLite cannot wait for a page. A statement that misses one fails, and runs again when the page has
// arrived. The application sees only the last run.

import type { Clock } from '@quorumlite/runtime'
import {
  type CommittedWriter,
  firstWord,
  type GrantWriter,
  isSlowPath,
  type LocalOutcome,
  type LocalWriter,
  type NowOrSoon,
  type SlowPath,
  type Statement,
  type TableList,
} from '@quorumlite/wire'
import type { CachedDatabase } from './cached-database.ts'
import type { DatabasePolicy } from './database-policy.ts'

/** A statement that misses more pages than this, as a scan does, continues on the leader. */
const MISSES_MAX = 12
/** So does a statement that has waited this long for pages. */
const WAIT_MS_MAX = 250

export interface CachedWriterOptions {
  readonly database: CachedDatabase
  readonly policy: DatabasePolicy
  readonly clock: Clock
  /** Begins to write on top of the cached version. */
  readonly connect: () => LocalWriter | SlowPath
  /** Resolves with whether the page is cached now. */
  readonly loadPage: (pgno: number) => Promise<boolean>
}

type Attempt = LocalOutcome | SlowPath

/** Runs the transactions of one write lock grant on a page cache. */
export class CachedWriter implements GrantWriter {
  readonly #options: CachedWriterOptions
  /** Undefined before the first statement, and after a miss has aborted SQLite's transaction. */
  #connection: LocalWriter | undefined
  #committed: CommittedWriter | undefined
  /** The writes of the grant, from which the changes that a miss has undone are restored. */
  readonly #history: (Statement | 'commit')[] = []
  /** The length of the part of `#history` whose changes the connection has. */
  #applied = 0
  /** Lets a statement notice that its transaction was abandoned while it waited for a page. */
  #endedTransactions = 0
  #isReleased = false

  constructor(options: CachedWriterOptions) {
    this.#options = options
  }

  get mayShareCommit(): boolean {
    return this.#connection?.mayShareCommit ?? false
  }

  get writtenTables(): TableList {
    return this.#applied === this.#history.length ? this.#connection?.writtenTables : undefined
  }

  run(statement: Statement, clock: () => number): NowOrSoon<Attempt> {
    const refusal = this.#options.policy.admit(statement.sql)
    if (refusal) return refusal
    const attempt = this.#attempt(statement, clock)
    return typeof attempt === 'number' ? this.#runAfterFetch(statement, clock, attempt) : attempt
  }

  endTransaction(rollsBack: boolean): boolean {
    const { database, loadPage } = this.#options
    const history = this.#history
    if (this.#isReleased) return false
    this.#endedTransactions++
    const start = history.lastIndexOf('commit') + 1
    if (rollsBack) history.length = start
    else history.push('commit')
    // The transaction has not run on the connection, which first has to restore earlier ones.
    if (!this.#connection || this.#applied < start) return true
    this.#applied = history.length
    const isEnded = this.#connection.endTransaction(rollsBack)
    // FTS5 writes its index when a transaction ends.
    const missed = database.takeMiss()
    if (missed) void loadPage(missed)
    return isEnded
  }

  avoid(sql: string): void {
    this.#options.database.isInvalid = true
    this.#options.policy.onMismatch(sql)
  }

  /** The other writer fetches no pages: it needs the ones that this writer has just used. */
  openCommitted(): CommittedWriter | SlowPath {
    const { database } = this.#options
    const writer = this.#connection?.openCommitted() ?? 'cache_miss'
    database.takeMiss()
    if (isSlowPath(writer)) return writer
    this.#committed = writer
    const ignoringMiss = <T>(result: T): T => {
      database.takeMiss()
      return result
    }
    return {
      index: 0,
      run: (statement) => (this.#isReleased ? 'error' : ignoringMiss(writer.run(statement))),
      endTransaction: (rollsBack) =>
        !this.#isReleased && ignoringMiss(writer.endTransaction(rollsBack)),
      release: () => this.#releaseCommitted(),
    }
  }

  release(): void {
    this.#isReleased = true
    this.#releaseCommitted()
    this.#disconnect()
  }

  #releaseCommitted(): void {
    this.#committed?.release()
    this.#committed = undefined
  }

  async #runAfterFetch(statement: Statement, time: () => number, pgno: number): Promise<Attempt> {
    const { policy, clock, loadPage } = this.#options
    const endMs = clock.nowMs() + WAIT_MS_MAX
    const endedTransactions = this.#endedTransactions
    let attempt: Attempt | number = pgno
    for (let misses = 1; typeof attempt === 'number'; misses++) {
      // The page is fetched even if the statement does not wait, so that the cache warms up.
      const fetched = loadPage(attempt)
      const mayWait =
        misses <= MISSES_MAX &&
        clock.nowMs() < endMs &&
        policy.mayWaitForPage(this.#history.length - this.#applied)
      if (!mayWait || !(await fetched)) return 'cache_miss'
      if (endedTransactions !== this.#endedTransactions) return 'error'
      attempt = this.#attempt(statement, time)
    }
    return attempt
  }

  /** Runs the statement once. Returns the number of the page that it has missed, if any. */
  #attempt(statement: Statement, clock: () => number): Attempt | number {
    const { database } = this.#options
    if (this.#isReleased) return 'error'
    const connection = this.#restore()
    const outcome = isSlowPath(connection) ? connection : this.#step(connection, statement, clock)
    const missed = database.takeMiss()
    const isQuery = firstWord(statement.sql) === 'select'
    if (missed) {
      if (isSlowPath(connection) || connection.hasVirtualTables) this.#disconnect()
      else if (!isQuery) this.#undoTransaction(connection)
      return missed
    }
    if (outcome === 'mismatch') this.avoid(statement.sql)
    if (isSlowPath(outcome)) return outcome
    this.#options.policy.onRanLocally()
    if (!isQuery) this.#applied = this.#history.push(outcome.statement)
    return outcome
  }

  /** Returns a connection that has all changes in the history. */
  #restore(): LocalWriter | SlowPath {
    const connection = this.#connection ?? this.#options.connect()
    if (isSlowPath(connection)) return connection
    this.#connection = connection
    for (; this.#applied < this.#history.length; this.#applied++) {
      const write = this.#history[this.#applied]!
      const isDone =
        write === 'commit' ? connection.endTransaction(false) : !isSlowPath(connection.run(write))
      if (isDone) continue
      this.#disconnect()
      return 'cache_miss'
    }
    return connection
  }

  /**
   * A virtual table can keep wrong state after a failed read, even beyond a rollback to a savepoint,
   * so its connection has to start over. Other connections keep their earlier transactions.
   */
  #step(connection: LocalWriter, statement: Statement, clock: () => number): Attempt {
    const { database } = this.#options
    if (!connection.hasVirtualTables) database.onMiss = 'fail-statement'
    try {
      return connection.run(statement, clock)
    } finally {
      database.onMiss = 'abort-transaction'
    }
  }

  /** A write that has missed a page may be half done, so its whole transaction is rolled back. */
  #undoTransaction(connection: LocalWriter): void {
    if (connection.endTransaction(true)) this.#applied = this.#history.lastIndexOf('commit') + 1
    else this.#disconnect()
    this.#options.database.takeMiss()
  }

  #disconnect(): void {
    this.#connection?.release()
    this.#connection = undefined
    this.#applied = 0
  }
}
