import type { ReaderEngine, StoreAddress } from '@quorumlite/sqlite'
import type { Clock } from '@quorumlite/runtime'
import { decodeStatement, QuorumliteError } from '@quorumlite/wire'
import { VersionHistory } from '../execution/version-history.ts'
import { POINT_READ, TEXT_UNITS_MAX, type PointRows } from '../reader/point-reader.ts'
import { PointReaderCache } from '../reader/point-reader-cache.ts'
import type { ReaderAttached } from '../protocol/page-messages.ts'
import type { SqlClient } from './sql-client.ts'

/** Starts SQLite in this thread, on the pages of the SQL worker. */
export type OpenReader = (attached: ReaderAttached) => Promise<ReaderEngine>

export interface PointReadsOptions {
  readonly sql: Pick<SqlClient, 'request' | 'send' | 'on'>
  readonly clock: Pick<Clock, 'nowMs'>
  /** Starts the reader engine of this thread. Undefined if the threads share no memory. */
  readonly openReader: OpenReader | undefined
  readonly onFailure: (cause: unknown) => void
}

/**
 * The memory limit of the reader engine, for the page caches of all databases and for SQLite
 * itself.
 */
const MEMORY_BYTES_MAX = 128 * 1024 * 1024
const KNOWN_TEXTS_MAX = 1024

/**
 * Runs point reads, which end within microseconds, in the replica's own thread. That saves two
 * messages between it and the SQL worker. A read sees at least the published index, and at most the
 * applied index.
 *
 * That holds because the SQL worker's reports arrive in order: when an index is known to be
 * published, all earlier changes of databases are known too. A store whose closing was not reported
 * yet either cannot be read, or has a later state than that index.
 *
 * Only SQL texts that the SQL worker has already answered are compiled here, and the step limit
 * bounds their compilation as well.
 */
export class PointReads {
  readonly #env: PointReadsOptions
  readonly #stores = new Map<number, StoreAddress>()
  readonly #knownTexts = new Set<string>()
  #engine: ReaderEngine | undefined
  #readers: PointReaderCache<number> | undefined
  /** The reader number that the SQL worker has assigned to this thread's engine. */
  #number = 0
  #closed = false
  /** Counts the failures of the engine of the SQL worker. */
  #generation = 0
  #attaching: Promise<void> | undefined

  constructor(env: PointReadsOptions) {
    this.#env = env
    env.sql.on('databaseAddress', ({ database, store }) => {
      this.#readers?.forget(database)
      if (typeof store === 'object') this.#stores.set(database, store)
      else this.#stores.delete(database)
    })
    env.sql.on('engineFailed', () => {
      this.#generation++
      this.#attaching = undefined
      this.#release()
    })
  }

  /**
   * Starts the reader engine. The first read calls this, so that a node without reads saves the
   * memory.
   */
  attach(): Promise<void> {
    this.#attaching ??= this.#attach()
    return this.#attaching
  }

  /**
   * Returns all rows of a query, or undefined if the SQL worker has to run it. `statement` is an
   * encoded Statement.
   */
  query(database: number, statement: Uint8Array): PointRows | undefined {
    if (!this.#engine || !this.#readers) {
      void this.attach()
      return undefined
    }
    const address = this.#stores.get(database)
    if (!address || statement.length > POINT_READ.valueBytesMax) return undefined
    const decoded = decodeStatement(statement)
    if (!this.#knownTexts.has(decoded.sql)) return undefined
    const rows = this.#readers.query(database, address, decoded)
    if (this.#engine.closed) this.#detach()
    return rows
  }

  /**
   * Notes that the SQL worker has answered this query without an error, so that its text may run
   * here from now on.
   */
  noteAnswered(statement: Uint8Array): void {
    if (!this.#env.openReader || statement.length > POINT_READ.valueBytesMax) return
    const { sql, describe } = decodeStatement(statement)
    if (describe) return
    if (this.#knownTexts.size >= KNOWN_TEXTS_MAX) this.#knownTexts.clear()
    if (sql.length <= TEXT_UNITS_MAX) this.#knownTexts.add(sql)
  }

  close(): void {
    this.#closed = true
    this.#release()
  }

  #release(): void {
    this.#readers = undefined
    this.#stores.clear()
    this.#engine?.[Symbol.dispose]()
    this.#engine = undefined
  }

  async #attach(): Promise<void> {
    const { sql, openReader } = this.#env
    if (!openReader || this.#closed) return
    const generation = this.#generation
    let attached: ReaderAttached | undefined
    try {
      attached = await sql.request({ kind: 'attachReader' }, 'readerAttached')
      const engine = await openReader(attached)
      if (this.#closed || generation !== this.#generation) return engine[Symbol.dispose]()
      engine.setStepLimit(POINT_READ.stepsMax)
      engine.setMemoryLimit(MEMORY_BYTES_MAX)
      this.#engine = engine
      const versions = new VersionHistory(attached.versions)
      this.#readers = new PointReaderCache(engine, versions, () => this.#env.clock.nowMs())
      this.#number = attached.reader
    } catch (cause) {
      if (attached && generation === this.#generation)
        sql.send({ kind: 'detachReader', reader: attached.reader })
      // A QuorumliteError means that there is no memory for the reader, or that memory is not
      // shared. That is not a failure: the SQL worker then runs all reads.
      if (!(cause instanceof QuorumliteError)) this.#env.onFailure(cause)
    }
  }

  /**
   * Gives up the reader after SQLite has failed in this thread. Nothing else is needed, because a
   * reader cannot change pages.
   */
  #detach(): void {
    this.#engine = undefined
    this.#readers = undefined
    this.#env.sql.send({ kind: 'detachReader', reader: this.#number })
  }
}
