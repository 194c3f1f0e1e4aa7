import type { Failure, MemoryStatus } from '@quorumlite/wire'

// Messages that apply committed log entries, in log order. On the leader, the SQL worker has
// already executed them as speculative commits.

export type ReplicationCommand =
  | PublishCommitCommand
  | ApplyCommitCommand
  | StageFragmentCommand
  | ApplyStagedCommitCommand
  | DiscardStagedCommitCommand
  | EncodeFragmentCommand
  | EncodeDraftPartCommand
  | EndDraftCommand
  | BeginEntryCommand
  | MarkAppliedCommand
  | AbortSpeculationCommand
  | SetLeadershipCommand
  | AllowOnlineWritesCommand
  | PingCommand

export type ReplicationReport = Applied | EncodedFragment | DraftWanted | DraftPart | Pong

/** Publishes the oldest speculative commit of the database, which must be this one. */
export interface PublishCommitCommand {
  readonly kind: 'publishCommit'
  readonly database: number
  readonly speculation: number
}
/** Applies and publishes the commit of another node. */
export interface ApplyCommitCommand {
  readonly kind: 'applyCommit'
  readonly database: number
  /** Encoded page records. The SQL worker frees them. */
  readonly pages: Uint8Array
}
/**
 * Stages a fragment of a commit of another node. Readers do not see it. No other commit of the
 * database is applied before `applyStagedCommit` or `discardStagedCommit`.
 */
export interface StageFragmentCommand {
  readonly kind: 'stageFragment'
  readonly database: number
  /**
   * True for the first fragment of a commit, which discards any staged fragments of an earlier one.
   */
  readonly first: boolean
  /** The encoded page records of the fragment. The SQL worker frees their buffer. */
  readonly pages: Uint8Array
}
/**
 * Publishes a commit whose fragments are all staged. `header` is the header of the commit, which
 * counts the records of all fragments.
 */
export interface ApplyStagedCommitCommand {
  readonly kind: 'applyStagedCommit'
  readonly database: number
  readonly header: Uint8Array
}
/**
 * Discards the staged fragments. The rest of their commit will not come, because the leader has
 * changed.
 */
export interface DiscardStagedCommitCommand {
  readonly kind: 'discardStagedCommit'
  readonly database: number
}
/**
 * Asks for the next fragment of a speculative commit. Answer: `encodedFragment`; `refused` if the
 * commit was aborted.
 */
export interface EncodeFragmentCommand {
  readonly kind: 'encodeFragment'
  readonly requestId: number
  readonly database: number
  readonly speculation: number
}
/**
 * Asks for the next part of a draft. Answer: `draftPart`, as soon as there is one; `refused` if the
 * draft has to be dropped.
 */
export interface EncodeDraftPartCommand {
  readonly kind: 'encodeDraftPart'
  readonly requestId: number
  readonly database: number
  /** The number from `draftWanted`, and the id that the draft has got. */
  readonly number: number
  readonly draft: number
}
/** The draft cannot be completed, so its write is refused with `failure`. */
export interface EndDraftCommand {
  readonly kind: 'endDraft'
  readonly database: number
  readonly number: number
  readonly failure: Failure
}
/**
 * Tells the SQL worker that the commands for all entries up to `index` have been sent. Answer:
 * `applied`.
 */
export interface MarkAppliedCommand {
  readonly kind: 'markApplied'
  readonly index: number
}
/**
 * Announces that the following commands bring the databases to their state at this log index. Reads
 * report the index with their results.
 */
export interface BeginEntryCommand {
  readonly kind: 'beginEntry'
  readonly index: number
}
/**
 * Aborts the speculative commits and the open write transaction of a database. Queued requests run
 * in the new epoch. The replica ignores results of older epochs.
 */
export interface AbortSpeculationCommand {
  readonly kind: 'abortSpeculation'
  readonly database: number
  readonly epoch: number
}
/**
 * With `term` > 0 this node leads, and writer queues run. With 0 it does not: queued requests fail
 * with NOT_LEADER, open write transactions with TRANSACTION_LOST, and all speculative commits are
 * aborted.
 */
export interface SetLeadershipCommand {
  readonly kind: 'setLeadership'
  readonly term: number
  /** New epochs of the databases with speculative commits. */
  readonly epochs: readonly { readonly database: number; readonly epoch: number }[]
}

/** Lets other writes continue beside long ones, which needs `ONLINE_DRAFTS_VERSION`. */
export interface AllowOnlineWritesCommand {
  readonly kind: 'allowOnlineWrites'
}

/** Checks that the SQL worker responds. Answer: `pong`, even after corruption. */
export interface PingCommand {
  readonly kind: 'ping'
}

export interface Pong {
  readonly kind: 'pong'
}
export interface Applied {
  readonly kind: 'applied'
  readonly index: number
}
/** A long write needs a draft, which has to begin right after the commits that were reported so far. */
export interface DraftWanted {
  readonly kind: 'draftWanted'
  readonly database: number
  readonly term: number
  readonly epoch: number
  readonly number: number
  /** Whether the draft begins empty, and not as a copy of the database. */
  readonly isBlank: boolean
}
export interface DraftPart {
  readonly kind: 'draftPart'
  readonly requestId: number
  /** An encoded commit of the draft. Without one, the next request has to wait until all are applied. */
  readonly pages?: Uint8Array | undefined
  /** Set if this part begins a series: the request of the write, and the number of pages that follow. */
  readonly progress?: { readonly request: number; readonly pagesTotal: number }
  /** Set after the last part. The write's `executed` follows. */
  readonly isComplete?: boolean
}
export interface EncodedFragment {
  readonly kind: 'encodedFragment'
  readonly requestId: number
  /** The next fragment of the commit. Undefined after the last one. */
  readonly fragment: Uint8Array | undefined
  /** The header for `applyStagedCommit`. It is set only after the last fragment. */
  readonly header: Uint8Array | undefined
}

// Messages that create, copy, open and drop databases.

export type DatabaseCommand =
  | CreateDatabaseCommand
  | CopyDatabaseCommand
  | OpenDatabaseCommand
  | AdoptDraftCommand
  | DropDatabaseCommand
  | ResetDatabasesCommand
  | DiscardDatabasesCommand
  | SetSizeLimitCommand
  | SetHiddenCommand
  | MeasureMemoryCommand

export type DatabaseReport = Started | SqlFailed | MemoryReport

export interface CreateDatabaseCommand {
  readonly kind: 'createDatabase'
  readonly database: number
  readonly name: string
  readonly page1: Uint8Array
}
/**
 * Copies the committed content of `source`. If its checksum differs from `checksum`, that is
 * reported as `corruption`.
 */
export interface CopyDatabaseCommand {
  readonly kind: 'copyDatabase'
  readonly database: number
  readonly name: string
  readonly source: number
  /** The expected checksum of `source`, as 16 hex digits. */
  readonly checksum: string
}
/**
 * Publishes the content of `draft` as the next version of `database`, which has no speculative
 * commit and no transaction.
 */
export interface AdoptDraftCommand {
  readonly kind: 'adoptDraft'
  readonly database: number
  readonly draft: number
  /**
   * The expected checksum of the draft, as 16 hex digits. A mismatch is reported as `corruption`.
   */
  readonly checksum: string
}
/** Opens a database from the root in a checkpoint or a snapshot, without reading any page. */
export interface OpenDatabaseCommand {
  readonly kind: 'openDatabase'
  readonly database: number
  readonly name: string
  /**
   * The root of the database on disk. The blocks below it must be kept until `listRoots` no longer
   * lists it.
   */
  readonly root: Uint8Array
  readonly pageCount: number
  /**
   * The expected checksum of the root, as 16 hex digits. A mismatch is reported as `corruption`.
   */
  readonly checksum: string
}
/** Drops a database. Its requests and transactions fail. */
export interface DropDatabaseCommand {
  readonly kind: 'dropDatabase'
  readonly database: number
  /** The error of those requests and transactions. Default: DATABASE_NOT_FOUND. */
  readonly failure?: Failure
}
/** Drops all databases and their size limits. The only command that runs after `corruption`. */
export interface ResetDatabasesCommand {
  readonly kind: 'resetDatabases'
}
/**
 * Discards all databases, as after `corruption` but without that report. The replica sends it when
 * it repairs damaged blocks.
 */
export interface DiscardDatabasesCommand {
  readonly kind: 'discardDatabases'
  readonly failure: Failure
}
export interface SetSizeLimitCommand {
  readonly kind: 'setSizeLimit'
  /** The id of the database, or 0 to set the default of all databases. */
  readonly database: number
  /** The size limit in pages, or 0 to remove the database's own limit. */
  readonly pagesMax: number
}
/**
 * Says whether the host thread finds a database by its name. For a database that begins as hidden,
 * this command precedes the one that creates or opens it.
 */
export interface SetHiddenCommand {
  readonly kind: 'setHidden'
  readonly database: number
  readonly isHidden: boolean
}
/** Asks how the WebAssembly memory is used. Answer: `memory`. */
export interface MeasureMemoryCommand {
  readonly kind: 'measureMemory'
  readonly requestId: number
  /** Reports 0 as `pinnedBytes`, the only figure that takes a visit to every database. */
  readonly skipsDatabases?: boolean
}

/** The first report of the SQL worker, sent when it is ready. */
export interface Started {
  readonly kind: 'started'
  /** The buffer of the `ThreadSignals` of this service. */
  readonly signals: SharedArrayBuffer
  readonly sqliteVersion: string
  /** The only page of an empty database. */
  readonly blankPage1: Uint8Array
  /** The checksum of an empty database, 16 hex digits. */
  readonly blankChecksum: string
  /**
   * A counter in shared memory that shows that the SQL worker makes progress. It changes with each
   * command, and whenever a statement checks its time limit, since the worker can send no report
   * during a statement. Absent if the SQL service runs in the replica's thread.
   */
  readonly steps?: Int32Array
}
/**
 * The SQL worker stops, because of a bug or because it has no memory. The node fails with this
 * cause.
 */
export interface SqlFailed {
  readonly kind: 'sqlFailed'
  readonly failure: Failure
}
export interface MemoryReport extends MemoryFigures {
  readonly kind: 'memory'
  readonly requestId: number
}
/** The WebAssembly memory that all databases of the node share. */
export type MemoryFigures = Omit<MemoryStatus, 'residentBytes' | 'heapBytes'>
