/**
 * The offline sync API for web pages.
 *
 * @module quorumlite/sync/browser
 */

export { type BrowserSyncOptions, openSynced } from './open-synced.ts'
