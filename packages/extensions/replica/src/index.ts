/**
 * Maintains an ordinary SQLite file that follows a database. See docs/guides/file-replica.md.
 *
 * @module quorumlite/replica
 */

export type {
  FileReplica,
  FileReplicaOptions,
  FileReplicaStatus,
  FileReplicaWarning,
} from './replica-options.ts'
export { replicateToFile } from './replicate-to-file.ts'
