import { PRODUCT_VERSION } from '@quorumlite/wire'
import type { Clock, Random } from '@quorumlite/runtime'
import { DriverPageCache } from '@quorumlite/sql'
import type { PageCache } from '@quorumlite/wire'
import { CALLING_THREAD_BYTES_MAX } from './calling-thread-reader.ts'

/** Creates a page cache on which statements have the same limits as in a process that runs a node. */
export function createPageCache(bytesMax: number, clock: Clock, random: Random): PageCache {
  const resultBytesMax = CALLING_THREAD_BYTES_MAX
  return new DriverPageCache({ bytesMax, resultBytesMax, release: PRODUCT_VERSION, clock, random })
}
