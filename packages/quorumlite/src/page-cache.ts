// The parts of the page cache that need SQLite. `connect` loads this file only when it uses a cache.

import { machineBytes } from '@quorumlite/node'

export { createOptionalPageCache, createPageCache } from '@quorumlite/node'

/** Even the full caches of 16 worker processes take only a quarter of their container's memory. */
export function defaultPageCacheBytes(): number {
  return Math.min(Math.floor(machineBytes() / 64), 256 * 1024 * 1024)
}
