import assert from 'node:assert'
import type { PageStore } from '@quorumlite/sqlite'
import type { Failure } from '@quorumlite/wire'
import { diverged, failure } from '../execution/errors.ts'
import type { SizeLimits } from '../execution/size-limit-settings.ts'
import type { VersionHistory } from '../execution/version-history.ts'
import { CheckpointPins } from './checkpoint-pins.ts'
import type { Database } from './database.ts'
import type { PageAddresses } from './page-addresses.ts'

export interface DatabasesOptions {
  readonly sizeLimits: SizeLimits
  readonly versions: VersionHistory
  readonly addresses: PageAddresses
  /** The maximum number of databases with open connections. */
  readonly connectedMax: number
  /**
   * While this returns true, the connections of idle databases are closed, because their caches
   * compete with transactions for memory.
   */
  readonly isMemoryLow: () => boolean
  /** Called whenever a database is read or changed. */
  readonly onUse: (store: PageStore) => void
  /** Called before a store is closed, so that the reads of that store can be ended. */
  readonly onClosing: (store: PageStore, why: Failure) => void
}

/** The databases of this node, by their ids. */
export class Databases {
  readonly pins: CheckpointPins = new CheckpointPins()
  readonly #options: DatabasesOptions
  readonly #connected: ConnectionLru
  readonly #byId = new Map<number, Database>()
  #entryIndex = 0

  constructor(options: DatabasesOptions) {
    this.#options = options
    this.#connected = new ConnectionLru(options)
  }

  /**
   * Looks up a database for a read or a write, which may open a connection. The connections of the
   * least recently used databases may be closed to make room.
   */
  use(id: number): Database | undefined {
    const found = this.#byId.get(id)
    if (!found) return undefined
    this.#connected.touch(found)
    this.#options.onUse(found.store)
    return found
  }

  /** Closes idle connections if memory is low. */
  trimConnections(): void {
    this.#connected.trim()
  }

  find(id: number): Database | undefined {
    return this.#byId.get(id)
  }

  get(id: number): Database {
    const found = this.#byId.get(id)
    assert(found, `database ${id} exists`)
    this.#options.onUse(found.store)
    return found
  }

  entries(): IterableIterator<[number, Database]> {
    return this.#byId.entries()
  }

  all(): IterableIterator<Database> {
    return this.#byId.values()
  }

  *stores(): Generator<PageStore> {
    for (const { store } of this.#byId.values()) yield store
  }

  /** Notes that the following changes and new databases belong to the log entry with this index. */
  beginEntry(index: number): void {
    this.#entryIndex = index
  }

  /** Records that all changes up to this log index have been made. */
  markApplied(index: number): void {
    this.#options.versions.record(index)
  }

  /**
   * Like `get`, but also records in the version history that the committed version is about to be
   * replaced.
   */
  beginChange(id: number): Database {
    const database = this.get(id)
    this.#endVersion(database.store, this.#entryIndex)
    return database
  }

  add(id: number, database: Database): void {
    assert(!this.#byId.has(id), `database ${id} is new`)
    this.#options.versions.record(this.#entryIndex)
    this.#byId.set(id, database)
    this.#options.addresses.onOpened(id, database.name, database.store)
  }

  drop(id: number, why: Failure = failure('DATABASE_NOT_FOUND', 'the database was dropped')): void {
    const found = this.#byId.get(id)
    assert(found, `database ${id} exists`)
    const { name, store, writer, readers } = found
    // The version is recorded as ending at the current index. A read in another thread may already
    // have its rows, and must not report a later index for them.
    this.#endVersion(store, this.#options.versions.index)
    this.#options.sizeLimits.forget(id)
    this.#options.addresses.onClosing(id, name)
    this.#byId.delete(id)
    this.#connected.forget(found)
    this.#options.onClosing(store, why)
    writer.close(why)
    readers.close()
    this.pins.retire(store)
  }

  /** Drops all databases, and releases all pins. */
  reset(why: Failure): void {
    this.pins.releaseAll()
    for (const id of this.#byId.keys()) this.drop(id, why)
    this.#options.sizeLimits.forgetAll()
    this.#options.addresses.beginReplay()
  }

  /**
   * Compares the pages in memory with their hashes.
   * @throws QuorumliteError DIVERGED
   */
  verify(): void {
    for (const [id, { store }] of this.#byId) {
      const corrupt = store.verify()
      if (corrupt.length > 0) throw diverged(id, `page ${corrupt[0]} does not match its hash`)
    }
  }

  #endVersion({ address, committedVersion }: PageStore, nextIndex: number): void {
    this.#options.versions.record(nextIndex, { id: address.id, version: committedVersion })
  }
}

/**
 * The search for a database to disconnect gives up after skipping this many busy ones, which bounds
 * the work of one call.
 */
const BUSY_MAX = 16

/**
 * The databases with open connections, in the order of their last use. Their number is limited
 * because the page cache and the compiled statements of a connection take more memory than a small
 * database.
 */
class ConnectionLru {
  readonly #options: DatabasesOptions
  readonly #recent = new Set<Database>()
  #last: Database | undefined

  constructor(options: DatabasesOptions) {
    this.#options = options
  }

  /** Called before a database is used. Disconnects the least recently used ones that are idle. */
  touch(database: Database): void {
    this.trim(database)
    if (this.#last === database) return
    this.#last = database
    this.#recent.delete(database)
    this.#recent.add(database)
  }

  forget(database: Database): void {
    this.#recent.delete(database)
    if (this.#last === database) this.#last = undefined
  }

  /** Closes the connections of a database, unless it is busy. Returns whether it did. */
  #disconnect(database: Database): boolean {
    const { writer, readers } = database
    if (!readers.isIdle || !writer.disconnect()) return false
    readers.close()
    this.forget(database)
    return true
  }

  /**
   * Disconnects idle databases until there is room for `next`. The connections of `next` itself are
   * closed only if memory is low.
   */
  trim(next?: Database): void {
    const { connectedMax, isMemoryLow } = this.#options
    const added = next && !this.#recent.has(next) ? 1 : 0
    let busy = 0
    for (const database of this.#recent) {
      if (busy > BUSY_MAX) return
      const isSurplus = this.#recent.size + added > connectedMax && database !== next
      if (!isSurplus && !isMemoryLow()) return
      if (!this.#disconnect(database)) busy++
    }
  }
}
