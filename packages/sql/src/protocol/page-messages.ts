import type { Failure } from '@quorumlite/wire'
import type { EngineSharing, StoreAddress } from '@quorumlite/sqlite'
import type { PageBatch } from './page-batch.ts'
import type { Refused } from './request-messages.ts'

// Checkpoints and snapshots read pinned versions of databases.

export type CheckpointCommand = PinDatabasesCommand | ReadPinnedPagesCommand | UnpinDatabasesCommand
export type CheckpointReport = Pinned | PinnedPages

/**
 * Pins the committed versions of all databases, after the commands sent before. Answer: `pinned`.
 */
export interface PinDatabasesCommand {
  readonly kind: 'pinDatabases'
  readonly requestId: number
  readonly pin: number
}
/**
 * Pages of a pinned database that changed after `sinceVersion` (0: all pages). Also a dropped
 * database stays readable. Answer: `pinnedPages`, or `refused` with ABORTED if the pin was
 * released.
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
  /** The pinned versions are on disk: changes since older versions will not be read. */
  readonly durable: boolean
}

export interface Pinned {
  readonly kind: 'pinned'
  readonly requestId: number
  readonly pin: number
  readonly databases: readonly PinnedDatabase[]
}
export interface PinnedDatabase {
  readonly database: number
  /** The value for `sinceVersion` in the next checkpoint. It has no meaning on other nodes. */
  readonly version: number
  readonly pageCount: number
  readonly checksum: string
  /**
   * For a fork: its source, and the version that this had then. The versions of the fork continue
   * those of the source.
   */
  readonly origin?: ForkOrigin | undefined
  /** The pages are not in memory, and those on disk are current. */
  readonly evicted?: true
}
export interface ForkOrigin {
  readonly database: number
  readonly version: number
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
  /** Absent if the page was deleted or has no content. */
  readonly data?: Uint8Array
  readonly hash?: Uint8Array
}

// Databases that are idle are evicted from memory, and loaded again from disk when they are used.

export type EvictionCommand =
  | LoadPagesCommand
  | FailLoadCommand
  | ReserveMemoryCommand
  | CheckpointFinishedCommand
export type EvictionReport =
  | DatabaseEvicted
  | EvictionEnded
  | PagesRequested
  | LoadedPages
  | CheckpointRequested
  | MemoryReserved

/** The pages are only on disk. The replica sends commands for the database as before. */
export interface DatabaseEvicted {
  readonly kind: 'databaseEvicted'
  readonly database: number
}
/** The database was loaded, dropped, or replaced. */
export interface EvictionEnded {
  readonly kind: 'evictionEnded'
  readonly database: number
}
/** Requests the pages of an evicted database. `loadPages` repeats the number `load`. */
export interface PagesRequested {
  readonly kind: 'pagesRequested'
  readonly database: number
  readonly load: number
  /** The number of all pages. */
  readonly pageCount: number
}
export interface LoadedPages {
  readonly kind: 'loadedPages'
  readonly requestId: number
}

/** Pages of an evicted database, in order. Answer: `loadedPages` or `refused`. */
export interface LoadPagesCommand {
  readonly kind: 'loadPages'
  readonly requestId: number
  readonly database: number
  readonly load: number
  readonly pages: PageBatch
  readonly last: boolean
}

/** The pages on disk are corrupt. */
export interface FailLoadCommand {
  readonly kind: 'failLoad'
  readonly database: number
  readonly load: number
  readonly message: string
}

/** A checkpoint would allow evictions. Writes and loads wait until `checkpointFinished`. */
export interface CheckpointRequested {
  readonly kind: 'checkpointRequested'
}
/** The requested checkpoint has finished or failed. */
export interface CheckpointFinishedCommand {
  readonly kind: 'checkpointFinished'
}

/**
 * Makes room before a commit of another node is applied, which cannot be refused. The database is
 * loaded if it is evicted; 0: a new database. Answer: `memoryReserved`, also if no room can be
 * made. The replica can make a checkpoint meanwhile, because no commit is waiting for pages.
 */
export interface ReserveMemoryCommand {
  readonly kind: 'reserveMemory'
  readonly requestId: number
  readonly database: number
}
export interface MemoryReserved {
  readonly kind: 'memoryReserved'
  readonly requestId: number
}

// Pages are compared with their hashes, in memory and on disk.

export type IntegrityCommand = ScrubMemoryCommand | CheckPagesCommand
export type IntegrityReport = Scrubbed | CheckedPages | Corruption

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
  /** Indexes in the list of the command. */
  readonly corrupt: readonly number[]
}
/** All databases were discarded. Commands are refused until `resetDatabases`. */
export interface Corruption {
  readonly kind: 'corruption'
  readonly failure: Failure
  /**
   * Pages in memory that do not match their hashes. Empty if a commit did not match its database.
   */
  readonly pages: readonly CorruptPage[]
}
export interface CorruptPage {
  readonly database: number
  readonly pgno: number
}

// The replica and the host thread read pages in place, without the SQL worker. These messages tell
// both of them where the pages of each database are.

/** Answer: `readerAttached`, after a `databaseAddress` for each database; `refused` if the memory is not shared. */
export interface AttachReaderCommand {
  readonly kind: 'attachReader'
  readonly requestId: number
}
/** The reader was closed, or has failed. No answer. */
export interface DetachReaderCommand {
  readonly kind: 'detachReader'
  readonly reader: number
}
/** Loads the database if it is evicted. No answer. */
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
}
/**
 * The pages of a database have a new address, or none. The order among all reports holds: when
 * `applied` arrives, all changes of addresses up to that index have arrived.
 */
export interface DatabaseAddress {
  readonly kind: 'databaseAddress'
  readonly database: number
  readonly name: string
  /** 'evicted': `loadDatabase` brings the pages back. Undefined: the database was dropped or replaced. */
  readonly store: StoreAddress | 'evicted' | undefined
}
/** The shared memory is not used any more, and all addresses were withdrawn. Readers have to attach again. */
export interface EngineFailed {
  readonly kind: 'engineFailed'
}
export type AddressReport = EngineFailed | ReaderAttached | DatabaseAddress | Refused
