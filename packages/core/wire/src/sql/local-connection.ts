// The connections on which a driver runs transactions in the thread of the application. The node in
// that process implements them, in @quorumlite/sql.

import type { Failure } from '../failure.ts'
import type { PinnedSnapshot } from '../messages/client-request.ts'
import type {
  KeyRange,
  KeyRequest,
  LoggedStatement,
  Statement,
  StatementResult,
} from '../messages/statement.ts'
import type { SlowPath } from './slow-path.ts'
import type { TableList } from './table-list.ts'

export type LocalOutcome = {
  /** The statement, with the time, the random values and the keys that it has used. */
  readonly statement: Statement
  /** Absent unless the statement has generated keys that are not reserved. */
  readonly generated?: readonly GeneratedKeys[] | undefined
  /** As `Footprint` in @quorumlite/sqlite. If it is absent, the statement may have used any row. */
  readonly footprint?:
    | (Record<'reads' | 'writes', readonly number[] | undefined> & {
        readonly generated: readonly number[]
        readonly isOvertaken: boolean
      })
    | undefined
} & (
  | { readonly result: StatementResult; readonly encoded: Uint8Array }
  /** The statement has violated a constraint, and its transaction goes on. */
  | { readonly failure: Failure }
)

/** The keys that a statement has generated for one table. */
export interface GeneratedKeys {
  readonly table: string
  readonly first: bigint
  /** What `first` would have been without the inputs of the statement. */
  readonly natural: bigint
  count: number
}

export interface LocalConnection {
  /**
   * Runs a statement within the budget of the calling thread. Returns the reason if a worker has to
   * run it, as after any error but that of a constraint. The connection must then be released.
   *
   * @param clock returns the current time for the statement, in milliseconds since 1970
   */
  run(statement: Statement, clock?: () => number): LocalOutcome | SlowPath
  /** Discards all changes, and lets others use the connection. Call it only once. */
  release(): void
}

/** A connection that reads one version of a database. */
export interface LocalSnapshot extends LocalConnection {
  /** Names the version for a worker, for as long as this connection is not released. */
  readonly pinned: PinnedSnapshot
  /** The statements that have changed a setting, which a worker would have to repeat. */
  readonly settings: readonly Statement[]
}

/**
 * A connection whose changes nothing else sees. It runs transactions one after the other, each on
 * top of those before it.
 */
export interface LocalWriter extends LocalConnection {
  /** False if the transactions could notice that they share a commit on the leader. */
  readonly mayShareCommit: boolean
  /** False if the schema is known to have no virtual tables. */
  readonly hasVirtualTables: boolean
  /** The tables that its transactions may have written. Undefined means any table. */
  readonly writtenTables: TableList
  /**
   * Ends a transaction, and begins the next. Returns false if the leader has to end it, for example
   * because it violates a deferred constraint. The connection must then be released.
   */
  endTransaction(rollsBack: boolean): boolean
  /** Leaves this SQL text to the leader from now on, because it had another outcome there. */
  avoid(sql: string): void
  /** Opens another writer on a committed version, without the changes of this one. */
  openCommitted(): CommittedWriter | SlowPath
}

export interface CommittedWriter extends Pick<LocalWriter, 'run' | 'endTransaction' | 'release'> {
  /** The writer sees the commits up to this log index. With 0, it sees the grant's version. */
  readonly index: number
}

/**
 * Runs a concurrent transaction on a committed version and its own changes, without the write lock.
 * The caller adds each outcome to the log, and commits by replaying that log with the lock.
 */
export interface UnlockedWriter {
  /**
   * Does a bounded amount of work for a statement. After `again`, the caller repeats the call before
   * any other writer's, which could take the connection. After `needs_keys`, it first reserves the
   * keys. A reason means that the statement has to run elsewhere.
   */
  attempt(
    statement: Statement,
    log: readonly LoggedStatement[],
  ): LocalOutcome | 'again' | 'needs_keys' | SlowPath
  /** The keys to reserve. Empty if another transaction has reserved enough of them meanwhile. */
  keysToReserve(): readonly KeyRequest[]
  /**
   * Takes the answer to `keysToReserve`. Returns false if it lacks a table. `release` is called when
   * no transaction needs the reservation any more.
   */
  addKeys(reserved: readonly KeyRange[], release: () => void): boolean
  /** Gives up the connection. The keys stay reserved, because the commit needs them. */
  release(): void
  /** To be called when the transaction has ended. */
  releaseKeys(): void
}

/** An `UnlockedWriter` in the calling thread, with the ID of its database. */
export interface LocalUnlockedWriter {
  readonly writer: UnlockedWriter
  readonly database: number
  /** It sees at least the commits up to this log index. */
  readonly index: number
}

/** A `LocalWriter` whose statements may have to wait for pages. */
export interface GrantWriter extends Omit<LocalWriter, 'run' | 'hasVirtualTables'> {
  run(statement: Statement, clock: () => number): NowOrSoon<LocalOutcome | SlowPath>
}

/** A value, or a promise of it if the call has to wait, which takes a few milliseconds. */
export type NowOrSoon<T> = T | Promise<T>

/** The methods that begin a transaction return the reason if it has to run on a worker. */
export interface LocalTransactions {
  /**
   * Whether this thread is temporarily leaving disk reads to the workers, because they were slow.
   */
  readonly isDiskSlow: boolean
  /** Begins to write on top of the state at this log index, for a leader of this release. */
  beginWriting(database: string, index: number, release: string): NowOrSoon<LocalWriter | SlowPath>
  /** Begins to read, linearizably or on a state that has at least the log index `minimum`. */
  beginReading(
    database: string,
    minimum: number | 'linearizable',
  ): NowOrSoon<LocalSnapshot | SlowPath>
  /** Begins a concurrent transaction, on a state that a linearizable read could see. */
  beginUnlocked(database: string): NowOrSoon<LocalUnlockedWriter | SlowPath>
  /** Calls `work` now, or in a later event loop turn if SQL has used up this turn's time budget. */
  inTimeSlice<T>(work: () => T): NowOrSoon<T>
  /** Calls `step` in time slices while it returns `again`. No other call takes a step in between. */
  stepInTimeSlices<T>(step: () => T | 'again'): NowOrSoon<T>
  /** The tables on which the result of a query depends. Undefined if they are not known. */
  tablesOf(database: string, sql: string): readonly string[] | undefined
}
