// Runs a live query for all its readers.
//
// Each run is a linearizable read. So it sees every commit whose notice has arrived before it
// began, on whichever node it runs, and no result is older than the one before it. A notice that
// arrives later causes another run.
//
// Only a digest of the rows is kept, so a query that waits takes no memory for them.

import { createHash } from 'node:crypto'
import { isUint8Array } from 'node:util/types'
import type { Client, Database, DatabaseNotice, Rows } from '@quorumlite/client'
import { type CommitSubscription, originOf, watchCommits } from '@quorumlite/client/internal'
import type { Clock, Timer } from '@quorumlite/runtime'
import { QuorumliteError, type SqlValue } from '@quorumlite/wire'
import type { QueryDefinition } from './query-definition.ts'

export type ValueRows = Rows<SqlValue[]>

export interface QueryReader {
  /**
   * Resolves with the next rows that differ from the previous ones, or with undefined after
   * `leave`. Only one call may be pending. The rows are shared, and must not be changed.
   */
  next(): Promise<ValueRows | undefined>
  /** Stops reading. The query ends when its last reader leaves. Idempotent. */
  leave(): void
}

interface Reader {
  /**
   * The number of runs that had begun when this reader joined. The results of those runs may be too
   * old for it.
   */
  readonly runsBefore: number
  /** The digest of the last result that this reader got. */
  digest?: string
  /** The log index of the first result that this reader got. */
  firstIndex?: number
  waiting?: ((rows: ValueRows | undefined) => void) | undefined
  failure?: { readonly error: unknown }
}

/**
 * The first run waits up to this long for the stream of notices to begin, because that beginning
 * would cause a second run.
 */
const STREAM_WAIT_MS = 250
const RETRY_MS = 250
/** A live query fails after this many timeouts in a row. Timeouts during an outage do not count. */
const SLOW_RUNS_MAX = 3
const STALENESS_CHECK_MS = 500
const DIGEST_TEXT_MAX = 16_384

const queriesOf = new WeakMap<Client, Map<string, SharedQuery>>()

/**
 * Adds a reader to the running query with this definition, or starts that query. Queries are shared
 * only within a client, so all their readers have the same permissions.
 */
export function joinQuery(definition: QueryDefinition): QueryReader {
  const { client } = originOf(definition.db)
  const { key } = definition
  const queries = queriesOf.get(client) ?? new Map<string, SharedQuery>()
  const query = queries.get(key) ?? new SharedQuery(definition, () => queries.delete(key))
  queriesOf.set(client, queries.set(key, query))
  return query.join()
}

class SharedQuery {
  readonly #definition: QueryDefinition
  readonly #onEnd: () => void
  readonly #db: Pick<Database, 'query' | 'describe'>
  readonly #clock: Clock
  readonly #subscriptions: readonly CommitSubscription[]
  readonly #readers = new Set<Reader>()
  readonly #ended = new AbortController()
  /**
   * The tables that the query reads, in lower case. Null if it may read any table. Undefined if
   * they have to be determined again, because the schema may have changed.
   */
  #tables: ReadonlySet<string> | null | undefined
  #schemaChanges = 0
  /** The digest of the rows of the last run. */
  #digest: string | undefined
  /**
   * True if the query has to run again: a commit may have changed the rows since the last run
   * began, or that run has failed.
   */
  #isOutdated = true
  #isRunning = false
  #runs = 0
  #slowRuns = 0
  #lastRunMs = Infinity
  #nextRunAtMs = 0
  /**
   * Since when the last result may be stale: the start of the first run after it. Infinity if no
   * run has begun since.
   */
  #unconfirmedSinceMs = Infinity
  #pause: Timer | undefined
  #stalenessCheck: Timer | undefined

  constructor(definition: QueryDefinition, onEnd: () => void) {
    const { db, options, maxStalenessMs } = definition
    const { view, background, clock } = originOf(db)
    this.#definition = definition
    this.#onEnd = onEnd
    this.#db = background.database(db.name)
    this.#clock = clock
    const names = new Set([db.name, ...Object.values(options.attach ?? {})])
    this.#subscriptions = [...names].map((name) =>
      watchCommits(view.database(name), {
        notice: (notice) => this.#onNotice(notice),
        gap: () => this.#onGap(),
        failed: (error) => this.#fail(error),
      }),
    )
    if (this.#heardAtMs === undefined) this.#nextRunAtMs = clock.nowMs() + STREAM_WAIT_MS
    if (maxStalenessMs < Infinity) this.#checkStaleness(clock.nowMs())
  }

  join(): QueryReader {
    const reader: Reader = { runsBefore: this.#runs }
    this.#readers.add(reader)
    this.#isOutdated = true
    return { next: () => this.#next(reader), leave: () => this.#remove(reader) }
  }

  get #heardAtMs(): number | undefined {
    return this.#subscriptions[0]!.heardAtMs
  }

  async #next(reader: Reader): Promise<ValueRows | undefined> {
    let rows: ValueRows | undefined
    if (this.#readers.has(reader)) {
      rows = await new Promise((resolve) => {
        reader.waiting = resolve
        // This reader was busy when the last rows arrived. They were not kept, so the query runs
        // again.
        if (!this.#isRunning && reader.digest !== this.#digest) this.#isOutdated = true
        this.#schedule()
      })
    }
    if (!rows && reader.failure) throw reader.failure.error
    return rows
  }

  #offer(rows: ValueRows): void {
    const digest = (this.#digest = digestOf(rows))
    for (const reader of this.#readers) {
      const { waiting } = reader
      if (!waiting || reader.digest === digest || reader.runsBefore === this.#runs) continue
      reader.digest = digest
      reader.firstIndex ??= rows.position.index
      reader.waiting = undefined
      waiting(rows)
    }
  }

  #onNotice({ kind, name, position, tables }: DatabaseNotice): void {
    if (kind === 'dropped') {
      const error = new QuorumliteError('DATABASE_NOT_FOUND', `database '${name}' was dropped`)
      // Only readers whose first result precedes the drop fail. A later reader may have rows of a
      // new database with that name.
      this.#fail(error, ({ firstIndex = Infinity }) => firstIndex < position.index)
    }
    if (tables === null) return this.#onSchemaChange()
    const own = this.#tables
    if (own && !tables.some((table) => own.has(table.toLowerCase()))) return
    this.#isOutdated = true
    this.#schedule()
  }

  #onGap(): void {
    if (this.#runs === 0) {
      this.#nextRunAtMs = 0
      this.#pause?.cancel()
      this.#pause = undefined
    }
    this.#onSchemaChange()
  }

  #onSchemaChange(): void {
    this.#tables = undefined
    this.#schemaChanges++
    this.#isOutdated = true
    this.#schedule()
  }

  /**
   * Starts the next run if one is needed. A query runs only while a reader waits for a result, so a
   * slow reader costs the cluster nothing.
   */
  #schedule(): void {
    if (!this.#isOutdated || this.#isRunning || this.#pause || !this.#isAwaited) return
    const delayMs = this.#nextRunAtMs - this.#clock.nowMs()
    if (delayMs <= 0) return void this.#run()
    this.#pause = this.#clock.setTimer(delayMs, () => {
      this.#pause = undefined
      this.#schedule()
    })
  }

  get #isAwaited(): boolean {
    for (const { waiting } of this.#readers) if (waiting) return true
    return false
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    if (this.#digest)
      this.#unconfirmedSinceMs = Math.min(this.#unconfirmedSinceMs, this.#clock.nowMs())
    let isDescribed = false
    try {
      if (this.#tables === undefined) {
        await this.#describe()
        isDescribed = true
      }
      this.#offer(await this.#query())
    } catch (error) {
      this.#onFailure(error, isDescribed)
    }
    this.#isRunning = false
    this.#schedule()
  }

  async #describe(): Promise<void> {
    const { statement, options } = this.#definition
    const schemaChanges = this.#schemaChanges
    const { tables } = await this.#db
      .describe(statement.sql, { ...options, tables: true, signal: this.#ended.signal })
      .catch((error: unknown) => {
        if (isRetryable(error)) throw error
        // The error is ignored here, because running the query reports what is wrong with the
        // statement.
        return { tables: null }
      })
    if (schemaChanges !== this.#schemaChanges) return
    this.#tables = tables ? new Set(tables.map((name) => name.toLowerCase())) : null
  }

  async #query(): Promise<ValueRows> {
    const { statement, options } = this.#definition
    const { signal } = this.#ended
    const startedMs = this.#clock.nowMs()
    // If the schema has changed during `#describe`, the tables are still unknown, and another run
    // has to follow.
    this.#isOutdated = this.#tables === undefined
    this.#runs++
    const rows = await this.#db.query(statement, undefined, { ...options, values: true, signal })
    const nowMs = this.#clock.nowMs()
    // The pause before the next run is the shorter duration of the last two runs. A single slow run
    // has probably waited for an election, and has not cost a node that time.
    this.#nextRunAtMs = nowMs + Math.min(nowMs - startedMs, this.#lastRunMs)
    this.#lastRunMs = nowMs - startedMs
    this.#slowRuns = 0
    this.#unconfirmedSinceMs = Infinity
    return rows
  }

  /**
   * Schedules a retry or ends the query. `wasServed` says that the cluster answered right before
   * the run, so that a timeout is the query's fault.
   */
  #onFailure(error: unknown, wasServed: boolean): void {
    const isSlow = wasServed && isRetryable(error) && SLOW_CODES.has(error.code)
    this.#slowRuns = isSlow ? this.#slowRuns + 1 : 0
    if (!isRetryable(error) || this.#slowRuns >= SLOW_RUNS_MAX) return this.#fail(error)
    this.#nextRunAtMs = this.#clock.nowMs() + RETRY_MS
    this.#isOutdated = true
    // This makes the next run begin with `#describe`, whose outcome tells an outage from a slow
    // query.
    this.#tables = undefined
    // Readers without a first result fail as an ordinary query would, so that a wrong address or a
    // cluster that is down does not look like a hang.
    this.#fail(error, ({ digest }) => !digest)
  }

  #checkStaleness(sinceMs: number): void {
    const { maxStalenessMs } = this.#definition
    const confirmedAtMs = Math.min(this.#heardAtMs ?? sinceMs, this.#unconfirmedSinceMs)
    if (this.#clock.nowMs() - confirmedAtMs > maxStalenessMs) {
      const message = `live query result may be stale: no confirmation from the cluster for ${maxStalenessMs} ms`
      return this.#fail(new QuorumliteError('STALE', message))
    }
    this.#stalenessCheck = this.#clock.setTimer(STALENESS_CHECK_MS, () =>
      this.#checkStaleness(sinceMs),
    )
  }

  #fail(error: unknown, matches: (reader: Reader) => boolean = () => true): void {
    for (const reader of [...this.#readers].filter(matches)) {
      reader.failure = { error }
      this.#remove(reader)
    }
  }

  #remove(reader: Reader): void {
    if (!this.#readers.delete(reader)) return
    reader.waiting?.(undefined)
    if (this.#readers.size > 0) return
    this.#onEnd()
    this.#pause?.cancel()
    this.#stalenessCheck?.cancel()
    for (const subscription of this.#subscriptions) subscription[Symbol.dispose]()
    this.#ended.abort()
  }
}

const SLOW_CODES: ReadonlySet<string> = new Set(['TIMEOUT', 'SNAPSHOT_TOO_OLD'])

function isRetryable(error: unknown): error is QuorumliteError {
  return error instanceof QuorumliteError && error.retryable
}

function digestOf(rows: ValueRows): string {
  const hash = createHash('sha256')
  // Short values are collected in a string, since each `hash.update` is a call into C++.
  let text = JSON.stringify([rows.columns, rows.columnTypes])
  for (const row of rows) {
    for (const value of row) {
      const isBlob = isUint8Array(value)
      if (isBlob) text += `blob ${value.length} `
      else if (typeof value === 'string') text += `text ${value.length} ${value}`
      else text += `${typeof value} ${value} `
      if (!isBlob && text.length < DIGEST_TEXT_MAX) continue
      hash.update(text)
      if (isBlob) hash.update(value)
      text = ''
    }
  }
  return hash.update(text).digest('base64')
}
