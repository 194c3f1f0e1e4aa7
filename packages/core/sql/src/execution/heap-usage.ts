import type { Engine, MemoryUsage, PageStore } from '@quorumlite/sqlite'
import { PAGE_BYTES } from '@quorumlite/wire'
import type { MemoryFigures } from '../protocol/replication-messages.ts'

/**
 * The share of the memory that is kept in reserve, and that new databases may not take. It is
 * needed for running transactions, for versions that readers keep, and for the commits of a leader
 * whose memory is less fragmented, which a follower cannot reject.
 */
const RESERVE_RATIO = 1 / 8
/** Memory counts as low when less than this share is free beyond the reserve. */
const LOW_RATIO = 1 / 32
/** A transaction may always write this many pages, since deleting rows writes pages as well. */
const TRANSACTION_PAGES_MIN = 64

/** How many more pages fit into the memory of a node. */
export interface HeapCapacity {
  /**
   * The number of pages that fit without the reserve, if all pages that are on disk are evicted.
   */
  readonly growthPages: number
  /** The number of pages that one transaction may write. */
  readonly transactionPages: number
  /** True if memory is low. SQLITE_NOMEM is then blamed on the node, not on the statement. */
  readonly isLow: boolean
}

/** Frees memory by evicting pages and by waiting for checkpoints. */
export interface MemoryReclaimer {
  /** The size of the memory for pages. */
  readonly bytes: number
  /** True while memory can only be freed by a checkpoint. Writes wait meanwhile. */
  readonly isAwaitingCheckpoint: boolean
  /**
   * Frees as much memory as possible after a write has run out of it. Returns true if the write is
   * worth another attempt.
   */
  reclaim(): boolean
  /**
   * Runs `work`. If it lacks memory, frees some and runs it again, until there is nothing left to
   * free.
   */
  retry<T>(work: () => T): T
  /** As `retry`, for a commit of another node. It may raise the limit, up to `committedMemoryBytesMax`. */
  retryCommitted<T>(work: () => T): T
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
