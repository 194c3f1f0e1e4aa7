// The interfaces of a page store: one database, with every version of a page that a reader can
// still see. Pages that are not in memory are read from a *root*: a version on disk, named by 32
// bytes.
import type { Connection, ConnectOptions } from '../connection/connection-types.ts'
import type { StoreAddress } from '../module/page-reader.ts'
import type { Pointer } from '../module/abi.ts'
import type { Runtime } from '../module/runtime.ts'
import type { PinnedVersion } from './pinned-version.ts'

export interface ApplyOptions {
  /** The commit becomes a speculative version, as if a connection of this store had made it. */
  readonly speculative?: boolean
  /** For `apply`: the checksums of the commit are ignored, and the store computes the new one. */
  readonly unchecked?: boolean
}

/** A store that `attachStores` accepts. */
export interface AttachableStore {
  readonly handle: { readonly runtime: Runtime; usePointer(): Pointer }
}

/** Every method throws ClosedError once the store is disposed. */
export interface PageStore extends AttachableStore, Disposable {
  readonly name: string
  readonly closed: boolean
  /** The version that readers see. 0 in an empty store. */
  readonly committedVersion: number
  /**
   * The version that the next write is based on. Equal to committedVersion if there are no
   * speculative versions.
   */
  readonly speculativeVersion: number
  /** Number of versions that are neither published nor aborted. */
  readonly speculativeCount: number
  /** The number of pages of the committed version. */
  readonly pageCount: number
  /** The checksum of the committed version, as 16 hexadecimal digits. */
  readonly checksum: string

  /** Identifies the open store to reader engines in other threads. It can be posted to them. */
  readonly address: StoreAddress
  /** Limits the size of the database. Writes beyond it fail with SQLITE_FULL. */
  setMaxPages(pages: number): void
  /**
   * Limits the pages that one transaction writes. Larger ones fail with SQLITE_FULL. Default: 256
   * MiB.
   */
  setMaxTransactionBytes(bytes: number): void
  /** The state of the store in one call. */
  info(): StoreInfo

  /** Throws PageStoreError STATE while the store is empty. */
  connect(options: ConnectOptions): Connection
  /**
   * Encodes the oldest speculative version that was not taken yet; undefined if there is none. A
   * commit longer than `bytesMax` is encoded in fragments of that size, one at a time. Throws
   * PageStoreError PAGE_DAMAGED.
   */
  takeCommit(bytesMax?: number): EncodedCommit | undefined
  /** Commits the oldest `count` speculative versions: new read transactions see them. */
  publish(count: number): void
  /** Discards all speculative versions, and closes the connections and statements that saw one. */
  abort(): void
  /**
   * Makes an encoded commit of another store the next committed version. Open read transactions
   * keep theirs. Throws PageStoreError; the store is unchanged then.
   */
  apply(bytes: Uint8Array, options?: ApplyOptions): void
  /**
   * Stores the next fragment of another store's commit. The commit is based on the committed
   * version, which must not change until `applyStaged`. Throws PageStoreError; earlier fragments
   * are kept then.
   */
  stageFragment(fragment: Uint8Array): void
  /** Publishes the staged fragments, as `apply` does. Throws PageStoreError. */
  applyStaged(header: Uint8Array, options?: ApplyOptions): void
  /** Discards the staged fragments, if any. */
  dropStaged(): void
  restore(): RestoreWriter
  /** Makes a root the first version of an empty store. Reads no page. Throws PageStoreError. */
  openRoot(root: Uint8Array, pageCount: number, checksum: string): void
  /**
   * Tells the store that `root` has this version on disk, so that its pages may be evicted from now
   * on. No effect if the store has a newer root. Throws PageStoreError NO_MEMORY.
   */
  addRoot(version: number, root: Uint8Array): void
  /**
   * Loads at most `pagesMax` pages from disk, from `fromPgno` on, as long as they fit without
   * evicting others. Returns the page to continue from; undefined at the end.
   */
  loadPages(fromPgno: number, pagesMax: number): number | undefined
  /**
   * Evicts those pages from `fromPgno` on that are on disk, and examines at most `pagesMax` pages.
   * Returns the page to continue from; undefined at the end.
   */
  unloadPages(fromPgno: number, pagesMax: number): number | undefined
  /**
   * Publishes the committed content of another store of the engine as the next version. Open read
   * transactions keep theirs. It takes the root of `source` and shares its dirty pages, so the time
   * does not depend on the size. Throws PageStoreError STATE, NO_MEMORY.
   */
  adopt(source: PageStore): void
  /**
   * Creates a new store with the committed content of this one: see `adopt`. Throws PageStoreError
   * EXISTS, STATE (this store is empty), NO_MEMORY.
   */
  clone(name: string): PageStore

  /** Pins the committed version. */
  pin(): PinnedVersion
  /**
   * Releases snapshots of readers in other threads, up to this version but not the committed one.
   * Their reads fail with SQLITE_ERROR_SNAPSHOT; the next read begins with a new snapshot.
   */
  evictRemoteReaders(throughVersion: number): void
  /**
   * Returns the numbers of pages in memory that do not match their stored hashes. Without a root,
   * throws PageStoreError DIVERGED if the hashes do not match the checksum of the database.
   */
  verify(): number[]
}

export interface StoreInfo {
  readonly committedVersion: number
  readonly speculativeVersion: number
  readonly speculativeCount: number
  /** Speculative versions that `takeCommit` has not returned yet. */
  readonly untakenCount: number
  /**
   * `pageCount` and `checksum` describe the committed version; the two fields after them describe
   * the newest speculative version.
   */
  readonly pageCount: number
  readonly checksum: string
  readonly speculativePageCount: number
  readonly speculativeChecksum: string
  readonly connections: number
  /** The oldest version that a connection or a pin uses; undefined if there is none. */
  readonly oldestPinnedVersion: number | undefined
  readonly pinnedVersions: number
  /** The oldest version that readers in other threads use. */
  readonly oldestRemoteVersion: number | undefined
  /** The number of snapshots that readers in other threads hold. */
  readonly remotePins: number
  /** The number of committed pages that are not yet in the newest root; 0 without a root. */
  readonly dirtyPages: number
  /** The number of old page versions that are kept only because a pin or a snapshot needs them. */
  readonly heldPages: number
  /** Whether a write transaction is open. */
  readonly writing: boolean
  readonly maxPages: number
  readonly maxTransactionBytes: number
}

/** One commit, encoded for other stores. */
export interface EncodedCommit {
  /** Versions are local to a store, and not comparable between nodes. */
  readonly version: number
  readonly pageCount: number
  /** Checksums of the database, 16 hexadecimal digits. */
  readonly checksumBefore: string
  readonly checksumAfter: string
  /** The argument of `apply`; a copy. Empty if the commit has fragments. */
  readonly bytes: Uint8Array
  /** Set if the commit is longer than the `bytesMax` of `takeCommit`, or than the free memory. */
  readonly fragments: CommitFragments | undefined
}

/** The arguments of `stageFragment` and `applyStaged`, in this order. */
export interface CommitFragments {
  /** The number of pages that the commit wrote. Each takes at most 8 + 4096 bytes of a fragment. */
  readonly pagesWritten: number
  /**
   * The next fragment, a copy; undefined after the last one. Throws PageStoreError STATE if the
   * commit was published or aborted meanwhile, PAGE_DAMAGED if a page that it is based on is
   * corrupt.
   */
  next(): Uint8Array | undefined
  /** The argument of `applyStaged`. It is available after the last fragment. */
  readonly header: Uint8Array
}

/**
 * Fills an empty store with pages, which stay in memory until it gets a root. To cancel, dispose
 * the store.
 */
export interface RestoreWriter {
  /**
   * Verifies the page if its `hash` (8 bytes, from `changedPages`) is given. Throws PageStoreError
   * PAGE_DAMAGED.
   */
  put(pgno: number, page: Uint8Array, hash?: Uint8Array): void
  /**
   * Makes the pages the committed version. If the checksum is not the expected one, disposes the
   * store and throws PageStoreError DIVERGED.
   */
  finish(pageCount: number, expectedChecksum?: string): void
}

/** The store as seen by the classes that implement parts of it. */
export interface StoreHandle extends PageStore {
  readonly runtime: Runtime
  /**
   * Returns the address of the store in the module's memory. Throws ClosedError if it is closed.
   */
  usePointer(): Pointer
}
