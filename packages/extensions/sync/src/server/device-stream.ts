// The batches of one pull. A device begins with a snapshot or at its cursor, reads the feed by itself
// until it has caught up, and then follows the feed that all devices of its database share.

import { originOf } from '@quorumlite/client/internal'
import { changes } from '@quorumlite/feed'
import { type Clock, onAbort } from '@quorumlite/runtime'
import { type ErrorCode, QuorumliteError, throwIfAborted } from '@quorumlite/wire'
import { HEARTBEAT_MS } from '../protocol/messages.ts'
import { type EncodedBatch, keyOf } from './encode-batch.ts'
import { READER_OPTIONS, type SharedFeed } from './shared-feed.ts'
import type { DeviceIdentity } from './sync-tables.ts'
import type { UserQuota } from './user-quota.ts'

/** After these errors, only a snapshot helps. INVALID_ARGUMENT is that of a text that is no cursor. */
const ENDED_CURSOR: ReadonlySet<ErrorCode> = new Set(['CURSOR_INVALID', 'INVALID_ARGUMENT'])
/** How long a stream that is ahead of the shared feed waits for it, before it reads again itself. */
const AHEAD_MS = 1000
const TURN_POLL_MS = 100

export interface StreamOptions {
  readonly identity: DeviceIdentity
  /** Begins the cursors of devices, so that they end when the synced tables change. */
  readonly prefix: string
  /** Limits the streams of a user that read the database by themselves. */
  readonly readers: UserQuota
  readonly signal: AbortSignal
}

export class DeviceStream {
  readonly #feed: SharedFeed
  readonly #clock: Clock
  readonly #key: string
  readonly #user: string
  readonly #readers: UserQuota
  readonly #prefix: string
  readonly #signal: AbortSignal
  /** The cursor of the feed after the last batch. Undefined if a snapshot is needed. */
  #cursor: string | undefined
  #isConsistent = true
  /** Whether the device holds a part of a commit, which it applies when it gets a cursor. */
  #owesCursor = false
  #sentAtMs: number

  constructor(feed: SharedFeed, { identity, prefix, readers, signal }: StreamOptions) {
    this.#feed = feed
    this.#clock = originOf(feed.db).clock
    this.#key = keyOf(identity)
    this.#user = identity.user
    this.#readers = readers
    this.#prefix = prefix
    this.#signal = signal
    this.#sentAtMs = this.#clock.nowMs()
  }

  /** Yields the JSON of each `Batch`. It ends only with an error. */
  async *read(after: string | undefined): AsyncGenerator<string, never> {
    const feed = this.#feed
    const cursor = after?.startsWith(this.#prefix) ? after.slice(this.#prefix.length) : ''
    if (/^[\da-f-]+$/.test(cursor)) this.#cursor = cursor
    // The shared feed starts first, so that it has every batch after the one at which a reader ends.
    while (feed.head === undefined) await this.#wait(Infinity)
    for (let isAnnounced = false; ;) {
      this.#throwIfEnded()
      const next = this.#cursor === undefined ? undefined : feed.after(this.#cursor)
      if (this.#cursor === undefined) yield* this.#inTurn(this.#snapshot())
      else if (next) {
        const text = this.#take(next, next.cursor === feed.head)
        if (text) yield text
      } else if (this.#cursor !== feed.head) {
        yield* this.#inTurn(this.#catchUp(this.#cursor))
        if (this.#isOutsideSharedFeed()) await this.#wait(AHEAD_MS)
      } else if (!isAnnounced || this.#untilHeartbeatMs() <= 0) {
        isAnnounced = true
        yield this.#toJson('', true)
      } else await this.#wait(this.#untilHeartbeatMs())
    }
  }

  async *#inTurn(reader: AsyncGenerator<string, void>): AsyncGenerator<string, void> {
    while (!this.#readers.hasRoom(this.#user, 1)) await this.#wait(TURN_POLL_MS)
    this.#throwIfEnded()
    using turn = this.#readers.take(this.#user, 1)
    // Nobody may ask an ended stream for its next batch, which would leave this function suspended.
    using _listener = onAbort(this.#signal, () => turn[Symbol.dispose]())
    yield* reader
  }

  async *#snapshot(): AsyncGenerator<string, void> {
    const { db, encoder } = this.#feed
    await this.#feed.prepare()
    const options = { ...READER_OPTIONS, reloadRows: true, copies: encoder.isNeeded }
    for await (const batch of changes(db, {
      ...options,
      after: 'snapshot',
      signal: this.#signal,
    })) {
      const text = this.#take(await encoder.encode(batch, true), false)
      if (text) yield text
      if (this.#cursor === undefined || batch.consistent) return
    }
  }

  async *#catchUp(after: string): AsyncGenerator<string, void> {
    const { db, encoder } = this.#feed
    try {
      const options = { ...READER_OPTIONS, after, follow: false, signal: this.#signal }
      for await (const batch of changes(db, options)) {
        const text = this.#take(
          await encoder.encode(batch, false),
          batch.cursor === this.#feed.head,
        )
        if (text) yield text
        if (!this.#isOutsideSharedFeed()) return
      }
    } catch (error) {
      if (!(error instanceof QuorumliteError && ENDED_CURSOR.has(error.code))) throw error
      this.#cursor = undefined
    }
  }

  #isOutsideSharedFeed(): boolean {
    const cursor = this.#cursor
    return cursor !== undefined && cursor !== this.#feed.head && !this.#feed.after(cursor)
  }

  /** Moves past a batch, and returns its JSON unless the device need not hear of it. */
  #take(batch: EncodedBatch, isCurrent: boolean): string | undefined {
    this.#cursor = batch.needsSnapshot ? undefined : batch.cursor
    if (batch.needsSnapshot) return undefined
    this.#isConsistent = batch.consistent
    const own = batch.own.get(this.#key)?.map((it) => JSON.stringify(it)) ?? []
    const text = (batch.shared ? [batch.shared, ...own] : own).join()
    const isDue = (this.#owesCursor && batch.consistent) || this.#untilHeartbeatMs() <= 0
    return text || isDue ? this.#toJson(text, isCurrent) : undefined
  }

  /** A cursor within a snapshot is never sent, because it has names and keys of other tables. */
  #toJson(text: string, isCurrent: boolean): string {
    this.#sentAtMs = this.#clock.nowMs()
    this.#owesCursor = !this.#isConsistent
    if (!this.#isConsistent) return `{"changes":[${text}]}`
    const current = isCurrent ? ',"current":true' : ''
    return `{"changes":[${text}],"cursor":"${this.#prefix}${this.#cursor}"${current}}`
  }

  #untilHeartbeatMs(): number {
    return this.#sentAtMs + HEARTBEAT_MS - this.#clock.nowMs()
  }

  async #wait(timeoutMs: number): Promise<void> {
    this.#throwIfEnded()
    await this.#feed.news.wait(timeoutMs, this.#signal)
  }

  #throwIfEnded(): void {
    throwIfAborted(this.#signal)
    if (this.#feed.failure) throw this.#feed.failure.error
  }
}
