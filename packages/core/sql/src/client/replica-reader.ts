import type { Clock } from '@quorumlite/runtime'
import type { ReaderEngine, StoreAddress } from '@quorumlite/sqlite'
import { decodeStatement, isSlowPath, type NodeLimits, QuorumliteError } from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'
import { ConnectionBudget } from '../execution/connection-budget.ts'
import { VersionHistory } from '../execution/version-history.ts'
import type { BudgetedRows } from '../reader/budgeted-connection.ts'
import { BudgetedReader } from '../reader/budgeted-reader.ts'
import { READ_BUDGET } from '../reader/thread-budget.ts'
import type { ReaderAttached } from '../protocol/page-messages.ts'
import type { SqlClient } from './sql-client.ts'
import type { StatementRecorder } from '../execution/statement-recorder.ts'

/** Starts SQLite in this thread, on the pages of the SQL worker. */
export type OpenReader = (attached: ReaderAttached) => Promise<ReaderEngine>

export interface ReplicaReaderOptions {
  readonly sql: Pick<SqlClient, 'request' | 'send' | 'on'>
  /** Starts the reader engine of this thread. Undefined if the threads share no memory. */
  readonly openReader: OpenReader | undefined
  readonly limits: Pick<NodeLimits, 'connectionMemoryBytes'>
  readonly clock: Clock
  readonly statements?: StatementRecorder
  readonly onFailure: (cause: unknown) => void
}

/** The memory of the reader engine beyond that of its idle connections: for one query, and for SQLite itself. */
const WORKING_BYTES = 64 * 1024 * 1024
const KNOWN_TEXTS_MAX = 1024
/**
 * The size limit of a request, a result and a value. It is low because a client can send thousands
 * of queries at once, and these results do not wait for `QuerySlots`.
 */
const BYTES_MAX = 32 * 1024

/**
 * Tries the queries of clients in the replica's own thread, with a `BudgetedReader`. That saves two
 * messages between it and the SQL worker. A read sees at least the published index, and at most the
 * applied index.
 *
 * That holds because the SQL worker's reports arrive in order: when an index is known to be
 * published, all earlier changes of databases are known too. A store whose closing was not reported
 * yet either cannot be read, or has a later state than that index.
 *
 * Only SQL texts that the SQL worker has already answered are compiled here, so that a client
 * cannot keep this thread busy with texts that never compile.
 */
export class ReplicaReader {
  /** The number of queries that were answered in this thread. */
  queries = 0
  readonly #env: ReplicaReaderOptions
  readonly #stores = new Map<number, StoreAddress>()
  readonly #knownTexts = new LRUCache<string, true>({ max: KNOWN_TEXTS_MAX })
  #engine: ReaderEngine | undefined
  #reader: BudgetedReader | undefined
  /** The reader number that the SQL worker has assigned to this thread's engine. */
  #number = 0
  #closed = false
  #isOfSecretHolder = false
  /** Counts the failures of the engine of the SQL worker. */
  #generation = 0
  #attaching: Promise<void> | undefined

  constructor(env: ReplicaReaderOptions) {
    this.#env = env
    env.sql.on('databaseAddress', ({ database, store }) => {
      this.#reader?.forget(database)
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
  query(database: number, statement: Uint8Array, principal?: number): BudgetedRows | undefined {
    if (!this.#engine || !this.#reader) {
      void this.attach()
      return undefined
    }
    const address = this.#stores.get(database)
    if (!address || statement.length > BYTES_MAX) return undefined
    const decoded = decodeStatement(statement)
    if (!this.#knownTexts.get(decoded.sql)) return undefined
    this.#isOfSecretHolder = !principal
    const rows = this.#reader.query(database, address, decoded, principal)
    if (this.#engine.closed) this.#detach()
    if (isSlowPath(rows)) return undefined
    this.queries++
    return rows
  }

  /**
   * Notes that the SQL worker has answered this query without an error, so that its text may run
   * here from now on.
   */
  noteAnswered(statement: Uint8Array): void {
    if (!this.#env.openReader || statement.length > BYTES_MAX) return
    const { sql, describe } = decodeStatement(statement)
    if (describe) return
    if (sql.length <= READ_BUDGET.textUnitsMax) this.#knownTexts.set(sql, true)
  }

  close(): void {
    this.#closed = true
    this.#release()
  }

  #release(): void {
    this.#reader = undefined
    this.#stores.clear()
    this.#engine?.[Symbol.dispose]()
    this.#engine = undefined
  }

  async #attach(): Promise<void> {
    const { sql, openReader, limits, clock } = this.#env
    if (!openReader || this.#closed) return
    const generation = this.#generation
    let attached: ReaderAttached | undefined
    try {
      attached = await sql.request({ kind: 'attachReader' }, 'readerAttached')
      const engine = await openReader(attached)
      if (this.#closed || generation !== this.#generation) return engine[Symbol.dispose]()
      engine.setMemoryLimit(limits.connectionMemoryBytes + WORKING_BYTES)
      // The SQL worker repeats a denied query, and knows whether its token has the role `admin`.
      engine.setMayReadDeleted(() => this.#isOfSecretHolder)
      this.#engine = engine
      this.#reader = new BudgetedReader({
        engine,
        versions: new VersionHistory(attached.versions),
        connections: new ConnectionBudget(engine, limits.connectionMemoryBytes),
        clock,
        bytesMax: BYTES_MAX,
        statements: this.#env.statements,
        // Raft must keep running even if the disk hangs.
        readsDisk: 'never',
      })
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
    this.#reader = undefined
    this.#env.sql.send({ kind: 'detachReader', reader: this.#number })
  }
}
