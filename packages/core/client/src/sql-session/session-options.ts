// What the host of an SQL session (the shell, the gateway, a migrator) gives it, and what it gets
// back. sql-session.ts describes the session itself.

import type { Clock } from '@quorumlite/runtime'
import type { SqlParameters } from '@quorumlite/wire'
import type { Database } from '../api/database.ts'
import type { AttachOptions, BeginOptions, QueryOptions, ReadOptions } from '../api/options.ts'
import type { ExecuteResult } from '../api/result.ts'
import type { OpenTransaction } from '../api/transaction.ts'
import type { ParsedSql, SettingChange } from '../sql-text/parse-sql.ts'

export interface SqlSessionOptions {
  /**
   * Returns the database, for each call that needs a node. It may connect first; if that fails, so
   * does the statement. The session neither uses nor changes the settings of this handle.
   */
  readonly database: (signal: AbortSignal | undefined) => Database | Promise<Database>
  /**
   * The options of each statement, such as the format of its rows. If they are those of an adapter,
   * the session begins with the adapter's settings.
   */
  readonly statementOptions?: QueryOptions
  /** The options of each transaction, such as its duration. `concurrent` applies to a plain BEGIN. */
  readonly beginOptions?: BeginOptions
  /** The initial settings, for example the `settings` of an earlier session. */
  readonly settings?: readonly SettingChange[]
  /**
   * What `PRAGMA foreign_keys` does (docs/reference/pragmas.md#foreign-keys).
   * - `connection`, the default: it is ignored within a transaction, as in SQLite.
   * - `script`: it also applies within a transaction, until the end of that.
   */
  readonly foreignKeyRules?: 'connection' | 'script'
  /** The `memory` of an earlier session, which this one continues. */
  readonly memory?: SessionMemory
  /**
   * If true, a plain BEGIN that has only read for a while gives up the write lock, as programs that are
   * written for SQLite expect. Otherwise it is the same as BEGIN IMMEDIATE.
   */
  readonly yieldsWhileReading?: boolean
  /** Measures how long such a BEGIN has only read. Default: the clock of the client. */
  readonly clock?: Clock
  /** A transaction of the host. The session treats it as held (see `hold`), and never commits it. */
  readonly within?: OpenTransaction
  /** Runs before the session commits a transaction. If it throws, the transaction stays open. */
  readonly beforeCommit?: (transaction: OpenTransaction) => Promise<void>
}

/** The values of two SQL functions. A value is undefined if the session cannot know it. */
export interface Counters {
  readonly lastInsertRowid: bigint | undefined
  readonly changes: number | undefined
}

/** What a session remembers of its earlier statements, besides the settings. */
export interface SessionMemory {
  /** If undefined, last_insert_rowid() and changes() are refused until the first write. */
  readonly counters: Counters | undefined
  /** Whether the last statement was a COMMIT that failed and certainly committed nothing. */
  readonly isAfterFailedCommit: boolean
}

/** What applies to one call of a session, or to all calls of one request. */
export interface SessionCall {
  /** Cancels the call. Within a transaction, it also rolls that back. */
  readonly signal?: AbortSignal | undefined
  /** The timeout for each statement or batch. Default: the client's. */
  readonly timeoutMs?: number | undefined
  /** The options of reads outside transactions, and of read-only transactions. */
  readonly readOptions?: ReadOptions & AttachOptions
  /**
   * Returns how many bytes the rows of the next statement may take outside a transaction. It is
   * called within one, too, and may throw to refuse the statement.
   */
  bytesLeft?(): number
  /** Called when something was committed, or may have been. */
  onWrite?(): void
}

export interface SessionStatement {
  readonly parsed: ParsedSql
  readonly params?: SqlParameters | undefined
}

/** The result of a read or a write. Only a write outside a transaction has a `position` to rely on. */
export type RunResult<T> = Pick<
  ExecuteResult<T>,
  'rows' | 'columns' | 'columnTypes' | 'changes' | 'lastInsertRowid'
> &
  Partial<Pick<ExecuteResult<T>, 'position'>>

/** The result of a statement that only changes the state of its session. */
export const NO_RESULT: RunResult<never> = {
  columns: [],
  rows: [],
  changes: 0,
  lastInsertRowid: undefined,
}
