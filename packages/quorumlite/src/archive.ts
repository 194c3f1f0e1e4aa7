/**
 * One-time and continuous backups, encryption keys, and point-in-time recovery. See
 * docs/guides/archive.md. You do not need this module to enable continuous backup on your nodes:
 * just pass the `archive` option to `open`.
 *
 * @module quorumlite/archive
 */

export { addArchiveKey } from '@quorumlite/archive'
export {
  type ArchivedTimeline,
  ArchiveError,
  type ArchiverOptions,
  type ArchiverStatus,
  type BackupOptions,
  type BackupResult,
  type PruneResult,
  type RestoredDatabase,
  type RestorePoint,
  type S3Credentials,
  type StoreOptions,
  type VerifyResult,
} from '@quorumlite/archive'
export type { ArchiveStatus } from '@quorumlite/wire'
export type { Archive } from './archive/archive-types.ts'
export { backup, openArchive, runArchiver } from './archive/lazy-exports.ts'
export type { PastDatabase } from './archive/past-database.ts'
export type { RestoreClusterOptions, RestoredCluster } from './archive/restore-cluster.ts'
