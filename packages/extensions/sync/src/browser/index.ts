/**
 * A device in a browser, as its page uses it.
 *
 * @module quorumlite/sync/browser
 */

export { type BrowserSyncOptions, openSynced } from './open-synced.ts'
export type { WorkerHandle } from './tab-worker.ts'
