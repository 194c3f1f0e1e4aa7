import type { Client } from '@quorumlite/client'
import type {
  PruneOptions,
  ReadClusterOptions,
  RestoreFileOptions,
  RestoreIntoOptions,
  TimelineOptions,
  VerifyOptions,
} from './options.ts'
import type {
  ArchivedCluster,
  ArchivedTimeline,
  ChosenTimeline,
  PruneResult,
  RestoredDatabase,
  VerifyResult,
} from './results.ts'

/**
 * Provides access to the backups that an archiver or `backup` has written to a URL. It does not
 * require a cluster and holds no resources. Each call sees the archive's current contents. Any
 * method can throw ARCHIVE_UNAVAILABLE, ARCHIVE_REFUSED, ARCHIVE_WRONG_KEYS, FORMAT_VERSION or
 * ABORTED.
 *
 * @example
 * const archive = await openArchive('s3://backups/shop')
 * await archive.restoreFile('main', 'before.db', { at: '10 minutes ago' })
 */
export interface Archive {
  readonly url: string

  /**
   * Lists the timelines, oldest first, with their databases and restorable ranges.
   *
   * @throws QuorumliteError the common errors listed under {@link Archive}
   * @example
   * for (const timeline of await archive.list()) console.log(timeline.id, timeline.databases)
   */
  list(
    options?: TimelineOptions & { readonly signal?: AbortSignal | undefined },
  ): Promise<ArchivedTimeline[]>

  /**
   * Restores a database to an SQLite file, as of the restore point `at`. The file appears only
   * after it has been verified and flushed to disk. Memory usage does not depend on the database
   * size.
   *
   * @throws ArchiveError NOT_IN_ARCHIVE, DATABASE_NOT_FOUND or ARCHIVE_DAMAGED, each with the
   * nearest restorable states; ARCHIVE_AMBIGUOUS. QuorumliteError INVALID_ARGUMENT if the file
   * already exists or cannot be written; DISK_FULL
   * @example
   * await archive.restoreFile('main', 'before.db', { at: '10 minutes ago' })
   */
  restoreFile(name: string, path: string, options?: RestoreFileOptions): Promise<RestoredDatabase>

  /**
   * Atomically restores a database into a running cluster, as of the restore point `at`. The
   * database's own size limit is restored with it. If `replace` overwrites an existing database,
   * that database keeps its current size limit and grants.
   *
   * @throws the same errors as {@link Archive.restoreFile} and `Client.importDatabase`;
   * DATABASE_EXISTS
   * @example
   * await archive.restoreInto(client, 'shop', { as: 'shop-1405', at: '2026-11-02 14:05' })
   */
  restoreInto(client: Client, name: string, options?: RestoreIntoOptions): Promise<RestoredDatabase>

  /**
   * Opens all databases as they were at one log position, to restore a whole cluster.
   *
   * @throws as {@link Archive.restoreFile}
   * @internal
   */
  readCluster(options?: ReadClusterOptions): Promise<ArchivedCluster>

  /**
   * Verifies the archive. Reads every object that a restore may require, checks that none is
   * missing, and restores each database's latest state to a temporary file.
   *
   * @throws ArchiveError ARCHIVE_DAMAGED, listing all corrupt objects; NOT_IN_ARCHIVE if the
   * archive is empty
   * @example
   * await archive.verify({ onProgress: ({ bytes, bytesTotal }) => console.log(bytes / bytesTotal) })
   */
  verify(options?: VerifyOptions): Promise<VerifyResult>

  /**
   * Deletes objects that are not required by any state within the retention period (`keepMs`), and
   * compacts old objects into packs. An archiver does both automatically if it has delete
   * permission. It is safe to prune while archivers are running, and to retry after any failure.
   *
   * @throws OptionError if an option is unknown or invalid
   * @throws QuorumliteError the common errors listed under {@link Archive}
   * @example
   * await archive.prune({ keepMs: 30 * 86_400_000 })
   */
  prune(options: PruneOptions): Promise<PruneResult>

  /**
   * Resolves a fork in the archive's history by marking one timeline as the latest. Subsequent
   * restores, including automatic restores, use that timeline. The other timelines are retained
   * until you delete their prefixes. Stop their clusters first, because a cluster that is still
   * running will fork the history again.
   *
   * @param timeline the timeline's `id` as returned by `list`, or a prefix of it
   * @throws ArchiveError NOT_IN_ARCHIVE if no timeline matches; ARCHIVE_AMBIGUOUS if more than one
   * matches
   * @example
   * const { replaced } = await archive.choose('5f1c09')
   */
  choose(
    timeline: string,
    options?: { readonly signal?: AbortSignal | undefined },
  ): Promise<ChosenTimeline>
}
