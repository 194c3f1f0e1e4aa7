// @quorumlite/sync/browser: what a page imports. Its worker imports @quorumlite/sync/worker.

export { type BrowserSyncOptions, openSynced } from './open-synced.ts'
export type { WorkerHandle } from './tab-worker.ts'
