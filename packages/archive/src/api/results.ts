import type { Catalog, ImportProgress, Page, StoredDatabase } from '@quorumlite/client'
import type { QuorumliteError } from '@quorumlite/wire'

/** A state in the log of one timeline. It can be passed as `at`. */
export interface Moment {
  /** The log index. */
  readonly index: number
  /** Milliseconds since 1970, by the clock of the leader. */
  readonly timeMs: number
}

/** Every state from `from` to `to` can be restored, both included. */
export interface RestorableRange {
  readonly from: Moment
  readonly to: Moment
}

export interface ArchiveProgress {
  /** A restore into a running cluster ends with the phases of an import. */
  readonly phase: 'copying' | 'restoring' | 'verifying' | ImportProgress['phase']
  readonly bytes: number
  /** While an archive is verified, an estimate. */
  readonly bytesTotal: number
}

export interface ArchiverStatus {
  /** `starting` and `bridging`: the latest commits can be restored only when the running round has ended. */
  readonly state: 'starting' | 'bridging' | 'following'
  /** The directory below the URL: `CLUSTER-TIMELINE`. Undefined until the cluster has answered. */
  readonly timeline: string | undefined
  /** How long the oldest commit that cannot be restored yet has waited, in milliseconds; 0 if there is none. */
  readonly lagMs: number
  /** From the oldest to the newest state that can be restored. There may be gaps between them. */
  readonly range: RestorableRange | undefined
  /**
   * When the archiver began its last complete check of all objects that the latest state needs, in
   * milliseconds since 1970. Undefined until one has ended.
   */
  readonly verifiedAtMs: number | undefined
  /** What fails now. The archiver keeps trying. */
  readonly error: QuorumliteError | undefined
  /** The latest failure, also if it has ended. */
  readonly lastError: { readonly error: QuorumliteError; readonly timeMs: number } | undefined
  /** `refused`: the credentials cannot delete, so the archive grows until `prune` is called with others. */
  readonly retention: 'on' | 'off' | 'refused'
  /** Commits that wait in memory. */
  readonly pendingBytes: number
  /** This and the following count from the start of this archiver. */
  readonly objectsWritten: number
  readonly bytesWritten: number
  readonly failures: number
  /** Intervals whose commits the nodes no longer had. */
  readonly gaps: number
}

/** Where a state is in an archive. */
export interface ArchivedState extends Moment {
  /** `CLUSTER-TIMELINE` */
  readonly timeline: string
  /** Hexadecimal. */
  readonly clusterId: string
  readonly timelineId: string
}

export interface BackupResult extends ArchivedState {
  readonly databases: readonly StoredDatabase[]
  /** What an earlier backup has written is not written again. */
  readonly bytesWritten: number
}

export interface ArchivedTimeline {
  /** `CLUSTER-TIMELINE`. A history that has diverged from an earlier one ends with `-2`, `-3` and so on. */
  readonly id: string
  /** Hexadecimal. */
  readonly clusterId: string
  readonly timelineId: string
  /** The oldest first; at most the last 1,000. Between two, the archiver did not run or could not write. */
  readonly ranges: readonly RestorableRange[]
  /** By name, then by age. With the last 10,000 that were dropped. */
  readonly databases: readonly ArchivedDatabase[]
}

export interface ArchivedDatabase {
  readonly id: number
  readonly name: string
  readonly dropped: boolean
  /** The ranges of its timeline in which it existed. */
  readonly ranges: readonly RestorableRange[]
  /** Its size at the last round, or when it was created or dropped after that. */
  readonly bytes: number
  /** For `litestream restore`. Undefined until it has an LTX file, after its drop, and in an encrypted archive. */
  readonly litestreamUrl: string | undefined
}

export interface RestoredDatabase extends ArchivedState {
  readonly id: number
  readonly name: string
  /** The number of its commits. */
  readonly sequence: number
  /** In pages of 4096 bytes. */
  readonly pageCount: number
  /** As `databases()` reported it in that state. */
  readonly checksum: string
  /** Its own size limit in pages; 0: none. */
  readonly pagesMax: number
  /** Damaged objects that the restore has done without. The state is the requested one. */
  readonly damaged: readonly string[]
}

/**
 * All databases at one position, for the first node of a new cluster. Principals, tokens, the policy
 * and the default size limit are those of the last round up to there: a change starts a round.
 */
export interface ArchivedCluster
  extends
    ArchivedState,
    Pick<Catalog, 'databasePagesMax' | 'policy' | 'principals' | 'tokens'>,
    AsyncDisposable {
  /** By ascending id; without drafts and provisional ones. */
  readonly databases: readonly StoredDatabase[]
  /** Damaged objects that the restore has done without so far. */
  readonly damaged: readonly string[]
  /**
   * The pages of one database as the nodes had them, ascending, without holes. No batch is empty.
   * The database is verified before the first one.
   *
   * @throws ArchiveError as `Archive.restoreFile`
   */
  readPages(databaseId: number): AsyncIterable<readonly Page[]>
  /** Deletes the scratch files. */
  close(): Promise<void>
}

export interface VerifyResult {
  readonly timelines: number
  readonly objects: number
  readonly bytes: number
  /** Databases whose latest state was restored and has its checksum. */
  readonly databases: number
  /** The ids of the keys with which these objects are encrypted, sorted. Empty for a plain archive. */
  readonly keys: readonly string[]
}

/** How much was decrypted, or encrypted again. */
export interface RewriteProgress {
  readonly objects: number
  readonly bytes: number
}

export interface RetiredKey extends RewriteProgress {
  /** The file that has the key now. Delete it when no copy of the archive needs the key any more. */
  readonly retiredFile: string
}

export interface PruneResult {
  /** The number of deleted objects. */
  readonly objects: number
  /** For each timeline, the oldest state that stays. */
  readonly oldest: readonly ArchivedState[]
}
