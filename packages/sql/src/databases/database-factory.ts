import assert from 'node:assert'
import type { PageStore, RestoreWriter } from '@quorumlite/sqlite'
import { diverged } from '../execution/errors.ts'
import type {
  CopyDatabaseCommand,
  CreateDatabaseCommand,
} from '../protocol/replication-messages.ts'
import type { ForkOrigin } from '../protocol/page-messages.ts'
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
  readonly origin?: ForkOrigin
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
    assert(!this.#databases.find(database) && !this.#restores.has(database), `${database} is new`)
    this.#restores.set(database, {
      name,
      family,
      ...this.#createStore(database, family),
    })
    if (!page1) return
    this.#restores.get(database)!.writer.put(1, page1)
    this.#finishRestore(database, 1, undefined)
  }

  /** Copies the committed version of `source`. */
  copy({ database, name, family, source, checksum }: CopyDatabaseCommand): void {
    const { store, versionOffset } = this.#databases.get(source)
    if (store.checksum !== checksum) {
      throw diverged(source, `its checksum is ${store.checksum} instead of ${checksum}`)
    }
    const copy = this.#services.memory.retry(() => store.fork(this.#newStoreName(database)))
    const origin = { database: source, version: versionOffset + store.committedVersion }
    this.#open(database, copy, { name, family, versionOffset, origin })
  }

  restorePages(database: number, pages: PageBatch): void {
    const restore = this.#getRestore(database)
    for (const { pgno, data, hash } of unpackPages(pages)) {
      this.#services.memory.retry(() => restore.writer.put(pgno, data, hash))
    }
  }

  /** The restored pages are those of the last checkpoint. */
  finishRestore(database: number, pageCount: number, checksum: string): void {
    this.#finishRestore(database, pageCount, checksum)
    const { pins, sweeps } = this.#databases
    const restored = this.#databases.get(database)
    pins.noteDurable(restored.store, restored.store.committedVersion)
    restored.lastUse = sweeps - IDLE_SWEEPS
  }

  /** Frees the pages of databases that are being restored. */
  discardUnfinished(): void {
    for (const { store } of this.#restores.values()) store[Symbol.dispose]()
    this.#restores.clear()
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
    const { name, family, versionOffset = 0, origin, counters } = options
    this.#databases.add(id, {
      name,
      family,
      store,
      writer: new DatabaseWriter(this.#services, { id, name }, store, counters),
      readers: new ConnectionPool(store, this.#services.limits),
      versionOffset,
      origin,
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

  #getRestore(database: number): Restore {
    const restore = this.#restores.get(database)
    assert(restore, `database ${database} is being restored`)
    return restore
  }
}
