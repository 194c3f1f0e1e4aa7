import type { Member, NodeMetrics, NodeStatus, LogPosition } from '@quorumlite/wire'
import type { CommitNotice, CommitStream, CommitStreamOptions } from './commit-stream.ts'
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
import type { PageStream, PageStreamOptions } from './page-stream.ts'
import type { WriteHandle, WriteOutcome } from './result.ts'

/** The bytes of an SQLite file. A function is called again if the upload has to start again. */
export type ImportSource =
  | Uint8Array
  | ImportFile
  | AsyncIterable<Uint8Array>
  | (() => AsyncIterable<Uint8Array>)

/** A file that can be read several times: a Blob, as from `fs.openAsBlob`, or the result of `readDatabaseFile`. */
export interface ImportFile {
  /** In bytes. */
  readonly size: number
  stream(): AsyncIterable<Uint8Array>
}

/**
 * A connection to a cluster. It finds the leader, follows it, and retries what can safely be
 * retried. Its own `execute`, `query` and other methods of {@link Database} use the default
 * database. All rejections are instances of QuorumliteError.
 *
 * @example
 * await using client = await connect({ addresses: ['db-1:4100'], secret: { file: 'cluster.secret' } })
 * await client.execute('create table if not exists account (id integer primary key, balance integer)')
 */
export interface Client extends Database, AsyncDisposable {
  /**
   * The latest log position that this client has received; undefined before the first result.
   * Another client that reads with it as `position`, and `session` consistency, sees at least the
   * same state.
   */
  readonly position: LogPosition | undefined

  /** A database by its name. Sends nothing. @throws QuorumliteError INVALID_NAME */
  database(name: string): Database
  /** @throws QuorumliteError DATABASE_EXISTS, INVALID_NAME, TOO_MANY_DATABASES, and the errors of any write */
  createDatabase(name: string, options?: CreateDatabaseOptions): Promise<void>
  /** @throws QuorumliteError DATABASE_NOT_FOUND, and the errors of any write */
  dropDatabase(name: string, options?: DropDatabaseOptions): Promise<void>
  /**
   * Creates a database with the current content of `source`. It takes milliseconds for any size and
   * does not block writers: both databases share their pages in memory until one of them changes
   * them.
   *
   * The copy contains every write that was acknowledged before the call, and may contain concurrent
   * writes.
   *
   * @throws QuorumliteError DATABASE_NOT_FOUND, DATABASE_EXISTS, INVALID_NAME, TOO_MANY_DATABASES,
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
   * database can have 1 TiB, or 2 GiB before cluster version 3.
   * @throws QuorumliteError DATABASE_NOT_FOUND, INVALID_ARGUMENT, INVALID_NAME, UPGRADE_REQUIRED
   * (4 GiB or more before cluster version 3), and the errors of any write
   * @example
   * await client.setSizeLimit(64 * 2 ** 20, { database: 'tenant-17' })
   */
  setSizeLimit(bytes: number | null, options?: SizeLimitOptions): Promise<void>
  /** All databases, as the leader reports them. */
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
   * `readDatabaseFile` of the package `quorumlite` reads any SQLite file into that layout.
   *
   * @throws QuorumliteError UNSUPPORTED_DATABASE_FILE, DATABASE_FULL, DISK_LOW, and the errors of
   * any write
   * @example
   * await client.importDatabase('main', await fs.openAsBlob('export.db'), { onProgress: console.log })
   */
  importDatabase(name: string, source: ImportSource, options?: ImportOptions): Promise<void>

  /**
   * Follows what is committed: with the changed pages, or with `pages: false` as notices.
   *
   * @example
   * for await (const notice of client.commits({ database: 'shop', pages: false })) {
   *   if (notice.kind === 'changed') cache.clear()
   * }
   */
  commits(options: CommitStreamOptions & { readonly pages: false }): CommitStream<CommitNotice>
  commits(options?: CommitStreamOptions & { readonly pages?: true }): CommitStream
  /**
   * The pages of databases at one log position: all, or those that have changed. Together with
   * {@link Client.commits} after that position, they give an exact copy. Writers are not blocked.
   * It needs the role `admin` for all databases.
   *
   * @example
   * await using stream = client.pages({ database: 'shop' })
   * const { position } = await stream.catalog()
   * for await (const { database, pages } of stream) await copy.write(database.id, pages)
   * for await (const event of client.commits({ database: 'shop', after: position })) await copy.apply(event)
   */
  pages(options?: PageStreamOptions): PageStream

  /**
   * The outcome of a write that failed with OUTCOME_UNKNOWN, in this process or another one. If it
   * has not been executed, it never will be.
   *
   * @throws QuorumliteError TIMEOUT; SESSION_EXPIRED or NUMBER_TOO_OLD if the cluster has deleted
   * the outcome
   */
  outcomeOf(handle: WriteHandle, options?: OperationOptions): Promise<WriteOutcome>

  /** The members of the cluster that this client knows. */
  readonly members: readonly Member[]
  /** The node id of the leader; undefined while none is known. */
  readonly leaderId: number | undefined

  /** The status of one node, as it reports it. @throws QuorumliteError NOT_A_MEMBER, UNAVAILABLE, TIMEOUT */
  status(nodeId: number, options?: OperationOptions): Promise<NodeStatus>
  /** The metrics and slow statements of one node. @throws as {@link Client.status}; UPGRADE_REQUIRED for a node of an older release */
  metrics(nodeId: number, options?: OperationOptions): Promise<NodeMetrics>
  /** Resolves with the node id of the leader when a node reports that it leads. */
  waitForLeader(options?: OperationOptions): Promise<number>

  /**
   * Closes the sessions and connections, in a few seconds at most. Calls that outlast `drainMs`
   * reject with CLOSED; the errors of writes state the outcome. Idempotent.
   */
  close(options?: CloseOptions): Promise<void>
}

export interface DatabaseInfo {
  readonly id: number
  readonly name: string
  /** The number of commits so far. */
  readonly sequence: number
  /** The size in pages of 4096 bytes. */
  readonly pageCount: number
  /** The size limit in pages: its own, or that of the cluster. */
  readonly pagesMax: number
  readonly hasOwnLimit: boolean
  /** 16 hex digits: the XOR of the hashes of all pages. */
  readonly checksum: string
}
