import type { Database, ReadFrom } from '@quorumlite/client'
import { originOf } from '@quorumlite/client/internal'
import { AbortScope, onAbort } from '@quorumlite/runtime'
import {
  checkOptions,
  OneTimeStream,
  OptionError,
  type OptionRules,
  rule,
  throwIfAborted,
} from '@quorumlite/wire'
import type { ChangeBatch, Cursor } from './change-types.ts'
import { ChangeReader, type ChangeSelection } from './reading/change-reader.ts'
import { Source } from './reading/retrying-source.ts'

export interface ChangesOptions {
  /**
   * Where the stream starts:
   * - A batch's cursor resumes with the following batch.
   * - `now` (the default) starts with the commits made after you request the first batch. The first
   *   batch is empty, and provides the starting cursor.
   * - `snapshot` starts with the schema and all existing rows.
   */
  readonly after?: Cursor | undefined
  /**
   * Whether to keep waiting for new commits. If false, the stream ends with the first consistent
   * batch that includes all commits made before the stream started. Default: true.
   */
  readonly follow?: boolean | undefined
  /**
   * Set this to true if you save the cursor in the same transaction that applies the changes, which
   * ensures that nothing beyond `after` was applied. An interrupted table copy then resumes at the
   * next row. If false, the copy restarts with a `reload`. Default: false.
   */
  readonly exactlyOnce?: boolean | undefined
  /**
   * Whether a `reload` is followed by the table's rows. Set this to false if your consumer does not
   * maintain a copy of the data. Default: true.
   */
  readonly reloadRows?: boolean | undefined
  /**
   * The maximum number of rows copied per batch during a snapshot or reload. Default: 4096.
   *
   * @internal
   */
  readonly snapshotRows?: number | undefined
  /**
   * Narrows the stream, for the handler of @quorumlite/sync.
   *
   * @internal
   */
  readonly selection?: ChangeSelection | undefined
  /**
   * How integers are returned. With `mixed`, only integers beyond 2^53-1 are bigints. With
   * `bigint`, all integers are bigints, so a JavaScript number always represents a REAL. Default:
   * `bigint` if the client uses that setting, otherwise `mixed`.
   */
  readonly integers?: 'mixed' | 'bigint' | undefined
  /**
   * If true, values are returned exactly as SQLite stores them: all integers are bigints, and text
   * that is not valid UTF-8 is an `InvalidText` instead of a string containing U+FFFD.
   * `toChangeset` requires this option. Default: false.
   */
  readonly lossless?: boolean | undefined
  /** The node to read from. The default is the same as for queries. */
  readonly readFrom?: ReadFrom | undefined
  /**
   * How long to wait for an unavailable cluster, in milliseconds. Default: `Infinity`, or the
   * client's timeout with `follow: false`.
   */
  readonly timeoutMs?: number | undefined
  /** Aborts the stream, which then throws ABORTED. */
  readonly signal?: AbortSignal | undefined
}

/**
 * A stream of change batches in commit order. It can be iterated only once, and exiting the loop
 * closes it.
 */
export interface ChangeStream extends AsyncIterable<ChangeBatch, undefined>, AsyncDisposable {
  /**
   * Starts the stream without waiting for a batch. Once this resolves, the cursor has been
   * validated and the starting position for `now` is fixed.
   *
   * @throws QuorumliteError any error that iteration would throw, such as CHANGES_NOT_ENABLED or
   * CURSOR_INVALID
   * @example
   * await using stream = changes(db)
   * await stream.ready()
   * await db.execute('delete from cart') // the stream will include this change
   */
  ready(): Promise<void>
  /**
   * Closes the stream. If a loop is waiting for a batch, it exits without an error. Calling this
   * more than once has no effect.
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
  snapshotRows: rule.internal(rule.integer(1, 1_000_000)),
  selection: rule.internal(rule.where('an object', (it) => typeof it === 'object')),
  integers: rule.oneOf('mixed', 'bigint'),
  lossless: rule.boolean,
  readFrom: rule.where(
    "a node ID, 'leader' or 'any'",
    (it) => it === 'leader' || it === 'any' || rule.integer(1).accepts(it),
  ),
  timeoutMs: rule.number(1),
  signal: rule.signal,
}

/**
 * Reads a database's change feed, which you must first enable with `enableChanges`. Requires the
 * `read` role, or table grants, to which the feed is then limited. After a failover, the stream
 * resumes on another node. It buffers about 2 MiB of changes in the client, and none on the nodes.
 *
 * @throws OptionError, or QuorumliteError INVALID_ARGUMENT if the cursor is malformed
 * @throws QuorumliteError during iteration: CURSOR_INVALID if the next changes have been deleted or
 * the cursor belongs to a different history; CHANGES_NOT_ENABLED, DATABASE_NOT_FOUND,
 * PERMISSION_DENIED, ABORTED, CLOSED
 * @example
 * for await (const batch of changes(db, { after: cursor ?? 'snapshot' })) {
 *   for (const change of batch.changes) await send(change)
 *   cursor = batch.cursor
 * }
 */
export function changes(db: Database, options: ChangesOptions = {}): ChangeStream {
  checkOptions(options, rule.object(RULES))
  if (options.lossless && options.integers === 'mixed')
    throw new OptionError(
      'lossless',
      "cannot be combined with integers: 'mixed', because it returns all integers as bigints",
    )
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
