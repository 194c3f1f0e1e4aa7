import type { Engine } from '@quorumlite/sqlite'
import type { Timer } from '@quorumlite/runtime'
import { PAGE_BYTES, type NodeLimits } from '@quorumlite/wire'
import { isOutOfMemory } from '../execution/errors.ts'
import { heapCapacity, type MemoryReclaimer } from '../execution/heap-usage.ts'
import type { Scheduler } from '../execution/scheduler.ts'
import type { SendReport } from '../protocol/messages.ts'
import type { ReaderThreads } from '../reader/reader-threads.ts'
import { outOfMemory, type SnapshotRegistry } from '../reader/snapshot-registry.ts'
import type { Database, EvictedDatabase } from './database.ts'
import type { Databases } from './databases.ts'

const MIB = 1024 * 1024
const SWEEPS_PER_IDLE_TIME = 4
const SWEEP_MS_MAX = 15_000
/** Memory is low when less than this fraction is left for growth: databases are evicted that were used recently. */
const LOW_RATIO = 1 / 8
/** Below this fraction a checkpoint is requested, if it would allow to free as much. */
const CRITICAL_RATIO = 1 / 32
/** After so many checkpoints in a row that allowed no eviction, none is requested until the next sweep. */
const USELESS_CHECKPOINTS_MAX = 3

export interface EvictorOptions {
  readonly engine: Engine
  readonly scheduler: Scheduler
  readonly limits: NodeLimits
  readonly databases: Databases
  readonly snapshots: SnapshotRegistry
  /** Undefined if there are no reader threads. */
  readonly threads: ReaderThreads | undefined
  readonly report: SendReport
  readonly onEvicted: (id: number, database: EvictedDatabase) => void
}

interface Candidate {
  readonly id: number
  readonly database: Database
  readonly lastUse: number
}

/**
 * Frees the pages of idle databases that the last checkpoint has completely, and closes their
 * connections. A large database takes longer to load again, so it has to be idle for longer.
 */
export class Evictor implements MemoryReclaimer {
  readonly #options: EvictorOptions
  readonly #databases: Databases
  readonly #sweepMs: number
  #sweeps = 0
  /** Nothing can be evicted until the next sweep or checkpoint. Spares each write the search. */
  #isExhausted = false
  #evictions = 0
  #isAwaitingCheckpoint = false
  #evictionsBeforeCheckpoint = 0
  #uselessCheckpoints = 0
  /** Databases by their last use as of the last sweep or checkpoint, the least recently used one last. */
  #candidates: Candidate[] = []
  #timer: Timer | undefined

  constructor(options: EvictorOptions) {
    this.#options = options
    this.#databases = options.databases
    this.#sweepMs = Math.min(options.limits.evictIdleMs / SWEEPS_PER_IDLE_TIME, SWEEP_MS_MAX)
  }

  get isAwaitingCheckpoint(): boolean {
    return this.#isAwaitingCheckpoint
  }

  /** Requests a checkpoint if memory is critical afterwards, and a checkpoint would help. */
  reserve(pages = 0): void {
    this.#evictWhileLow(pages)
    if (!this.#isExhausted || this.#isAwaitingCheckpoint) return
    if (!this.#hasLessThan(CRITICAL_RATIO, pages)) return
    if (this.#uselessCheckpoints >= USELESS_CHECKPOINTS_MAX || !this.#wouldCheckpointHelp()) return
    this.#requestCheckpoint()
  }

  awaitRunningCheckpoint(): void {
    if (!this.#isAwaitingCheckpoint && this.#databases.pins.areHeld) this.#requestCheckpoint()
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

  /** A checkpoint is on disk. Nothing can be evicted before the first one. */
  onDurable(): void {
    this.#resetSearch()
    this.#evictUnused()
    if (!this.#timer) this.#scheduleSweep()
  }

  onCheckpointFinished(): void {
    this.#isAwaitingCheckpoint = false
    this.#resetSearch()
    this.#evictWhileLow(0)
    const isUseless = this.#evictions === this.#evictionsBeforeCheckpoint
    this.#uselessCheckpoints = isUseless ? this.#uselessCheckpoints + 1 : 0
  }

  close(): void {
    this.#timer?.cancel()
  }

  /** Gives up a checkpoint last: it has to be made again. Returns false if there is nothing to free. */
  #freeMemory(): boolean {
    if (this.#evictOldest() || this.#options.snapshots.evictOldest(outOfMemory())) return true
    return this.#databases.pins.releaseAll()
  }

  /** `checkpointFinished` follows, for a new checkpoint or the one that runs. */
  #requestCheckpoint(): void {
    this.#isAwaitingCheckpoint = true
    this.#evictionsBeforeCheckpoint = this.#evictions
    this.#options.report({ kind: 'checkpointRequested' })
  }

  #evictWhileLow(pages: number): void {
    while (!this.#isExhausted && this.#hasLessThan(LOW_RATIO, pages)) {
      this.#isExhausted = !this.#evictOldest()
    }
  }

  /** Makes room before it is needed. Databases used since the last sweep but one stay: they would soon be loaded again. */
  #evictUnused(): void {
    const isUnused = ({ lastUse }: Database): boolean => lastUse + 1 < this.#databases.sweeps
    while (this.#hasLessThan(LOW_RATIO, 0) && this.#evictOldest(isUnused));
  }

  /** Evicts the least recently used database that can be evicted. Returns false if there is none. */
  #evictOldest(mayEvict: (database: Database) => boolean = () => true): boolean {
    // Sorting thousands of databases for each eviction would cost too much.
    if (this.#evictCandidate(mayEvict)) return true
    this.#candidates = [...this.#databases.entries()]
      .map(([id, database]) => ({ id, database, lastUse: database.lastUse }))
      .toSorted((a, b) => a.lastUse - b.lastUse)
      .toReversed()
    return this.#evictCandidate(mayEvict)
  }

  #evictCandidate(mayEvict: (database: Database) => boolean): boolean {
    for (let next = this.#candidates.pop(); next; next = this.#candidates.pop()) {
      const { id, database, lastUse } = next
      if (database.lastUse !== lastUse || this.#databases.find(id) !== database) continue
      if (!mayEvict(database)) {
        this.#candidates.push(next)
        return false
      }
      if (!this.#databases.isInUse(database) && this.#evict(id, database)) return true
    }
    return false
  }

  #resetSearch(): void {
    this.#isExhausted = false
    this.#candidates = []
  }

  #scheduleSweep(): void {
    this.#timer = this.#options.scheduler.setTimer(this.#sweepMs, () => {
      this.#sweeps++
      this.#sweep([...this.#databases.entries()].values())
    })
  }

  /** Continues in the next time slice if many databases have become idle at the same time. */
  #sweep(databases: Iterator<[number, Database]>): void {
    const { scheduler } = this.#options
    for (let next = databases.next(); !next.done; next = databases.next()) {
      const [id, database] = next.value
      if (!database.store.closed) this.#checkIdle(id, database)
      if (scheduler.isSliceOver) return scheduler.defer(() => this.#sweep(databases))
    }
    this.#databases.sweeps = this.#sweeps
    this.#uselessCheckpoints = 0
    this.#resetSearch()
    this.#evictUnused()
    this.#scheduleSweep()
  }

  #checkIdle(id: number, database: Database): void {
    const { evictIdleMs } = this.#options.limits
    const idleMs = this.#idleMs(database)
    if (idleMs < evictIdleMs) return
    const sizeMib = (database.store.pageCount * PAGE_BYTES) / MIB
    const isEvicted = idleMs >= evictIdleMs * (1 + sizeMib) && this.#evict(id, database)
    if (!isEvicted) this.#databases.disconnect(database)
  }

  /** Reads in other threads are only visible as pinned versions. */
  #idleMs(database: Database): number {
    const { remotePins, remotePinsTaken } = database.store.info()
    if (remotePins > 0 || remotePinsTaken !== database.remotePinsTaken) {
      database.remotePinsTaken = remotePinsTaken
      database.lastUse = this.#sweeps
    }
    return (this.#sweeps - 1 - database.lastUse) * this.#sweepMs
  }

  #hasLessThan(ratio: number, pages: number): boolean {
    return heapCapacity(this.#options.engine).growthPages - pages < this.#pagesOf(ratio)
  }

  /** Databases that only a checkpoint keeps from being evicted are large enough. */
  #wouldCheckpointHelp(): boolean {
    let pages = 0
    for (const database of this.#databases.all()) {
      const { store, writer } = database
      const isClean = this.#databases.pins.durableVersion(store) === store.committedVersion
      if (isClean || writer.isBusy || this.#databases.isInUse(database)) continue
      pages += store.pageCount
    }
    return pages >= this.#pagesOf(CRITICAL_RATIO)
  }

  #pagesOf(ratio: number): number {
    return (this.#options.engine.memoryUsage().limitBytes * ratio) / PAGE_BYTES
  }

  /** Returns false if the database is in use, or not completely in the last checkpoint. */
  #evict(id: number, database: Database): boolean {
    if (!this.#isEvictable(database)) return false
    this.#databases.disconnect(database)
    const { connections, pinnedVersions } = database.store.info()
    if (connections > 0 || pinnedVersions > 0) return false
    this.#options.onEvicted(id, this.#databases.evict(id))
    this.#evictions++
    return true
  }

  #isEvictable(database: Database): boolean {
    const { store, writer, readers } = database
    if (!writer.isIdle || !readers.isIdle || this.#options.threads?.isReading(store)) return false
    if (this.#databases.isExpected(database)) return false
    const { committedVersion, speculativeVersion, writing, remotePins } = store.info()
    const isClean = this.#databases.pins.durableVersion(store) === committedVersion
    return isClean && speculativeVersion === committedVersion && !writing && remotePins === 0
  }
}
