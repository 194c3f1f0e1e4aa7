import type { Database, ReadFrom } from '@quorumlite/client'
import { originOf } from '@quorumlite/client/internal'
import { AbortScope, onAbort } from '@quorumlite/runtime'
import {
  checkOptions,
  OneTimeStream,
  type OptionRules,
  rule,
  throwIfAborted,
} from '@quorumlite/wire'
import type { ChangeBatch, Cursor } from './change-types.ts'
import { ChangeReader, type ChangeSelection } from './reading/change-reader.ts'
import { Source } from './reading/retrying-source.ts'

export interface ChangesOptions {
  /**
   * Where to begin:
   * - the cursor of a batch: with the next batch;
   * - `now` (default): with the commits after the first batch was requested. That batch is empty,
   *   and has the cursor;
   * - `snapshot`: with the schema and all rows.
   */
  readonly after?: Cursor | undefined
  /**
   * If false, the stream ends with the first consistent batch that includes all commits made before
   * the stream started. Default: true, it waits for further commits.
   */
  readonly follow?: boolean | undefined
  /**
   * Set it to true if you store the cursor in the same transaction as the changes, so that nothing
   * after `after` was applied. A table that was being copied then continues with its next row.
   * Default: false, the copy of that table starts again with a `reload`.
   */
  readonly exactlyOnce?: boolean | undefined
  /**
   * If false, a `reload` is not followed by the rows of its table, which suits consumers that keep
   * no copy of the data. Default: true.
   */
  readonly reloadRows?: boolean | undefined
  /** The most copied rows in a batch of a snapshot or a reload. Default: 4096. */
  readonly snapshotRows?: number | undefined
  /**
   * Narrows the stream, for the handler of @quorumlite/sync.
   *
   * @internal
   */
  readonly selection?: ChangeSelection | undefined
  /**
   * With `mixed`, integers beyond 2^53-1 are bigints. With `bigint`, all integers are, so that
   * every JavaScript number is a REAL. Default: `bigint` if the client has that setting, otherwise
   * `mixed`.
   */
  readonly integers?: 'mixed' | 'bigint' | undefined
  /**
   * If true, each value is exactly what SQLite has. All integers are bigints, and text that is not
   * valid UTF-8 is an `InvalidText` instead of a string with U+FFFD. `toChangeset` needs this
   * option. Default: false.
   */
  readonly lossless?: boolean | undefined
  /** The node that is read from. Default: as for queries. */
  readonly readFrom?: ReadFrom | undefined
  /**
   * How long the cluster may be unavailable, in milliseconds. Default: `Infinity`; with
   * `follow: false` the client's time limit.
   */
  readonly timeoutMs?: number | undefined
  /** Ends the stream with ABORTED. */
  readonly signal?: AbortSignal | undefined
}

/** Batches in the order of their commits. It can be read once; leaving the loop ends it. */
export interface ChangeStream extends AsyncIterable<ChangeBatch, undefined>, AsyncDisposable {
  /**
   * Begins the stream without waiting for a batch. When it resolves, the cursor has been checked,
   * and the meaning of `now` is fixed.
   *
   * @throws QuorumliteError the errors that the loop would throw, such as CHANGES_NOT_ENABLED or
   * CURSOR_INVALID
   * @example
   * await using stream = changes(db)
   * await stream.ready()
   * await db.execute('delete from cart') // the stream will have this change
   */
  ready(): Promise<void>
  /**
   * Ends the stream. A loop that waits for a batch ends without an error. Closing again has no
   * further effect.
   *
   * @example
   * const stream = changes(db)
   * process.once('SIGTERM', () => void stream.close())
   * for await (const batch of stream) console.log(batch.changes)
   */
  close(): Promise<void>
}

const RULES: OptionRules<ChangesOptions> = {
  after: rule.text,
  follow: rule.boolean,
  exactlyOnce: rule.boolean,
  reloadRows: rule.boolean,
  snapshotRows: rule.integer(1, 1_000_000),
  selection: rule.where('an object', (it) => typeof it === 'object'),
  integers: rule.oneOf('mixed', 'bigint'),
  lossless: rule.boolean,
  readFrom: rule.where(
    "a node id, 'leader' or 'any'",
    (it) => it === 'leader' || it === 'any' || rule.integer(1).accepts(it),
  ),
  timeoutMs: rule.number(1),
  signal: rule.signal,
}

/**
 * Reads the change feed of a database, which `enableChanges` turns on. It needs the role `read`. It
 * continues on other nodes after a failover, holds about 2 MiB of changes, and nothing on a node.
 *
 * @throws OptionError, or QuorumliteError INVALID_ARGUMENT for a text that is no cursor
 * @throws QuorumliteError while it is read: CURSOR_INVALID if the next changes are deleted, or
 * the cursor is of another history; CHANGES_NOT_ENABLED, DATABASE_NOT_FOUND,
 * PERMISSION_DENIED, ABORTED, CLOSED
 * @example
 * for await (const batch of changes(db, { after: cursor ?? 'snapshot' })) {
 *   for (const change of batch.changes) await send(change)
 *   cursor = batch.cursor
 * }
 */
export function changes(db: Database, options: ChangesOptions = {}): ChangeStream {
  checkOptions(options, rule.object(RULES))
  return new FeedStream(db, options)
}

class FeedStream extends OneTimeStream<ChangeBatch> implements ChangeStream {
  readonly #ended: AbortScope
  readonly #source: Source
  readonly #reader: ChangeReader
  readonly #follows: boolean
  readonly #timeoutMs: number
  #starting: Promise<number> | undefined
  #isClosed = false

  constructor(db: Database, options: ChangesOptions) {
    super()
    const origin = originOf(db)
    const { after = 'now', follow = true, exactlyOnce = false, reloadRows = true } = options
    const { integers = origin.integers === 'bigint' ? 'bigint' : 'mixed', readFrom } = options
    this.#follows = follow
    this.#timeoutMs = options.timeoutMs ?? (follow ? Infinity : origin.timeoutMs)
    this.#ended = new AbortScope(options.signal)
    const { signal } = this.#ended
    this.#source = new Source(db, { readFrom, timeoutMs: this.#timeoutMs, signal })
    this.#reader = new ChangeReader(this.#source, {
      after,
      exactlyOnce,
      reloadRows,
      integers: options.lossless ? 'bigint' : integers,
      lossless: options.lossless,
      snapshotRows: options.snapshotRows,
      selection: options.selection,
    })
    onAbort(signal, () => this.#reader[Symbol.dispose]())
  }

  async ready(): Promise<void> {
    await this.#start()
  }

  close(): Promise<void> {
    this.#isClosed = true
    this.#ended.abort()
    return Promise.resolve()
  }

  #start(): Promise<number> {
    return (this.#starting ??= this.#reader.start())
  }

  protected async *read(): AsyncGenerator<ChangeBatch, undefined> {
    try {
      const newest = await this.#start()
      for (;;) {
        const read = await this.#reader.next()
        throwIfAborted(this.#source.signal)
        if (read) yield read.batch
        const isAtPresent = !read || (read.batch.consistent && read.feedPosition.number >= newest)
        if (isAtPresent && !this.#follows) return undefined
        if (!read) await this.#reader.wait(this.#timeoutMs)
      }
    } catch (error) {
      if (this.#isClosed) return undefined
      throw error
    } finally {
      this.#ended.abort()
    }
  }
}
