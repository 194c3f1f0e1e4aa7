import type {
  LogPosition,
  Placement,
  PrincipalState,
  TermStart,
  TokenState,
} from '@quorumlite/wire'
import type { ChunkedReadOptions } from './options.ts'

/**
 * The options of `Client.pages`. The pages come from a checkpoint, and `consistency` says how
 * recent that must be. With `session`, the node uses its last checkpoint if it is recent enough.
 * `timeoutMs` is 60,000 by default.
 *
 * Whenever `since` comes from an earlier call, use `session` with that call's `position`. The
 * stream then fails with TIMELINE_CHANGED if the cluster has a new timeline, in which the old
 * indexes mean nothing.
 */
export interface PageStreamOptions extends ChunkedReadOptions {
  /**
   * Requests only changed pages. It maps each database id to the log index at which the caller's
   * copy is: that of an earlier catalog or of any event, or 0 if the caller has no pages. Ids that
   * do not exist are ignored. The checkpoint is not older than any of these indexes. Default: all
   * pages of all databases are sent.
   */
  readonly since?: ReadonlyMap<number, number> | undefined
  /**
   * What is sent of databases and drafts that `since` does not list: nothing (default), or all
   * pages.
   */
  readonly unlisted?: 'skip' | 'all'
  /**
   * Limits the stream to the database with this name and its drafts. The catalog then has only
   * these, and no principals, tokens or policy. The role `admin` for this database is enough.
   */
  readonly database?: string | undefined
  /** Asks the leader only if no other node answers. Ignored with `readFrom`. */
  readonly preferFollower?: boolean
}

/**
 * The content of one checkpoint of one node: first the catalog, then the pages. The node usually
 * writes the checkpoint for this stream. The request is sent when the catalog or the first pages
 * are requested. The cost depends on the pages that are sent, not on the size of the databases. The
 * node ends a stream that is not read for five minutes.
 *
 * The pages expose a stored format, so a minor release may change this stream.
 *
 * @throws StreamError while it is read. Once the catalog has arrived, the stream cannot move to
 * another node. Databases whose last batch has arrived are complete.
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
   * Cancels the stream, also on the node. Closing again has no further effect.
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
   * The time of the last log entry up to `position`, in milliseconds since 1970, as in the events
   * of `Client.commits`.
   */
  readonly timeMs: number
  /**
   * The first index and the time of each of the last 256 Raft terms, the oldest first. They tell two
   * histories of one timeline apart, which result if nodes are started from older copies of their
   * disks. Empty with the option `database`.
   */
  readonly termStarts: readonly TermStart[]
  readonly clusterId: Uint8Array
  /** The node that answers. */
  readonly nodeId: number
  /**
   * All databases by ascending id, including drafts and provisional databases. The option `since`
   * does not affect this list.
   */
  readonly databases: readonly StoredDatabase[]
  /** The id that the next database or draft gets. With the option `database` it is 1. */
  readonly nextDatabaseId: number
  /** The size limit in pages for databases without a limit of their own; 0 if none is set. */
  readonly databasePagesMax: number
  /** The policy by which the cluster assigns roles to nodes; undefined if it was never set. */
  readonly policy:
    | { readonly voters: number; readonly standbys: number; readonly replaceAfterMs: number }
    | undefined
  readonly principals: readonly PrincipalState[]
  /**
   * The verifiers of the access tokens, from which the tokens cannot be computed. Join tokens are
   * left out.
   */
  readonly tokens: readonly TokenState[]
}

/**
 * The state of a database or a draft at one log position. A draft is a temporary database without a
 * name, in which a commit is built that is too large for memory.
 */
export interface StoredDatabase {
  /** The id of the database. Unlike a name, an id is never reused within a timeline. */
  readonly id: number
  /** The name of the database; empty for a draft. */
  readonly name: string
  /** The number of commits to the database so far. */
  readonly sequence: number
  /** The size in pages of 4096 bytes, including holes (pages that are not stored). */
  readonly pageCount: number
  /** The XOR of the hashes of all pages except holes, as 16 hex digits. */
  readonly checksum: string
  /** The index of the log entry that created the database. */
  readonly createdIndex: number
  /**
   * For a copy, or a copy of a copy, the id of the original database. Otherwise the database's own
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
  /** For a draft: the id of the database that is to adopt it. Clients never see a draft. */
  readonly draftOf: number | undefined
  /**
   * In a fleet: the role of this copy. One name can have several copies in a cluster, of which
   * clients see only the one that is `active` or `frozen`, or that has no placement.
   */
  readonly placement?: Placement | undefined
}

/**
 * Up to 64 pages of one database. Each selected database has at least one batch, even if nothing
 * has changed. Databases are sent by ascending id, and their batches by ascending page number.
 *
 * Together the batches contain every page that was written after the index in `since`, even if it
 * has its old content again, and may contain other pages too. If that index is before
 * `createdIndex`, they contain all pages. To update a copy, write the pages, clear the holes, and
 * truncate the copy to `pageCount`.
 */
export interface PageBatch {
  /** The database that the pages belong to. It is the same object as in the catalog. */
  readonly database: StoredDatabase
  /** The pages, by ascending page number. */
  readonly pages: readonly Page[]
  /**
   * Ascending ranges of pages that do not exist and read as zeros, such as SQLite's lock page at
   * 1 GiB. All holes of the database are reported, also old ones. They may lie between `pages`.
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
