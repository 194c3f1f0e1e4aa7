// Reads the change feeds of databases up to their end, and writes them to DuckDB.
//
// Databases with few changes are read into memory, and share one transaction. One with many gets
// its own, which it fills while it reads. A transaction ends only at a consistent batch, so readers
// of DuckDB see only states that each database had.

import type { Client, OperationOptions } from '@quorumlite/client'
import { type Deadline, Semaphore } from '@quorumlite/client/internal'
import { catchUp, type ChangeBatch } from '@quorumlite/feed'
import { QuorumliteError } from '@quorumlite/wire'
import type { DuckDBSchema } from './duckdb-connection.ts'
import { sizeOf } from './pending-rows.ts'
import type { DuckDBSyncOptions, DuckDBSyncWarning } from './sync-options.ts'
import { type SyncSource, SyncState } from './sync-state.ts'
import { isMixed } from './table-layout.ts'
import { TableWriter } from './table-writer.ts'

export interface CopyListener {
  /**
   * Called when the copy of a database has ended. DuckDB then has the database as it was when
   * `copy` was called, or, if there is an error, an earlier state.
   */
  ended(database: string, error?: unknown): void
  /** Reports the number of rows that were read since the last call. */
  progress(rows: number): void
  warn(warning: DuckDBSyncWarning): void
}

export interface DatabaseCopierParts {
  readonly client: Client
  readonly schema: DuckDBSchema
  readonly source: SyncSource
  readonly options: DuckDBSyncOptions
  readonly listener: CopyListener
  /** The rows of any other database are deleted. */
  readonly isSelected: (database: string) => boolean
  /** A deadline that ends when the sync ends. */
  readonly deadline: Deadline
}

/**
 * A database's name and its version in the cluster. The version is undefined if the database does
 * not exist.
 */
export type Versioned = readonly [database: string, version: string | undefined]

interface Read {
  readonly database: string
  /**
   * The database's version, or undefined if it was dropped, so that its rows are deleted from
   * DuckDB.
   */
  readonly version: string | undefined
  readonly batches: ChangeBatch[]
  /** The remaining batches, if the feed has more than fitted into memory. */
  readonly rest?: AsyncIterator<ChangeBatch, undefined>
}

const CONCURRENT_READS = 16
const READ_BYTES_MAX = 2 * 2 ** 20
const GROUP_BYTES_MAX = 16 * 2 ** 20
const GROUP_DATABASES_MAX = 500
/** A long backlog is committed in parts of about this many rows, which a restart then keeps. */
const TRANSACTION_ROWS = 200_000

/** Errors that are about one database. */
const DATABASE_CODES = [
  'CHANGES_NOT_ENABLED',
  'CURSOR_INVALID',
  'DATABASE_NOT_FOUND',
  'PERMISSION_DENIED',
] as const

/**
 * One lock for each DuckDB catalog, so that the syncs of this thread run serially. They may share a
 * connection, and two syncs that catch up at the same time would otherwise conflict.
 */
const locks = new Map<string, Semaphore>()

export class DatabaseCopier {
  readonly #parts: DatabaseCopierParts
  readonly #state: SyncState
  readonly #call: OperationOptions
  /**
   * Set when a table was found missing in DuckDB. Its databases then need a new snapshot, even if
   * they have no new commit.
   */
  hasLostTables = false

  constructor(parts: DatabaseCopierParts) {
    this.#parts = parts
    this.#state = new SyncState(parts.schema, parts.source)
    const [abort, { timeoutMs }] = [new AbortController(), parts.options]
    parts.deadline.onEnd(() => abort.abort())
    this.#call = { signal: abort.signal, ...(timeoutMs && { timeoutMs }) }
  }

  /**
   * The databases that DuckDB has, with their versions. A database has no version if its values
   * have to be checked, because they may have been stored with `mixedTypes`.
   */
  stored(): Promise<Map<string, string | undefined>> {
    return this.#runSerially(async () => {
      this.hasLostTables = false
      const state = this.#state
      const needsCheck = (name: string): boolean =>
        !this.#parts.options.mixedTypes &&
        state.tablesOf(name).some((table) => isMixed(state.layouts.get(table)!))
      const versionOf = (name: string): string | undefined =>
        needsCheck(name) ? undefined : state.cursorOf(name)?.version
      return new Map(state.databases().map((name) => [name, versionOf(name)]))
    })
  }

  /**
   * Copies these databases. The failure of a single database is reported to the listener; only
   * other failures are thrown.
   */
  async copy(databases: readonly Versioned[]): Promise<void> {
    const queue = databases.toReversed()
    while (queue.length > 0) {
      await this.#runSerially(async () => {
        const reads: Read[] = []
        try {
          await this.#readGroup(queue, reads)
          await this.#writeTogether(reads.filter(({ rest }) => !rest))
          for (const read of reads) if (read.rest) await this.#writeAlone(read)
        } finally {
          for (const { rest } of reads) await rest?.return?.()
        }
      })
    }
  }

  async #runSerially<T>(work: () => Promise<T>): Promise<T> {
    const { schema, deadline } = this.#parts
    const lock = locks.get(schema.catalog) ?? new Semaphore(1)
    locks.set(schema.catalog, lock)
    try {
      return await lock.run(async () => {
        deadline.throwIfEnded()
        await this.#refresh()
        return work()
      }, deadline)
    } finally {
      if (lock.isIdle && locks.get(schema.catalog) === lock) locks.delete(schema.catalog)
    }
  }

  async #refresh(): Promise<void> {
    if (!(await this.#state.refresh())) return
    this.hasLostTables = true
    const message = 'a synced table was dropped in DuckDB; recopying the affected databases'
    this.#parts.listener.warn({ kind: 'rebuild', message })
  }

  /**
   * Reads databases from the queue concurrently, until the group is full. It throws if the cluster
   * is unreachable, since otherwise each database would wait for its own time limit.
   */
  async #readGroup(queue: Versioned[], reads: Read[]): Promise<void> {
    const group = { bytes: 0 }
    const work = async (): Promise<void> => {
      while (group.bytes < GROUP_BYTES_MAX && reads.length < GROUP_DATABASES_MAX) {
        const next = queue.pop()
        if (!next || this.#parts.deadline.reason) return
        try {
          reads.push(await this.#read(next, group))
        } catch (error) {
          if (!hasCode(error, ...DATABASE_CODES)) await this.#parts.client.databases(this.#call)
          this.#failed(next[0], error)
        }
      }
    }
    for (const outcome of await Promise.allSettled(Array.from({ length: CONCURRENT_READS }, work)))
      if (outcome.status === 'rejected') throw this.#parts.deadline.reason ?? outcome.reason
  }

  async #read([database, version]: Versioned, group: { bytes: number }): Promise<Read> {
    const batches: ChangeBatch[] = []
    if (!this.#parts.isSelected(database)) return { database, version: undefined, batches }
    // A database that the cluster has not listed is read too: it may have been created again since,
    // and another sync may have copied it.
    const rest = this.#batches(database)
    try {
      for (let bytes = 0; bytes < READ_BYTES_MAX;) {
        const { value: batch } = await rest.next()
        if (!batch) return { database, version: version ?? '', batches }
        batches.push(batch)
        let size = 200
        for (const change of batch.changes) size += 'key' in change ? sizeOf(change) : 1000
        bytes += size
        group.bytes += size
      }
      return { database, version: version ?? '', batches, rest }
    } catch (error) {
      // A drop also revokes the grants, so PERMISSION_DENIED for an unlisted database means a drop
      // too. A sync of a single database keeps its rows after a drop, and fails.
      const isDropped =
        hasCode(error, 'DATABASE_NOT_FOUND') ||
        (hasCode(error, 'PERMISSION_DENIED') && version === undefined)
      if (!isDropped || this.#parts.source.database !== undefined) throw error
      return { database, version: undefined, batches: [] }
    }
  }

  async *#batches(database: string): AsyncGenerator<ChangeBatch, undefined> {
    const { client, options, listener } = this.#parts
    const onLost = (error: QuorumliteError): void => {
      if (options.rebuild === false) throw error
      const message = `recopying database '${database}': ${error.message}`
      listener.warn({ kind: 'rebuild', database, message, error })
    }
    const after = this.#state.cursorOf(database)?.cursor
    const settings = { after, enable: options.enableChanges, onLost, ...this.#call }
    try {
      return yield* catchUp(client.database(database), settings)
    } catch (error) {
      throw hasCode(error, 'CHANGES_NOT_ENABLED') ? notEnabled(error) : error
    }
  }

  /**
   * Writes several databases in one transaction. After a failure, each half is tried on its own,
   * until the database that causes it is found.
   */
  async #writeTogether(reads: readonly Read[]): Promise<void> {
    if (reads.length === 0) return
    let rows = 0
    try {
      await this.#transaction(async (writer) => {
        for (const { database, version, batches } of reads) {
          if (version === undefined) await writer.remove(database)
          for (const batch of batches) rows += await this.#apply(writer, database, batch)
          this.#setVersion(database, version)
        }
        const mismatch = await this.#unifyTypes(
          writer,
          reads.map(({ database }) => database),
        )
        if (mismatch) throw mismatch
      })
    } catch (error) {
      if (reads.length === 1) return this.#recover(reads[0]!.database, error)
      await this.#reload()
      await this.#writeTogether(reads.slice(0, reads.length >> 1))
      return this.#writeTogether(reads.slice(reads.length >> 1))
    }
    for (const { database } of reads) this.#parts.listener.ended(database)
    this.#parts.listener.progress(rows)
  }

  async #writeAlone({ database, version, batches, rest }: Read): Promise<void> {
    const { listener } = this.#parts
    const next = async (): Promise<ChangeBatch | undefined> =>
      batches.shift() ?? (await rest!.next()).value
    let hasEnded = false
    try {
      while (!hasEnded) {
        await this.#transaction(async (writer) => {
          let total = 0
          for (let batch = await next(); batch; batch = await next()) {
            const rows = await this.#apply(writer, database, batch)
            listener.progress(rows)
            total += rows
            if (!batch.consistent || total < TRANSACTION_ROWS) continue
            // A later commit may have corrected a mismatched value, so the transaction goes on.
            if (!(await this.#unifyTypes(writer, [database]))) return
            total = 0
          }
          const mismatch = await this.#unifyTypes(writer, [database])
          if (mismatch) throw mismatch
          this.#setVersion(database, version)
          hasEnded = true
        })
      }
    } catch (error) {
      return this.#recover(database, error)
    }
    listener.ended(database)
    listener.progress(0)
  }

  async #transaction(work: (writer: TableWriter) => Promise<void>): Promise<void> {
    const { schema, source, listener, options } = this.#parts
    const writer = new TableWriter(schema, this.#state, source.tenantColumn)
    await this.#state.transaction(async () => {
      await work(writer)
      await writer.flush()
    })
    if (!options.mixedTypes) return
    for (const message of writer.warnings) listener.warn({ kind: 'column', message })
  }

  async #unifyTypes(
    writer: TableWriter,
    databases: readonly string[],
  ): Promise<QuorumliteError | undefined> {
    return this.#parts.options.mixedTypes ? undefined : writer.unifyTypes(databases)
  }

  /** Applies a batch and records its cursor. Resolves with the number of changed rows. */
  async #apply(writer: TableWriter, database: string, batch: ChangeBatch): Promise<number> {
    this.#parts.deadline.throwIfEnded()
    await writer.apply(database, batch.changes)
    this.#state.setCursor(database, { cursor: batch.cursor, timeMs: batch.timeMs, version: '' })
    return batch.changes.reduce((rows, change) => rows + ('key' in change ? 1 : 0), 0)
  }

  #setVersion(database: string, version: string | undefined): void {
    const stored = this.#state.cursorOf(database)
    if (stored && version !== undefined) this.#state.setCursor(database, { ...stored, version })
  }

  async #recover(database: string, error: unknown): Promise<void> {
    await this.#reload()
    this.#failed(database, error)
  }

  /**
   * Reloads the sync's state after a rollback. It throws if another sync has written meanwhile,
   * because the batches that were read then no longer follow the stored cursors.
   */
  async #reload(): Promise<void> {
    this.#parts.deadline.throwIfEnded()
    await this.#state.rollBack()
  }

  #failed(database: string, error: unknown): void {
    if (!this.#parts.deadline.reason) this.#parts.listener.ended(database, error)
  }
}

function hasCode(error: unknown, ...codes: QuorumliteError['code'][]): error is QuorumliteError {
  return error instanceof QuorumliteError && codes.includes(error.code)
}

function notEnabled(error: QuorumliteError): QuorumliteError {
  const hint = `${error.hint} Alternatively, pass \`enableChanges: true\` to have the sync enable the change feed.`
  return new QuorumliteError(error.code, error.message, { hint })
}
