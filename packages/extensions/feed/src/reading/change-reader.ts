// Produces the batches of a change stream. It reads the rows of the feed's table in order. While
// tables are being copied for a snapshot or a reload, it also reads ranges of their rows, and
// yields each range at the commit at which it was read.

import assert from 'node:assert'
import type { Transaction } from '@quorumlite/client'
import { type LogPosition, QuorumliteError } from '@quorumlite/wire'
import { decodeChanges, iterateChanges } from '../capture/decode-changes.ts'
import type { Change, ChangeBatch, Cursor } from '../change-types.ts'
import { CommitWaiter } from './commit-waiter.ts'
import {
  COMPLETE,
  type CopyProgress,
  isComplete,
  NOTHING_COPIED,
  progressAfter,
  restrict,
} from './copy-progress.ts'
import { decodeCursor, encodeCursor, type FeedPosition } from './cursor-codec.ts'
import {
  type FeedHead,
  type FeedRow,
  readFeedHead,
  readFeedHeadIn,
  readFeedPage,
} from './read-feed.ts'
import { type CopyStep, readRanges, type RowSelection } from './read-ranges.ts'
import { readReset } from './read-schema.ts'
import type { Source } from './retrying-source.ts'

export interface ReaderOptions {
  /** A cursor, `now` or `snapshot`. */
  readonly after: string
  readonly exactlyOnce: boolean
  readonly reloadRows: boolean
  readonly integers: 'mixed' | 'bigint'
  readonly lossless?: boolean | undefined
  readonly snapshotRows?: number | undefined
  readonly selection?: ChangeSelection | undefined
}

/** A subset of a feed. Its cursors are valid only for readers that select the same tables. */
export interface ChangeSelection extends RowSelection {
  /** Called for each batch. Returns its {@link BatchLimits.fits}. */
  limitBatch(): (change: Change) => boolean
}

/** Limits on the next batch, for a consumer that packs batches into messages of a limited size. */
export interface BatchLimits {
  /** Called for each change. The batch ends before the first change that does not fit. */
  readonly fits?: ((change: Change) => boolean) | undefined
  /** No batch goes beyond this position. */
  readonly until?: FeedPosition | undefined
  /**
   * If true, only batches are returned that every reader with the same cursor would get. That
   * excludes copied rows.
   */
  readonly repeatableOnly?: boolean
}

export interface ReadBatch {
  readonly batch: ChangeBatch
  readonly feedPosition: FeedPosition
  /** False for copied rows, which depend on when they were read. */
  readonly isRepeatable: boolean
}

/**
 * Copied rows that were read at the commit `head`. They are yielded once the consumer has all
 * changes up to there.
 */
interface Ranges {
  readonly head: FeedHead
  readonly steps: CopyStep[]
}

const SNAPSHOT_ROWS = 4096

/**
 * Reads a change feed from a cursor. It buffers one page of the feed and one of copied rows, and
 * holds no resources on a node.
 */
export class ChangeReader implements Disposable {
  readonly #source: Source
  readonly #options: ReaderOptions
  readonly #waiter: CommitWaiter
  #feedPosition: FeedPosition = { history: 0, number: 0, tag: 0 }
  #progress: CopyProgress = COMPLETE
  /**
   * Whether the partially copied table has to be copied from its start, because the consumer may
   * have more of its rows than the cursor says.
   */
  #restartsTable = false
  #first: ChangeBatch | undefined
  #rows: FeedRow[] = []
  /** The changes of `#rows[0]` after the position. They are decoded one by one, as they are taken. */
  #decoded: { next: Change | void; readonly rest: Generator<Change, void> } | undefined
  #ranges: Ranges | undefined
  #mayHaveMore = true
  #newest = 0

  /** @throws QuorumliteError INVALID_ARGUMENT */
  constructor(source: Source, options: ReaderOptions) {
    this.#source = source
    this.#options = options
    this.#waiter = new CommitWaiter(source)
    if (options.after === 'now' || options.after === 'snapshot') return
    const parts = decodeCursor(options.after)
    this.#feedPosition = parts.feedPosition
    // Progress is tracked for the tables named in the cursor, which would reveal whether an
    // unselected table exists.
    const { waiting, partial } = parts.progress
    if (
      [...waiting, partial?.table].some(
        (it) => it !== undefined && options.selection?.has(it) === false,
      )
    )
      throw new QuorumliteError(
        'INVALID_ARGUMENT',
        'invalid cursor: it was created for a different set of tables',
      )
    this.#progress = parts.progress
    this.#restartsTable = !options.exactlyOnce
  }

  get cursor(): Cursor {
    return encodeCursor({ feedPosition: this.#feedPosition, progress: this.#progress })
  }

  /** Checks the cursor, or finds the first one. Resolves with the number of the newest row. */
  async start(): Promise<number> {
    const { after } = this.#options
    if (after === 'snapshot') this.#first = await this.#beginSnapshot()
    else if (after !== 'now') await this.#readPage(true)
    else {
      const head = await this.#source.read(true, (options) =>
        readFeedHead(this.#source.db, options),
      )
      this.#moveTo(head)
      this.#first = this.#toBatch([], head, true)
    }
    return this.#newest
  }

  /**
   * Resolves with the next batch. Resolves with undefined if the caller has to `wait` for commits,
   * or if the limits allow no batch.
   */
  async next(
    limits: BatchLimits = { fits: this.#options.selection?.limitBatch() },
  ): Promise<ReadBatch | undefined> {
    const first = this.#first
    this.#first = undefined
    if (first) return { batch: first, feedPosition: this.#feedPosition, isRepeatable: false }
    const { repeatableOnly = false } = limits
    for (;;) {
      // After a grant, the node repeats the cursor's row with the tag that copied rows are checked by.
      const isRepeated =
        this.#rows[0]?.number === this.#feedPosition.number &&
        this.#feedPosition.offset === undefined
      if (isRepeated) return this.#takeRow(limits)
      if (!this.#ranges && !repeatableOnly && !isComplete(this.#progress)) await this.#readRanges()
      const head = this.#ranges?.head
      if (
        head &&
        this.#feedPosition.number >= head.number &&
        this.#feedPosition.offset === undefined
      ) {
        if (this.#feedPosition.tag === head.tag)
          return repeatableOnly ? undefined : this.#takeRanges(limits)
        // The copied rows came from a node that lagged, or that has another history. They are
        // dropped, and a linearizable read reports a diverged history.
        this.#ranges = undefined
        await this.#readPage(true)
      } else if (this.#rows.length > 0) return this.#takeRow(limits)
      else if (!head && !this.#mayHaveMore) return undefined
      else if (!(await this.#readPage(false)) && head) this.#ranges = undefined
    }
  }

  /**
   * Resolves when the feed may have more. If no notice arrives within `checkEveryMs`, it reads the
   * feed, so that an outage is noticed.
   */
  async wait(checkEveryMs: number): Promise<void> {
    if (await this.#waiter.wait(checkEveryMs)) this.#mayHaveMore = true
    else await this.#readPage(true)
  }

  [Symbol.dispose](): void {
    this.#waiter[Symbol.dispose]()
    // A consumer that is suspended may keep the reader for long.
    this.#rows = []
    this.#decoded = this.#ranges = undefined
  }

  /**
   * Reads the next rows of the feed's table into `#rows`, and resolves with whether there are any.
   */
  async #readPage(isLinearizable: boolean): Promise<boolean> {
    this.#waiter.clear()
    const { rows, newest } = await this.#source.read(isLinearizable, (options) =>
      readFeedPage(this.#source.db, this.#feedPosition, options),
    )
    this.#rows = rows
    this.#decoded = undefined
    this.#newest = newest
    this.#mayHaveMore = (rows.at(-1)?.number ?? newest) < newest
    return rows.length > 0
  }

  #takeRow({ fits, until }: BatchLimits): ReadBatch | undefined {
    const row = this.#rows[0]!
    const { selection } = this.#options
    const start = this.#feedPosition.offset ?? 0
    const end = (until?.number === row.number ? until.offset : undefined) ?? Infinity
    if (!this.#decoded) {
      const rest = iterateChanges(row.data, this.#options, start)
      this.#decoded = { next: rest.next().value, rest }
    }
    const decoded = this.#decoded
    const changes: Change[] = []
    let offset = start
    let lossless: readonly Change[] | undefined
    const exact = (): Change =>
      this.#options.lossless
        ? decoded.next!
        : (lossless ??= decodeChanges(row.data, { integers: 'bigint', lossless: true, selection }))[
            offset
          ]!
    for (; decoded.next && offset < end; offset++, decoded.next = decoded.rest.next().value) {
      const kept = restrict(this.#progress, decoded.next, exact).filter(
        (it) => it.op !== 'reload' || selection?.has(it.table) !== false,
      )
      // Only the first change is tested, so that a rename and the reload that it causes stay in one
      // batch.
      if (kept[0] && fits?.(kept[0]) === false) break
      changes.push(...kept)
      for (const each of kept) this.#follow(each)
    }
    const isWhole = !decoded.next
    if (!isWhole && offset === start) return undefined
    this.#feedPosition = {
      history: row.history,
      number: row.number,
      tag: row.tag,
      offset: isWhole ? undefined : offset,
      previousTag: isWhole ? undefined : row.previousTag,
    }
    if (isWhole) {
      this.#rows.shift()
      this.#decoded = undefined
    }
    const batch = this.#toBatch(changes, row, isWhole && row.last)
    return { batch, feedPosition: this.#feedPosition, isRepeatable: true }
  }

  #follow(change: Change): void {
    if (!this.#options.reloadRows && isComplete(this.#progress)) return
    const progress = progressAfter(this.#progress, change)
    // The buffered ranges were chosen for the previous progress, and no longer apply.
    if (progress !== this.#progress) this.#ranges = undefined
    this.#progress = progress
  }

  async #readRanges(): Promise<void> {
    const { integers, lossless, selection, snapshotRows: rowsMax = SNAPSHOT_ROWS } = this.#options
    const options = { integers, lossless, selection, rowsMax, restarts: this.#restartsTable }
    this.#ranges = await this.#inTransaction(false, async (tx) => ({
      head: await readFeedHeadIn(this.#source.db, tx),
      steps: await readRanges(tx, this.#progress, options),
    }))
  }

  #takeRanges({ fits }: BatchLimits): ReadBatch {
    const { head, steps } = this.#ranges!
    const changes: Change[] = []
    let count = 0
    for (const { change, progress } of steps) {
      if (change && fits?.(change) === false) break
      if (change) changes.push(change)
      this.#progress = isComplete(progress) ? COMPLETE : progress
      count++
    }
    assert(count > 0, 'the first change of a message fits')
    steps.splice(0, count)
    if (steps.length === 0) this.#ranges = undefined
    this.#restartsTable = false
    return {
      batch: this.#toBatch(changes, head, true),
      feedPosition: this.#feedPosition,
      isRepeatable: false,
    }
  }

  async #beginSnapshot(): Promise<ChangeBatch> {
    const { head, reset } = await this.#inTransaction(true, async (tx) => ({
      head: await readFeedHeadIn(this.#source.db, tx),
      reset: await readReset(tx),
    }))
    this.#moveTo(head)
    this.#progress = NOTHING_COPIED
    return this.#toBatch([reset], head, true)
  }

  #moveTo({ history, number, tag }: FeedHead): void {
    this.#feedPosition = { history, number, tag }
    this.#newest = number
    this.#mayHaveMore = false
  }

  #inTransaction<T>(isLinearizable: boolean, work: (tx: Transaction) => Promise<T>): Promise<T> {
    return this.#source.read(isLinearizable, (options) =>
      this.#source.db.transaction(work, { ...options, readOnly: true }),
    )
  }

  #toBatch(
    changes: readonly Change[],
    { timeMs, position }: { timeMs: number; position: LogPosition },
    last: boolean,
  ): ChangeBatch {
    const consistent = last && isComplete(this.#progress)
    const batch = { cursor: this.cursor, timeMs, changes, last, consistent, position }
    return this.#options.lossless ? { ...batch, lossless: true } : batch
  }
}
