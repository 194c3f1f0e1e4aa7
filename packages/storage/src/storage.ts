// The interfaces of this package. docs/formats.md has the bytes on disk.

import type { AbstractLevel } from 'abstract-level'
import type { BlockSet, PageChange, PageMap, StoredPage } from '@quorumlite/pages'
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
  /** Entries in a block of a page map, for a directory that has no blocks yet. Default: 128. */
  readonly fanOut?: number | undefined
  /** Generates the storage id of a new directory. Default: the system's randomness. */
  readonly random?: { bytes(count: number): Uint8Array }
}

export interface DirectoryOptions extends OpenOptions {
  /** A directory that nothing else uses. It is created with mode 0700 if it does not exist. */
  readonly location: string
  /** Called with the directory of the blocks when it is verified, so that another thread can be the first to open it. */
  readonly beforeBlocksOpen?: ((location: string) => Promise<void>) | undefined
}

export interface LevelOptions extends OpenOptions {
  /** An opened or opening database. The storage closes it. */
  readonly level: StorageLevel
  /** Another one, for the blocks. */
  readonly blocks: StorageLevel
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
  /** The scrubber continues after this page. */
  readonly scrubbed?: PagePosition | undefined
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

export interface DatabasePage extends StoredPage {
  readonly database: number
}

export interface InspectedPages {
  readonly pages: readonly DatabasePage[]
  /** Pages whose blocks are missing or corrupt. Page 0 stands for the page map of the database. */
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
  /**
   * Converts a directory of release 0.2, which that release refuses afterwards. Until then, only
   * identity, log and the checkpoint without its pages can be used. After an error or a crash, the
   * directory is the old one or the converted one. Returns at once if it is converted.
   *
   * The old rows are deleted in the background, so it needs disk space for a copy of the pages.
   */
  convert(onProgress?: (pages: number) => void): Promise<void>
  /** Returns the same object for the same id. A group that was never written to is empty. */
  group(id: number): GroupStorage
  /** For `BlockPages`. It blocks the calling thread. */
  readBlockSync(block: number): Uint8Array | undefined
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
  /** Durable writes of rows, of blocks and to the journal. */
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
  /**
   * Set after the conversion of a directory in which release 0.2 had not finished a checkpoint at
   * this index. Pages may be newer than `checkpoint` until the log is replayed to it, and the next
   * checkpoint is written.
   */
  readonly interruptedCheckpoint: Index | undefined

  /**
   * Begins with the pages of the last checkpoint, which stays as it is until `finish`. `index` is at
   * most `lastIndex()`. Appends continue meanwhile.
   */
  beginCheckpoint(index: Index): CheckpointWriter

  /** In ascending order. */
  databasesWithPages(): readonly number[]
  /** All pages of the database in the order of their numbers, in batches of limited size. */
  readPages(database: number): AsyncIterable<readonly StoredPage[]>
  /**
   * Reads at most `pagesMax` pages after a position (undefined: from the first one), and lists corrupt
   * ones instead of throwing. Skips the blocks in `intact`, and adds those that it finds intact.
   */
  inspectPages(
    after: PagePosition | undefined,
    pagesMax: number,
    intact?: BlockSet,
  ): Promise<InspectedPages>

  /** Deletes log entries up to and including `throughIndex`, which is at most the checkpoint's index. */
  compact(throughIndex: Index): Promise<void>
  /**
   * Does one step of deleting the blocks that nothing uses, if there may be enough of them; a whole
   * pass if it is late. Resolves with whether there may be more to do. Call it at regular intervals.
   * Never rejects: a failure fails the storage.
   */
  collectGarbage(): Promise<boolean>
  /** Makes a collection due, for example after corrupt blocks were replaced. */
  requestCollection(): void
  /** Begins to erase from the files all that neither the last checkpoint nor the log after it has. */
  beginPurge(): StoragePurge

  /** The index after which the log, up to the record that contains `index`, has at most `bytesMax` bytes in whole records. */
  indexBeforeBytes(bytesMax: number, index: Index): Index

  /** Undefined if there is no checkpoint. Its pages stay on disk until it is disposed. */
  pinCheckpoint(): PinnedCheckpoint | undefined
  /** Keeps the pages of these roots on disk until the result is disposed. They have to be pinned or retained at this moment. */
  retainRoots(encodedRoots: readonly Uint8Array[]): Disposable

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

/** The steps that erase deleted data. The caller sets their pace, and may stop after any of them. One runs at a time. */
export interface StoragePurge {
  /** Resolves with whether appends go to a file that has never had older data. Otherwise, call it again after an append. */
  renewJournal(): Promise<boolean>
  /** Resolves with whether all older files of the journal are gone. The log in them has to be compacted first. */
  removeOldJournal(): Promise<boolean>
  /** Discards a suspended snapshot. Resolves with what keeps pages of earlier checkpoints on disk, if anything does. */
  findUserOfOldPages(): Promise<'snapshot' | 'reader' | undefined>
  /** Deletes unused blocks, and rewrites the files of blocks and rows. Yields after each bounded step. */
  eraseGarbage(): AsyncGenerator<void>
  /** Makes the deletions of files durable. */
  finish(): Promise<void>
}

export interface PinnedCheckpoint extends Disposable {
  readonly checkpoint: Checkpoint
  mapOf(database: number): PageMap
}

/** Pages that nothing reads yet. One call runs at a time. */
interface NewPages {
  /** The database with all changes so far. */
  mapOf(database: number): PageMap
  /** Drops all other databases. */
  keepOnly(databases: ReadonlySet<number>): void
}

/** Methods reject with ABORTED if a snapshot or another checkpoint has replaced the last one. */
export interface CheckpointWriter extends NewPages, Disposable {
  /** Writes synced batches of 256 KiB. Rejects with DamagedBlockError if a page map cannot be read. */
  write(changes: readonly PageChange[]): Promise<void>
  /** The database begins with this root instead, which has to be pinned or retained at this moment. */
  setRoot(database: number, encodedRoot: Uint8Array): void
  /** Replaces the checkpoint in one atomic write. */
  finish(checkpoint: Checkpoint): Promise<void>
}

/** A snapshot that is being received. */
export interface SnapshotStaging extends NewPages {
  /** For `BlockPages`, with the roots of `mapOf`. It blocks the calling thread. */
  readBlockSync(block: number): Uint8Array | undefined
  /** True if the snapshot contains only changed pages. */
  readonly merges: boolean
  /** The log index that each received page is current to. With `merges`, includes the pages of the checkpoint. */
  readonly coverage: Coverage
  /**
   * `covered`: all pages up to `through`, including these, are current to `index`. Pages that are
   * covered survive `suspend`, and a crash except for the last ones. After an error, such as
   * DamagedBlockError, only `suspend` and `abort` may be called.
   */
  putPages(
    changes: readonly PageChange[],
    covered?: { readonly through: PagePosition; readonly index: Index },
  ): Promise<void>
  /**
   * Replaces pages, checkpoint and hard state in one atomic write. Entries after the snapshot's
   * index stay if the log contains the snapshot's last entry; otherwise the log is empty. No append
   * may be running.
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
