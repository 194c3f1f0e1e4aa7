import assert from 'node:assert'
import type { PageStore } from '@quorumlite/sqlite'
import type { Failure } from '@quorumlite/wire'
import type { ConnectionBudget } from '../execution/connection-budget.ts'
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
  readonly connections: ConnectionBudget
  /** Called whenever a database other than a draft is read or changed. */
  readonly onUse: (store: PageStore) => void
  /** Called before a store is closed, so that the reads of that store can be ended. */
  readonly onClosing: (store: PageStore, why: Failure) => void
}

/** The databases of this node, by their ids. */
export class Databases {
  readonly pins: CheckpointPins = new CheckpointPins()
  readonly #options: DatabasesOptions
  readonly #byId = new Map<number, Database>()
  #entryIndex = 0

  constructor(options: DatabasesOptions) {
    this.#options = options
  }

  /**
   * Looks up a database for a read or a write, which may open a connection. The connections of the
   * least recently used databases may be closed to make room.
   *
   * @param isMaintenance whether the node reads for itself, which does not preload the database
   */
  use(id: number, isMaintenance: boolean = false): Database | undefined {
    const found = this.#byId.get(id)
    if (!found) return undefined
    this.#options.connections.touch(found)
    if (!isMaintenance && found.name !== '') this.#options.onUse(found.store)
    return found
  }

  /** Closes idle connections if memory is low. */
  trimConnections(): void {
    this.#options.connections.trim()
  }

  find(id: number): Database | undefined {
    return this.#byId.get(id)
  }

  get(id: number): Database {
    const found = this.#byId.get(id)
    assert(found, `database ${id} does not exist`)
    if (found.name !== '') this.#options.onUse(found.store)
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
    assert(!this.#byId.has(id), `database ${id} already exists`)
    this.#options.versions.record(this.#entryIndex)
    this.#byId.set(id, database)
    this.#options.addresses.onOpened(id, database.name, database.store)
  }

  drop(id: number, why: Failure = failure('DATABASE_NOT_FOUND', 'the database was dropped')): void {
    const found = this.#byId.get(id)
    assert(found, `database ${id} does not exist`)
    const { name, store, writer, readers } = found
    // The version is recorded as ending at the current index. A read in another thread may already
    // have its rows, and must not report a later index for them.
    this.#endVersion(store, this.#options.versions.index)
    this.#options.sizeLimits.forget(id)
    this.#options.addresses.onClosing(id, name)
    this.#byId.delete(id)
    this.#options.connections.forget(found)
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
