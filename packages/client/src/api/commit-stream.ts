import type { LogPosition, TermStart } from '@quorumlite/wire'
import type { ReadFrom } from './options.ts'
import type { StoredDatabase } from './page-stream.ts'

export interface CommitStreamOptions {
  /**
   * The stream has what follows this position: that of an earlier event, of a catalog of
   * `Client.pages`, or of a result. Default: it begins after all writes that were acknowledged
   * before its first event was requested.
   */
  readonly after?: LogPosition | undefined
  /** Only the databases that have or had this name, or one of these, and their drafts. They need not exist. Default: all. */
  readonly database?: string | readonly string[] | undefined
  /**
   * Sends a `progress` within a few milliseconds after any entry of the log, also one that has no event in this
   * stream. Default: false, about once a second.
   */
  readonly promptProgress?: boolean
  /**
   * True (default): {@link CommitEvent}s. They need the role `admin` for `database`, or without it
   * for all databases, because pages contain deleted rows. False: {@link CommitNotice}s, of the
   * databases that the client may read.
   */
  readonly pages?: boolean
  /** The node that is asked first. Others take over when it fails. Default: as for reads. */
  readonly readFrom?: ReadFrom
  /**
   * How long no node may serve the stream, in milliseconds. A stream without commits is served.
   * `Infinity` outlasts any outage. Default: the client's time limit.
   */
  readonly timeoutMs?: number
  /** Ends the stream with ABORTED. */
  readonly signal?: AbortSignal
  /** Chunks of up to 256 KiB that are sent ahead of the reader, and kept in memory. 1 to 64; default: 8. */
  readonly window?: number
  /**
   * Called when the stream continues on another connection. No event is lost by that, but the
   * rights of the client may have changed.
   */
  readonly onResume?: () => void
}

/**
 * Committed changes in the order of the log, each once, without an end. The request is sent when the
 * first event is requested. If its node fails or loses the leader, the stream continues on another
 * one. It can be read once; leaving the loop ends it.
 *
 * A slow reader delays no write, and holds no log: nodes keep that for a minute (`commitHistoryMs`).
 * A node that restarts has only the commits after its last checkpoint.
 *
 * @throws QuorumliteError POSITION_TOO_OLD if no node that answers has what follows: call
 * `Client.pages`, and continue after the position of its catalog. TIMELINE_CHANGED after a recovery
 * or restore of the cluster: start again with all pages. PERMISSION_DENIED, TIMEOUT, ABORTED, CLOSED
 */
export interface CommitStream<Event = CommitEvent>
  extends AsyncIterable<Event, undefined>, AsyncDisposable {
  /**
   * The last item of `Catalog.termStarts` on the node that has sent the latest event, at that
   * moment. Undefined before the first event, before cluster version 4, and in a stream of notices.
   */
  readonly termStart: TermStart | undefined
  /** Ends the stream, also on the node. A loop that waits for an event ends without an error. Idempotent. */
  close(): Promise<void>
}

export interface EventPosition {
  /** Pass it as `after` to continue. Only a `progress` can have the position of the event before it. */
  readonly position: LogPosition
  /**
   * When the leader proposed the entry, in milliseconds since 1970. It is the same on all nodes. It
   * decreases only if a clock was wrong by more than a minute. Before cluster version 3 it is the time at which the sending node applied it.
   */
  readonly timeMs: number
}

/**
 * What an applied entry of the log has changed. Entries without an effect have no event.
 *
 * A commit that is too large for memory is built in a draft: `created` or `copied` with
 * `database.draftOf`, commits of the draft, and then `adopted`, `discarded`, or `dropped` for its
 * target. Events of other databases come between them, but no commit of the target.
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

/** One SQLite commit, which may contain many writes. A provisional database is an ordinary one from here on. */
export interface PagesCommitted extends EventPosition {
  readonly kind: 'commit'
  /** Of a database or a draft. */
  readonly databaseId: number
  /** Of the database after this commit: one more than before. */
  readonly sequence: number
  /** After this commit. Pages above it are gone. Those that it adds without a record are holes. */
  readonly pageCount: number
  /** After this commit: see {@link StoredDatabase.checksum}. */
  readonly checksum: string
  /**
   * The header and all page records, as in "Commits" of docs/formats.md, also if the commit took
   * several entries. Most records are deltas. It is at most about `transactionBytesMax` long.
   */
  readonly data: Uint8Array
}

/** A database or a draft with one page. Its sequence is 0. */
export interface DatabaseCreated extends EventPosition {
  readonly kind: 'created'
  readonly database: StoredDatabase
  readonly page1: Uint8Array
}

/** A database or a draft with the pages that another database has at this position. Its sequence is 0. */
export interface DatabaseCopied extends EventPosition {
  readonly kind: 'copied'
  readonly database: StoredDatabase
  /** With the option `database`, the stream may have had nothing of it. */
  readonly sourceId: number
}

/** One commit that gives a database exactly the pages of a draft, which ends. */
export interface DraftAdopted extends EventPosition {
  readonly kind: 'adopted'
  /** After the commit: its sequence is one more than before, and it is not provisional. */
  readonly database: StoredDatabase
  readonly draftId: number
}

/** Drafts have ended without an effect. */
export interface DraftsDiscarded extends EventPosition {
  readonly kind: 'discarded'
  readonly draftIds: readonly number[]
}

/** Its drafts end with it, and the grants for its name are revoked. */
export interface DatabaseDropped extends EventPosition {
  readonly kind: 'dropped'
  /** As it was last. */
  readonly database: StoredDatabase
}

/** No page has changed. */
export interface SettingsChanged extends EventPosition {
  readonly kind: 'settings'
  /**
   * The database that has another `pagesMax`, or is no longer provisional. Undefined: principals,
   * tokens, the default size limit or the policy may have changed. `Client.pages` has the new ones.
   */
  readonly database: StoredDatabase | undefined
}

/**
 * The stream has had all events up to this position, and its node has applied nothing more. One is
 * sent when the stream has caught up for the first time, and then about once a second while it is
 * caught up, also without commits. `timeMs` is that of the last entry, not the present time.
 */
export interface StreamProgress extends EventPosition {
  readonly kind: 'progress'
}

/**
 * Tells that a database has changed, and not how. Of several `changed` of one database, only the
 * last may be sent. Drafts and provisional databases do not appear.
 */
export type CommitNotice = DatabaseNotice | StreamProgress

export interface DatabaseNotice extends EventPosition {
  /** A copy is `created`, too. */
  readonly kind: 'created' | 'changed' | 'dropped'
  readonly databaseId: number
  readonly name: string
  /** The number of its commits up to this position. */
  readonly sequence: number
  /**
   * Of `changed`: the tables whose rows may have changed since the notice before it, also through
   * triggers and foreign keys. A virtual table stands for its shadow tables, and tables that SQLite
   * or quorumlite maintain are left out. Null if anything may have changed: after a change of the
   * schema, a load or a very large commit, before cluster version 3, and for the other kinds.
   */
  readonly tables: readonly string[] | null
}
