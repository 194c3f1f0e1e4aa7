// The interfaces of this package. docs/formats.md has the bytes on disk.

import type { AbstractLevel } from 'abstract-level'
import type { ConfState, Entry, HardState, Index, RaftStorage, Term } from '@quorumlite/raft'
import type { ErrorCode, KeySuccession, Member, Timeline, TimelineFork } from '@quorumlite/wire'

import type { DiskQueue } from './disk-queue.ts'
import type { JournalFiles } from './journal/journal-files.ts'
import type { Coverage, PagePosition } from './snapshots/staged-ranges.ts'

/** Any abstract-level database with `view` (or `buffer`) encodings of keys and values. */
export type StorageLevel = AbstractLevel<Buffer | Uint8Array | string, Uint8Array, Uint8Array>

interface OpenOptions {
  /** Maximum size of the recent log entries that each group keeps in memory, in bytes. Default: 6 MiB. */
  readonly logCacheBytes?: number
  /** Size of a journal segment in bytes. Default: 8 MiB. */
  readonly segmentBytes?: number
  /** Generates the storage id of a new directory. Default: the system's randomness. */
  readonly random?: { bytes(count: number): Uint8Array }
}

export interface DirectoryOptions extends OpenOptions {
  /** A directory that nothing else uses. It is created with mode 0700 if it does not exist. */
  readonly location: string
}

export interface LevelOptions extends OpenOptions {
  /** An opened or opening database. The storage closes it. */
  readonly level: StorageLevel
  /** The journal's files. Only one storage at a time may use them. */
  readonly files: JournalFiles
}

export type StorageOptions = DirectoryOptions | LevelOptions

/** A member as this node last knew it: its addresses are dialled before the log has been replayed. */
export interface KnownMember {
  readonly nodeId: number
  readonly peerId: string
  readonly storageId: string
  readonly addresses: readonly string[]
  readonly name: string
  readonly spare?: boolean | undefined
}

/** Written when the node founds or joins a cluster, and when the list of members changes. */
export interface NodeIdentity {
  readonly nodeId: number
  /** Hexadecimal. */
  readonly clusterId: string
  readonly timeline?: Timeline
  readonly peerId: string
  /** The option `keyGeneration` when the key of `peerId` was created. Absent: 1. */
  readonly keyGeneration?: number
  /** The rotations that have led to that key, the oldest first. */
  readonly keySuccessions?: readonly KeySuccession[]
  /** The highest cluster version that this node has applied, if that is above the founding one. */
  readonly clusterVersion?: number
  readonly members: readonly KnownMember[]
  /** The first members of the cluster, if this node is one of them. */
  readonly founders?: readonly Member[]
  /** With `founders`: the cluster version of the first checkpoint. Absent: 1. */
  readonly foundingVersion?: number
  /** The recoveries that have led to `timeline`, the oldest first. */
  readonly forks?: readonly TimelineFork[] | undefined
  /** The recovery of this directory that has begun `timeline`. */
  readonly recovery?: StoredRecovery | undefined
  /** Written before the checkpoint of a new timeline, and without effect unless that follows. */
  readonly nextRecovery?: StoredRecovery | undefined
  /** Why this node must not serve again. Only a recovery of the directory deletes it. */
  readonly end?: NodeEnd | undefined
  /** Nodes of other timelines that have data which this one lacks. */
  readonly rivals?: readonly Rival[] | undefined
}

export interface StoredRecovery {
  readonly timeline: string
  readonly forks: readonly TimelineFork[]
  /** A hash of the databases and rights with which the timeline has begun. */
  readonly content: string
  /** Of the other members before the recovery, which the option `peers` may lack. */
  readonly formerAddresses: readonly string[]
}

/** The error with which a node has stopped. */
export interface NodeEnd {
  readonly code: ErrorCode
  readonly message: string
  readonly hint: string
  /** That of the node which has ended this one. */
  readonly timeline?: Timeline
}

export interface Rival extends Pick<Member, 'peerId' | 'storageId' | 'entry' | 'addresses'> {
  /** For the operator. */
  readonly problem: string
  /** The option `peers` of this node when it met the other one. */
  readonly peers: string
}

/** The replicated state at one log index, without the pages. */
export interface Checkpoint {
  readonly index: Index
  readonly term: Term
  readonly confState: ConfState
  /** An encoded state machine. This package does not decode it. */
  readonly state: Uint8Array
}

/** A page to write. `data` is copied before the call returns. */
export interface PageWrite {
  readonly database: number
  readonly pgno: number
  /** Undefined deletes the page. */
  readonly data: Uint8Array | undefined
  /** 8 bytes, stored with the page and not verified here. Undefined for a deleted page. */
  readonly hash: Uint8Array | undefined
  /** No entry after this index changed the page. Default: the checkpoint's index. */
  readonly changedIndex?: Index
}

/** A page as read from disk. The checksum of its row was verified. */
export interface StoredPage {
  readonly pgno: number
  readonly data: Uint8Array
  readonly hash: Uint8Array
  /** No entry after this index changed the page. */
  readonly changedIndex: Index
}

export interface DatabasePage extends StoredPage {
  readonly database: number
}

export interface InspectedPages {
  readonly pages: readonly DatabasePage[]
  /** Pages whose rows do not match their checksums. */
  readonly corrupt: readonly PagePosition[]
  /** Pass it as `after` to continue. Undefined at the end. */
  readonly next: PagePosition | undefined
}

export interface AppendWrite {
  readonly hardState?: HardState | undefined
  /** Consecutive. They replace the log from the index of the first one on. */
  readonly entries?: readonly Entry[] | undefined
  /** Raft's `mustSync`: makes the write durable even if it only moves the commit index. */
  readonly mustSync?: boolean | undefined
}

/**
 * All durable state of one node. Asynchronous methods reject with QuorumliteError:
 * - DISK_FULL or NODE_FAILED after a failed write. Later writes reject with the same error: the
 *   node has to stop and recover from its log.
 * - STORAGE_DAMAGED if a value does not match its checksum.
 * - CLOSED.
 */
export interface NodeStorage extends AsyncDisposable {
  /** 32 hexadecimal digits, generated with the directory: a wiped directory gets another one. */
  readonly storageId: string
  /** Undefined until this node has founded or joined a cluster. */
  readonly identity: NodeIdentity | undefined
  writeIdentity(identity: NodeIdentity): Promise<void>
  /** Changes some fields. Unlike `identity`, it includes the writes that are still in progress. */
  updateIdentity(changes: Partial<NodeIdentity>): Promise<void>
  /** Returns the same object for the same id. A group that was never written to is empty. */
  group(id: number): GroupStorage
  /** Ids of the groups that have durable state. */
  groups(): readonly number[]
  /** The error of the first failed write; no write is possible after it. */
  readonly failed: Error | undefined
  /** Runs all operations of this storage. Other files of the node use it too, so that one bound holds for all. */
  readonly disk: DiskQueue
  /** Counted since the storage was opened. */
  readonly counters: StorageCounters
  /** Resolves when the background deletions that were started are done. */
  settled(): Promise<void>
  /** Waits for the write in progress, then closes. Idempotent. */
  close(): Promise<void>
}

export interface StorageCounters {
  /** Durable writes to LevelDB and to the journal. */
  readonly syncedWrites: number
  /** Completed calls of `append` that wrote to the journal. */
  readonly appends: number
  readonly appendedEntries: number
  readonly writtenPages: number
}

/** The durable state of one Raft group. Synchronous reads return only what is durable. */
export interface GroupStorage extends RaftStorage {
  readonly id: number

  /**
   * Writes entries and hard state; resolves when they are durable. Only one call at a time
   * (asserted). It takes one synced write for each MiB. A hard state that only moves the commit
   * index is written with the next append, unless `mustSync` is set: Raft may lose it.
   */
  append(write: AppendWrite): Promise<void>

  /** The last completed checkpoint. */
  readonly checkpoint: Checkpoint | undefined
  /** The index of an unfinished checkpoint. Pages may be newer than `checkpoint`, up to this index: replay the log to it. */
  readonly checkpointTarget: Index | undefined

  /**
   * Writes pages of new databases before `beginCheckpoint(targetIndex)`. The databases must not
   * exist in the last checkpoint or at the target of an unfinished one: until the marker is
   * written, recovery ignores these pages.
   */
  writeNewPages(targetIndex: Index, pages: readonly PageWrite[]): Promise<void>
  /** Writes the marker that allows pages to be newer than the checkpoint. `targetIndex` is at most `lastIndex()`. */
  beginCheckpoint(targetIndex: Index): Promise<void>
  /** Writes synced batches of 256 KiB; appends continue in between. Rejects with ABORTED if a snapshot was installed. */
  writePages(pages: readonly PageWrite[]): Promise<void>
  /** Replaces the checkpoint and removes the marker in one atomic write. `checkpoint.index` is the target. */
  finishCheckpoint(checkpoint: Checkpoint): Promise<void>

  /** Allowed during a checkpoint, or for a database that the last checkpoint does not contain. */
  dropDatabasePages(database: number): Promise<void>
  /** Databases with page rows, including those whose deletion was interrupted. */
  databasesWithPages(): Promise<readonly number[]>
  /** All pages of the database in the order of their numbers, in batches of limited size. */
  readPages(database: number): AsyncIterable<readonly StoredPage[]>
  /**
   * Reads at most `rowsMax` pages after a position (undefined: from the first one) and lists
   * corrupt pages instead of throwing. Rejects with STORAGE_DAMAGED if LevelDB cannot read a table.
   */
  inspectPages(after: PagePosition | undefined, rowsMax: number): Promise<InspectedPages>

  /** Deletes log entries up to and including `throughIndex`, which is at most the checkpoint's index. */
  compact(throughIndex: Index): Promise<void>
  /**
   * Starts to return the disk space of deleted and replaced rows, unless more than
   * `writtenBytesMax` bytes were written since the last call: under load, the compaction would
   * delay writes. Call it at regular intervals.
   */
  reclaimSpace(writtenBytesMax: number): void
  /**
   * Adds corrupt rows that were since written again to the next `reclaimSpace`. LevelDB still
   * stores the old versions, and the next start would refuse the tables that contain them.
   */
  reclaimReplacedPages(pages: readonly PagePosition[]): void

  /** The index after which the log, up to the record that contains `index`, has at most `bytesMax` bytes in whole records. */
  indexBeforeBytes(bytesMax: number, index: Index): Index

  /**
   * A stable view of the checkpoint's pages. Undefined during a checkpoint, and if there is no
   * checkpoint. Replaced pages stay on disk until the view is closed.
   */
  pinCheckpoint(): PinnedCheckpoint | undefined

  /**
   * Starts to receive a snapshot; the current state stays in use. Discards a suspended snapshot.
   * One at a time (asserted). With `merge`, the snapshot contains only changed pages, which replace
   * those of the existing checkpoint.
   */
  beginInstall(options?: { readonly merge?: boolean }): Promise<SnapshotStaging>
  /**
   * Continues a snapshot that was neither finished nor aborted, also after a restart. Undefined if
   * there is none, or if it is older than the current state.
   */
  resumeInstall(): Promise<SnapshotStaging | undefined>
}

/** Reads the state as of its creation, in the order of database and page number. */
export interface PinnedCheckpoint extends AsyncDisposable {
  readonly checkpoint: Checkpoint
  /** The next pages, at most `pagesMax`; empty at the end. May include databases that the checkpoint does not contain. */
  next(pagesMax: number): Promise<readonly DatabasePage[]>
  close(): Promise<void>
}

/** A snapshot that is being received. */
export interface SnapshotStaging {
  /** True if the snapshot contains only changed pages. */
  readonly merges: boolean
  /** The log index that each received page is current to. With `merges`, includes the pages of the checkpoint. */
  readonly coverage: Coverage
  /**
   * `covered`: all pages up to `through`, including these, are current to `index`. Pages that are
   * covered survive a restart.
   */
  putPages(
    pages: readonly PageWrite[],
    covered?: { readonly through: PagePosition; readonly index: Index },
  ): Promise<void>
  /** The pages of a database as they will be after `finish`. Must not run together with `putPages`. */
  readPages(database: number): AsyncIterable<readonly StoredPage[]>
  /**
   * Replaces pages, checkpoint and hard state in one atomic write. Entries after the snapshot's
   * index stay if the log contains the snapshot's last entry; otherwise the log is empty. No append
   * may be running. Replaced pages are deleted in the background.
   *
   * Without `hardState`, only pages and checkpoint are replaced, and appends may continue. The log
   * has to contain the checkpoint's last entry.
   */
  finish(checkpoint: Checkpoint, hardState?: HardState): Promise<void>
  /** Stops; `resumeInstall` continues. Does nothing after `finish` or `abort`. */
  suspend(): Promise<void>
  /** Discards what was received. Does nothing after `finish`. */
  abort(): Promise<void>
}
