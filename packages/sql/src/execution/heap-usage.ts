import type { Engine, MemoryUsage, PageStore } from '@quorumlite/sqlite'
import { PAGE_BYTES } from '@quorumlite/wire'
import type { MemoryFigures } from '../protocol/replication-messages.ts'

/**
 * New databases may not take this fraction of the memory. Running transactions, versions that
 * readers keep, and commits of a leader whose memory is less fragmented need it: followers cannot
 * reject them.
 */
const RESERVE_RATIO = 1 / 8
/** Memory is low when less than this fraction is left beyond that. */
const LOW_RATIO = 1 / 32
/** A transaction may always write this much, since deleting rows writes pages as well. */
const TRANSACTION_PAGES_MIN = 64

/** How many more pages fit into the memory of a node. */
export interface HeapCapacity {
  /** Pages that fit beside the reserve, after all that are on disk were evicted. */
  readonly growthPages: number
  /** Pages that one transaction may write. */
  readonly transactionPages: number
  /** SQLITE_NOMEM is then caused by the node's memory, not by the statement. */
  readonly isLow: boolean
}

/** Frees memory by evicting pages and by waiting for checkpoints. */
export interface MemoryReclaimer {
  /** The memory for pages. */
  readonly bytes: number
  /** True while a checkpoint that allows evictions is awaited: writes wait, too. */
  readonly isAwaitingCheckpoint: boolean
  /** Frees all that it can for a write that has lacked memory. Returns true if that is worth another attempt. */
  reclaim(): boolean
  /** Runs `work`. If it lacks memory, frees some and runs it again, until there is nothing left to free. */
  retry<T>(work: () => T): T
}

export function heapCapacity(engine: Pick<Engine, 'memoryUsage'>): HeapCapacity {
  const usage = engine.memoryUsage()
  const { limitBytes } = usage
  const leftBytes = limitBytes - usedBytes(usage)
  const growthBytes = leftBytes - limitBytes * RESERVE_RATIO
  return {
    growthPages: toPages(growthBytes + usage.pageBytes - usage.dirtyPages * PAGE_BYTES),
    transactionPages: Math.max(TRANSACTION_PAGES_MIN, toPages(leftBytes / 2)),
    isLow: growthBytes < limitBytes * LOW_RATIO,
  }
}

/** How the databases of a node use its WebAssembly memory. */
export function measureMemory(
  engine: Pick<Engine, 'memoryUsage'>,
  stores: Iterable<PageStore>,
  pageLimitBytes: number,
): MemoryFigures {
  const usage = engine.memoryUsage()
  let pinnedPages = 0
  for (const store of stores) pinnedPages += store.info().heldPages
  return {
    wasmBytes: usage.memoryBytes,
    wasmLimitBytes: usage.limitBytes,
    pageBytes: usage.pageBytes,
    freePageBytes: usage.freePageBytes,
    pinnedBytes: pinnedPages * PAGE_BYTES,
    otherBytes: Math.max(0, usedBytes(usage) - usage.pageBytes),
    growthBytes: heapCapacity(engine).growthPages * PAGE_BYTES,
    pageLimitBytes,
    dirtyBytes: usage.dirtyPages * PAGE_BYTES,
    misses: usage.misses,
    evictions: usage.evictions,
  }
}

/** Small free blocks count as used, because no page fits into them. */
function usedBytes({ memoryBytes, freeInLargeBlocksBytes, freePageBytes }: MemoryUsage): number {
  return memoryBytes - freeInLargeBlocksBytes - freePageBytes
}

function toPages(bytes: number): number {
  return Math.max(0, Math.floor(bytes / PAGE_BYTES))
}
