import type { PageStore } from '@quorumlite/sqlite'
import type { Failure } from '@quorumlite/wire'
import { assert } from '@quorumlite/runtime'
import { diverged, failure } from '../execution/errors.ts'
import type { Scheduler } from '../execution/scheduler.ts'
import type { SizeLimits } from '../execution/size-limits.ts'
import { CheckpointPins } from './checkpoint-pins.ts'
import { ConnectionLru } from './connection-lru.ts'
import { CopiedDatabases } from './copied-databases.ts'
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

  /** Compares content and page hashes with the checksum in the log. @throws QuorumliteError DIVERGED */
  verify(id: number, checksum: string): void {
    const { store } = this.get(id)
    const corrupt = store.verify()
    if (corrupt.length > 0) throw diverged(id, `page ${corrupt[0]} does not match its hash`)
    if (store.checksum !== checksum) {
      throw diverged(id, `its checksum is ${store.checksum} instead of ${checksum}`)
    }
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
