// The queries on the feed's table, and the check of a cursor.

import type { Database, Transaction } from '@quorumlite/client'
import {
  CHANGES_TABLE,
  FEED_EXTENT_SQL,
  FEED_HEAD_SQL,
  FEED_PAGE_SQL,
  KEYED_TAGS_MIN,
  type LogPosition,
  QuorumliteError,
} from '@quorumlite/wire'
import type { Cursor } from '../change-types.ts'
import { encodeFeedPosition, type FeedPosition } from './cursor-codec.ts'
import type { SourceRead } from './retrying-source.ts'

export interface FeedHead extends FeedPosition {
  readonly timeMs: number
  /** The log position of the query that has read this row. */
  readonly position: LogPosition
}

export interface FeedRow extends FeedHead {
  /** Set if the row's tag is keyed. */
  readonly previousTag: number | undefined
  readonly last: boolean
  readonly data: Uint8Array
}

export interface FeedPage {
  readonly rows: FeedRow[]
  /** The number of the newest row of the table. */
  readonly newest: number
}

interface StoredRow {
  readonly history: number
  readonly number: number
  readonly tag: number
  readonly previous_tag: number
  readonly time: number
  readonly last: number
  readonly rows: Uint8Array | null
}

/** @throws QuorumliteError CHANGES_NOT_ENABLED */
export async function readFeedHead(db: Database, options: SourceRead): Promise<FeedHead> {
  const rows = await orNotEnabled(
    db,
    db.query<StoredRow>(FEED_HEAD_SQL, [], { ...options, integers: 'number' }),
  )
  return toHead(rows[0]!, rows.position)
}

/** As `readFeedHead`, in a transaction of `db`. */
export async function readFeedHeadIn(db: Database, tx: Transaction): Promise<FeedHead> {
  const rows = await orNotEnabled(
    db,
    tx.query<StoredRow>(FEED_HEAD_SQL, [], { integers: 'number' }),
  )
  return toHead(rows[0]!, tx.position)
}

/**
 * Reads the next rows of the feed after a position, and checks that the position belongs to this
 * feed.
 *
 * @throws QuorumliteError CURSOR_INVALID, CHANGES_NOT_ENABLED
 */
export async function readFeedPage(
  db: Database,
  feedPosition: FeedPosition,
  options: SourceRead,
): Promise<FeedPage> {
  const next = feedPosition.offset === undefined ? feedPosition.number + 1 : feedPosition.number
  const result = await orNotEnabled(
    db,
    db.query<StoredRow>(FEED_PAGE_SQL, [next, feedPosition.previousTag ?? feedPosition.tag], {
      ...options,
      integers: 'number',
    }),
  )
  const [head, ...stored] = result as readonly StoredRow[] as [StoredRow, ...StoredRow[]]
  const [first] = stored
  if (head.history !== feedPosition.history) throw diverged(db, 'a different history')
  if (!first && head.number >= next) {
    const message = `the change feed for database '${db.name}' no longer retains the changes after this cursor`
    throw new QuorumliteError('CURSOR_INVALID', message, {
      hint: "Restart from a snapshot (`after: 'snapshot'` or `--after snapshot`). To let consumers fall further behind, increase the feed's `keepMs` setting.",
    })
  }
  // The tag is taken from the next row where possible, because the cursor's own row may have been
  // trimmed.
  const tag = first && feedPosition.offset === undefined ? first.previous_tag : (first ?? head).tag
  if (tag !== feedPosition.tag) throw diverged(db, 'a commit that is not in the feed')
  const rows = stored.map((row) => ({
    ...toHead(row, result.position),
    previousTag: row.tag >= KEYED_TAGS_MIN ? row.previous_tag : undefined,
    last: row.last === 1,
    data: row.rows!,
  }))
  return { rows, newest: head.number }
}

/** How much a change feed currently holds. */
export interface FeedExtent {
  /** The cursor after the feed's newest commit. */
  readonly cursor: Cursor
  readonly oldestTimeMs: number
  readonly batches: number
  readonly bytes: number
}

/** @throws QuorumliteError CHANGES_NOT_ENABLED */
export async function readFeedExtent(db: Database): Promise<FeedExtent> {
  const [row] = await orNotEnabled(
    db,
    db.query<FeedPosition & FeedExtent>(FEED_EXTENT_SQL, [], { integers: 'number' }),
  )
  const { oldestTimeMs, batches, bytes } = row!
  return { cursor: encodeFeedPosition(row!), oldestTimeMs, batches, bytes }
}

function toHead({ history, number, tag, time }: StoredRow, position: LogPosition): FeedHead {
  return { history, number, tag, timeMs: time, position }
}

function diverged({ name }: Database, what: string): QuorumliteError {
  const message = `invalid change feed cursor for database '${name}': the cursor refers to ${what}`
  return new QuorumliteError('CURSOR_INVALID', message)
}

function orNotEnabled<T>({ name }: Database, read: Promise<T>): Promise<T> {
  return read.catch((cause: unknown) => {
    const isMissing =
      cause instanceof QuorumliteError &&
      cause.message.includes(`no such table: main.${CHANGES_TABLE}`)
    if (!isMissing) throw cause
    throw new QuorumliteError(
      'CHANGES_NOT_ENABLED',
      `the change feed is not enabled for database '${name}'`,
    )
  })
}
