// Shares one stream of notices among all change feeds, live queries and lock waiters of a client. A
// notice is a small message from a node, which says that a database was created, changed or dropped.

import { type ErrorCode, type LogPosition, QuorumliteError } from '@quorumlite/wire'
import type { Client } from './api/client.ts'
import type { CommitNotice, CommitStream, DatabaseNotice } from './api/commit-stream-types.ts'
import type { Database } from './api/database.ts'
import { type DatabaseOrigin, originOf } from './client-internals.ts'

/**
 * Receives the notices of a database. Its methods must not throw. The client has observed each
 * reported position, so a read with `session` consistency sees that commit.
 */
export interface CommitListener {
  /** Called when the database was created, changed or dropped. */
  notice(notice: DatabaseNotice): void
  /**
   * Called when the stream has begun, or has moved to another connection. Anything up to this
   * position may have changed without a notice. That includes the right to read: a stream of all
   * databases silently omits those that the client may not read.
   */
  gap(position: LogPosition): void
  /**
   * Called when no more notices will follow, for example because the client was closed, or its
   * token revoked.
   */
  failed(error: unknown): void
}

export interface CommitSubscription extends Disposable {
  /**
   * When a node last sent something on the stream, by the client's clock. Nodes send at least once
   * a second. Undefined before the first `gap`.
   */
  readonly heardAtMs: number | undefined
}

/** After these errors a new stream is opened, and the listeners get a `gap`. */
const GAP_CODES: ReadonlySet<ErrorCode> = new Set(['POSITION_TOO_OLD', 'TIMELINE_CHANGED'])

/** The key of the listeners for all databases. No database can have this name. */
const ALL = '*'

/** Subscribes to the commits of one database or, without a name, of all. */
type Watch = (name: string | undefined, listener: CommitListener) => CommitSubscription

const watches = new WeakMap<Client, CommitWatch>()
const replacements = new WeakMap<Client, Watch>()

/** Gives a client its own way to watch commits. A fleet follows its databases between clusters. */
export function replaceCommitWatch(client: Client, watch: Watch): void {
  replacements.set(client, watch)
}

/**
 * Reports a database's commits, including across outages, until the subscription is disposed. Call
 * this before the first read, so that any commit that the read misses triggers a `notice` or a
 * `gap`.
 */
export function watchCommits(db: Database, listener: CommitListener): CommitSubscription {
  return watch(db, db.name, listener)
}

/** As `watchCommits`, for all databases that the client may read. */
export function watchAllCommits(client: Client, listener: CommitListener): CommitSubscription {
  return watch(client, undefined, listener)
}

function watch(
  db: Database,
  name: string | undefined,
  listener: CommitListener,
): CommitSubscription {
  const origin = originOf(db)
  const { client } = origin
  const replacement = replacements.get(client)
  if (replacement) return replacement(name, listener)
  let shared = watches.get(client)
  if (!shared) watches.set(client, (shared = new CommitWatch(origin)))
  shared.origin = origin
  return shared.add(name ?? ALL, listener)
}

class CommitWatch {
  /** The origin of the latest listener, in whose name the next stream is opened. */
  origin: DatabaseOrigin
  readonly #listeners = new Map<string, Set<CommitListener>>()
  #stream: CommitStream<CommitNotice> | undefined
  /** The database to which the stream is limited, or undefined if it covers all databases. */
  #database: string | undefined
  #heardAtMs: number | undefined

  constructor(origin: DatabaseOrigin) {
    this.origin = origin
  }

  add(name: string, listener: CommitListener): CommitSubscription {
    const listeners = this.#listeners.get(name) ?? new Set()
    this.#listeners.set(name, listeners.add(listener))
    if (!this.#stream || (this.#database ?? name) !== name) this.#open()
    const heardAtMs = (): number | undefined => this.#heardAtMs
    return {
      get heardAtMs() {
        return heardAtMs()
      },
      [Symbol.dispose]: () => this.#remove(name, listener),
    }
  }

  #remove(name: string, listener: CommitListener): void {
    const listeners = this.#listeners.get(name)
    if (!listeners?.delete(listener)) return
    if (listeners.size === 0) this.#listeners.delete(name)
    if (this.#listeners.size === 0) this.#close()
  }

  #open(): void {
    void this.#stream?.close()
    const [first, second] = this.#listeners.keys()
    this.#database = second === undefined && first !== ALL ? first : undefined
    void this.#read()
  }

  #close(): void {
    void this.#stream?.close()
    this.#stream = this.#heardAtMs = undefined
  }

  async #read(): Promise<void> {
    const { background, clock } = this.origin
    let hasBegun = false
    let isGap = true
    const onResume = (): void => void (isGap = true)
    const stream = background.notices({ database: this.#database, timeoutMs: Infinity, onResume })
    this.#stream = stream
    try {
      for await (const notice of stream) {
        if (stream !== this.#stream) return
        this.#heardAtMs = clock.nowMs()
        if (isGap) for (const listener of this.#all()) listener.gap(notice.position)
        hasBegun = true
        isGap = false
        if (notice.kind === 'progress') continue
        for (const name of [notice.name, ALL])
          for (const listener of this.#listeners.get(name) ?? []) listener.notice(notice)
      }
    } catch (error) {
      if (stream !== this.#stream) return
      if (hasBegun && error instanceof QuorumliteError && GAP_CODES.has(error.code))
        return this.#open()
      const listeners = this.#all()
      this.#listeners.clear()
      this.#close()
      for (const listener of listeners) listener.failed(error)
    }
  }

  #all(): CommitListener[] {
    return [...this.#listeners.values()].flatMap((listeners) => [...listeners])
  }
}
