import type { Failure } from '@quorumlite/wire'
import type { EngineSharing, StoreAddress } from '@quorumlite/sqlite'
import type { PageBatch } from './page-batch.ts'
import type { Refused } from './request-messages.ts'

// Messages for checkpoints, which read pinned versions of databases.

export type CheckpointCommand =
  | PinDatabasesCommand
  | ReadPinnedPagesCommand
  | UnpinDatabasesCommand
  | ListRootsCommand
export type CheckpointReport = Pinned | PinnedPages | RootsInUse | DirtyPages

/**
 * Pins the committed versions of all databases, after the commands sent before. Answer: `pinned`.
 */
export interface PinDatabasesCommand {
  readonly kind: 'pinDatabases'
  readonly requestId: number
  readonly pin: number
}
/**
 * Reads the pages of a pinned database that changed after `sinceVersion` (0: all pages in memory).
 * That works even if the database was dropped since. Answer: `pinnedPages`, or `refused` with
 * ABORTED if the pin was released.
 */
export interface ReadPinnedPagesCommand {
  readonly kind: 'readPinnedPages'
  readonly requestId: number
  readonly pin: number
  readonly database: number
  readonly sinceVersion: number
  readonly fromPgno: number
  readonly pagesMax: number
}
export interface UnpinDatabasesCommand {
  readonly kind: 'unpinDatabases'
  readonly pin: number
  /** The new roots of pinned versions that are on disk now. */
  readonly roots: readonly { readonly database: number; readonly root: Uint8Array }[]
}
/**
 * Asks which roots are still in use. Answer: `roots`. The SQL worker will not use any other root
 * that it was given before.
 */
export interface ListRootsCommand {
  readonly kind: 'listRoots'
  readonly requestId: number
}

export interface Pinned {
  readonly kind: 'pinned'
  readonly requestId: number
  readonly pin: number
  readonly databases: readonly PinnedDatabase[]
}
export interface PinnedDatabase {
  readonly database: number
  /** The store's number of the pinned version, which has no meaning on other nodes. */
  readonly version: number
  readonly pageCount: number
  readonly checksum: string
  /**
   * The root on disk that the pinned version is based on. The two differ only in the pages that
   * changed after `rootVersion`.
   */
  readonly root: Uint8Array
  readonly rootVersion: number
  /** Set for a clone (a copy of another database) that no checkpoint contains yet. */
  readonly origin?: CloneOrigin | undefined
}
/**
 * Where a clone comes from: its version `cloneVersion` has the content of `version` of `database`.
 */
export interface CloneOrigin {
  readonly database: number
  readonly version: number
  readonly cloneVersion: number
}
export interface PinnedPages {
  readonly kind: 'pinnedPages'
  readonly requestId: number
  readonly pages: readonly PinnedPage[]
  /** The next `fromPgno`; 0: there are no more pages. */
  readonly next: number
}
export interface PinnedPage {
  readonly pgno: number
  /** The content of the page. Absent if the page was deleted or has no content. */
  readonly data?: Uint8Array
  readonly hash?: Uint8Array
}

export interface RootsInUse {
  readonly kind: 'roots'
  readonly requestId: number
  readonly roots: readonly Uint8Array[]
}
/** Reports each change of the level of dirty pages. The level begins as 'low'. */
export interface DirtyPages {
  readonly kind: 'dirtyPages'
  readonly level: DirtyLevel
}
/**
 * How much of the page memory is taken by dirty pages, which only a checkpoint can free.
 * - 'due': a checkpoint should start.
 * - 'full': writes wait for a checkpoint, and a follower should stop applying entries.
 */
export type DirtyLevel = 'low' | 'due' | 'full'

// Messages that compare pages with their hashes, in memory and on disk.

export type IntegrityCommand = ScrubMemoryCommand | CheckPagesCommand
export type IntegrityReport = Scrubbed | CheckedPages | Corruption | DamagedBlock

/** Checks the next pages in memory. Answer: `scrubbed`. */
export interface ScrubMemoryCommand {
  readonly kind: 'scrubMemory'
  readonly requestId: number
  readonly pagesMax: number
}
/** Compares pages that were read from disk with their stored hashes. Answer: `checkedPages`. */
export interface CheckPagesCommand {
  readonly kind: 'checkPages'
  readonly requestId: number
  readonly pages: PageBatch
}

export interface Scrubbed {
  readonly kind: 'scrubbed'
  readonly requestId: number
  readonly pages: number
}
export interface CheckedPages {
  readonly kind: 'checkedPages'
  readonly requestId: number
  /** The positions of the corrupt pages in the command's list. */
  readonly corrupt: readonly number[]
}
/**
 * The SQL worker has found corruption, and has discarded all databases. Commands are refused until
 * `resetDatabases`.
 */
export interface Corruption {
  readonly kind: 'corruption'
  readonly failure: Failure
  /**
   * Pages in memory that do not match their hashes. Empty if a commit did not match its database.
   */
  readonly pages: readonly CorruptPage[]
  /**
   * True if a commit needs a page that cannot be read from disk. An earlier `damagedBlock` report
   * has named the page.
   */
  readonly isUnreadable?: true
}
/**
 * A page, or a map block above it, could not be read from disk. Statements that need it are refused
 * with STORAGE_DAMAGED.
 */
export interface DamagedBlock extends CorruptPage {
  readonly kind: 'damagedBlock'
}
export interface CorruptPage {
  readonly database: number
  readonly pgno: number
}

// The replica and the host thread read pages in place, without the SQL worker. These messages tell
// both of them where the pages of each database are.

/**
 * Registers the sending thread as a reader of the shared memory. Answer: `readerAttached`, after a
 * `databaseAddress` for each database; `refused` if the memory is not shared.
 */
export interface AttachReaderCommand {
  readonly kind: 'attachReader'
  readonly requestId: number
}
/** Releases a reader that was closed, or has failed. No answer. */
export interface DetachReaderCommand {
  readonly kind: 'detachReader'
  readonly reader: number
}
/**
 * Tells the SQL worker that a database is in use, so that it loads its pages if they fit. No
 * answer.
 */
export interface LoadDatabaseCommand {
  readonly kind: 'loadDatabase'
  readonly database: number
}
export type AddressCommand = AttachReaderCommand | DetachReaderCommand | LoadDatabaseCommand

export interface ReaderAttached {
  readonly kind: 'readerAttached'
  readonly requestId: number
  readonly sharing: EngineSharing
  readonly reader: number
  /** The memory of the `VersionHistory` of the SQL worker. */
  readonly versions: SharedArrayBuffer
}
/**
 * The pages of a database have a new address, or none. This report is ordered with all others: when
 * `applied` arrives, all changes of addresses up to that index have arrived.
 */
export interface DatabaseAddress {
  readonly kind: 'databaseAddress'
  readonly database: number
  readonly name: string
  /** The address of the store. Undefined if the database was dropped or replaced. */
  readonly store: StoreAddress | undefined
}
/**
 * The SQL worker's engine has failed. Its shared memory is not used any more, and all addresses
 * were withdrawn. Readers have to attach again.
 */
export interface EngineFailed {
  readonly kind: 'engineFailed'
}
export type AddressReport = EngineFailed | ReaderAttached | DatabaseAddress | Refused
/** Wakes a host thread that has called `Publications.requestReport`. */
export interface Published {
  readonly kind: 'published'
}
export type HostThreadReport = AddressReport | Published
