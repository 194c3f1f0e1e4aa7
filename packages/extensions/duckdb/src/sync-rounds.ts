// Decides when each database is copied. A database is due if its version in the cluster differs
// from its version in DuckDB or, with `follow`, after a commit notification. A round copies all
// databases that are due.

import { isPromise } from 'node:util/types'
import type { Client } from '@quorumlite/client'
import { type Deadline, requireAllDatabases } from '@quorumlite/client/internal'
import { type CommitListener, watchAllCommits, watchCommits } from '@quorumlite/feed'
import { AGAIN, backoffMs, type Retries, retry, Wakeup } from '@quorumlite/runtime'
import { type LogPosition, OptionError, QuorumliteError, toHex } from '@quorumlite/wire'
import { DatabaseCopier } from './database-copier.ts'
import type { DuckDBSchema } from './duckdb-connection.ts'
import type { DuckDBSyncOptions, DuckDBSyncStatus, DuckDBSyncWarning } from './sync-options.ts'
import type { SyncSource } from './sync-state.ts'

export interface SyncRoundsParts {
  readonly client: Client
  readonly schema: DuckDBSchema
  readonly source: SyncSource
  readonly options: DuckDBSyncOptions
  /** A deadline that ends when the sync ends. */
  readonly deadline: Deadline
}

interface Failure {
  readonly error: QuorumliteError
  readonly attempts: number
  readonly retryAtMs: number
}

interface Waiter {
  resolve(): void
  reject(error: unknown): void
}

const INTERVAL_MS = 250
const RETRY_BACKOFF = { firstMs: 500, maxMs: 60_000 }

export class SyncRounds {
  readonly #parts: SyncRoundsParts
  readonly #copier: DatabaseCopier
  /**
   * The databases that the options name, and that must exist. Empty if a function selects the
   * databases.
   */
  readonly #named: ReadonlySet<string>
  /** The selected databases that exist, with their versions. */
  #versions = new Map<string, string>()
  readonly #due = new Set<string>()
  readonly #copying = new Set<string>()
  readonly #failures = new Map<string, Failure>()
  readonly #waiters = new Set<Waiter>()
  #needsList = true
  #rows = 0
  /** DuckDB has all commits up to this position, except those of failed databases. */
  #position: LogPosition | undefined
  /** Wakes `#pause`, which then checks whether the next round is due. */
  readonly #work: Wakeup

  constructor(parts: SyncRoundsParts) {
    const { source, options } = parts
    this.#parts = parts
    this.#work = new Wakeup(parts.deadline.clock)
    const { databases = [source.database!] } = options
    this.#named = new Set(typeof databases === 'function' ? [] : databases)
    const listener = {
      ended: (database: string, error?: unknown) => this.#ended(database, error),
      warn: (warning: DuckDBSyncWarning) => this.warn(warning),
      progress: (rows: number) => {
        this.#rows += rows
        options.onProgress?.(this.status)
      },
    }
    const isSelected = (name: string): boolean => this.#isSelected(name)
    this.#copier = new DatabaseCopier({ ...parts, listener, isSelected })
  }

  get status(): DuckDBSyncStatus {
    const pending = [...new Set([...this.#due, ...this.#copying])]
    return {
      databases: this.#versions.size,
      pending: pending.filter((name) => !this.#failures.has(name)).length,
      rows: this.#rows,
      failed: [...this.#failures.keys()]
        .toSorted()
        .map((database) => ({ database, error: this.#failures.get(database)!.error })),
    }
  }

  /** Copies everything committed before the call, retrying databases that previously failed. */
  async catchUp(): Promise<void> {
    const { position } = this.#parts.client
    await this.#list()
    for (const database of this.#failures.keys()) this.#due.add(database)
    await this.#copyDue()
    if (this.#copier.hasLostTables) return this.catchUp()
    this.#position = position
  }

  /**
   * Runs rounds until the deadline expires, then throws its reason. Also throws any non-retryable
   * error.
   */
  async follow(): Promise<never> {
    const { deadline, options } = this.#parts
    using _notices = this.#watch()
    // The databases are listed again. If the client's stream of notices was open already, it
    // reports no gap for commits made before this subscription.
    this.#needsList = true
    const round = async ({ failures }: Retries): Promise<void | typeof AGAIN> => {
      const error = await this.#round()
      if (error && failures === 0) this.warn({ kind: 'failed', message: error.message, error })
      if (error) return AGAIN
    }
    try {
      for (;;) {
        await retry(round, { sleeper: deadline, backoff: RETRY_BACKOFF })
        await this.#pause(options.intervalMs ?? INTERVAL_MS)
      }
    } catch (error) {
      for (const waiter of this.#waiters) waiter.reject(deadline.reason ?? error)
      throw deadline.reason ?? error
    }
  }

  /**
   * Resolves after a round that has copied all commits up to the position, or without one up to
   * now. It needs `follow` to be running.
   */
  async waitFor(position: LogPosition | undefined, deadline: Deadline): Promise<void> {
    deadline.throwIfEnded()
    const known = this.#position
    const isCopied =
      position &&
      known &&
      position.index <= known.index &&
      toHex(position.timelineId) === toHex(known.timelineId)
    if (isCopied && this.#failures.size === 0) return
    let waiter: Waiter
    const round = new Promise<void>((resolve, reject) => (waiter = { resolve, reject }))
    this.#waiters.add(waiter!)
    this.#work.wake()
    try {
      await deadline.race(round)
    } finally {
      this.#waiters.delete(waiter!)
    }
  }

  warn(warning: DuckDBSyncWarning): void {
    const { onWarning } = this.#parts.options
    if (onWarning) onWarning(warning)
    else process.emitWarning(`quorumlite: syncToDuckDB: ${warning.message}`)
  }

  /** Runs one round. A retryable error is returned, and any other is thrown. */
  async #round(): Promise<QuorumliteError | undefined> {
    const waiters = [...this.#waiters]
    try {
      if (waiters.length > 0) await this.catchUp()
      else {
        if (this.#needsList || this.#copier.hasLostTables) await this.#list()
        await this.#copyDue()
      }
    } catch (error) {
      this.#parts.deadline.throwIfEnded()
      if (!(error instanceof QuorumliteError && error.retryable)) throw error
      this.#needsList = true
      return error
    }
    for (const waiter of waiters) {
      this.#waiters.delete(waiter)
      waiter.resolve()
    }
    return undefined
  }

  /**
   * Waits until there is work, and for at least `leastMs`. A call of `waitFor` ends the pause at
   * once.
   */
  async #pause(leastMs: number): Promise<void> {
    const { deadline } = this.#parts
    const { clock } = deadline
    const earliestMs = clock.nowMs() + leastMs
    while (this.#waiters.size === 0) {
      const hasWork = this.#needsList || this.#copier.hasLostTables || this.#due.size > 0
      let atMs = hasWork ? 0 : Infinity
      for (const { retryAtMs } of this.#failures.values()) atMs = Math.min(atMs, retryAtMs)
      const leftMs = Math.max(atMs, earliestMs) - clock.nowMs()
      if (leftMs <= 0) return
      await deadline.race(this.#work.wait(leftMs)).finally(this.#work.wake)
    }
  }

  #watch(): Disposable {
    const { client, source, deadline } = this.#parts
    const listener: CommitListener = {
      notice: ({ kind, name, databaseId, sequence, position }) => {
        let isSelected: boolean
        try {
          isSelected = this.#isSelected(name)
        } catch (error) {
          return deadline.end(toQuorumliteError(error))
        }
        if (!isSelected && !this.#versions.has(name)) return
        if (kind === 'dropped' || !isSelected) this.#versions.delete(name)
        else this.#versions.set(name, versionOf(position, databaseId, sequence))
        // A failed database waits for its scheduled retry, because another commit will not fix it
        // unless that commit enables the feed.
        const code = this.#failures.get(name)?.error.code
        if (!code || code === 'CHANGES_NOT_ENABLED' || kind !== 'changed') this.#due.add(name)
        this.#work.wake()
      },
      gap: () => {
        this.#needsList = true
        this.#work.wake()
      },
      failed: (error) => deadline.end(toQuorumliteError(error)),
    }
    if (source.database === undefined) return watchAllCommits(client, listener)
    return watchCommits(client.database(source.database), listener)
  }

  async #list(): Promise<void> {
    const { client, options, deadline } = this.#parts
    this.#needsList = false
    const stored = await this.#copier.stored()
    const { timeoutMs } = options
    requireAllDatabases(client, 'syncToDuckDB')
    const listed = await deadline.race(client.databases(timeoutMs ? { timeoutMs } : {}))
    this.#versions = new Map(
      listed
        .filter(({ name }) => this.#isSelected(name))
        .map((it) => [it.name, versionOf(it.position ?? client.position!, it.id, it.sequence)]),
    )
    for (const name of [...this.#versions.keys(), ...stored.keys(), ...this.#named]) {
      const version = this.#versions.get(name)
      const isCurrent = version !== undefined && version === stored.get(name)
      if (!isCurrent) this.#due.add(name)
    }
  }

  async #copyDue(): Promise<void> {
    const nowMs = this.#parts.deadline.clock.nowMs()
    for (const [name, { retryAtMs }] of this.#failures) if (retryAtMs <= nowMs) this.#due.add(name)
    const names = [...this.#due]
    this.#due.clear()
    for (const name of names) this.#copying.add(name)
    try {
      await this.#copier.copy(names.map((name) => [name, this.#versions.get(name)]))
      this.#parts.deadline.throwIfEnded()
    } finally {
      for (const name of this.#copying) this.#due.add(name)
      this.#copying.clear()
    }
  }

  #ended(database: string, cause?: unknown): void {
    const { options, deadline } = this.#parts
    this.#copying.delete(database)
    const isMissing = !options.follow && this.#named.has(database) && !this.#versions.has(database)
    if (cause === undefined && !isMissing) return void this.#failures.delete(database)
    const error = toQuorumliteError(
      cause ?? new QuorumliteError('DATABASE_NOT_FOUND', `database '${database}' does not exist`),
    )
    const last = this.#failures.get(database)
    const attempts = (last?.attempts ?? 0) + 1
    const retryAtMs = deadline.clock.nowMs() + backoffMs(attempts, RETRY_BACKOFF)
    this.#failures.set(database, { error, attempts, retryAtMs })
    if (last?.error.code === error.code || !(options.follow || options.skipFailed)) return
    const message = `could not copy database '${database}': ${error.message}. ${error.hint}`
    this.warn({ kind: 'failed', database, message, error })
  }

  #isSelected(name: string): boolean {
    const { databases } = this.#parts.options
    const answer = typeof databases === 'function' ? databases(name) : this.#named.has(name)
    // Any promise would count as true, and so select all databases.
    if (isPromise(answer)) throw new OptionError('databases', 'must not be an async function')
    return answer
  }
}

/**
 * Identifies a state of a database. The timeline is part of it, because ids and sequences recur
 * after a restore of the cluster.
 */
function versionOf({ timelineId }: LogPosition, databaseId: number, sequence: number): string {
  return `${toHex(timelineId)}-${databaseId}-${sequence}`
}

/** Wraps any other error in a QuorumliteError. Such an error comes from a callback, or is a bug. */
export function toQuorumliteError(error: unknown): QuorumliteError {
  if (error instanceof QuorumliteError) return error
  return new QuorumliteError('INTERNAL', `the DuckDB sync failed: ${String(error)}`, {
    cause: error,
    hint: 'Check the callbacks passed to syncToDuckDB. If none of them threw this error, report it as a bug.',
  })
}
