import type { Mutations } from '../api/mutations.ts'
import { refuseUnknownOptions, SyncError } from '../api/sync-error.ts'
import type { SyncedDatabase } from '../api/synced-database.ts'
import { createSyncedDatabase } from '../device/create-synced-database.ts'
import { DeviceProxy } from './device-proxy.ts'
import { platform } from './platform.ts'
import type { TabWorkerOptions } from './tab-worker.ts'

export interface BrowserSyncOptions extends TabWorkerOptions {
  /**
   * Whether to ask the browser not to evict the site's data when its disk fills, which would lose
   * the pending mutations. Firefox asks the user. Default: true.
   */
  readonly persist?: boolean | undefined
}

/**
 * Opens the copy of a database in this browser. It needs no network, except for the first sync.
 *
 * All tabs that open the same `name` share one copy and one connection. The worker of one tab runs
 * it, with that tab's `url` and `headers`. When that tab closes, another one takes over, and all
 * calls, live queries and listeners continue.
 *
 * @throws SyncError UNSUPPORTED outside a secure context, or if the browser lacks the storage;
 * WORKER_FAILED if the worker's script or SQLite cannot be loaded; STORAGE_FAILED, STORAGE_LOCKED,
 * INVALID_ARGUMENT
 * @example
 * const synced = await openSynced<typeof mutations>({
 *   url: '/sync',
 *   name: 'team-7',
 *   worker: () => new Worker(new URL('./sync-worker.js', import.meta.url), { type: 'module' }),
 * })
 */
export async function openSynced<M extends Mutations = Mutations>(
  options: BrowserSyncOptions,
): Promise<SyncedDatabase<M>> {
  const { url, name, worker, headers, persist = true, ...rest } = options
  requireBrowser()
  refuseUnknownOptions(rest)
  if (headers && typeof headers !== 'function')
    throw new SyncError('INVALID_ARGUMENT', '`headers` must be a function')
  if (typeof worker !== 'function')
    throw new SyncError('INVALID_ARGUMENT', '`worker` must be a function that starts a worker')
  if (typeof name !== 'string' || name === '')
    throw new SyncError('INVALID_ARGUMENT', '`name` must be a string that is not empty')
  const absolute = toAbsolute(url)
  // The copy works without the permission, and a user may never answer the question.
  if (persist) platform.navigator.storage?.persist?.().catch(() => {})
  return createSyncedDatabase<M>(await DeviceProxy.open({ url: absolute, name, worker, headers }))
}

/** A worker would resolve a relative URL against the address of its script, so the page does it. */
function toAbsolute(url: string): string {
  try {
    return new URL(url.trim(), platform.document.baseURI).href
  } catch (cause) {
    throw new SyncError('INVALID_ARGUMENT', '`url` must be a URL, such as /sync', { cause })
  }
}

function requireBrowser(): void {
  if (!('document' in platform))
    throw new SyncError('UNSUPPORTED', "this is not a page: in Node, use 'quorumlite/sync/node'")
  if (!platform.isSecureContext)
    throw new SyncError('UNSUPPORTED', 'the page is not a secure context: use HTTPS or localhost')
  if (!platform.navigator.locks || !platform.BroadcastChannel)
    throw new SyncError('UNSUPPORTED', 'this browser lacks Web Locks or BroadcastChannel')
}
