// Lets a driver run transactions in its own thread, without the memory of a node. The cache is read
// only while the driver holds the write lock, so it needs no stream, lease or timer. The rules are
// in the README of @quorumlite/client.

import { type Clock, type Random, TimeSlices } from '@quorumlite/runtime'
import { createProvidedEngine, type ReaderEngine } from '@quorumlite/sqlite'
import type {
  CacheUpdate,
  GrantInfo,
  GrantWriter,
  NowOrSoon,
  PageCache,
  PageOrigins,
  SlowPath,
} from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'
import { ConnectionBudget } from '../execution/connection-budget.ts'
import { RecentCommits } from '../execution/recent-commits.ts'
import { VersionHistory } from '../execution/version-history.ts'
import { BudgetedReader } from '../reader/budgeted-reader.ts'
import { CachedDatabase, type CacheResources } from './cached-database.ts'
import { CachedWriter } from './cached-writer.ts'
import { DatabasePolicy } from './database-policy.ts'
import { PageLoader } from './page-loader.ts'
import { PagePool } from './page-pool.ts'

const DATABASES_MAX = 4_096
/** Idle connections, with their schemas and statements, may use this share of `bytesMax` on top. */
const CONNECTIONS_SHARE = 1 / 4
/** If SQLite cannot be started, it is tried again after this time. */
const RESTART_MS = 10_000

export interface DriverPageCacheOptions {
  /** The size limit for the pages of all databases together. */
  readonly bytesMax: number
  /** The memory for the pages, if other caches share it. */
  readonly pool?: PagePool
  /** Set if the application has not asked for the cache, which must then never slow it down. */
  readonly isOptional?: boolean
  /** The size limit of a result, and of each value that a statement computes. */
  readonly resultBytesMax: number
  /** The release of this code. Under a leader of another release, results could differ. */
  readonly release: string
  readonly clock: Clock
  readonly random: Random
}

interface Entry {
  readonly policy: DatabasePolicy
  readonly database: CachedDatabase
  /** The writer of the latest grant. */
  writer?: CachedWriter
}

export class DriverPageCache implements PageCache {
  readonly #options: DriverPageCacheOptions
  readonly #resources: CacheResources
  readonly #loader: PageLoader
  readonly #slices: TimeSlices
  readonly #byName: LRUCache<string, Entry>
  readonly #byId = new Map<number, CachedDatabase>()
  readonly #paths = new Map<string, number>()
  #reportedReads = { hits: 0, misses: 0 }
  #sqlite: { readonly engine: ReaderEngine; readonly reader: BudgetedReader } | undefined
  /** Infinity while SQLite is starting. */
  #nextStartMs = -Infinity
  #lastId = 0

  constructor(options: DriverPageCacheOptions) {
    const pool = options.pool ?? new PagePool(options.bytesMax)
    this.#options = options
    this.#resources = { pool, recentCommits: new RecentCommits(), reads: { hits: 0, misses: 0 } }
    this.#loader = new PageLoader(pool, options.clock)
    this.#slices = new TimeSlices(options.clock)
    this.#byName = new LRUCache({
      maxSize: DATABASES_MAX,
      sizeCalculation: () => 1,
      dispose: (entry) => this.#discard(entry),
    })
  }

  versionOf(name: string): string | undefined {
    if (!this.#reader) return void this.#start()
    const database = this.#byName.get(name)?.database
    return !database || database.isInvalid ? '' : database.checksum
  }

  beginWriting(name: string, grant: GrantInfo, origins: PageOrigins): GrantWriter | SlowPath {
    const { release, clock } = this.#options
    const { cacheUpdate } = grant
    const reader = this.#reader
    if (grant.release !== release) return 'other_release'
    if (!reader || !cacheUpdate) return 'cache_miss'
    const entry = this.#update(name, cacheUpdate)
    const { database, policy } = entry
    if (database.isInvalid) return 'mismatch'
    policy.overriddenFunctions = cacheUpdate.overriddenFunctions
    policy.hasLocalNode = origins.local !== undefined
    const { address } = database
    return (entry.writer = new CachedWriter({
      database,
      policy,
      clock,
      // Opening a connection reads page 1.
      connect: () =>
        typeof database.read(1) === 'string'
          ? 'cache_miss'
          : reader.beginWriting(address.id, address),
      loadPage: (pgno) => this.#loader.fetch(database, pgno, origins),
    }))
  }

  inTimeSlice<T>(work: () => T): NowOrSoon<T> {
    return this.#slices.run(work)
  }

  tablesOf(name: string, sql: string): readonly string[] | undefined {
    const database = this.#byName.peek(name)?.database
    const schema = database?.schemaCookie
    if (!database || schema === undefined) return undefined
    const { address } = database
    const tables = this.#reader?.tablesOf(address.id, address, sql, schema, this.#slices.hasTime())
    return database.takeMiss() ? undefined : tables
  }

  countTransaction(path: SlowPath | 'local'): void {
    this.#paths.set(path, (this.#paths.get(path) ?? 0) + 1)
  }

  takeCounts(): ReturnType<PageCache['takeCounts']> {
    const { hits, misses } = this.#resources.reads
    const reported = this.#reportedReads
    const paths = [...this.#paths].map(([path, count]) => ({ path, count }))
    this.#reportedReads = { hits, misses }
    this.#paths.clear()
    return { hits: hits - reported.hits, misses: misses - reported.misses, paths }
  }

  clear(): void {
    this.#byName.clear()
    this.#resources.pool.eraseReleased()
    if (this.#sqlite) this.#nextStartMs = -Infinity
    this.#sqlite?.engine[Symbol.dispose]()
    this.#sqlite = undefined
  }

  /** Undefined until SQLite has started, and after it has crashed. */
  get #reader(): BudgetedReader | undefined {
    return this.#sqlite?.engine.closed ? undefined : this.#sqlite?.reader
  }

  #update(name: string, update: CacheUpdate): Entry {
    let entry = this.#byName.get(name)
    // An earlier grant may not have noticed yet that it has lost the write lock.
    entry?.writer?.release()
    if (!entry || entry.database.isInvalid || entry.database.checksum !== update.from) {
      const database = new CachedDatabase(this.#resources, name, ++this.#lastId, update)
      const { clock, isOptional = false } = this.#options
      entry = { database, policy: entry?.policy ?? new DatabasePolicy(clock, isOptional) }
      this.#byName.set(name, entry)
      this.#byId.set(database.address.id, database)
    }
    entry.database.apply(update)
    return entry
  }

  #discard({ database, writer }: Entry): void {
    writer?.release()
    this.#reader?.forget(database.address.id)
    this.#byId.delete(database.address.id)
    database.clear()
  }

  async #start(): Promise<void> {
    const { bytesMax, resultBytesMax, clock, random } = this.#options
    if (clock.nowMs() < this.#nextStartMs) return
    this.#nextStartMs = Infinity
    // Corrupt pages may have caused the crash of an earlier engine.
    this.#byName.clear()
    try {
      const engine = await createProvidedEngine((id) => this.#byId.get(id), {
        now: () => clock.wallMs(),
        monotonicMs: () => clock.nowMs(),
        random: (into) => into.set(random.bytes(into.length)),
      })
      const reader = new BudgetedReader({
        engine,
        clock,
        connections: new ConnectionBudget(engine, bytesMax * CONNECTIONS_SHARE),
        versions: new VersionHistory(),
        bytesMax: resultBytesMax,
        readsDisk: 'never',
        cacheReads: this.#resources.reads,
      })
      this.#sqlite = { engine, reader }
    } catch (error) {
      if (this.#options.isOptional) return
      process.emitWarning(
        `quorumlite could not start SQLite for the page cache, so transactions run on the leader: ${String(error)}`,
      )
    } finally {
      this.#nextStartMs = clock.nowMs() + RESTART_MS
    }
  }
}
