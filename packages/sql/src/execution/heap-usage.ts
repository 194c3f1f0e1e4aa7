import type { Engine, MemoryUsage, PageStore } from '@quorumlite/sqlite'
import { PAGE_BYTES } from '@quorumlite/wire'
import type { MemoryFigures } from '../protocol/replication-messages.ts'

/**
 * Databases may not grow into this fraction of the memory. Running transactions, versions that
 * readers keep, and commits of a leader whose memory is less fragmented need it: followers cannot
 * reject them.
 */
const RESERVE_RATIO = 1 / 8
/** Memory is low when less than this fraction is left for growth. */
const LOW_RATIO = 1 / 32
/** A transaction may always write this much, since deleting rows writes pages as well. */
const TRANSACTION_PAGES_MIN = 64

/** How many more pages fit into the memory of a node. */
export interface HeapCapacity {
  /** Pages by which databases may still grow. */
  readonly growthPages: number
  /** Pages that one transaction may write. */
  readonly transactionPages: number
  /** SQLITE_NOMEM is then caused by the node's memory, not by the statement. */
  readonly isLow: boolean
}

/** Frees memory by evicting databases and by waiting for checkpoints. */
export interface MemoryReclaimer {
  /** True while a checkpoint that allows evictions is awaited: work that needs memory waits, too. */
  readonly isAwaitingCheckpoint: boolean
  /** Evicts idle databases while memory is low, or would be with `pages` more. May request a checkpoint. */
  reserve(pages?: number): void
  /** Waits for the running checkpoint, if there is one: it keeps the versions that it reads in memory. */
  awaitRunningCheckpoint(): void
  /** Runs `work`. If it lacks memory, frees some and runs it again, until there is nothing left to free. */
  retry<T>(work: () => T): T
}

export function heapCapacity(engine: Pick<Engine, 'memoryUsage'>): HeapCapacity {
  const usage = engine.memoryUsage()
  const { limitBytes } = usage
  const leftBytes = limitBytes - usedBytes(usage)
  const growthBytes = leftBytes - limitBytes * RESERVE_RATIO
  return {
    growthPages: toPages(growthBytes),
    transactionPages: Math.max(TRANSACTION_PAGES_MIN, toPages(leftBytes / 2)),
    isLow: growthBytes < limitBytes * LOW_RATIO,
  }
}

/** How the databases of a node use its WebAssembly memory. */
export function measureMemory(
  engine: Pick<Engine, 'memoryUsage'>,
  stores: Iterable<PageStore>,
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
  }
}

/** Small free blocks count as used, because no page fits into them. */
function usedBytes({ memoryBytes, freeInLargeBlocksBytes, freePageBytes }: MemoryUsage): number {
  return memoryBytes - freeInLargeBlocksBytes - freePageBytes
}

function toPages(bytes: number): number {
  return Math.max(0, Math.floor(bytes / PAGE_BYTES))
}
