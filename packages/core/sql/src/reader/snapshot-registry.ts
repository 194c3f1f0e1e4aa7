import type {
  AttachableStore,
  Connection,
  ConnectOptions,
  PageStore,
  StoreAddress,
  StoreInfo,
} from '@quorumlite/sqlite'
import type { Timer } from '@quorumlite/runtime'
import { PAGE_BYTES, QuorumliteError, limitExceeded, type NodeLimits } from '@quorumlite/wire'
import type { OpenTransactions } from '../execution/open-transactions.ts'
import type { TimeLimit } from '../execution/request-timer.ts'
import type { RunningRequest } from '../execution/running-request.ts'
import type { Scheduler } from '../execution/scheduler.ts'
import type { VersionHistory } from '../execution/version-history.ts'
import type { SendReaderReport } from '../protocol/messages.ts'
import type { TransactionTime } from '../protocol/request-messages.ts'

/** Objects that the reads of one thread share. */
export interface ReadServices {
  readonly scheduler: Scheduler
  readonly running: RunningRequest
  readonly limits: NodeLimits
  readonly snapshots: SnapshotRegistry
  readonly transactions: OpenTransactions
  readonly versions: VersionHistory
  readonly report: SendReaderReport
  /**
   * Sets the time limit for the next statements of a reader thread. Absent in the SQL worker, which
   * keeps its own limit.
   */
  readonly setTimeLimit?: (limit: TimeLimit) => void
}

/** The part of a page store that reads use. The store may belong to another thread. */
export interface ReadableStore extends AttachableStore {
  readonly address: StoreAddress
  /**
   * The committed version. For a store of another thread, this is the version that the last read
   * has pinned.
   */
  readonly committedVersion: number
  connect(options: ConnectOptions): Connection
  info(): Pick<StoreInfo, 'heldPages'>
}

/** A read that takes long, and keeps the pages of its version in memory. */
export interface OpenSnapshot {
  readonly openedAtMs: number
  readonly ageLimit: 'snapshotAgeMaxMs' | 'exportAgeMaxMs'
  /** A time limit that replaces `ageLimit` if it is longer. */
  readonly time?: TransactionTime | undefined
  readonly stores: readonly ReadableStore[]
  /** Closes the snapshot, and reports `why` to its owner. */
  evict(why: QuorumliteError): void
}

/**
 * Access to the readers in other threads, whose snapshots this thread sees only as pinned versions.
 */
export interface RemoteReaders {
  stores(): Iterable<PageStore>
  /** Frees what readers have released. */
  collect(): void
}

/**
 * The snapshots of all databases. Closes those that are too old or keep too much memory, oldest
 * first.
 */
export class SnapshotRegistry {
  readonly #scheduler: Scheduler
  readonly #limits: NodeLimits
  readonly #remote: RemoteReaders | undefined
  /** The open snapshots of this thread, oldest first. */
  readonly #open = new Set<OpenSnapshot>()
  readonly #remotePins = new Map<PageStore, RemotePin>()
  readonly #remoteKeptUntilMs = new WeakMap<PageStore, number>()
  readonly #remoteKept = new Set<PageStore>()
  #sweepTimer: Timer | undefined

  constructor(scheduler: Scheduler, limits: NodeLimits, remote?: RemoteReaders) {
    this.#scheduler = scheduler
    this.#limits = limits
    this.#remote = remote
  }

  /**
   * Schedules a sweep on each command. Readers in other threads do not report their pins, and any
   * command may publish a version that makes those pins keep old pages.
   */
  onCommand(): void {
    if (this.#remote) this.#scheduleSweep()
  }

  add(snapshot: OpenSnapshot): void {
    this.#open.add(snapshot)
    this.#scheduleSweep()
  }

  /**
   * Lets reads in other threads keep their snapshots of this store for `durationMs`, beyond the
   * usual age limit. The reading thread enforces that limit itself.
   */
  allowRemote(store: PageStore, durationMs: number): void {
    if (durationMs <= this.#limits.snapshotAgeMaxMs) return
    const untilMs = this.#scheduler.clock.nowMs() + durationMs + this.#limits.snapshotSweepMs
    this.#remoteKeptUntilMs.set(store, Math.max(untilMs, this.#remoteKeptUntilMs.get(store) ?? 0))
  }

  /** As `allowRemote`, for a long write, until the result is disposed. */
  keepRemote(store: PageStore): Disposable {
    this.#remoteKept.add(store)
    return { [Symbol.dispose]: () => void this.#remoteKept.delete(store) }
  }

  remove(snapshot: OpenSnapshot): void {
    this.#open.delete(snapshot)
  }

  /**
   * Closes the oldest snapshot of this thread or, if there is none, all those of other threads.
   * Returns false if there is no snapshot at all.
   */
  evictOldest(why: QuorumliteError): boolean {
    const [oldest] = this.#open
    if (!oldest) return this.#evictRemote()
    this.#open.delete(oldest)
    oldest.evict(why)
    return true
  }

  evictAllOf(store: ReadableStore, why: QuorumliteError): void {
    for (const snapshot of this.#open) {
      if (!snapshot.stores.includes(store)) continue
      this.#open.delete(snapshot)
      snapshot.evict(why)
    }
  }

  close(): void {
    this.#sweepTimer?.cancel()
  }

  #scheduleSweep(): void {
    this.#sweepTimer ??= this.#scheduler.setTimer(this.#limits.snapshotSweepMs, () => this.#sweep())
  }

  #sweep(): void {
    this.#sweepTimer = undefined
    this.#remote?.collect()
    this.#evictAged()
    this.#evictAgedRemote()
    while (this.#heldBytes() > this.#limits.snapshotBytesMax) {
      if (!this.evictOldest(tooExpensive())) break
    }
    if (this.#open.size > 0 || this.#remotePins.size > 0) this.#scheduleSweep()
  }

  #evictAged(): void {
    const nowMs = this.#scheduler.clock.nowMs()
    for (const snapshot of this.#open) {
      const { time, ageLimit } = snapshot
      const isExtended = time !== undefined && time.durationMs > this.#limits[ageLimit]
      const ageMaxMs = isExtended ? time.durationMs : this.#limits[ageLimit]
      if (nowMs - snapshot.openedAtMs < ageMaxMs) continue
      this.#open.delete(snapshot)
      const state = ageLimit === 'exportAgeMaxMs' ? 'idle' : 'open'
      const message = `the snapshot was closed after being ${state} for ${ageMaxMs} ms`
      const limit = isExtended ? time.limit : ageLimit
      const code = 'SNAPSHOT_TOO_OLD'
      snapshot.evict(
        limit ? limitExceeded(code, limit, message) : new QuorumliteError(code, message),
      )
    }
  }

  /**
   * Evicts the snapshots of other threads that are too old. Their age is counted from the first
   * sweep that found them.
   */
  #evictAgedRemote(): void {
    const nowMs = this.#scheduler.clock.nowMs()
    const pinned = new Set<PageStore>()
    for (const store of this.#remote?.stores() ?? []) {
      const version = store.info().oldestRemoteVersion
      if (version === undefined) continue
      pinned.add(store)
      const pin = this.#remotePins.get(store)
      if (pin?.version !== version) this.#remotePins.set(store, { version, sinceMs: nowMs })
      else if (nowMs - pin.sinceMs >= this.#limits.snapshotAgeMaxMs) {
        if (this.#remoteKept.has(store)) continue
        if (nowMs >= (this.#remoteKeptUntilMs.get(store) ?? 0)) store.evictRemoteReaders(version)
      }
    }
    for (const store of this.#remotePins.keys()) {
      if (!pinned.has(store)) this.#remotePins.delete(store)
    }
  }

  /** Evicts the snapshots of other threads. Returns whether there were any. */
  #evictRemote(): boolean {
    let found = false
    for (const store of this.#remote?.stores() ?? []) {
      if (store.info().oldestRemoteVersion === undefined) continue
      store.evictRemoteReaders(Infinity)
      found = true
    }
    return found
  }

  /**
   * Returns the memory of old pages that snapshots keep. Only databases with open snapshots count,
   * because pages that a checkpoint keeps are no reason to close a snapshot.
   */
  #heldBytes(): number {
    const stores = new Set<ReadableStore>([...this.#open].flatMap((each) => each.stores))
    for (const store of this.#remotePins.keys()) stores.add(store)
    let pages = 0
    for (const store of stores) pages += store.info().heldPages
    return pages * PAGE_BYTES
  }
}

/** The oldest version of a store that readers in other threads have pinned. */
interface RemotePin {
  readonly version: number
  readonly sinceMs: number
}

export function outOfMemory(): QuorumliteError {
  const message = 'the snapshot was closed because memory is low'
  return new QuorumliteError('SNAPSHOT_TOO_OLD', message)
}

function tooExpensive(): QuorumliteError {
  const message = 'the snapshot was closed because too much data has changed since it was opened'
  return limitExceeded('SNAPSHOT_TOO_OLD', 'snapshotBytesMax', message)
}
