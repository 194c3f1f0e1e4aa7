/**
 * The server-side HTTP handler that syncs devices with a cluster.
 *
 * @module quorumlite/sync/server
 */

export { createSyncHandler, type SyncHandler } from './create-sync-handler.ts'
export type { SyncAccess, SyncHandlerOptions } from './options.ts'
