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
 * A file that can be read several times: a Blob, as from `fs.openAsBlob`, or the result of
 * `readDatabaseFile`.
 */
export interface ImportFile {
  /** The size of the file in bytes. */
  readonly size: number
  stream(): AsyncIterable<Uint8Array>
}

/**
 * A connection to a cluster. It finds the leader, follows it, and retries what can safely be
 * retried. Its own `execute`, `query` and other methods of {@link Database} use the default
 * database. All rejections are instances of QuorumliteError.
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
   * The latest log position that this client has received; undefined before the first result.
   * Another client that passes it as the option `position` of a `session` read sees at least the
   * same state.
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
   * @throws QuorumliteError DATABASE_EXISTS, INVALID_ARGUMENT, LIMIT_REACHED, and the errors of
   * any write (see {@link Database})
   * @example
   * await client.createDatabase('tenant-17', { ifNotExists: true })
   */
  createDatabase(name: string, options?: CreateDatabaseOptions): Promise<void>
  /**
   * Deletes a database with all its data, and revokes the grants for its name.
   *
   * @throws QuorumliteError DATABASE_NOT_FOUND, INVALID_ARGUMENT, and the errors of any write (see
   * {@link Database})
   * @example
   * await client.dropDatabase('tenant-17', { ifExists: true })
   */
  dropDatabase(name: string, options?: DropDatabaseOptions): Promise<void>
  /**
   * Creates a database with the current content of `source`. It takes milliseconds for any size and
   * does not block writers: both databases share their pages in memory until one of them changes
   * them.
   *
   * The copy contains every write that was acknowledged before the call, and may contain concurrent
   * writes.
   *
   * @throws QuorumliteError DATABASE_NOT_FOUND, DATABASE_EXISTS, INVALID_ARGUMENT, LIMIT_REACHED,
   * and the errors of any write
   * @example
   * await client.copyDatabase('main', 'before-migration')
   */
  copyDatabase(source: string, name: string, options?: CopyDatabaseOptions): Promise<void>
  /**
   * Limits the size of one database, or of all databases without a limit of their own. Writes that
   * exceed it fail with DATABASE_FULL. A database that is larger already keeps its size. A copy has
   * the limit of its source.
   *
   * @param bytes rounded down to pages of 4096 bytes; null removes the limit. Without any limit a
   * database can have 1 TiB.
   * @throws QuorumliteError DATABASE_NOT_FOUND, INVALID_ARGUMENT, and the errors
   * of any write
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
   * Replaces the content of a database with that of an SQLite file of any size, in one write. The
   * file is streamed to the disk of the leader, checked there, and replicated. Reads continue, and
   * writes wait only for the last phase.
   *
   * After a change of the leader, the upload starts again. With more than 32 MiB from a source that
   * can be read only once, the import fails with NOT_EXECUTED instead.
   *
   * The file needs the layout of an export: pages of 4096 bytes, UTF-8, and no WAL mode.
   * `readDatabaseFile` of `quorumlite/admin` reads any SQLite file into that layout.
   *
   * @throws QuorumliteError UNSUPPORTED_DATABASE_FILE, DATABASE_FULL, DISK_LOW, and the errors of
   * any write
   * @example
   * const file = await fs.openAsBlob('export.db')
   * await client.importDatabase('main', file, { onProgress: console.log })
   */
  importDatabase(name: string, source: ImportSource, options?: ImportOptions): Promise<void>

  /**
   * Opens an endless stream of notices, which only say that a database has changed.
   *
   * @throws QuorumliteError INVALID_ARGUMENT or OptionError for invalid options. {@link CommitStream}
   * lists the errors that occur while the stream is read.
   * @example
   * for await (const notice of client.commits({ database: 'shop', pages: false })) {
   *   if (notice.kind === 'changed') console.log('the shop has changed')
   * }
   */
  commits(options: CommitStreamOptions & { readonly pages: false }): CommitStream<CommitNotice>
  /**
   * Opens an endless stream of the cluster's commits, whose events contain the changed pages. With
   * `pages: false` the stream has only notices.
   *
   * The pages expose a stored format, so a minor release may change these events.
   *
   * @throws QuorumliteError INVALID_ARGUMENT or OptionError for invalid options. {@link CommitStream}
   * lists the errors that occur while the stream is read.
   * @example
   * for await (const event of client.commits({ database: 'shop' })) {
   *   console.log(event.kind, event.position)
   * }
   * @experimental
   */
  commits(options?: CommitStreamOptions & { readonly pages?: true }): CommitStream
  /**
   * Opens a stream of the pages of databases at one log position: either all pages, or those that
   * changed since an earlier position. Applying the events of {@link Client.commits} after that
   * position keeps an exact copy. Writers are not blocked. The client needs the role `admin` for
   * all databases, or for the one that the option `database` names.
   *
   * The pages expose a stored format, so a minor release may change this method.
   *
   * @throws QuorumliteError INVALID_ARGUMENT or OptionError for invalid options; StreamError while the
   * stream is read
   * @example
   * await using stream = client.pages({ database: 'shop' })
   * const { position } = await stream.catalog()
   * for await (const { database, pages } of stream) console.log(database.name, pages.length)
   * for await (const event of client.commits({ database: 'shop', after: position })) {
   *   console.log(event.kind, event.position)
   * }
   * @experimental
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

  /** The members of the cluster that this client knows. */
  readonly members: readonly Member[]
  /** The node id of the leader; undefined while none is known. */
  readonly leaderId: number | undefined

  /**
   * Asks one node for its status.
   *
   * @throws QuorumliteError NOT_A_MEMBER, UNAVAILABLE, TIMEOUT
   * @example
   * const { role, appliedIndex } = await client.status(1)
   */
  status(nodeId: number, options?: OperationOptions): Promise<NodeStatus>
  /**
   * Asks one node for its metrics and its slow statements.
   *
   * @throws QuorumliteError NOT_A_MEMBER, UNAVAILABLE, TIMEOUT
   * @example
   * for (const { nodeId } of client.members) console.log(await client.metrics(nodeId))
   */
  metrics(nodeId: number, options?: OperationOptions): Promise<NodeMetrics>
  /**
   * Waits until a node confirms that it is the leader, and resolves with its node id.
   *
   * @throws QuorumliteError TIMEOUT, ABORTED
   * @example
   * const leaderId = await client.waitForLeader({ timeoutMs: 60_000 })
   */
  waitForLeader(options?: OperationOptions): Promise<number>

  /**
   * Closes the client's sessions and connections. Pending calls get `drainMs` to finish, and then
   * reject with CLOSED; the error of a write states whether it was executed. The rest takes a few
   * seconds at most. Closing again has no further effect.
   *
   * @example
   * await client.close({ drainMs: 5000 })
   */
  close(options?: CloseOptions): Promise<void>
}

/** One database, as `Client.databases` lists it. */
export interface DatabaseInfo {
  readonly id: number
  readonly name: string
  /** The number of commits so far. */
  readonly sequence: number
  /** The size in pages of 4096 bytes. */
  readonly pageCount: number
  /** The size limit in pages: the database's own limit, or else the cluster's default. */
  readonly pagesMax: number
  readonly hasOwnLimit: boolean
  /** The XOR of the hashes of all pages, as 16 hex digits. */
  readonly checksum: string
  /** In the list of a fleet: the cluster that has the database. `id` and `sequence` are its own. */
  readonly cluster?: string
  /** In the list of a fleet: whether the database is pinned to that cluster. */
  readonly isPinned?: boolean
  /** In the list of a fleet: the position at which that cluster has answered. */
  readonly position?: LogPosition
  /** In the list of a fleet: tells the database from earlier ones of its name, also after a move. */
  readonly identity?: string
}
