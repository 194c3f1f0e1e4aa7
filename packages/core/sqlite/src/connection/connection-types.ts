// The interface of one SQLite connection on a page store. wasm-connection.ts implements it.
import type { ChangeListener } from '../module/change-listener.ts'
import type { KeySource } from '../module/key-source.ts'
import type { Setting } from './statement-kind.ts'
import type { Statement } from './statement-types.ts'
import type { IntegerMode } from './values.ts'
import type { TableList } from './written-tables.ts'

/**
 * A profile determines which SQL a connection accepts.
 * - `writer`: for a connection that runs the writes of all clients. Refuses SQL that would affect
 *   later requests.
 * - `reader`: refuses the same as `writer`, and also all writes.
 * - `unrestricted`: refuses nothing, and is meant for tests and tools.
 */
export type ConnectionProfile = 'writer' | 'reader' | 'unrestricted'

/** Whether a connection reads the committed version, or the newest speculative one. */
export type ConnectionView = 'committed' | 'speculative'

export interface ConnectOptions {
  readonly view: ConnectionView
  /**
   * Whether the connection may write. With the committed view, its changes stay in its page cache,
   * where no other connection sees them, and it can only roll them back. Default: false.
   */
  readonly writable?: boolean
  readonly profile: ConnectionProfile
  /** How integers are decoded by default. Default: `number`. */
  readonly integers?: IntegerMode
  /**
   * Maximum size of a text, blob or row; larger ones fail with SQLITE_TOOBIG. The limit exists
   * because WebAssembly memory never shrinks. Default: 72 MiB, or SQLite's limit of 1 GB for the
   * profile `unrestricted`.
   */
  readonly valueBytesMax?: number
  /** Number of statements that `cached()` keeps. Default: 64. */
  readonly cachedStatements?: number
}

export interface Prepared {
  /** Undefined if the text contains only blanks, comments and semicolons. */
  readonly statement: Statement | undefined
  /**
   * Offset of the next statement in UTF-16 code units: `sql.slice(tailOffset)` is the rest of the
   * text.
   */
  readonly tailOffset: number
}

/**
 * Every method throws ClosedError once the connection or its store is closed. SQLITE_INTERRUPT
 * closes the connection if SQLite had to be stopped during a compilation or a single function call.
 */
export interface Connection extends Disposable {
  readonly view: ConnectionView
  readonly writable: boolean
  readonly profile: ConnectionProfile
  readonly closed: boolean
  /**
   * False inside a transaction. Check it after every statement: `INSERT OR ROLLBACK` and some
   * errors end a transaction.
   */
  readonly autocommit: boolean
  /** Number of rows that the last completed INSERT, UPDATE or DELETE changed. */
  readonly changes: number
  /**
   * False once SQL has changed state that `resetRequestState` cannot restore: temporary objects, the
   * settings of an FTS5 table, or the estimates of the planner ("Plans" in wasm/README.md).
   */
  readonly isResettable: boolean
  /** Chooses the keys of new rows instead of SQLite. `resetRequestState` leaves it in place. */
  keySource: KeySource | undefined
  /** Set it before each transaction, which forgets that the listener has refused a commit. */
  changeListener: ChangeListener | undefined

  /** Prepares the first statement of `sql` from `fromOffset` on. Throws SqliteError. */
  prepare(sql: string, fromOffset?: number): Prepared
  /**
   * Returns a cached statement for this text, reset and without bindings. Do not dispose it, and do
   * not use it after the next call with the same text. Throws SqliteError: SQLITE_MISUSE if the
   * text does not contain exactly one statement.
   */
  cached(sql: string): Statement
  /**
   * Prepares the statements of a script one at a time, so that each one sees the schema changes of
   * the previous ones. A statement is closed when the next one is requested.
   *
   * With `hostControl`, transaction control and PRAGMAs that change a setting are not refused. They
   * do nothing when they run: the caller finds them by their `kind`, and calls `controlTransaction`
   * or `set`.
   */
  statements(sql: string, options?: { readonly hostControl?: boolean }): IterableIterator<Statement>
  /** Runs all statements of `sql`, and discards rows. */
  exec(sql: string): void
  /**
   * Calls `step` until it returns false. Each call runs one of the statements in `texts`.
   * Statements that call functions in JavaScript need a timer, and in this loop they share one. If
   * the timer stops a statement, no `finally` block in `step` runs.
   */
  repeat(texts: readonly ({ readonly sql: string } | undefined)[], step: () => boolean): void
  lastInsertRowid(): number | bigint
  /** Tells a `lastInsertRowid()` of 0 from none. */
  readonly hasInserted: boolean

  /** Begins a transaction, also if the profile refuses BEGIN in SQL text. Default: immediate. */
  begin(mode?: 'deferred' | 'immediate'): void
  /**
   * Reads the database, as every query does at its start. That loads the schema if it has changed,
   * and begins the snapshot of a deferred transaction. Throws SqliteError.
   */
  refresh(): void
  /**
   * Reads about `bytes` more of the schema and its statistics, and says how much of the current schema
   * the connection has. It is `unsuitable` if it cannot be read in steps, or within `memoryBytesMax`.
   * After the first call, no statement reads the schema by itself: it fails with SQLITE_SCHEMA instead.
   * The connection must not change the schema. Throws SqliteError.
   */
  readSchema(bytes: number, memoryBytesMax: number): 'complete' | 'partial' | 'unsuitable'
  commit(): void
  /** Does nothing outside a transaction, or if the connection is closed. */
  rollback(): void
  /**
   * Runs one statement of transaction control, such as SAVEPOINT, also if the profile refuses it.
   */
  controlTransaction(sql: string): void
  /**
   * Changes a setting until `resetRequestState`. Unlike in SQLite, `foreign_keys` can also be
   * changed inside a transaction.
   */
  set(setting: Setting, on: boolean): void
  /**
   * Until `resetRequestState` or a call with false, a statement fails instead of changing rows through
   * a foreign key action. Its message is `foreign key action on table NAME`.
   */
  refuseForeignKeyActions(refuses?: boolean): void
  /**
   * Keeps the queries of `inspect`, which must read only the schema, out of the footprint. A pragma
   * function would otherwise count as having read anything.
   */
  inspectSchema<T>(inspect: () => T): T
  /**
   * Calls `replay` with foreign keys, change capture and all but temporary triggers turned off. Its
   * statements do not count for changes() and last_insert_rowid().
   */
  replaying<T>(replay: () => T): T
  /**
   * Whether SQL text may contain BEGIN, COMMIT, ROLLBACK, SAVEPOINT, RELEASE. Default: false;
   * `unrestricted`: true.
   */
  setAllowTransactions(allowed: boolean): void
  /**
   * Lets SQL create temporary objects of this total size, until `resetRequestState`. See
   * `isResettable`.
   */
  allowTemporaryObjects(bytesMax: number): void
  /**
   * Restores the initial state for the next request: rolls back an open transaction, closes running
   * statements, restores the settings, refuses transaction control in SQL text, sets
   * last_insert_rowid() and changes() to 0.
   */
  resetRequestState(): void
  /**
   * Separates requests that share a transaction: restores the settings, and sets
   * last_insert_rowid() and changes() to 0. Throws SqliteError if the previous request violates a
   * deferred constraint.
   */
  nextRequest(): void
  /**
   * Separates the statements of a request: `lastInsertRowid()` is 0 until a row is inserted. The
   * SQL function keeps its value.
   */
  nextStatement(): void
  /**
   * Returns the tables that the connection may have changed since the last call. Only the profile
   * `writer` tracks them. The method also works after the connection was closed.
   */
  takeWrittenTables(): TableList
}
