import type { LogPosition, PrincipalState, TermStart, TokenState } from '@quorumlite/wire'
import type { ChunkedReadOptions } from './options.ts'

/**
 * `consistency` says what the checkpoint has at least. With `session`, the node takes its last one if
 * that is recent enough. Use it with a `position` whenever `since` comes from an earlier call: the
 * stream then fails with TIMELINE_CHANGED if the cluster has another timeline, in which those indexes
 * mean nothing. `timeoutMs` is 60,000 by default.
 */
export interface PageStreamOptions extends ChunkedReadOptions {
  /**
   * For each database id, the log index at which the caller has its pages: that of an earlier
   * catalog or of any event. 0: it has none. Ids that do not exist are ignored. The checkpoint is
   * not older than any of these indexes. Default: all pages of all databases.
   */
  readonly since?: ReadonlyMap<number, number> | undefined
  /** What is sent of databases and drafts that `since` does not list: nothing (default), or all pages. */
  readonly unlisted?: 'skip' | 'all'
  /**
   * Only the database of this name and its drafts, also in the catalog, which then has no principals,
   * tokens or policy. The role `admin` for that database is enough then.
   */
  readonly database?: string | undefined
  /** Asks the leader only if no other node answers. Ignored with `readFrom`. */
  readonly preferFollower?: boolean
}

/**
 * One checkpoint of one node, which it usually writes for this stream: the catalog, then pages. The request
 * is sent when either is requested. The cost depends on the pages that are sent, not on the size
 * of the databases. The node ends a stream that is not read for five minutes.
 *
 * @throws StreamError while it is read. Once the catalog has arrived, it cannot move to another
 * node; databases whose last batch has arrived are complete
 */
export interface PageStream extends AsyncIterable<PageBatch, undefined>, AsyncDisposable {
  /** Can be called before, during and after the loop. */
  catalog(): Promise<Catalog>
  /** Cancels the stream, also on the node. Idempotent. */
  close(): Promise<void>
}

/** The state of a cluster at one position, without pages, sessions and members. */
export interface Catalog {
  /** The pages contain exactly the commits up to here. It is the next `since`, and the `after` of `Client.commits`. */
  readonly position: LogPosition
  /** Of the last entry up to `position`, in milliseconds since 1970: as in the events of `Client.commits`. */
  readonly timeMs: number
  /**
   * The first index and the time of each of the last 256 Raft terms, the oldest first. They tell two
   * histories of one timeline apart, which result if nodes are started from older copies of their
   * disks. Empty before cluster version 4, and with the option `database`.
   */
  readonly termStarts: readonly TermStart[]
  readonly clusterId: Uint8Array
  /** The node that answers. */
  readonly nodeId: number
  /** With drafts and provisional ones, by ascending id. It does not depend on `since`. */
  readonly databases: readonly StoredDatabase[]
  /** The id that the next database or draft gets. With the option `database` it is 1. */
  readonly nextDatabaseId: number
  /** The size limit of databases without their own, in pages; 0: not set. */
  readonly databasePagesMax: number
  /** The policy for roles; undefined if it was never set. */
  readonly policy:
    | { readonly voters: number; readonly standbys: number; readonly replaceAfterMs: number }
    | undefined
  readonly principals: readonly PrincipalState[]
  /** Verifiers, from which the tokens cannot be computed. Without join tokens. */
  readonly tokens: readonly TokenState[]
}

/** A database, or a draft of one, at one position. */
export interface StoredDatabase {
  /** Never used again in its timeline, unlike a name. */
  readonly id: number
  /** Empty for a draft. */
  readonly name: string
  /** The number of its commits. */
  readonly sequence: number
  /** In pages of 4096 bytes, with holes. */
  readonly pageCount: number
  /** 16 hex digits: the XOR of the hashes of its pages. Holes have no part in it. */
  readonly checksum: string
  /** The log index of the entry that created it. */
  readonly createdIndex: number
  /** The id of the original of a copy, also of a copy of a copy; otherwise its own. */
  readonly family: number
  /** Its own size limit in pages; 0: none. */
  readonly pagesMax: number
  /** It is empty, and was created for a load that may still fail. Clients do not see it yet. */
  readonly provisional: boolean
  /** For a draft: the id of the database that is to adopt it. Clients never see a draft. */
  readonly draftOf: number | undefined
}

/**
 * Up to 64 pages of one database. Each selected database has at least one batch, also if nothing
 * has changed. Databases follow each other by ascending id, and their batches by page number.
 *
 * Together the batches have every page that was written after the index in `since`, also one that
 * has its old content again, and may have others. With an index before `createdIndex` they have all.
 * To update a copy: write the pages, clear the holes, and cut it to `pageCount`.
 */
export interface PageBatch {
  /** The same object as in the catalog. */
  readonly database: StoredDatabase
  /** Ascending. */
  readonly pages: readonly Page[]
  /**
   * Ascending ranges of pages that do not exist and read as zeros, such as SQLite's lock page at
   * 1 GiB. All holes of the database are reported, also old ones. They may lie between `pages`.
   */
  readonly holes: readonly { readonly pgno: number; readonly count: number }[]
  /** The last batch of this database. */
  readonly last: boolean
}

export interface Page {
  /** From 1. */
  readonly pgno: number
  /** 4096 bytes, as the node has them: bytes 18 and 19 of page 1 say WAL mode. */
  readonly data: Uint8Array
  /** XXH3 with 64 bits of `data`, seeded with `pgno`: 8 bytes, little-endian. The driver does not compute it again. */
  readonly hash: Uint8Array
}
