import { PRODUCT_VERSION } from '@quorumlite/wire'
import type { Clock, Random } from '@quorumlite/runtime'
import { DriverPageCache, PagePool } from '@quorumlite/sql'
import type { PageCache } from '@quorumlite/wire'
import { CALLING_THREAD_BYTES_MAX } from './calling-thread-reader.ts'

const LIMITS = { resultBytesMax: CALLING_THREAD_BYTES_MAX, release: PRODUCT_VERSION }

/** Creates a page cache on which statements have the same limits as in a process that runs a node. */
export function createPageCache(bytesMax: number, clock: Clock, random: Random): PageCache {
  return new DriverPageCache({ ...LIMITS, bytesMax, clock, random })
}

let sharedPool: PagePool | undefined

/** Creates the cache of a client that has not asked for one. All such caches share `bytesMax`. */
export function createOptionalPageCache(bytesMax: number, clock: Clock, random: Random): PageCache {
  const pool = (sharedPool ??= new PagePool(bytesMax))
  return new DriverPageCache({ ...LIMITS, bytesMax, pool, isOptional: true, clock, random })
}
