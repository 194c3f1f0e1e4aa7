// The text of a cursor: see "Cursors" in docs/internals/formats.md.

import { QuorumliteError } from '@quorumlite/wire'
import type { Cursor } from '../change-types.ts'
import { COMPLETE, type CopyProgress, isComplete, type PartialTable } from './copy-progress.ts'
import { COLLATIONS, type KeyValue } from './row-order.ts'

/**
 * A position in the change feed: a row of the feed's table, or a point within that row's changes.
 */
export interface FeedPosition {
  /**
   * A random id of the feed, which is replaced when the feed is enabled or the database is loaded.
   */
  readonly history: number
  readonly number: number
  /**
   * A random id of the row. Its number alone is not unique, since numbers recur after a recovery,
   * and in a copy of the database.
   */
  readonly tag: number
  /** How many of the row's changes lie before this position. Undefined if all do. */
  readonly offset?: number | undefined
  /** Set with `offset` if the tag is keyed, because only that of the row before lets a node send it. */
  readonly previousTag?: number | undefined
}

export interface CursorParts {
  readonly feedPosition: FeedPosition
  readonly progress: CopyProgress
}

type EncodedTerm = [column: number, collation: number, descending: number]
type EncodedPartial = [table: string, order: EncodedTerm[], last: string[]]
type EncodedProgress = [
  unreadFrom: string | null,
  waiting: string[],
  partial: EncodedPartial | null,
]

const PARTIAL_CHARS_MAX = 1024
const CURSOR =
  /^([\da-f]{1,14})-(\d{1,15})-([\da-f]{1,14})(?:-(\d{1,9})(?:-([\da-f]{1,14}))?)?(?:_([\w-]+))?$/

export function encodeFeedPosition(position: FeedPosition): string {
  const { history, number, tag, offset, previousTag } = position
  const row = `${history.toString(16)}-${number}-${tag.toString(16)}`
  if (offset === undefined) return row
  return previousTag === undefined
    ? `${row}-${offset}`
    : `${row}-${offset}-${previousTag.toString(16)}`
}

export function encodeCursor({ feedPosition, progress }: CursorParts): Cursor {
  if (isComplete(progress)) return encodeFeedPosition(feedPosition)
  const { unreadFrom = null, waiting, partial } = withoutLongKey(progress)
  const encoded: EncodedProgress = [
    unreadFrom,
    [...waiting],
    partial ? encodePartial(partial) : null,
  ]
  return `${encodeFeedPosition(feedPosition)}_${Buffer.from(JSON.stringify(encoded)).toString('base64url')}`
}

/** @throws QuorumliteError INVALID_ARGUMENT */
export function decodeCursor(cursor: Cursor): CursorParts {
  let cause: unknown
  try {
    const [, history, number, tag, offset, previousTag, progress] = CURSOR.exec(cursor)!
    const feedPosition = {
      history: Number(`0x${history}`),
      number: Number(number),
      tag: Number(`0x${tag}`),
      offset: offset === undefined ? undefined : Number(offset),
      ...(previousTag && { previousTag: Number(`0x${previousTag}`) }),
    }
    const parts = { feedPosition, progress: progress ? decodeProgress(progress) : COMPLETE }
    // Decoding coerces each field to its type, so the cursor is valid only if encoding it again
    // yields the same text.
    if (encodeCursor(parts) === cursor) return parts
  } catch (error) {
    cause = error
  }
  const message = `${JSON.stringify(cursor.slice(0, 80))} is not a valid change feed cursor`
  const hint = "Pass the complete `cursor` value from a batch, 'now' or 'snapshot'."
  throw new QuorumliteError('INVALID_ARGUMENT', message, { hint, cause })
}

/**
 * Drops a very long key from the progress, because a cursor has to fit into an HTTP header. A
 * consumer that continues from such a cursor gets that table again from its start.
 */
function withoutLongKey(progress: CopyProgress): CopyProgress {
  const { unreadFrom, waiting, partial } = progress
  if (!partial || JSON.stringify(encodePartial(partial)).length <= PARTIAL_CHARS_MAX)
    return progress
  return { unreadFrom, waiting: [partial.table, ...waiting], partial: undefined }
}

function encodePartial({ table, order, last }: PartialTable): EncodedPartial {
  const terms = order.map(({ column, collation, descending }): EncodedTerm => [
    column,
    COLLATIONS.indexOf(collation),
    Number(descending),
  ])
  return [table, terms, last.map(encodeValue)]
}

function decodeProgress(text: string): CopyProgress {
  const json = Buffer.from(text, 'base64url').toString()
  const [unreadFrom, waiting, partial] = JSON.parse(json) as EncodedProgress
  return {
    unreadFrom: unreadFrom === null ? undefined : unreadFrom.toString(),
    waiting: waiting.map(String),
    partial: partial ? decodePartial(partial) : undefined,
  }
}

function decodePartial([table, terms, last]: EncodedPartial): PartialTable {
  const order = terms.map(([column, collation, descending]) => ({
    column: column >>> 0,
    collation: COLLATIONS[collation] ?? 'BINARY',
    descending: descending === 1,
  }))
  const length = Math.max(1, order.length)
  return {
    table: table.toString(),
    order,
    last: Array.from({ length }, (_, i) => decodeValue(last[i]!)),
  }
}

function encodeValue(value: KeyValue): string {
  if (typeof value !== 'object') return `${typeof value === 'bigint' ? 'i' : 'r'}${value}`
  return `${value.isText ? 't' : 'b'}${value.bytes.toString('latin1')}`
}

function decodeValue(text: string): KeyValue {
  const [type, rest] = [text[0], text.slice(1)]
  if (type === 'i') return BigInt.asIntN(64, BigInt(rest))
  if (type === 'r') return Number(rest) || 0
  return { isText: type === 't', bytes: Buffer.from(rest, 'latin1') }
}
