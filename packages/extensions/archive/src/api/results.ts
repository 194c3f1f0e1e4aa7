import type { Catalog, ImportProgress, Page, StoredDatabase } from '@quorumlite/client'
import type { QuorumliteError } from '@quorumlite/wire'

/** A point in a timeline's log. It can be passed as the `at` option. */
export interface Moment {
  /** The log index. */
  readonly index: number
  /** Milliseconds since the Unix epoch, according to the leader's clock. */
  readonly timeMs: number
}

/** A range in which every state can be restored. Both `from` and `to` are inclusive. */
export interface RestorableRange {
  readonly from: Moment
  readonly to: Moment
}

export interface ArchiveProgress {
  /** The current phase. A restore into a running cluster finishes with the import phases. */
  readonly phase: 'copying' | 'restoring' | 'verifying' | ImportProgress['phase']
  readonly bytes: number
  /** The total number of bytes to process. When verifying an archive, this is an estimate. */
  readonly bytesTotal: number
}

export interface ArchiverStatus {
  /** In a fleet, the name of the cluster that this status describes. */
  readonly cluster?: string
  /**
   * In the `following` state, commits are restorable as soon as they are uploaded. In the
   * `starting` and `bridging` states, the latest commits become restorable only after the current
   * round has written its LTX files and catalog.
   */
  readonly state: 'starting' | 'bridging' | 'following'
  /**
   * The timeline's directory under the archive URL: `CLUSTER-TIMELINE`. Undefined until the cluster
   * has responded.
   */
  readonly timeline: string | undefined
  /**
   * The archive lag: how long the oldest commit that is not yet restorable has been waiting, in
   * milliseconds, or 0 if there is no such commit.
   */
  readonly lagMs: number
  /** The range from the oldest to the newest state that can be restored. It may contain gaps. */
  readonly range: RestorableRange | undefined
  /**
   * The start time of the last completed verification of all objects required by the latest state,
   * in milliseconds since the Unix epoch. Undefined until a verification has finished.
   */
  readonly verifiedAtMs: number | undefined
  /** The current error, if any. The archiver keeps retrying. */
  readonly error: QuorumliteError | undefined
  /** The most recent error, even if it has since been resolved. */
  readonly lastError: { readonly error: QuorumliteError; readonly timeMs: number } | undefined
  /**
   * Whether the archiver deletes expired states. `refused` means that it does not have delete
   * permission, so the archive grows until you call `prune` with other credentials.
   */
  readonly retention: 'on' | 'off' | 'refused'
  /** The total size of the commits buffered in memory and waiting to be uploaded. */
  readonly pendingBytes: number
  /**
   * The number of objects uploaded. This and the following counters are cumulative since the
   * archiver started.
   */
  readonly objectsWritten: number
  readonly bytesWritten: number
  readonly failures: number
  /**
   * The number of times that the archiver had to skip commits because the nodes had already
   * discarded them.
   */
  readonly gaps: number
}

/** Identifies a state in an archive. */
export interface ArchivedState extends Moment {
  /** The timeline's prefix in the archive: `CLUSTER-TIMELINE`. */
  readonly timeline: string
  /** The cluster ID, in hexadecimal. */
  readonly clusterId: string
  readonly timelineId: string
}

export interface BackupResult extends ArchivedState {
  readonly databases: readonly StoredDatabase[]
  /**
   * The number of bytes that this backup uploaded. Data from earlier backups is not uploaded again.
   */
  readonly bytesWritten: number
}

export interface ArchivedTimeline {
  /** The cluster name, if this is a fleet's archive. */
  readonly cluster?: string
  /**
   * The timeline's prefix: `CLUSTER-TIMELINE`. If the history has diverged from an earlier history,
   * the prefix ends with `-2`, `-3` and so on.
   */
  readonly id: string
  /** The cluster ID, in hexadecimal. */
  readonly clusterId: string
  readonly timelineId: string
  /**
   * True if no other timeline supersedes this timeline. After a fork, this is true for more than
   * one timeline.
   */
  readonly isLatest: boolean
  /**
   * The restorable ranges, oldest first, limited to the most recent 1,000. A gap between two ranges
   * means that the archiver was not running or could not write.
   */
  readonly ranges: readonly RestorableRange[]
  /** The databases, sorted by name and then by age, including the 10,000 most recently dropped. */
  readonly databases: readonly ArchivedDatabase[]
}

export interface ArchivedDatabase extends Pick<StoredDatabase, 'placement'> {
  readonly id: number
  readonly name: string
  /**
   * True if the database was dropped, or was moved to another cluster in the fleet (see
   * `placement.peer`).
   */
  readonly dropped: boolean
  /** The timeline's restorable ranges, limited to the period in which the database existed. */
  readonly ranges: readonly RestorableRange[]
  /**
   * The database's size as of the latest catalog, or when it was created or dropped if that is more
   * recent.
   */
  readonly bytes: number
  /**
   * The URL to pass to `litestream restore`. Undefined if the database has no LTX file yet or has
   * been dropped, or if the archive is encrypted.
   */
  readonly litestreamUrl: string | undefined
}

export interface RestoredDatabase extends ArchivedState {
  readonly id: number
  readonly name: string
  /** The database's commit count at the restore point. */
  readonly sequence: number
  /** The database size, in 4096-byte pages. */
  readonly pageCount: number
  /** The database checksum, as reported by `databases()` at the restore point. */
  readonly checksum: string
  /** The database's own size limit in pages, or 0 if it has none. */
  readonly pagesMax: number
  /** The corrupt objects that the restore worked around. The requested state was still restored. */
  readonly damaged: readonly string[]
}

/**
 * All databases at one log position, from which the first node of a new cluster is built.
 * The policy and the default size limit come from the last catalog up to that position. The
 * archiver writes a new catalog whenever one of them changes.
 */
export interface ArchivedCluster
  extends
    ArchivedState,
    Pick<Catalog, 'databasePagesMax' | 'policy' | 'principals' | 'tokens'>,
    AsyncDisposable {
  /**
   * Set if principals or tokens may have changed between this earlier position and the restore point,
   * and the archive does not say how.
   */
  readonly permissionsAsOf?: Moment | undefined
  /** The databases by ascending id, without drafts and provisional databases. */
  readonly databases: readonly StoredDatabase[]
  /** The corrupt objects that the restore has worked around so far. */
  readonly damaged: readonly string[]
  /**
   * Yields a database's pages exactly as the nodes stored them, in ascending order and without
   * holes. Batches are never empty. The database is verified before the first batch is yielded.
   *
   * @throws ArchiveError the same errors as `Archive.restoreFile`
   */
  readPages(databaseId: number): AsyncIterable<readonly Page[]>
  /** Deletes the scratch files. */
  close(): Promise<void>
}

export interface VerifyResult {
  readonly timelines: number
  readonly objects: number
  readonly bytes: number
  /** The number of databases whose latest state was restored and matched its checksum. */
  readonly databases: number
  /**
   * The sorted IDs of the keys that the verified objects are encrypted with. Empty if the archive
   * is not encrypted.
   */
  readonly keys: readonly string[]
  /**
   * Problems with the bucket's lifecycle rules, such as a versioned bucket that never expires old
   * versions. Absent if there are none, or if the credentials cannot read the rules.
   */
  readonly warnings?: readonly string[]
}

/** The amount of data that has been decrypted or re-encrypted. */
export interface RewriteProgress {
  readonly objects: number
  readonly bytes: number
}

export interface RetiredKey extends RewriteProgress {
  /**
   * The file that the retired key was moved to. Delete it once no copy of the archive requires the
   * key.
   */
  readonly retiredFile: string
}

export interface PruneResult {
  /** The number of deleted objects. */
  readonly objects: number
  /** The oldest retained state in each timeline. */
  readonly oldest: readonly ArchivedState[]
}

export interface ChosenTimeline {
  /** The prefix of the timeline that is now the latest. */
  readonly timeline: string
  /** The prefixes of the timelines that it superseded. */
  readonly replaced: readonly string[]
}
