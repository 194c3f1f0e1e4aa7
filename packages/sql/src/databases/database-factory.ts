import assert from 'node:assert'
import type { PageStore, RestoreWriter } from '@quorumlite/sqlite'
import { diverged } from '../execution/errors.ts'
import type {
  CopyDatabaseCommand,
  CreateDatabaseCommand,
} from '../protocol/replication-messages.ts'
import { unpackPages, type PageBatch } from '../protocol/page-batch.ts'
import { ConnectionPool } from '../reader/connection-pool.ts'
import { DatabaseWriter, type WriterCounters } from '../writer/database-writer.ts'
import type { WriterServices } from '../writer/writer-services.ts'
import type { EvictedDatabase } from './database.ts'
import type { Databases } from './databases.ts'

/** A database whose pages are being restored from disk. */
interface Restore {
  readonly name: string
  readonly family: number
  /** The highest page number so far. */
  lastPgno: number
  readonly store: PageStore
  readonly writer: RestoreWriter
}

/** The store of an evicted database, while its pages are being loaded. */
export interface LoadingStore {
  readonly store: PageStore
  readonly writer: RestoreWriter
}

interface OpenOptions {
  readonly name: string
  readonly family: number
  readonly versionOffset?: number
  readonly counters?: WriterCounters
}

/** A restored database counts as unused for so many eviction sweeps. */
const IDLE_SWEEPS = 2

/** Creates databases: empty ones, copies, and those whose pages come from disk or from a peer. */
export class DatabaseFactory {
  readonly #databases: Databases
  readonly #services: WriterServices
  readonly #restores = new Map<number, Restore>()
  /** Pinned stores outlive their databases, so the id of a database alone does not name its store. */
  #storeCount = 0

  constructor(databases: Databases, services: WriterServices) {
    this.#databases = databases
    this.#services = services
  }

  /** With `page1` the database is complete, otherwise its pages follow. */
  create({ database, name, family, page1 }: Omit<CreateDatabaseCommand, 'kind'>): void {
    // The log is replayed from before the creation: restored pages of a later state are useless.
    if (page1) this.#discard(database)
    assert(!this.#databases.find(database) && !this.#restores.has(database), `${database} is new`)
    this.#restores.set(database, {
      name,
      family,
      lastPgno: 0,
      ...this.#createStore(database, family),
    })
    if (!page1) return
    this.#restores.get(database)!.writer.put(1, page1)
    this.#finishRestore(database, 1, undefined)
  }

  /** Copies the committed version of `source`. */
  copy(command: CopyDatabaseCommand): void {
    const { database, name, family, source, pageCount, checksum, verify } = command
    const ahead = this.#restores.get(database)
    if (ahead && !verify) {
      this.#restores.set(database, { ...ahead, name, family })
      return this.#finishRestore(database, Math.max(pageCount, ahead.lastPgno), undefined)
    }
    this.#discard(database)
    const { store } = this.#databases.get(source)
    const copy = this.#services.memory.retry(() => store.fork(this.#newStoreName(database)))
    if (verify && copy.checksum !== checksum) {
      throw diverged(source, `its checksum is ${copy.checksum} instead of ${checksum}`)
    }
    this.#open(database, copy, { name, family })
  }

  isRestoring(database: number): boolean {
    return this.#restores.has(database)
  }

  restorePages(database: number, pages: PageBatch): void {
    const restore = this.#getRestore(database)
    for (const { pgno, data, hash } of unpackPages(pages)) {
      this.#services.memory.retry(() => restore.writer.put(pgno, data, hash))
      restore.lastPgno = Math.max(restore.lastPgno, pgno)
    }
  }

  /** The restored pages are those of the last checkpoint. */
  finishRestore(database: number, pageCount: number, checksum: string | undefined): void {
    this.#finishRestore(database, pageCount, checksum)
    const { pins, sweeps } = this.#databases
    const restored = this.#databases.get(database)
    pins.noteDurable(restored.store, restored.store.committedVersion)
    restored.lastUse = sweeps - IDLE_SWEEPS
  }

  /** Frees restored pages of databases that the log does not have, except those that are `wanted`. */
  discardUnfinished(isWanted: (database: number) => boolean = () => false): void {
    for (const database of this.#restores.keys()) if (!isWanted(database)) this.#discard(database)
  }

  /** Begins to load the pages of an evicted database. */
  beginLoad(database: number, { family }: EvictedDatabase): LoadingStore {
    return this.#createStore(database, family)
  }

  /** All pages were loaded. @throws PageStoreError if they are not those that were evicted */
  finishLoad(database: number, evicted: EvictedDatabase, { store, writer }: LoadingStore): void {
    const { name, family, pageCount, checksum, version, counters } = evicted
    writer.finish(pageCount, checksum)
    const versionOffset = version - store.committedVersion
    this.#open(database, store, { name, family, versionOffset, counters })
    this.#databases.pins.noteDurable(store, store.committedVersion)
  }

  #finishRestore(database: number, pageCount: number, checksum: string | undefined): void {
    const { name, family, store, writer } = this.#getRestore(database)
    writer.finish(pageCount, checksum)
    this.#restores.delete(database)
    this.#open(database, store, { name, family })
  }

  #open(id: number, store: PageStore, options: OpenOptions): void {
    const { name, family, versionOffset = 0, counters } = options
    this.#databases.add(id, {
      name,
      family,
      store,
      writer: new DatabaseWriter(this.#services, { id, name }, store, counters),
      readers: new ConnectionPool(store, this.#services.limits),
      versionOffset,
      lastUse: 0,
      remotePinsTaken: 0,
      isKept: false,
    })
  }

  #createStore(database: number, family: number): LoadingStore {
    const store = this.#services.engine.createStore(this.#newStoreName(database))
    const sharePagesWith = this.#databases.families.relativesOf(family)
    return { store, writer: store.restore({ sharePagesWith }) }
  }

  /** Reports of slow statements take the database from this name. */
  #newStoreName(database: number): string {
    return `${database}.${++this.#storeCount}`
  }

  #discard(database: number): void {
    this.#restores.get(database)?.store[Symbol.dispose]()
    this.#restores.delete(database)
  }

  #getRestore(database: number): Restore {
    const restore = this.#restores.get(database)
    assert(restore, `database ${database} is being restored`)
    return restore
  }
}
