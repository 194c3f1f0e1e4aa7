import assert from 'node:assert'
import {
  PageStoreError,
  type ChangedPage,
  type PageStore,
  type PinnedVersion,
} from '@quorumlite/sqlite'
import { PAGE_BYTES } from '@quorumlite/wire'
import type { ForkOrigin, PinnedPage, PinnedDatabase } from '../protocol/page-messages.ts'

/** A store, and what is added to its versions in checkpoints. */
export interface PinnableStore {
  readonly store: PageStore
  readonly versionOffset: number
  readonly origin: ForkOrigin | undefined
}

interface Pinned extends PinnableStore {
  readonly pinned: PinnedVersion
}

/** A pin that waits for databases which are being loaded. */
interface PendingPin {
  pending: number
  readonly added: PinnedDatabase[]
  /** Undefined: the pin was released before. */
  readonly onComplete: (added: PinnedDatabase[] | undefined) => void
}

/** Versions that checkpoints and snapshots read, also of databases that were dropped since. */
export class CheckpointPins {
  readonly #pins = new Map<number, Map<number, Pinned>>()
  readonly #pending = new Map<number, PendingPin>()
  /** Stores of dropped databases that are still pinned. */
  readonly #retired = new Set<PageStore>()
  /** The newest version of each store that is on disk. */
  readonly #durable = new WeakMap<PageStore, number>()

  pin(pin: number, stores: Iterable<readonly [number, PinnableStore]>): PinnedDatabase[] {
    assert(!this.#pins.has(pin), `pin ${pin} is new`)
    const pinned = new Map<number, Pinned>()
    this.#pins.set(pin, pinned)
    try {
      for (const [database, store] of stores) pinned.set(database, pinStore(store))
    } catch (error) {
      this.unpin(pin, false)
      throw error
    }
    return [...pinned].map(([database, each]) => describe(database, each))
  }

  /** A checkpoint or a snapshot reads versions, which keeps their pages in memory. */
  get areHeld(): boolean {
    return this.#pins.size > 0
  }

  /** Calls `onComplete` after `pending` calls of `add`. */
  whenComplete(pin: number, pending: number, onComplete: PendingPin['onComplete']): void {
    if (pending === 0) onComplete([])
    else this.#pending.set(pin, { pending, added: [], onComplete })
  }

  /** Adds a database that was loaded for the pin; undefined: it was dropped before. */
  add(pin: number, database: number, store: PinnableStore | undefined): void {
    const pendingPin = this.#pending.get(pin)
    if (!pendingPin) return
    if (store) {
      const pinned = pinStore(store)
      this.#pins.get(pin)?.set(database, pinned)
      pendingPin.added.push(describe(database, pinned))
    }
    if (--pendingPin.pending > 0) return
    this.#pending.delete(pin)
    pendingPin.onComplete(pendingPin.added)
  }

  /** The newest version on disk; undefined: none. */
  durableVersion(store: PageStore): number | undefined {
    return this.#durable.get(store)
  }

  noteDurable(store: PageStore, version: number): void {
    this.#durable.set(store, version)
  }

  /**
   * Pages that changed after `sinceVersion`; undefined if the pin was released.
   *
   * @throws PageStoreError PAGE_DAMAGED. Corrupt pages must not reach the disk or a peer.
   */
  read(
    pin: number,
    database: number,
    range: { readonly sinceVersion: number; readonly fromPgno: number; readonly pagesMax: number },
  ): { pages: PinnedPage[]; next: number; buffer: ArrayBuffer } | undefined {
    const pinned = this.#pins.get(pin)
    if (!pinned) return undefined
    const found = pinned.get(database)
    assert(found, `database ${database} is pinned by pin ${pin}`)
    const { pinned: version, versionOffset } = found
    const sinceVersion = Math.max(0, range.sinceVersion - versionOffset)
    const changed = version.changedPages(sinceVersion, range.fromPgno, range.pagesMax)
    const copied = copyPages(changed.pages)
    for (const { pgno, data } of copied.pages) {
      if (data && version.verify(pgno, 1).corrupt.length > 0) throw corruptPage(database, pgno)
    }
    return { ...copied, next: changed.next ?? 0 }
  }

  /** `durable`: the pinned versions are on disk. Changes since older versions are not read again. */
  unpin(pin: number, durable: boolean): void {
    const pinned = this.#pins.get(pin)
    if (!pinned) return
    this.#pins.delete(pin)
    const pendingPin = this.#pending.get(pin)
    this.#pending.delete(pin)
    pendingPin?.onComplete(undefined)
    for (const { store, pinned: version } of pinned.values()) {
      if (durable) {
        store.forgetDeletedPages(version.version)
        this.noteDurable(store, version.version)
      }
      version.release()
      if (this.#retired.has(store) && !this.#isPinned(store)) this.#dispose(store)
    }
  }

  /** Frees the pages of a store when its last pin is released. */
  retire(store: PageStore): void {
    this.#retired.add(store)
    if (!this.#isPinned(store)) this.#dispose(store)
  }

  /** Returns whether there were any pins. */
  releaseAll(): boolean {
    const pins = [...this.#pins.keys()]
    for (const pin of pins) this.unpin(pin, false)
    return pins.length > 0
  }

  #isPinned(store: PageStore): boolean {
    for (const pinned of this.#pins.values()) {
      for (const other of pinned.values()) if (other.store === store) return true
    }
    return false
  }

  #dispose(store: PageStore): void {
    this.#retired.delete(store)
    store[Symbol.dispose]()
  }
}

function pinStore({ store, versionOffset, origin }: PinnableStore): Pinned {
  return { store, versionOffset, origin, pinned: store.pin() }
}

function describe(database: number, { pinned, versionOffset, origin }: Pinned): PinnedDatabase {
  const { version, pageCount, checksum } = pinned
  return {
    database,
    version: versionOffset + version,
    pageCount,
    checksum,
    ...(origin && { origin }),
  }
}

const HASH_BYTES = 8

/** Copies pages into one buffer, which can be transferred. The views of the engine are valid until its next call only. */
function copyPages(changed: readonly ChangedPage[]): { pages: PinnedPage[]; buffer: ArrayBuffer } {
  const buffer = new ArrayBuffer(changed.length * (PAGE_BYTES + HASH_BYTES))
  const pages = changed.map(({ pgno, data, hash }, index): PinnedPage => {
    if (!data || !hash) return { pgno }
    const copy = new Uint8Array(buffer, index * (PAGE_BYTES + HASH_BYTES), PAGE_BYTES + HASH_BYTES)
    copy.set(data)
    copy.set(hash, PAGE_BYTES)
    return { pgno, data: copy.subarray(0, PAGE_BYTES), hash: copy.subarray(PAGE_BYTES) }
  })
  return { pages, buffer }
}

export function corruptPage(database: number, pgno: number): PageStoreError {
  const message = `page ${pgno} of database ${database} does not match its hash`
  return new PageStoreError('PAGE_DAMAGED', message)
}
