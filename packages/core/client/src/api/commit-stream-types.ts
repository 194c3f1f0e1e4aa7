import type { AccessDelta, LogPosition, TermStart } from '@quorumlite/wire'
import type { ReadFrom } from './options.ts'
import type { StoredDatabase } from './page-stream-types.ts'

export interface CommitStreamOptions {
  /**
   * Starts the stream after this log position, which can come from an earlier event, a
   * `Client.pages` catalog, or a result. By default, the stream starts after all writes that were
   * acknowledged before its first event was requested.
   */
  readonly after?: LogPosition | undefined
  /**
   * Limits the stream to the databases that have or had one of these names, and to their drafts
   * (see {@link CommitEvent}). The databases need not exist. Default: all databases.
   */
  readonly database?: string | readonly string[] | undefined
  /**
   * If true, a `progress` event is sent within a few milliseconds of every log entry, including
   * entries that produce no other event in this stream. If false (the default), it is sent about
   * once a second.
   */
  readonly promptProgress?: boolean
  /**
   * If true (the default), the stream yields {@link CommitEvent}s. Because pages can contain
   * deleted rows, this requires the `admin` role on `database`, or on all databases if that option
   * is omitted. If false, the stream yields {@link CommitNotice}s for the databases that the client
   * is allowed to read.
   */
  readonly pages?: boolean
  /** The node to try first. If it fails, other nodes are tried. Default: the same as for reads. */
  readonly readFrom?: ReadFrom
  /**
   * The stream fails if no node serves it for this many milliseconds. An absence of commits does
   * not cause a timeout. Use `Infinity` to wait through any outage. Default: the client's
   * `timeoutMs`.
   */
  readonly timeoutMs?: number
  /** Cancels the stream with ABORTED. */
  readonly signal?: AbortSignal
  /**
   * The number of chunks, each up to 256 KiB, that the node may send ahead of the reader. They are
   * buffered in memory. Range: 1 to 64. Default: 8.
   */
  readonly window?: number
  /**
   * Called when the stream resumes on another connection. No events are lost, but the client's
   * permissions may have changed.
   */
  readonly onResume?: () => void
}

/**
 * A continuous stream of committed changes, delivered exactly once and in log order. The stream
 * starts when you request the first event. If the serving node fails or loses contact with the
 * leader, the stream resumes on another node. A stream can be iterated only once, and exiting the
 * loop closes it.
 *
 * A slow reader does not delay writes or extend log retention: nodes retain their log for one
 * minute (`commitHistoryMs`). After a restart, a node has only the commits since its last
 * checkpoint.
 *
 * @throws QuorumliteError POSITION_TOO_OLD if no reachable node still has the next commits (call
 * `Client.pages`, and resume from its catalog's position); TIMELINE_CHANGED after the cluster is
 * recovered or restored (reload all pages); PERMISSION_DENIED, TIMEOUT, ABORTED, CLOSED
 */
export interface CommitStream<Event = CommitEvent>
  extends AsyncIterable<Event, undefined>, AsyncDisposable {
  /**
   * The last item of `Catalog.termStarts` on the serving node when it sent the latest event.
   * Undefined before the first event, and in a stream of notices.
   */
  readonly termStart: TermStart | undefined
  /**
   * Closes the stream on both the client and the node. A loop that is waiting for an event exits
   * without an error. It is safe to call this more than once.
   *
   * @example
   * const notices = client.commits({ pages: false })
   * process.once('SIGTERM', () => void notices.close())
   * for await (const notice of notices) console.log(notice.kind)
   */
  close(): Promise<void>
}

export interface EventPosition {
  /**
   * The log position of the event. Pass it as `after` to continue from here. Only a `progress`
   * event can have the same position as the event before it.
   */
  readonly position: LogPosition
  /**
   * When the leader proposed the entry, in milliseconds since the Unix epoch. It is the same on all nodes. It
   * decreases only if a clock was wrong by more than a minute.
   */
  readonly timeMs: number
}

/**
 * Describes the changes made by one applied log entry. Entries that have no effect produce no
 * event.
 *
 * A commit that is too large for memory is built in a draft, which is an unnamed temporary
 * database. In that case, the stream yields `created` or `copied` with `database.draftOf` set, then
 * the draft's commits, and finally `adopted`, `discarded`, or `dropped` for the draft's target.
 * These can be interleaved with events for other databases, but not with commits to the target.
 */
export type CommitEvent =
  | PagesCommitted
  | DatabaseCreated
  | DatabaseCopied
  | DraftAdopted
  | DraftsDiscarded
  | DatabaseDropped
  | SettingsChanged
  | StreamProgress

/**
 * One SQLite commit, which may contain many writes. If the database was provisional (see
 * {@link StoredDatabase.provisional}), this commit makes it an ordinary one.
 */
export interface PagesCommitted extends EventPosition {
  readonly kind: 'commit'
  /** The ID of the database or draft that was changed. */
  readonly databaseId: number
  /** The number of commits to the database, including this one. */
  readonly sequence: number
  /**
   * The size of the database in pages after this commit. Pages with higher numbers no longer exist.
   * Pages that the commit adds without a page record are holes, which read as zeros.
   */
  readonly pageCount: number
  /** The checksum of the database after this commit. See {@link StoredDatabase.checksum}. */
  readonly checksum: string
  /**
   * The encoded commit: its header and all page records, as described under "Commits" in
   * docs/internals/formats.md. It is complete even if it took several log entries. Most records are deltas.
   * Its length is at most about `transactionBytesMax`.
   */
  readonly data: Uint8Array
}

/** A database or a draft was created. It has one page, and its `sequence` is 0. */
export interface DatabaseCreated extends EventPosition {
  readonly kind: 'created'
  readonly database: StoredDatabase
  readonly page1: Uint8Array
}

/**
 * A database or draft was created as a copy of another database at this position. Its `sequence` is
 * 0.
 */
export interface DatabaseCopied extends EventPosition {
  readonly kind: 'copied'
  readonly database: StoredDatabase
  /**
   * The ID of the source database. If the `database` option is set, the stream may not have
   * included any events for the source.
   */
  readonly sourceId: number
}

/**
 * A database's pages were replaced with a draft's pages in one commit. The draft no longer exists.
 */
export interface DraftAdopted extends EventPosition {
  readonly kind: 'adopted'
  /**
   * The database after the commit. Its `sequence` has been incremented, and it is not provisional.
   */
  readonly database: StoredDatabase
  readonly draftId: number
}

/** Drafts were deleted without changing their target databases. */
export interface DraftsDiscarded extends EventPosition {
  readonly kind: 'discarded'
  readonly draftIds: readonly number[]
}

/** A database was dropped. Its drafts are deleted too, and the grants for its name are revoked. */
export interface DatabaseDropped extends EventPosition {
  readonly kind: 'dropped'
  /** The last state of the database before it was dropped. */
  readonly database: StoredDatabase
}

/** A database or cluster setting changed. No pages were modified. */
export interface SettingsChanged extends EventPosition {
  readonly kind: 'settings'
  /**
   * The database that has a new `pagesMax`, or is no longer provisional. If this is undefined, the
   * principals, the tokens, the default size limit or the role policy may have changed; the catalog
   * of `Client.pages` has their new values.
   */
  readonly database: StoredDatabase | undefined
  /**
   * Without a `database`: the changes to principals and tokens. Nodes of release 0.8 and earlier do
   * not report them.
   */
  readonly access?: AccessDelta | undefined
}

/**
 * Reports that the stream has delivered all events up to this position, and that its node has
 * applied nothing more. It is sent when the stream first catches up, and then about once a second
 * while it stays caught up, even without commits. `timeMs` is the time of the last log entry, not
 * the present time.
 */
export interface StreamProgress extends EventPosition {
  readonly kind: 'progress'
}

/**
 * Reports that a database has changed, without including the changed pages. Multiple `changed`
 * notices for the same database may be coalesced into the last one. No notices are sent for drafts
 * or provisional databases.
 */
export type CommitNotice = DatabaseNotice | StreamProgress

export interface DatabaseNotice extends EventPosition {
  /**
   * What happened to the database. A new copy is reported as `created`. In a fleet, a move is
   * reported as `moved` in the source cluster and `created` in the destination cluster.
   */
  readonly kind: 'created' | 'changed' | 'moved' | 'dropped'
  readonly databaseId: number
  readonly name: string
  /** The number of commits to the database up to this position. */
  readonly sequence: number
  /**
   * For `changed`: the tables whose rows may have changed since the previous notice, including
   * changes by triggers and foreign keys. A virtual table is listed instead of its shadow tables,
   * and tables that SQLite or quorumlite maintain are left out. Null if anything may have changed:
   * after a schema change, an import or a very large commit, and for the other kinds of notice.
   */
  readonly tables: readonly string[] | null
}
