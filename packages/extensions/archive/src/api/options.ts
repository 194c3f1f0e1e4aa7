import type { ReadFrom } from '@quorumlite/client'
import type { Clock } from '@quorumlite/runtime'
import type { Duration } from '@quorumlite/wire'
import type { ArchiveProgress, ArchiverStatus, RewriteProgress } from './results.ts'

export type { Duration }

/**
 * A state of the past.
 *
 * - A `Date`: the state with all commits up to that millisecond, by the clock of the leader.
 * - A log position, as in the result of a write: the state with that write and none after it.
 * - A text: `'2026-11-02T14:05:00Z'`, `'2026-11-02 14:05'` (local time), `'10 minutes ago'`,
 *   `'#4711'` (a log index) or `'latest'`.
 */
export type RestorePoint =
  | Date
  | string
  | { readonly index: number; readonly timelineId?: Uint8Array | string | undefined }

export interface S3Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string | undefined
}

/**
 * The keys of an encrypted archive: a file that `quorumlite archive keys add` has written, or its
 * content. An archiver reads a file again while it runs, so a new key needs no restart.
 */
export type ArchiveKeys = { readonly file: string } | string | Uint8Array

export interface StoreOptions {
  /**
   * The keys that encrypt and authenticate the archive: see docs/guides/archive-encryption.md. An archive
   * is either encrypted from its start or never, and an encrypted one cannot be read without its
   * keys. Default: the archive is not encrypted.
   */
  readonly keys?: ArchiveKeys | undefined
  /**
   * The credentials for an `s3:` URL. A function is called before each request, so it can renew
   * temporary credentials, and should cache them. The providers of the AWS SDK fit. Default:
   * `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY` and `AWS_SESSION_TOKEN`; without them, the profile
   * (`AWS_PROFILE`), or the role of the pod, container or instance.
   */
  readonly credentials?: S3Credentials | (() => S3Credentials | Promise<S3Credentials>) | undefined
  /** Sends the requests to S3. The default honours `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`. */
  readonly fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined
  /**
   * The source of time and timers. Tests pass a simulated clock.
   *
   * @internal
   */
  readonly clock?: Clock | undefined
}

export interface WriterOptions {
  /**
   * States that nothing else writes to this URL meanwhile: no second archiver, and no backup. The
   * nodes of one cluster count as one archiver. A store without conditional writes and a directory
   * without hard links are refused without it, because they cannot keep two writers from
   * overwriting parts of the log. Other stores keep that protection. Default: false.
   */
  readonly singleArchiver?: boolean | undefined
}

export interface ProgressOptions {
  readonly onProgress?: ((progress: ArchiveProgress) => void) | undefined
  /** Aborting this signal ends the operation with ABORTED. */
  readonly signal?: AbortSignal | undefined
}

export interface ArchiverOptions extends StoreOptions, WriterOptions {
  /**
   * `s3://BUCKET/PATH`, `file:///PATH` or a path. For another store than AWS, add
   * `?endpoint=https://HOST` or set `AWS_ENDPOINT_URL`; likewise `region` or `AWS_REGION`.
   */
  readonly url: string
  /**
   * How often new commits are uploaded. If all nodes are lost, the writes of about this much time
   * are lost with them. At least 10 ms; default: `'1s'`.
   */
  readonly every?: Duration | undefined
  /**
   * How often changed databases get an LTX file. Litestream restores only these states, and a
   * restore replays the commits after the last one. Each time, the nodes write a checkpoint. At
   * least `every`; default: `'1m'`.
   */
  readonly ltxEvery?: Duration | undefined
  /**
   * How far back in time any state can be restored. An overwritten value leaves the archive about
   * 1.3 times this period after the change. `'forever'` deletes nothing. Default: `'30d'`.
   */
  readonly keep?: Duration | undefined
  /**
   * How often the archiver reads all objects that the latest state needs, slowly, and writes again
   * what is damaged. Each time it downloads about the compressed size of all databases. With
   * `'never'` it still checks in each round that files exist. Default: `'1d'`.
   */
  readonly verifyEvery?: Duration | undefined
  /**
   * Accepts that the URL has the history of an unrelated cluster, or one that this cluster has lost
   * because it was started from older copies of its disks. The store remembers that, so once is
   * enough. Nothing is deleted. Default: the status has the error ARCHIVE_IN_USE, and the archiver
   * continues.
   */
  readonly startAnew?: boolean | undefined
  /**
   * Returns the names of the heartbeats that the running nodes have written. If the store lacks one
   * of them, the status has the error ARCHIVE_NOT_SHARED. It is called once in each `ltxEvery`.
   *
   * @internal
   */
  readonly sharedWith?: (() => Promise<readonly string[]> | readonly string[]) | undefined
  /**
   * Receives the archiver's status once in each `every` interval, and when something was written or
   * has failed.
   */
  readonly onStatus?: ((status: ArchiverStatus) => void) | undefined
  /** Stops the archiver. */
  readonly signal: AbortSignal
  /**
   * How long the archiver may take after `signal` to upload the writes that were acknowledged
   * before, in milliseconds. With 0 it neither uploads nor checks them. Default: 10,000.
   */
  readonly drainMs?: number | undefined
}

export interface BackupOptions extends StoreOptions, ProgressOptions {
  /**
   * Backs up the state of a single node if the cluster has no majority. The last acknowledged
   * writes may then be missing.
   */
  readonly stale?: boolean | undefined
  /**
   * After the backup, deletes the objects that no state within this period needs, as
   * `Archive.prune` does. The period also decides when a database gets a new snapshot, so that
   * overwritten values eventually leave the archive. Default: nothing is deleted.
   */
  readonly keep?: Duration | undefined
  /**
   * Checks only that the files of the databases exist, and does not download them. A file that was
   * altered then stays unnoticed until `Archive.verify` or a restore reads it.
   */
  readonly quick?: boolean | undefined
  /** The node that sends the pages. Default: a follower. */
  readonly readFrom?: ReadFrom | undefined
  /**
   * How long the cluster may send nothing, in milliseconds. A node writes a checkpoint first.
   * Default: 60,000.
   */
  readonly timeoutMs?: number | undefined
}

export interface CheckOptions extends StoreOptions, WriterOptions {
  readonly signal?: AbortSignal | undefined
}

export interface TimelineOptions {
  /**
   * Selects a timeline by its `id`, `timelineId` or `clusterId`, or by a prefix of one of them. A
   * recovery or restore of a cluster begins a new timeline. Default: all timelines, or for a
   * restore the one that has the requested state.
   */
  readonly timeline?: string | undefined
}

export interface RestoreOptions extends TimelineOptions, ProgressOptions {
  /** The state to restore. Default: the latest state, and for a dropped database its last one. */
  readonly at?: RestorePoint | undefined
}

export interface RestoreFileOptions extends RestoreOptions {
  /** Chooses among databases that had the same name at different times. */
  readonly databaseId?: number | undefined
  /** Replaces an existing file or database. Default: that is an error. */
  readonly replace?: boolean | undefined
}

export interface ScratchOptions {
  /**
   * The directory for temporary files, which holds one database at a time while that is verified.
   * Default: the system's directory for temporary files.
   */
  readonly scratchDirectory?: string | undefined
}

export interface RestoreIntoOptions extends RestoreFileOptions, ScratchOptions {
  /**
   * The name that the database gets in the cluster. Default: the name that it has in the archive.
   */
  readonly as?: string | undefined
}

export interface ReadClusterOptions extends RestoreOptions, ScratchOptions {}

export interface VerifyOptions extends TimelineOptions, ProgressOptions, ScratchOptions {}

export interface PruneOptions extends TimelineOptions {
  /**
   * Every state within this period before now remains restorable, and so does the latest state. A
   * clock may be wrong, so the period ends at most an hour after a time that the archive recorded
   * at least a 24th of the period ago.
   */
  readonly keep: Duration
  /** Counts the objects that would be deleted, and deletes nothing. */
  readonly dryRun?: boolean | undefined
  readonly signal?: AbortSignal | undefined
}

export interface DecryptOptions extends StoreOptions {
  readonly keys: ArchiveKeys
  readonly onProgress?: ((progress: RewriteProgress) => void) | undefined
  /** Aborting this signal ends the operation with ABORTED. */
  readonly signal?: AbortSignal | undefined
}

export interface RetireKeyOptions extends DecryptOptions {
  /** The file from which the key is removed. */
  readonly keys: { readonly file: string }
}
