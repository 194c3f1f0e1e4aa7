import type { Failure, MemoryStatus } from '@quorumlite/wire'

// Committed entries are applied, in log order. On the leader the SQL worker has executed them
// before, as speculative commits.

export type ReplicationCommand =
  | PublishCommitCommand
  | ApplyCommitCommand
  | StageFragmentCommand
  | ApplyStagedCommitCommand
  | DiscardStagedCommitCommand
  | EncodeFragmentCommand
  | EncodeDraftPartCommand
  | EndDraftCommand
  | AllowDraftsCommand
  | BeginEntryCommand
  | MarkAppliedCommand
  | AbortSpeculationCommand
  | SetLeadershipCommand
  | PingCommand

export type ReplicationReport = Applied | EncodedFragment | DraftPart | Pong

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
  /** Discards the fragments of an earlier commit. */
  readonly first: boolean
  /** The SQL worker frees them. */
  readonly pages: Uint8Array
}
/** All fragments are staged: publishes the commit. `header` has their number. */
export interface ApplyStagedCommitCommand {
  readonly kind: 'applyStagedCommit'
  readonly database: number
  readonly header: Uint8Array
}
/** The other fragments will not come, because the leader has changed. */
export interface DiscardStagedCommitCommand {
  readonly kind: 'discardStagedCommit'
  readonly database: number
}
/** Answer: `encodedFragment` with the next fragment of a speculative commit; `refused` if it was aborted. */
export interface EncodeFragmentCommand {
  readonly kind: 'encodeFragment'
  readonly requestId: number
  readonly database: number
  readonly speculation: number
}
/** Answer: `draftPart`, in the order of the commands; `refused` if the draft cannot be completed. */
export interface EncodeDraftPartCommand {
  readonly kind: 'encodeDraftPart'
  readonly requestId: number
  readonly database: number
  readonly speculation: number
}
/** The draft was adopted or dropped: the writer of the database runs again. */
export interface EndDraftCommand {
  readonly kind: 'endDraft'
  readonly database: number
  readonly speculation: number
}
/** Until this command, a write above `transactionPagesMax` fails. */
export interface AllowDraftsCommand {
  readonly kind: 'allowDrafts'
}
/** All entries up to `index` were sent before. Answer: `applied`. */
export interface MarkAppliedCommand {
  readonly kind: 'markApplied'
  readonly index: number
}
/** The following commands change the databases to their state at this log index. Reads report it with their results. */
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

/** Answer: `pong`, in any state. */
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
export interface DraftPart {
  readonly kind: 'draftPart'
  readonly requestId: number
  /** An encoded commit of the draft, with its final page count. Undefined after the last one. */
  readonly pages: Uint8Array | undefined
}
export interface EncodedFragment {
  readonly kind: 'encodedFragment'
  readonly requestId: number
  /** Undefined after the last one. */
  readonly fragment: Uint8Array | undefined
  /** For `applyStagedCommit`; only after the last fragment. */
  readonly header: Uint8Array | undefined
}

// Databases are created, copied, opened, and dropped.

export type DatabaseCommand =
  | CreateDatabaseCommand
  | CopyDatabaseCommand
  | OpenDatabaseCommand
  | AdoptDraftCommand
  | DropDatabaseCommand
  | ResetDatabasesCommand
  | DiscardDatabasesCommand
  | SetSizeLimitCommand
  | MeasureMemoryCommand

export type DatabaseReport = Started | SqlFailed | MemoryReport

export interface CreateDatabaseCommand {
  readonly kind: 'createDatabase'
  readonly database: number
  readonly name: string
  readonly page1: Uint8Array
}
/** Copies the committed content of `source`. Another checksum is reported as `corruption`. */
export interface CopyDatabaseCommand {
  readonly kind: 'copyDatabase'
  readonly database: number
  readonly name: string
  readonly source: number
  /** 16 hex digits. */
  readonly checksum: string
}
/** Publishes the content of `draft` as the next version of `database`, which has no speculative commit and no transaction. */
export interface AdoptDraftCommand {
  readonly kind: 'adoptDraft'
  readonly database: number
  readonly draft: number
  /** 16 hex digits. Another checksum is reported as `corruption`. */
  readonly checksum: string
}
/** A database of a checkpoint or a snapshot. Reads no page. */
export interface OpenDatabaseCommand {
  readonly kind: 'openDatabase'
  readonly database: number
  readonly name: string
  /** Its blocks have to stay until `listRoots` omits it. */
  readonly root: Uint8Array
  readonly pageCount: number
  /** 16 hex digits. Another checksum is reported as `corruption`. */
  readonly checksum: string
}
/** Drops a database. Its requests and transactions fail. */
export interface DropDatabaseCommand {
  readonly kind: 'dropDatabase'
  readonly database: number
}
/** Drops all databases and their size limits. The only command that runs after `corruption`. */
export interface ResetDatabasesCommand {
  readonly kind: 'resetDatabases'
}
/** Has the effects of `corruption`, without its report: the replica repairs damaged blocks. */
export interface DiscardDatabasesCommand {
  readonly kind: 'discardDatabases'
  readonly failure: Failure
}
export interface SetSizeLimitCommand {
  readonly kind: 'setSizeLimit'
  /** 0: the default of all databases. */
  readonly database: number
  /** 0: removes the limit of the database. */
  readonly pagesMax: number
}
/** Answer: `memory`. */
export interface MeasureMemoryCommand {
  readonly kind: 'measureMemory'
  readonly requestId: number
}

/** The first report. */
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
   * A counter in shared memory. It changes with each command, and while a statement checks its time
   * limit: the worker can send no report then. Absent if it runs in the thread of the replica.
   */
  readonly steps?: Int32Array
}
/** The SQL worker stops, because of a bug or because it has no memory. The node fails with this cause. */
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
