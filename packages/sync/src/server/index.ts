// @quorumlite/sync/server: the handler through which devices reach a cluster.

export { createSyncHandler, type SyncHandler } from './create-sync-handler.ts'
export type { AuthorizeContext, SyncAccess, SyncHandlerOptions } from './options.ts'
