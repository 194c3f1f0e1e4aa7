import type { Member, NodeMetrics, NodeStatus, LogPosition } from '@quorumlite/wire'
import type { CommitNotice, CommitStream, CommitStreamOptions } from './commit-stream-types.ts'
import type { Database } from './database.ts'
import type {
  CopyDatabaseOptions,
  CreateDatabaseOptions,
  DropDatabaseOptions,
  ImportOptions,
  OperationOptions,
  SizeLimitOptions,
  CloseOptions,
} from './options.ts'
import type { PageStream, PageStreamOptions } from './page-stream-types.ts'
import type { WriteHandle, WriteOutcome } from './result.ts'

/**
 * The bytes of an SQLite file for `importDatabase`. If the source is a function, it is called again
 * whenever the upload has to restart.
 */
export type ImportSource =
  | Uint8Array
  | ImportFile
  | AsyncIterable<Uint8Array>
  | (() => AsyncIterable<Uint8Array>)

/**
 * A file that can be read more than once: a Blob, such as one from `fs.openAsBlob`, or the result
 * of `readDatabaseFile`.
 */
export interface ImportFile {
  /** The size of the file in bytes. */
  readonly size: number
  stream(): AsyncIterable<Uint8Array>
}

/**
 * A connection to a cluster. The client finds the leader, switches to the new leader after a
 * failover, and retries requests when it is safe to do so. Its {@link Database} methods, such as
 * `execute` and `query`, use the default database. All rejections are instances of QuorumliteError.
 *
 * @example
 * await using client = await connect({
 *   addresses: ['db-1:4100'],
 *   secret: { file: 'cluster.secret' },
 * })
 * await client.execute('create table account (id integer primary key, balance integer)')
 */
export interface Client extends Database, AsyncDisposable {
  /**
   * The latest log position that this client has received, or undefined before the first result. If
   * another client passes it as the `position` option of a `session` read, that read sees data at
   * least as recent.
   */
  readonly position: LogPosition | undefined

  /**
   * Returns a handle for the database with this name. It sends no request, so it does not check
   * that the database exists.
   *
   * @throws QuorumliteError INVALID_ARGUMENT
   * @example
   * const rows = await client.database('tenant-17').query('select * from account')
   */
  database(name: string): Database
  /**
   * Creates an empty database.
   *
   * @throws QuorumliteError DATABASE_EXISTS, INVALID_ARGUMENT, LIMIT_REACHED, or any of the write
   * errors listed under {@link Database}
   * @example
   * await client.createDatabase('tenant-17', { ifNotExists: true })
   */
  createDatabase(name: string, options?: CreateDatabaseOptions): Promise<void>
  /**
   * Deletes a database and all its data, and revokes the grants on its name.
   *
   * @throws QuorumliteError DATABASE_NOT_FOUND, INVALID_ARGUMENT, or any of the write errors listed
   * under {@link Database}
   * @example
   * await client.dropDatabase('tenant-17', { ifExists: true })
   */
  dropDatabase(name: string, options?: DropDatabaseOptions): Promise<void>
  /**
   * Creates a database with the current contents of `source`. This takes milliseconds regardless of
   * size and does not block writers, because the two databases share their in-memory pages until
   * either modifies them (copy-on-write).
   *
   * The copy contains every write that was acknowledged before the call, and may contain concurrent
   * writes.
   *
   * @throws QuorumliteError DATABASE_NOT_FOUND, DATABASE_EXISTS, INVALID_ARGUMENT, LIMIT_REACHED,
   * or any write error
   * @example
   * await client.copyDatabase('main', 'before-migration')
   */
  copyDatabase(source: string, name: string, options?: CopyDatabaseOptions): Promise<void>
  /**
   * Sets the size limit for one database, or the default limit for all databases that don't have
   * their own. Writes that exceed the limit fail with DATABASE_FULL. A database that is already
   * over the limit is not shrunk. A copy inherits its source's limit.
   *
   * @param bytes the limit, rounded down to whole 4096-byte pages, or null to remove it. With no
   * limit, a database can grow to 1 TiB.
   * @throws QuorumliteError DATABASE_NOT_FOUND, INVALID_ARGUMENT, or any write error
   * @example
   * await client.setSizeLimit(64 * 2 ** 20, { database: 'tenant-17' })
   */
  setSizeLimit(bytes: number | null, options?: SizeLimitOptions): Promise<void>
  /**
   * Lists all databases, as the leader reports them.
   *
   * @throws QuorumliteError NO_LEADER, TIMEOUT, ABORTED
   * @example
   * for (const { name, pageCount } of await client.databases()) console.log(name, pageCount * 4096)
   */
  databases(options?: OperationOptions): Promise<readonly DatabaseInfo[]>

  /**
   * Loads an SQLite file of any size into a new or empty database, in a single write. To overwrite
   * a database that has tables, set `replace`. The file is streamed to the leader's disk,
   * validated, and replicated. Reads are not blocked, and writes are blocked only during the last
   * phase.
   *
   * The upload restarts after a leader change. If more than 32 MiB has been consumed from a source
   * that can be read only once, the import fails with NOT_EXECUTED instead.
   *
   * The file must be in the same format as an export: 4096-byte pages, UTF-8, and not in WAL mode.
   * `readDatabaseFile` from `quorumlite/admin` converts any SQLite file to that format.
   *
   * @throws QuorumliteError DATABASE_EXISTS, UNSUPPORTED_DATABASE_FILE, DATABASE_FULL, DISK_LOW, or
   * any write error
   * @example
   * const file = await fs.openAsBlob('export.db')
   * await client.importDatabase('main', file, { onProgress: console.log })
   */
  importDatabase(name: string, source: ImportSource, options?: ImportOptions): Promise<void>

  /**
   * Opens a continuous stream of notices, which report that a database has changed but do not
   * include the data.
   *
   * @throws QuorumliteError INVALID_ARGUMENT or OptionError for invalid options. See
   * {@link CommitStream} for errors that occur during iteration.
   * @internal
   */
  commits(options: CommitStreamOptions & { readonly pages: false }): CommitStream<CommitNotice>
  /**
   * Opens a continuous stream of the cluster's commits, including the changed pages. With
   * `pages: false`, the stream contains only notices.
   *
   * @throws QuorumliteError INVALID_ARGUMENT or OptionError for invalid options. See
   * {@link CommitStream} for errors that occur during iteration.
   * @internal
   */
  commits(options?: CommitStreamOptions & { readonly pages?: true }): CommitStream
  /**
   * Streams database pages as of a single log position: either all pages, or only the pages changed
   * since an earlier position. To maintain an exact copy, apply the {@link Client.commits} events
   * that follow the stream's position. Writers are not blocked. Requires the `admin` role on all
   * databases, or on the database specified by the `database` option.
   *
   * @throws QuorumliteError INVALID_ARGUMENT or OptionError for invalid options; StreamError during
   * iteration
   * @internal
   */
  pages(options?: PageStreamOptions): PageStream

  /**
   * Looks up the outcome of a write that failed with OUTCOME_UNKNOWN, in this process or another
   * one. If the write has not been executed by now, it never will be.
   *
   * @throws QuorumliteError TIMEOUT; SESSION_EXPIRED or NUMBER_TOO_OLD if the cluster has deleted
   * the outcome; INVALID_ARGUMENT for a malformed handle
   * @example
   * // Both numbers are from the `details` of the OUTCOME_UNKNOWN error. In a fleet, add `cluster`.
   * const outcome = await client.outcomeOf({ session, sequenceNumber })
   * if (outcome.kind === 'not-executed') console.log('the write can be sent again')
   */
  outcomeOf(handle: WriteHandle, options?: OperationOptions): Promise<WriteOutcome>

  /** The cluster members known to this client. */
  readonly members: readonly Member[]
  /** The leader's node ID, or undefined if no leader is known. */
  readonly leaderId: number | undefined

  /**
   * Returns a node's status.
   *
   * @throws QuorumliteError NOT_A_MEMBER, UNAVAILABLE, TIMEOUT
   * @example
   * const { role, appliedIndex } = await client.status(1)
   */
  status(nodeId: number, options?: OperationOptions): Promise<NodeStatus>
  /**
   * Returns a node's metrics and slow statements.
   *
   * @throws QuorumliteError NOT_A_MEMBER, UNAVAILABLE, TIMEOUT
   * @example
   * for (const { nodeId } of client.members) console.log(await client.metrics(nodeId))
   */
  metrics(nodeId: number, options?: OperationOptions): Promise<NodeMetrics>
  /**
   * Waits until a node confirms that it is the leader, and resolves with its node ID.
   *
   * @throws QuorumliteError TIMEOUT, ABORTED
   * @example
   * const leaderId = await client.waitForLeader({ timeoutMs: 60_000 })
   */
  waitForLeader(options?: OperationOptions): Promise<number>

  /**
   * Closes the client's sessions and connections. Pending calls have `drainMs` to finish, after
   * which they reject with CLOSED. For a write, the error reports whether it was executed. The
   * remaining cleanup takes a few seconds at most. It is safe to call this more than once.
   *
   * @example
   * await client.close({ drainMs: 5000 })
   */
  close(options?: CloseOptions): Promise<void>
}

/** A database, as listed by `Client.databases`. */
export interface DatabaseInfo {
  readonly id: number
  readonly name: string
  /** The number of commits so far. */
  readonly sequence: number
  /** The size in 4096-byte pages. */
  readonly pageCount: number
  /** The size limit in pages: the database's own limit, or else the cluster's default. */
  readonly pagesMax: number
  readonly hasOwnLimit: boolean
  /** The XOR of the hashes of all pages, as 16 hex digits. */
  readonly checksum: string
  /**
   * Fleets only: the cluster that hosts the database. `id` and `sequence` are local to that
   * cluster.
   */
  readonly cluster?: string
  /** Fleets only: whether the database is pinned to its cluster. */
  readonly isPinned?: boolean
  /** Fleets only: the hosting cluster's log position when it responded. */
  readonly position?: LogPosition
  /**
   * Fleets only: distinguishes the database from earlier databases with the same name, even after a
   * move.
   */
  readonly identity?: string
}
