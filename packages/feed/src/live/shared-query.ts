// Runs a live query for all its readers.
//
// Each run is a linearizable read. So it sees every commit whose notice has arrived before it
// began, on whichever node it runs, and no result is older than the one before it. A notice that
// arrives later causes another run. The position of a result does not spare that run: a node of
// release 0.3 may report one that is newer than the rows.
//
// Only a digest of the rows is kept, so a query that waits takes no memory for them.

import { createHash } from 'node:crypto'
import { isUint8Array } from 'node:util/types'
import {
  type Client,
  type Database,
  type DatabaseNotice,
  originOf,
  type Rows,
} from '@quorumlite/client'
import type { Clock, Timer } from '@quorumlite/runtime'
import { QuorumliteError, type SqlValue } from '@quorumlite/wire'
import { type CommitSubscription, watchCommits } from '../commit-watch.ts'
import type { QueryDefinition } from './query-definition.ts'

export type ValueRows = Rows<SqlValue[]>

export interface QueryReader {
  /** Rows that differ from the last ones; undefined after `leave`. One call at a time. Do not change the rows. */
  next(): Promise<ValueRows | undefined>
  /** Idempotent. */
  leave(): void
}

interface Reader {
  /** The number of runs that had begun when it joined. Their results may be too old for it. */
  readonly runsBefore: number
  /** Of its last result. */
  digest?: string
  /** Of its first result. */
  firstIndex?: number
  waiting?: ((rows: ValueRows | undefined) => void) | undefined
  failure?: { readonly error: unknown }
}

/** The first run waits so long for the stream of notices, whose beginning would cause a second one. */
const STREAM_WAIT_MS = 250
const RETRY_MS = 250
/** So many runs in a row have exceeded their time although the cluster has answered before each. */
const SLOW_RUNS_MAX = 3
const STALENESS_CHECK_MS = 500
const DIGEST_TEXT_MAX = 16_384

const queriesOf = new WeakMap<Client, Map<string, SharedQuery>>()

/** Queries are shared within a client only, so all their readers have the same rights. */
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
  /** Those that it reads, in lower case. Null: any. Undefined: the schema may have changed. */
  #tables: ReadonlySet<string> | null | undefined
  #schemaChanges = 0
  /** Of the rows of the last run. */
  #digest: string | undefined
  /** A commit may have changed the rows since the last run began, or that run has failed. */
  #isOutdated = true
  #isRunning = false
  #runs = 0
  #slowRuns = 0
  #lastRunMs = Infinity
  #nextRunAtMs = 0
  /** When the first run after the last result has begun. */
  #doubtedSinceMs = Infinity
  #pause: Timer | undefined
  #stalenessCheck: Timer | undefined

  constructor(definition: QueryDefinition, onEnd: () => void) {
    const { db, options, maxStalenessMs } = definition
    const { client, background, clock } = originOf(db)
    this.#definition = definition
    this.#onEnd = onEnd
    this.#db = background.database(db.name)
    this.#clock = clock
    const names = new Set([db.name, ...Object.values(options.attach ?? {})])
    this.#subscriptions = [...names].map((name) =>
      watchCommits(client.database(name), {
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
        // It was busy when the last rows arrived.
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
      // A later reader may have rows of a new database with that name.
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

  /** A query runs only while a reader waits, so a slow one costs the cluster nothing. */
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
    if (this.#digest) this.#doubtedSinceMs = Math.min(this.#doubtedSinceMs, this.#clock.nowMs())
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
        // The query reports what is wrong with the statement.
        return { tables: null }
      })
    if (schemaChanges !== this.#schemaChanges) return
    this.#tables = tables ? new Set(tables.map((name) => name.toLowerCase())) : null
  }

  async #query(): Promise<ValueRows> {
    const { statement, options } = this.#definition
    const { signal } = this.#ended
    const startedMs = this.#clock.nowMs()
    // If the schema has changed during the description, another run gets a new one.
    this.#isOutdated = this.#tables === undefined
    this.#runs++
    const rows = await this.#db.query(statement, undefined, { ...options, values: true, signal })
    const nowMs = this.#clock.nowMs()
    // A single slow run has probably waited for an election, and has cost no node that time.
    this.#nextRunAtMs = nowMs + Math.min(nowMs - startedMs, this.#lastRunMs)
    this.#lastRunMs = nowMs - startedMs
    this.#slowRuns = 0
    this.#doubtedSinceMs = Infinity
    return rows
  }

  /** `wasServed`: the cluster has answered right before the run. */
  #onFailure(error: unknown, wasServed: boolean): void {
    const isSlow = wasServed && isRetryable(error) && SLOW_CODES.has(error.code)
    this.#slowRuns = isSlow ? this.#slowRuns + 1 : 0
    if (!isRetryable(error) || this.#slowRuns >= SLOW_RUNS_MAX) return this.#fail(error)
    this.#nextRunAtMs = this.#clock.nowMs() + RETRY_MS
    this.#isOutdated = true
    // The next run begins with a description, which tells an outage from a slow query.
    this.#tables = undefined
    // As a query would, so that a wrong address or a cluster that is down does not look like a hang.
    this.#fail(error, ({ digest }) => !digest)
  }

  #checkStaleness(sinceMs: number): void {
    const { maxStalenessMs } = this.#definition
    const confirmedAtMs = Math.min(this.#heardAtMs ?? sinceMs, this.#doubtedSinceMs)
    if (this.#clock.nowMs() - confirmedAtMs > maxStalenessMs) {
      const message = `the cluster has not confirmed the rows of the live query for ${maxStalenessMs} ms`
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
  // Short values are collected, since each update is a call into C++.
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
