/**
 * One-time and continuous backups, encryption keys, and point-in-time recovery. See
 * docs/guides/archive.md. You do not need this module to enable continuous backup on your nodes:
 * just pass the `archive` option to `open`.
 *
 * @module quorumlite/archive
 */

export {
  addArchiveKey,
  decryptArchive,
  listArchiveKeys,
  retireArchiveKey,
} from '@quorumlite/archive'
export {
  type ArchivedDatabase,
  type ArchivedState,
  type ArchivedTimeline,
  ArchiveError,
  type ArchiveKeys,
  type ArchiveProgress,
  type ArchiverOptions,
  type ArchiverStatus,
  type BackupOptions,
  type BackupResult,
  type DecryptOptions,
  type Moment,
  type PruneOptions,
  type ChosenTimeline,
  type PruneResult,
  type RestorableRange,
  type RestoredDatabase,
  type RestoreFileOptions,
  type RestoreIntoOptions,
  type RestorePoint,
  type RetiredKey,
  type RetireKeyOptions,
  type RewriteProgress,
  type S3Credentials,
  type StoreOptions,
  type VerifyOptions,
  type VerifyResult,
  type WriterOptions,
} from '@quorumlite/archive'
export type { ArchiveStatus } from '@quorumlite/wire'
export type { Archive } from './archive/archive-types.ts'
export { backup, openArchive, runArchiver } from './archive/lazy-exports.ts'
export type { OpenPastOptions, PastDatabase } from './archive/past-database.ts'
export type { RestoreClusterOptions, RestoredCluster } from './archive/restore-cluster.ts'
