/**
 * The offline sync API shared by devices and the server: mutation definitions, errors and types.
 * This module does not depend on Node.
 *
 * @module quorumlite/sync
 */

export type { SyncOptions } from './api/device.ts'
export {
  type CheckedMutation,
  defineMutations,
  mutation,
  type MutationContext,
  type MutationFunction,
  type Mutations,
  type MutationTransaction,
  type Row,
  type SqlValue,
} from './api/mutations.ts'
export type { DeviceStorage } from './api/storage.ts'
export { SyncError, type SyncErrorCode, type SyncProblem } from './api/sync-error.ts'
export type {
  LiveResult,
  LiveRows,
  Outcome,
  PendingMutation,
  QueuedMutation,
  Rejection,
  SyncedDatabase,
  SyncStatus,
} from './api/synced-database.ts'
