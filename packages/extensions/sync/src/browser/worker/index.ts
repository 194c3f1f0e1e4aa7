/**
 * The worker of a page. Each storage is an entry point of its own, because a bundler copies the
 * `.wasm` file of any module that it reads, even of an unused one.
 *
 * @module quorumlite/sync/worker
 */

export type { BrowserStorage } from './browser-storage.ts'
export { serveSynced, type WorkerSyncOptions } from './serve-synced.ts'
