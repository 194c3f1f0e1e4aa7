import assert from 'node:assert'
import type { PageStore } from '@quorumlite/sqlite'
import type { Failure } from '@quorumlite/wire'
import { diverged, failure } from '../execution/errors.ts'
import type { Scheduler } from '../execution/scheduler.ts'
import type { SizeLimits } from '../execution/size-limits.ts'
import { CheckpointPins } from './checkpoint-pins.ts'
import type { Database, EvictedDatabase } from './database.ts'
import type { PageAddresses } from './page-addresses.ts'

export interface DatabasesOptions {
  readonly scheduler: Scheduler
  readonly sizeLimits: SizeLimits
  readonly addresses: PageAddresses
  /** Databases with open connections. */
  readonly connectedMax: number
  /** Called before a store is closed: reads of it have to end. */
  readonly onClosing: (store: PageStore, why: Failure) => void
}

/** The databases in memory, by their ids. */
export class Databases {
  readonly pins: CheckpointPins = new CheckpointPins()
  readonly families: CopiedDatabases = new CopiedDatabases()
  /** The number of eviction sweeps so far, in which `lastUse` is counted. */
  sweeps = 0
  readonly #options: DatabasesOptions
  readonly #connected: ConnectionLru
  readonly #byId = new Map<number, Database>()
  /** The database that the current task used last. */
  #inUse: Database | undefined
  #inUseTask = 0
  /** A commit of another node for it comes next. */
  #expected: Database | undefined

  constructor(options: DatabasesOptions) {
    this.#options = options
    this.#connected = new ConnectionLru(options.connectedMax)
  }

  /** For a read or a write, which may open a connection. */
  use(id: number): Database | undefined {
    const found = this.#byId.get(id)
    if (!found) return undefined
    this.#connected.touch(found)
    this.#touch(found)
    return found
  }

  /** Undefined also while the database is being restored. */
  find(id: number): Database | undefined {
    return this.#byId.get(id)
  }

  get(id: number): Database {
    const found = this.#byId.get(id)
    assert(found, `database ${id} exists`)
    this.#touch(found)
    if (this.#expected === found) this.#expected = undefined
    return found
  }

  /** The database is not evicted before this commit. */
  expectCommit(id: number): void {
    this.#expected = this.#byId.get(id)
  }

  isExpected(database: Database): boolean {
    return this.#expected === database
  }

  isInUse(database: Database): boolean {
    const isCurrent = this.#inUseTask === this.#options.scheduler.task
    return database.isKept || (isCurrent && this.#inUse === database)
  }

  /** Runs `work`, during which the database is not evicted. */
  keepDuring(id: number, work: () => void): void {
    const kept = this.#byId.get(id)
    if (kept) kept.isKept = true
    work()
    if (kept) kept.isKept = false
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

  add(id: number, database: Database): void {
    assert(!this.#byId.has(id), `database ${id} is new`)
    this.families.add(database.family, database.store)
    this.#byId.set(id, database)
    this.#touch(database)
    this.#options.addresses.onOpened(id, database.name, database.store)
  }

  /** Frees the pages of a database that is idle, and that the last checkpoint has. */
  evict(id: number): EvictedDatabase {
    const found = this.#byId.get(id)
    assert(found, `database ${id} is in memory`)
    const { name, family, store, writer, versionOffset } = found
    const { committedVersion, pageCount, checksum } = store.info()
    const version = versionOffset + committedVersion
    const evicted = { name, family, pageCount, checksum, version, counters: writer.counters }
    this.#options.addresses.onClosing(id, name, 'evicted')
    this.#remove(id, found, failure('UNAVAILABLE', 'the database was evicted'))
    return evicted
  }

  drop(id: number, why: Failure = failure('DATABASE_NOT_FOUND', 'the database was dropped')): void {
    const found = this.get(id)
    this.dropEvicted(id, found.name)
    this.#remove(id, found, why)
  }

  /** What remains of a dropped database that has no pages in memory. */
  dropEvicted(id: number, name: string): void {
    this.#options.sizeLimits.forget(id)
    this.#options.addresses.onClosing(id, name, undefined)
  }

  /** Drops all databases, and releases all pins: new databases may not fit beside the old ones. */
  reset(why: Failure): void {
    this.pins.releaseAll()
    for (const id of this.#byId.keys()) this.drop(id, why)
    this.#options.sizeLimits.forgetAll()
    this.#options.addresses.beginReplay()
  }

  /** Closes the connections of a database, unless it is busy. */
  disconnect(database: Database): void {
    this.#connected.disconnect(database)
  }

  /** Compares the pages with their hashes, and those with the checksum. @throws QuorumliteError, PageStoreError DIVERGED */
  verify(id: number): void {
    const { store } = this.get(id)
    const corrupt = store.verify()
    if (corrupt.length > 0) throw diverged(id, `page ${corrupt[0]} does not match its hash`)
  }

  #touch(database: Database): void {
    database.lastUse = this.sweeps
    this.#inUse = database
    this.#inUseTask = this.#options.scheduler.task
  }

  #remove(id: number, database: Database, why: Failure): void {
    const { store, writer, readers, family } = database
    this.#byId.delete(id)
    if (this.#inUse === database) this.#inUse = undefined
    if (this.#expected === database) this.#expected = undefined
    this.#connected.forget(database)
    this.families.remove(family, store)
    this.#options.onClosing(store, why)
    writer.close(why)
    readers.close()
    this.pins.retire(store)
  }
}

/** Limits the work of one call: busy databases that are skipped to find one to disconnect. */
const BUSY_MAX = 16

/**
 * The databases with open connections, in the order of their last use. The page cache and the
 * compiled statements of a connection take more memory than a small database.
 */
class ConnectionLru {
  readonly #databasesMax: number
  readonly #recent = new Set<Database>()
  #last: Database | undefined

  constructor(databasesMax: number) {
    this.#databasesMax = databasesMax
  }

  /** Called before a database is used. Disconnects the least recently used ones that are idle. */
  touch(database: Database): void {
    if (this.#last === database) return
    this.#last = database
    this.#recent.delete(database)
    this.#recent.add(database)
    if (this.#recent.size > this.#databasesMax) this.#disconnectOldest(database)
  }

  forget(database: Database): void {
    this.#recent.delete(database)
    if (this.#last === database) this.#last = undefined
  }

  /** Closes the connections of a database, unless it is busy. Returns whether it did. */
  disconnect(database: Database): boolean {
    const { writer, readers } = database
    if (!readers.isIdle || !writer.disconnect()) return false
    readers.close()
    this.forget(database)
    return true
  }

  #disconnectOldest(used: Database): void {
    let busy = 0
    for (const database of this.#recent) {
      if (database === used || busy > BUSY_MAX) return
      if (!this.disconnect(database)) busy++
      if (this.#recent.size <= this.#databasesMax) return
    }
  }
}

/** Databases in which an equal page is searched for each restored page. */
const RELATIVES_MAX = 4

/** Databases that were copied from each other, and may have pages in common. */
class CopiedDatabases {
  readonly #stores = new Map<number, Set<PageStore>>()

  add(family: number, store: PageStore): void {
    const stores = this.#stores.get(family)
    if (stores) stores.add(store)
    else this.#stores.set(family, new Set([store]))
  }

  remove(family: number, store: PageStore): void {
    const stores = this.#stores.get(family)
    stores?.delete(store)
    if (stores?.size === 0) this.#stores.delete(family)
  }

  /** The oldest and the newest of the family. If it is unknown (0), the largest of all. */
  relativesOf(family: number): PageStore[] {
    if (family === 0) return this.#largest()
    const [oldest, ...others] = this.#stores.get(family) ?? []
    if (!oldest) return []
    return [oldest, ...others.slice(1 - RELATIVES_MAX)]
  }

  #largest(): PageStore[] {
    const stores = [...this.#stores.values()].flatMap((members) => [...members])
    const sized = stores.map((store) => ({ store, pages: store.pageCount }))
    sized.sort((a, b) => b.pages - a.pages)
    return sized.slice(0, RELATIVES_MAX).map(({ store }) => store)
  }
}
