import type {
  LogPosition,
  Placement,
  PrincipalState,
  TermStart,
  TokenState,
} from '@quorumlite/wire'
import type { ChunkedReadOptions } from './options.ts'

/**
 * Options for `Client.pages`. The pages come from a checkpoint, and `consistency` determines how
 * recent the checkpoint must be. With `session`, the node uses its last checkpoint if it is recent
 * enough. `timeoutMs` defaults to 60,000.
 *
 * Whenever `since` comes from an earlier call, use `session` with that call's `position`. The
 * stream then fails with TIMELINE_CHANGED if the cluster is on a new timeline, where the old
 * indexes are no longer valid.
 */
export interface PageStreamOptions extends ChunkedReadOptions {
  /**
   * Requests only changed pages. Maps each database ID to the log index of the caller's copy, taken
   * from an earlier catalog or any event, or to 0 if the caller has no pages. Unknown IDs are
   * ignored. The checkpoint is at least as recent as all of these indexes. By default, all pages of
   * all databases are sent.
   */
  readonly since?: ReadonlyMap<number, number> | undefined
  /**
   * What to send for databases and drafts not listed in `since`: nothing (the default), or all
   * pages.
   */
  readonly unlisted?: 'skip' | 'all'
  /**
   * Limits the stream and its catalog to the named database and its drafts. The catalog also omits
   * principals, tokens and the policy. Requires the `admin` role on this database only.
   */
  readonly database?: string | undefined
  /** Uses the leader only if no other node responds. Ignored if `readFrom` is set. */
  readonly preferFollower?: boolean
}

/**
 * Streams a checkpoint from one node: first the catalog, then the pages. The node usually writes a
 * new checkpoint, unless no pages are requested. The stream starts when you request the catalog or the first
 * pages. Its cost depends on the pages sent, not on the size of the databases. The node closes the
 * stream if it is not read for five minutes.
 *
 * The pages expose a storage format, so this stream may change in a minor release.
 *
 * @throws StreamError during iteration. Once the catalog has arrived, the stream cannot fail over
 * to another node. A database is complete if its last batch has arrived.
 * @experimental
 */
export interface PageStream extends AsyncIterable<PageBatch, undefined>, AsyncDisposable {
  /**
   * Returns the catalog, which lists the databases. It can be called before, during and after the
   * loop over the pages.
   *
   * @throws StreamError
   * @example
   * await using stream = client.pages()
   * const { position, databases } = await stream.catalog()
   */
  catalog(): Promise<Catalog>
  /**
   * Cancels the stream on both the client and the node. It is safe to call this more than once.
   *
   * @example
   * const stream = client.pages()
   * const { databases } = await stream.catalog()
   * await stream.close()
   */
  close(): Promise<void>
}

/** The state of a cluster at one position, without pages, sessions and members. */
export interface Catalog {
  /**
   * The pages contain exactly the commits up to this position. Use its index for the next `since`,
   * and the position itself as `after` for `Client.commits`.
   */
  readonly position: LogPosition
  /**
   * The time of the last log entry up to `position`, in milliseconds since the Unix epoch, as in the events
   * of `Client.commits`.
   */
  readonly timeMs: number
  /**
   * The first index and the time of each of the last 256 Raft terms, oldest first. Use them to
   * detect diverged histories within a timeline, which occur if nodes are started from older copies
   * of their disks. Empty if the `database` option is set.
   */
  readonly termStarts: readonly TermStart[]
  readonly clusterId: Uint8Array
  /** The ID of the serving node. */
  readonly nodeId: number
  /**
   * All databases in ascending ID order, including drafts and provisional databases. The `since`
   * option does not affect this list.
   */
  readonly databases: readonly StoredDatabase[]
  /** The ID to be assigned to the next database or draft, or 1 if the `database` option is set. */
  readonly nextDatabaseId: number
  /** The size limit in pages for databases without a limit of their own; 0 if none is set. */
  readonly databasePagesMax: number
  /** The policy by which the cluster assigns roles to nodes; undefined if it was never set. */
  readonly policy:
    | { readonly voters: number; readonly standbys: number; readonly replaceAfterMs: number }
    | undefined
  readonly principals: readonly PrincipalState[]
  /**
   * The access token verifiers. A token cannot be derived from its verifier. Join tokens are
   * omitted.
   */
  readonly tokens: readonly TokenState[]
}

/**
 * The state of a database or draft at one log position. A draft is an unnamed temporary database,
 * used to build a commit that is too large for memory.
 */
export interface StoredDatabase {
  /** The ID of the database. Unlike a name, an id is never reused within a timeline. */
  readonly id: number
  /** The name of the database; empty for a draft. */
  readonly name: string
  /** The number of commits to the database so far. */
  readonly sequence: number
  /** The size in 4096-byte pages, including holes (pages that are not stored). */
  readonly pageCount: number
  /** The XOR of the hashes of all pages except holes, as 16 hex digits. */
  readonly checksum: string
  /** The index of the log entry that created the database. */
  readonly createdIndex: number
  /**
   * For a copy, or a copy of a copy, the ID of the original database. Otherwise the database's own
   * id.
   */
  readonly family: number
  /** The database's own size limit in pages; 0 if it has none. */
  readonly pagesMax: number
  /**
   * True for an empty database that was created for an import that may still fail. Clients do not
   * see it yet.
   */
  readonly provisional: boolean
  /** For a draft, the ID of its target database. Drafts are never visible to clients. */
  readonly draftOf: number | undefined
  /**
   * Fleets only: the role of this copy. A cluster can hold several copies under the same name, but
   * clients see only the copy that is `active` or `frozen`, or that has no placement.
   */
  readonly placement?: Placement | undefined
}

/**
 * Up to 64 pages from one database. At least one batch is sent for each selected database, even if
 * nothing has changed. Batches are ordered by database ID, and then by page number.
 *
 * Together, the batches contain every page written after the index in `since`, even if the page has
 * since reverted to its old contents. They may also contain other pages. If that index precedes
 * `createdIndex`, they contain all pages. To update a copy, write the pages, clear the holes, and
 * truncate the copy to `pageCount`.
 */
export interface PageBatch {
  /** The database that the pages belong to. It is the same object as in the catalog. */
  readonly database: StoredDatabase
  /** The pages, by ascending page number. */
  readonly pages: readonly Page[]
  /**
   * Ranges of pages, in ascending order, that do not exist and read as zeros, such as SQLite's lock
   * page at 1 GiB. All holes in the database are reported, including old ones. They may fall
   * between `pages`.
   */
  readonly holes: readonly { readonly pgno: number; readonly count: number }[]
  /** Whether this is the last batch of its database. */
  readonly last: boolean
}

export interface Page {
  /** The page number, counted from 1. */
  readonly pgno: number
  /**
   * The 4096 bytes of the page, as the node stores them. Bytes 18 and 19 of page 1 therefore
   * indicate WAL mode.
   */
  readonly data: Uint8Array
  /**
   * The 64-bit XXH3 hash of `data`, seeded with `pgno`, as 8 little-endian bytes. The driver does
   * not verify it.
   */
  readonly hash: Uint8Array
}
