import type {
  CacheUpdate,
  CaptureRequest,
  Failure,
  FetchedPages,
  FetchPagesRequest,
  GrantCommit,
  KeyRange,
  KeyRequest,
  PinnedSnapshot,
  TableList,
  ReplayAheadRequest,
} from '@quorumlite/wire'
import type {
  MeasureTablesCommand,
  StoreStatisticsCommand,
  TablesMeasured,
} from './planner-messages.ts'
import type { StatementCountsReport } from './statistics-messages.ts'

// Requests of clients: writes, interactive transactions, queries, and exports.

export type RequestCommand =
  | ExecuteCommand
  | ImportCommand
  | PutCommitCommand
  | MeasureTablesCommand
  | StoreStatisticsCommand
  | BeginCommand
  | StepCommand
  | CommitCommand
  | RollbackCommand
  | QueryCommand
  | ExportCommand
  | FetchPagesCommand
  | PurgeRecentCommitsCommand
  | GrantCreditCommand
  | CancelCommand
  | ResumeStreamCommand
  | ReleaseResultCommand
  | WithdrawStreamCommand
  | WithdrawBlockedCommand
  | TouchTransactionCommand
  | ReleaseKeysCommand
  | ReplayAheadCommand

export type RequestReport =
  | Executed
  | WritesSplit
  | WriteMoved
  | Refused
  | Begun
  | Stepped
  | RolledBack
  | TransactionEnded
  | RowsReport
  | ReadDelayed
  | ExportChunkReport
  | FetchedPagesReport
  | TablesMeasured
  | StatementCountsReport
  | SqlTimeReport

/**
 * Identifies what a writer executed. The replica keeps it with the log entry. If term or epoch are
 * not current any more, the commit was aborted, and the result is ignored.
 */
export interface Execution {
  readonly database: number
  /** The term of the leader. */
  readonly term: number
  /** Counts the aborts of speculative commits in the database. */
  readonly epoch: number
  /** The number of the speculative commit. Increases within a database; 0 if no page changed. */
  readonly speculation: number
}

/** A command that may wait for the write lock of a database, or for a reader thread. */
export interface FromStream {
  /** The id of the client stream, from 1. Streams get the write lock round-robin. */
  readonly stream?: number | undefined
  /**
   * The id of the stream's principal; 0 or absent for the cluster secret. The round robin chooses
   * a principal first, and then one of its streams.
   */
  readonly principal?: number | undefined
  /** Whether the principal has the role `admin` for all databases of the request. */
  readonly isAdmin?: boolean | undefined
}

/** On whose behalf a request runs. */
export interface RequestOwner extends FromStream {
  readonly database: number
}

/** One write, or coalesced writes. Answer: `executed`, `refused`, or `writesSplit`. */
export interface ExecuteCommand extends FromStream {
  readonly kind: 'execute'
  readonly requestId: number
  readonly database: number
  /** How long the caller waits for the write. Default: 0, no limit. */
  readonly timeoutMs?: number | undefined
  /** The number of writes that `statements` encodes, as in EncodedWrites. */
  readonly count: number
  readonly statements: Uint8Array
  /** A request to the change feed, such as enabling it. If set, it runs instead of `statements`. */
  readonly capture?: CaptureRequest | undefined
}

/**
 * Makes an encoded commit from another cluster the next speculative commit. The page store checks
 * it first, because a commit that does not apply would stop every node. Answer: as for `execute`.
 */
export interface PutCommitCommand extends FromStream {
  readonly kind: 'putCommit'
  readonly requestId: number
  readonly database: number
  readonly pages: Uint8Array
  readonly isChecked: boolean
}

/** Coalesced writes could not share one transaction. Each of them has its own answer. */
export interface WritesSplit {
  readonly kind: 'writesSplit'
  readonly requestId: number
}

/**
 * Reports that a write or a BEGIN has become a long write. It holds the write lock of its database, and
 * runs in a write thread or waits for one.
 */
export interface WriteMoved {
  readonly kind: 'writeMoved'
  /** The `requestId` of the write or BEGIN. */
  readonly request: number
}

/**
 * The outcome of one or more writes that ran in one transaction. They become one log entry, even if
 * they failed or changed nothing.
 */
export interface Executed extends Execution {
  readonly kind: 'executed'
  readonly requestId: number
  /** Encoded page records; empty if no page was changed. */
  readonly pages: Uint8Array
  /** The tables that the commit may have written. Undefined means any table. */
  readonly tables?: TableList
  /** True if the commit is too large for one log entry. `encodeFragment` then returns its pages. */
  readonly isFragmented: boolean
  /** An encoded RecordedResult, or for coalesced writes an encoded ResultList. */
  readonly result: Uint8Array
  /** Further requests that ran in the same transaction, in order. */
  readonly others: readonly ExecutedAnswer[]
  /**
   * Set if the pages are in a draft, which the database has to adopt. The writer runs nothing until
   * speculative commits are aborted.
   */
  readonly draft?: CompleteDraft | undefined
}
export interface CompleteDraft {
  readonly id: number
  /** 16 hex digits. */
  readonly checksum: string
}
export interface ExecutedAnswer {
  readonly requestId: number
  readonly result: Uint8Array
}

/**
 * Checks an SQLite file, and replaces the content of a database by it. Answer: as for `execute`.
 */
export interface ImportCommand extends FromStream {
  readonly kind: 'import'
  readonly requestId: number
  readonly database: number
  readonly file: UploadedFile
}
/** A scratch file that the replica has written, and keeps until the request is answered. */
export interface UploadedFile {
  /** The id by which `ScratchDisk.readUpload` reads the file. */
  readonly id: number
  readonly bytes: number
  /**
   * A counter in shared memory of the pages that the import has read from the file, which shows its
   * progress.
   */
  readonly pagesRead: Int32Array
  /** Set if the file may only replace a database without tables and views. */
  readonly ifEmpty?: boolean | undefined
}
/** A database, given by its id, that a read attaches under an alias. */
export interface AttachedDatabase {
  readonly alias: string
  readonly database: number
}
/**
 * Begins a transaction. Answer: `begun` or `refused`. `begun` is sent when a write transaction
 * holds the write lock, when a read-only one has its snapshot, and at once for a concurrent one.
 */
export interface BeginCommand extends FromStream {
  readonly kind: 'begin'
  /** Set if the client has a page cache. With a checksum, `Begun` includes the update for it. */
  readonly cache?: { readonly checksum: string | undefined } | undefined
  readonly requestId: number
  readonly transaction: number
  readonly database: number
  readonly readOnly: boolean
  /**
   * The time limits of the transaction. Default: `transactionTotalMs`, or `snapshotAgeMaxMs` if it
   * is read-only.
   */
  readonly time?: TransactionTime | undefined
  /** Whether the transaction runs in a write thread. Default: false. */
  readonly long?: boolean | undefined
  /**
   * If true, the transaction takes the write lock only to commit, and never runs in a write thread.
   * Default: false.
   */
  readonly concurrent?: boolean | undefined
  /** Whether a concurrent transaction may reserve keys. Otherwise it takes the lock to generate one. */
  readonly mayReserve?: boolean | undefined
  /** If set, no transaction begins. `Begun` has these keys, which are reserved for `time`. */
  readonly reserve?: readonly KeyRequest[] | undefined
  /** The snapshot of a read-only transaction that has begun in the thread of the application. */
  readonly snapshot?: PinnedSnapshot | undefined
  /** Further databases to read. Only a read-only transaction may have them. */
  readonly attach?: readonly AttachedDatabase[] | undefined
}
/** The time limits of a transaction. Only `durationMs` applies to a read-only one. */
export interface TransactionTime {
  readonly durationMs: number
  /** The node's limit that `durationMs` comes from. Unset if the duration is not such a maximum. */
  readonly limit?: 'transactionTotalMs' | 'tokenTransactionTotalMs' | 'snapshotAgeMaxMs' | undefined
  /**
   * If true, the transaction ends when its client sends nothing for `transactionSilenceMs` while
   * another client waits.
   */
  readonly needsKeepAlives?: boolean
  /**
   * If true, the transaction ends after `contendedTransactionIdleMs` without a statement while
   * another principal waits.
   */
  readonly yields?: boolean
}
/** Runs a statement in a transaction. Answer: `stepped` or `refused`. */
export interface StepCommand {
  readonly kind: 'step'
  readonly requestId: number
  readonly transaction: number
  /** An encoded Statement. */
  readonly statement: Uint8Array
}
/**
 * Commits a transaction. Answer: `executed`; `rolledBack` for a read-only transaction; `refused` if
 * the transaction has ended.
 */
export interface CommitCommand {
  readonly kind: 'commit'
  readonly requestId: number
  readonly transaction: number
  /** The transactions to run first, if the client has acquired the write lock. */
  readonly grant?: GrantLogs | undefined
}
export type GrantLogs = Pick<GrantCommit, 'logs' | 'keepsWriteLock' | 'mayConflict'>
/**
 * Rolls a transaction back. Answer: `rolledBack`, even if it has already ended. If its `begin` is
 * still queued, that is refused with ABORTED.
 */
export interface RollbackCommand {
  readonly kind: 'rollback'
  readonly requestId: number
  readonly transaction: number
}
/** Reads the committed version. Answers: `rows`, until one has `last`. */
export interface QueryCommand extends FromStream {
  readonly kind: 'query'
  readonly requestId: number
  readonly database: number
  /** An encoded Statement. */
  readonly statement: Uint8Array
  /** The number of chunks that may be sent before `grantCredit`. Absent: no limit. */
  readonly credit?: number
  /** A time limit that replaces the node's limits for reads: see `raisedTimeOf`. */
  readonly time?: TransactionTime | undefined
  readonly attach?: readonly AttachedDatabase[] | undefined
  /** Set for a query of the node itself, which does not mean that the database is in use. */
  readonly isMaintenance?: boolean
}
/**
 * Sends the committed version as an SQLite file. Answers: `exportChunk`, until one has `last`; or
 * `refused`.
 */
export interface ExportCommand {
  readonly kind: 'export'
  readonly requestId: number
  readonly database: number
  /** The number of chunks that may be sent before `grantCredit`. */
  readonly credit: number
}
/** The reader of a query or an export accepts `count` more chunks. No answer. */
export interface GrantCreditCommand {
  readonly kind: 'grantCredit'
  readonly requestId: number
  readonly count: number
}
/**
 * Cancels a waiting request, a read, or a write in a write thread. The request is refused with
 * ABORTED, or with CANCELLED if it was also cancelled through `ThreadSignals`. The command has no
 * effect on writes that have run, and no answer of its own.
 */
export interface CancelCommand {
  readonly kind: 'cancel'
  readonly requestId: number
}
/**
 * After a result above `KEPT_RESULT_BYTES_MAX`, the writer runs nothing more of that stream until
 * this command, or until speculative commits are aborted. No answer.
 */
export interface ResumeStreamCommand {
  readonly kind: 'resumeStream'
  readonly database: number
  readonly stream: number
}
/**
 * The replica has sent or dropped a result above `RESULT_PART_BYTES`, of a write or a step. No
 * answer.
 */
export interface ReleaseResultCommand {
  readonly kind: 'releaseResult'
  /** The `requestId` of the report that carried the result. */
  readonly request: number
}
/**
 * Refuses the requests of a stream that wait for a write lock, with UNAVAILABLE. No answer of its own.
 */
export interface WithdrawStreamCommand {
  readonly kind: 'withdrawStream'
  readonly stream: number
}
/**
 * Refuses the request `blocked` with NOT_EXECUTED if it waits for a transaction, a deficit or a
 * long write, or is itself a long write. No answer of its own.
 */
export interface WithdrawBlockedCommand {
  readonly kind: 'withdrawBlocked'
  readonly blocked: number
}
/** Ends a reservation that a `begin` with `reserve` has made. No answer. */
export interface ReleaseKeysCommand {
  readonly kind: 'releaseKeys'
  readonly database: number
  readonly reservation: number
}
/** Restarts the idle timeout of a transaction. No answer. */
export interface TouchTransactionCommand {
  readonly kind: 'touchTransaction'
  readonly transaction: number
  /** True if the client has not used the transaction, and has only shown that it is still alive. */
  readonly isKeepAlive: boolean
}

/** Has no report. */
export interface ReplayAheadCommand extends ReplayAheadRequest {
  readonly kind: 'replayAhead'
}

/**
 * The request has changed nothing. The code says why, for example NOT_LEADER or TRANSACTION_LOST.
 */
export interface Refused {
  readonly kind: 'refused'
  readonly requestId: number
  readonly failure: Failure
}
export interface Begun {
  readonly kind: 'begun'
  readonly cacheUpdate?: CacheUpdate
  /** For the holder of the write lock: see `GrantInfo`. */
  readonly freeKeys?: readonly KeyRange[]
  readonly reservation?: { readonly number: number; readonly reserved: readonly KeyRange[] }
  readonly requestId: number
  readonly transaction: number
  /** For a read-only transaction: the log index of its snapshot. */
  readonly index?: number
}
export interface Stepped {
  readonly kind: 'stepped'
  readonly requestId: number
  /** An encoded StatementResult. */
  readonly result: Uint8Array
  /** True if the transaction is concurrent, and has not taken the write lock. */
  readonly isUnlocked?: boolean
}
export interface RolledBack {
  readonly kind: 'rolledBack'
  readonly requestId: number
}
/** A transaction ended by a time limit, or because the leadership or its snapshot was lost. */
export interface TransactionEnded {
  readonly kind: 'transactionEnded'
  readonly transaction: number
  readonly failure: Failure
}
/**
 * A read was queued behind a long statement, because no other reader thread was left for its
 * client.
 */
export interface ReadDelayed {
  readonly kind: 'readDelayed'
}
export interface RowsReport {
  readonly kind: 'rows'
  readonly requestId: number
  /** The rows reflect exactly the commits up to this log index. */
  readonly index: number
  readonly columns: readonly string[]
  /** The declared types of the columns, if the statement asks for them. */
  readonly columnTypes?: readonly string[] | undefined
  readonly rowCount: number
  /** The encoded values, or their first `ROWS_CHUNK_BYTES_MAX` bytes. */
  readonly cells: Uint8Array
  /** The remaining bytes, if there are any, in parts of up to that size. */
  readonly moreCells?: readonly Uint8Array[]
  readonly last: boolean
}
export interface ExportChunkReport {
  readonly kind: 'exportChunk'
  readonly requestId: number
  /** The file has exactly the commits up to this log index. */
  readonly index: number
  /** The number of pages of the whole file. */
  readonly pageCount: number
  readonly data: Uint8Array
  readonly last: boolean
}

/** The time that threads have run SQL since the last such report. Precedes each `memory` report. */
export interface SqlTimeReport {
  readonly kind: 'sqlTime'
  readonly times: readonly SqlTime[]
}
export interface SqlTime {
  readonly database: number
  readonly principal: number
  ms: number
}

/** Reads pages for the page cache of a driver. */
export interface FetchPagesCommand extends FromStream, Omit<FetchPagesRequest, 'database'> {
  readonly kind: 'fetchPages'
  readonly requestId: number
  readonly database: number
}
export interface FetchedPagesReport {
  readonly kind: 'fetchedPages'
  readonly requestId: number
  readonly pages: FetchedPages
}
/** Forgets the contents of the commits that are kept for page caches. */
export interface PurgeRecentCommitsCommand {
  readonly kind: 'purgeRecentCommits'
}
