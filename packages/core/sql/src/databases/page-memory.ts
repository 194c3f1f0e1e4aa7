import type { Engine, PageStore } from '@quorumlite/sqlite'
import { PAGE_BYTES, type NodeLimits } from '@quorumlite/wire'
import { isOutOfMemory } from '../execution/errors.ts'
import type { MemoryReclaimer } from '../execution/heap-usage.ts'
import type { Scheduler } from '../execution/scheduler.ts'
import type { SendReport } from '../protocol/messages.ts'
import type { DirtyLevel } from '../protocol/page-messages.ts'
import { outOfMemory, type SnapshotRegistry } from '../reader/snapshot-registry.ts'
import type { Databases } from './databases.ts'

/**
 * Dirty pages cannot be evicted. A checkpoint is due when they take `DUE_RATIO` of the page memory,
 * and writes wait for it at `FULL_RATIO`.
 */
const DUE_RATIO = 1 / 4
const FULL_RATIO = 1 / 2
/**
 * The bounds on the share that pages may get of the memory beyond SQLite's initial size. The rest
 * is for transactions and connections, which cannot use the scattered gaps that evicted pages
 * leave.
 */
const PAGE_MEMORY_RATIO = { min: 1 / 4, max: 3 / 4 }
/**
 * At least this much memory is left for other things than pages, if `PAGE_MEMORY_RATIO` allows it.
 * It holds the caches of three connections.
 */
const REST_BYTES = 48 << 20
/**
 * The memory limit is raised in steps of this size if another node's commit requires more memory.
 */
const RAISE_BYTES = 16 << 20
/** After an allocation has failed, this share of the page memory is evicted. */
const FREED_RATIO = 1 / 8
/**
 * Background loading reads this many pages at a time, which takes about half a millisecond from the
 * file cache.
 */
const LOADED_PER_SLICE = 32
/** Evicting this many pages takes about as long. */
const UNLOADED_PER_SLICE = 2_048

export interface PageMemoryOptions {
  readonly engine: Engine
  readonly scheduler: Scheduler
  readonly limits: NodeLimits
  readonly databases: Databases
  readonly snapshots: SnapshotRegistry
  readonly report: SendReport
  /** Called when the page memory is no longer full, so that waiting writes can continue. */
  readonly onRoom: () => void
}

/**
 * Keeps the pages in memory within `pageMemoryBytes`: evicts those that are on disk, and asks for a
 * checkpoint of the others. While there is room, it loads the databases that are in use, so that
 * data which fits ends up in memory. That has to happen here, because reads in other threads add no
 * pages to the memory.
 */
export class PageMemory implements MemoryReclaimer {
  readonly bytes: number
  readonly #options: PageMemoryOptions
  readonly #used = new WeakSet<PageStore>()
  /** Stores that are being loaded, in turn, each with its next page. */
  readonly #loading = new Map<PageStore, number>()
  #level: DirtyLevel = 'low'
  /** True if a write has run out of memory, and waits until a checkpoint makes pages evictable. */
  #isStarved = false

  constructor(options: PageMemoryOptions) {
    const { limitBytes, memoryBytes } = options.engine.memoryUsage()
    const free = limitBytes - memoryBytes
    const { min, max } = PAGE_MEMORY_RATIO
    const bytesMax = Math.ceil(Math.max(free * min, Math.min(free * max, free - REST_BYTES)))
    this.#options = options
    this.bytes = Math.min(options.limits.pageMemoryBytes, bytesMax)
    options.engine.setPageMemory(this.bytes)
  }

  get isAwaitingCheckpoint(): boolean {
    return this.#level === 'full' || this.#isStarved
  }

  /**
   * Evicts pages above the limit, and reports when the level of dirty pages changes. Runs after
   * each task.
   */
  maintain(): void {
    const { engine, report, onRoom } = this.#options
    const ratio = (engine.maintainPages(this.#onDamaged) * PAGE_BYTES) / this.bytes
    const isFull = this.#isStarved || ratio >= FULL_RATIO
    const level = isFull ? 'full' : ratio >= DUE_RATIO ? 'due' : 'low'
    if (level === this.#level) return
    const wasFull = this.#level === 'full'
    this.#level = level
    report({ kind: 'dirtyPages', level })
    if (wasFull) onRoom()
  }

  onUse(store: PageStore): void {
    if (this.#used.has(store)) return
    this.#used.add(store)
    this.load(store)
  }

  /** Loads the store in the background, if it can fit. */
  load(store: PageStore): void {
    if (store.pageCount * PAGE_BYTES > this.bytes) return
    if (this.#loading.size === 0) this.#options.scheduler.defer(() => this.#loadNext())
    this.#loading.set(store, 1)
  }

  /**
   * Evicts the pages of a draft that are on disk, in the background. They would displace the pages
   * that queries use, and freeing them all when the draft ends would stall the worker.
   */
  unload(draft: PageStore, fromPgno: number = 1): void {
    const next = draft.closed ? undefined : draft.unloadPages(fromPgno, UNLOADED_PER_SLICE)
    if (next !== undefined) this.#options.scheduler.defer(() => this.unload(draft, next))
  }

  /** Called when a checkpoint has ended, or all databases were dropped. */
  onCheckpoint(): void {
    if (this.#isStarved) this.#options.engine.evictPages(this.bytes)
    this.#isStarved = false
  }

  reclaim(): boolean {
    const { engine, databases } = this.#options
    const hasEvicted = engine.evictPages(this.bytes)
    this.#isStarved ||= engine.memoryUsage().dirtyPages > 0 || databases.pins.areHeld
    return hasEvicted || this.#isStarved
  }

  retry<T>(work: () => T): T {
    for (;;) {
      try {
        return work()
      } catch (error) {
        if (!isOutOfMemory(error) || !this.#freeMemory()) throw error
      }
    }
  }

  retryCommitted<T>(work: () => T): T {
    const { engine, limits } = this.#options
    for (;;) {
      try {
        return this.retry(work)
      } catch (error) {
        if (!isOutOfMemory(error)) throw error
        const { limitBytes } = engine.memoryUsage()
        engine.setMemoryLimit(Math.min(limitBytes + RAISE_BYTES, limits.committedMemoryBytesMax))
        if (engine.memoryUsage().limitBytes <= limitBytes) throw error
      }
    }
  }

  /**
   * Frees some memory: evicts pages, or else closes the oldest snapshot, or else releases the pins
   * of checkpoints. Those come last because the checkpoint has to be made again. Returns false if
   * there is nothing to free.
   */
  #freeMemory(): boolean {
    const { engine, snapshots, databases } = this.#options
    if (engine.evictPages(this.bytes * FREED_RATIO)) return true
    return snapshots.evictOldest(outOfMemory()) || databases.pins.releaseAll()
  }

  #loadNext(): void {
    const [store, pgno] = this.#loading.entries().next().value!
    this.#loading.delete(store)
    const next = store.closed ? undefined : store.loadPages(pgno, LOADED_PER_SLICE)
    if (next !== undefined) this.#loading.set(store, next)
    if (this.#loading.size > 0) this.#options.scheduler.defer(() => this.#loadNext())
  }

  readonly #onDamaged = (damaged: PageStore, pgno: number): void => {
    const { databases, report } = this.#options
    for (const [database, { store }] of databases.entries()) {
      if (store === damaged) report({ kind: 'damagedBlock', database, pgno })
    }
  }
}
