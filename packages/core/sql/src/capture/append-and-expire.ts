// Appends to the table of the change feed, and deletes the rows that exceed `keepMs` or `keepBytes`.
import {
  type CaptureSettings,
  CHANGES_TABLE,
  clockUncertaintyMs,
  KEYED_TAGS_MIN,
  PAGE_BYTES,
  QuorumliteError,
  type TrimChangesRequest,
} from '@quorumlite/wire'
import { type CapturedTransaction, type ChangePart, toParts } from './change-parts.ts'
import type { OwnStatements } from './own-statements.ts'

const TABLE = `main.${CHANGES_TABLE}`
/**
 * The blob is the last column, so that reading the other columns does not walk its overflow pages.
 */
const DEFINITION = `${CHANGES_TABLE}(number INTEGER PRIMARY KEY, history INTEGER, tag INTEGER, previous_tag INTEGER, time INTEGER, last INTEGER, bytes_before INTEGER, rows BLOB)`
const INSERT = `INSERT INTO ${TABLE} VALUES (?, ?, ?, ?, ?, ?, ?, ?)`
/** The size that is counted for a row in addition to its blob. */
const ROW_BYTES = 64
const RANDOM = `(random() & ${2 ** 52 - 1}) + 1`
const NOW = "CAST(round(unixepoch('subsec') * 1000) AS INTEGER)"
const NEWEST = `SELECT number, history, tag, bytes_before + length(rows) + ${ROW_BYTES}, ${NOW}, ${RANDOM}, time
  FROM ${TABLE} ORDER BY number DESC LIMIT 1`
const FIRST_FROM = `SELECT number, time, bytes_before FROM ${TABLE} WHERE number >= ? ORDER BY number LIMIT 1`
const TAG_OF = `SELECT tag FROM ${TABLE} WHERE number = ?`
const CHANGES_BELOW = `SELECT 1 FROM ${TABLE} WHERE number < ? AND length(rows) > 0 LIMIT 1`
const DELETE_BELOW = `DELETE FROM ${TABLE} WHERE number < ?`

/** The feed keeps at most this share of the database's size limit. */
const DATABASE_SHARE = 1 / 4
/**
 * One commit trims at most this many rows and bytes from the feed, plus twice as many as it adds.
 */
const TRIMMED_ROWS = 256
const TRIMMED_BYTES = 1024 * 1024
/** Only the first commit in each interval of this length searches for expired rows. */
const SEARCH_INTERVAL_MS = 10
/** A row of this size fits into the root page of the empty table. */
const ROOT_PAGE_BYTES = 3900

type Newest = [
  number: number,
  history: number,
  tag: number,
  end: number,
  now: number,
  random: number,
  timeMs: number,
]
type Position = [number: number, timeMs: number, bytesBefore: number]

export function hasChangesTable(own: OwnStatements): boolean {
  return own.hasTable(DEFINITION)
}

/**
 * Creates the table and begins a new history. The first row has no changes, and its cursor stands
 * for the present state.
 */
export function createChangesTable(own: OwnStatements): void {
  own.changeSchema(`CREATE TABLE main.${DEFINITION}`)
  own.write(`INSERT INTO ${TABLE} VALUES (1, ${RANDOM}, ${RANDOM}, 0, ${NOW}, 1, 0, x'')`)
}

/**
 * Returns how many bytes of changes one commit may add to the feed. A larger commit would be
 * trimmed before consumers could read it.
 */
export function commitBytesMax(own: OwnStatements, settings: CaptureSettings): number {
  return Math.min(settings.bytesMax, Math.floor(keptBytesMax(own, settings) / 2))
}

/**
 * Stores the changes of the open transaction. At the size limit of the database, the feed shrinks
 * instead of failing the commit. It first removes old rows, then replaces the changes by `reload`
 * records, and as a last resort skips a row number, which makes all cursors too old.
 */
export function appendChanges(
  own: OwnStatements,
  settings: CaptureSettings,
  transaction: CapturedTransaction,
): void {
  const newest = checked(own.get(NEWEST)) as Newest
  const [number, history, tag, end, nowMs, random] = newest
  let parts = toParts(transaction, false)
  const added = bytesOf(parts)
  const first = firstFrom(own, 0)!
  const oldest = trim(own, first, {
    timeMs: expiryOf(own, first, newest, settings),
    bytesBefore: end + added - keptBytesMax(own, settings),
    rowsMax: TRIMMED_ROWS + 2 * parts.length,
    bytesMax: TRIMMED_BYTES + 2 * added,
  })
  const room = freePages(own)
  if (room >= 0 && room < pagesOf(parts)) {
    const keptPages = (end - (oldest?.[2] ?? end)) / PAGE_BYTES
    if (added > ROOT_PAGE_BYTES && room + keptPages < pagesOf(parts))
      parts = toParts(transaction, true)
    if (!makeRoom(own, parts)) parts = toParts(transaction, true)
    if (!makeRoom(own, parts))
      return own.write(INSERT, [number + 2, history, random, 0, nowMs, 1, end, new Uint8Array(0)])
  }
  let bytesBefore = end
  for (const [i, part] of parts.entries()) {
    const tags = [random + i, i === 0 ? tag : random + i - 1]
    const last = Number(i === parts.length - 1)
    own.write(INSERT, [number + 1 + i, history, ...tags, nowMs, last, bytesBefore, part.encode()])
    bytesBefore += part.bytes + ROW_BYTES
  }
}

/** Deletes the changes up to a cursor, regardless of their age. Returns whether there were any. */
export function trimChanges(own: OwnStatements, through: TrimChangesRequest): boolean {
  const [newest, history, tag, end, nowMs, random] = checked(own.get(NEWEST)) as Newest
  const isGiven = through.number > 0
  const number = isGiven ? through.number : newest
  const [foundTag = through.tag] = own.get(TAG_OF, [number]) ?? []
  // The tag in the cursor of a principal below `admin` can only be checked with that principal's key.
  const hasOtherTag = foundTag !== through.tag && through.tag < KEYED_TAGS_MIN
  if (isGiven && (through.history !== history || number > newest || hasOtherTag)) {
    const message = "the cursor does not match this database's change feed"
    throw new QuorumliteError('CURSOR_INVALID', message)
  }
  const firstKept = through.keepsRow ? number : number + 1
  if (!own.get(CHANGES_BELOW, [firstKept])) return false
  own.write(DELETE_BELOW, [firstKept])
  // The table is never empty. A row without changes keeps the cursor after the last commit valid.
  if (firstKept > newest)
    own.write(INSERT, [firstKept, history, random, tag, nowMs, 1, end, new Uint8Array(0)])
  return true
}

function firstFrom(own: OwnStatements, number: number): Position | undefined {
  const row = own.get(FIRST_FROM, [number])
  return row && (checked(row) as Position)
}

/** Unexpected rows in this table must not fail the node. */
function checked(row: readonly unknown[] | undefined): number[] {
  if (row?.every((value) => Number.isSafeInteger(value))) return row as number[]
  throw new QuorumliteError('SQL_ERROR', 'the change feed table was modified by another program', {
    hint: 'Call disableChanges(), and then re-enable the change feed.',
  })
}

function keptBytesMax({ buffer }: OwnStatements, { keepBytes }: CaptureSettings): number {
  return Math.min(keepBytes, buffer.pagesMax * PAGE_BYTES * DATABASE_SHARE)
}

/**
 * Returns the cutoff time for expiring rows, allowing for `clockUncertaintyMs`. No rows are lost if
 * the clock is off by a day for a few seconds.
 */
function expiryOf(
  own: OwnStatements,
  first: Position,
  [newest, , , , nowMs, , previousMs]: Newest,
  { keepMs }: CaptureSettings,
): number {
  const uncertaintyMs = clockUncertaintyMs(keepMs)
  // The searches wait until many rows may be due, so that few commits pay for them.
  if (first[1] >= nowMs - keepMs - 3 * uncertaintyMs) return -Infinity
  if (Math.floor(nowMs / SEARCH_INTERVAL_MS) === Math.floor(previousMs / SEARCH_INTERVAL_MS))
    return -Infinity
  const [trusted, trustedMs] = lastRowUntil(own, first, newest, nowMs - uncertaintyMs)
  const [, expiredMs] = lastRowUntil(own, first, trusted, trustedMs - keepMs)
  return expiredMs - uncertaintyMs
}

/**
 * Finds the last row up to `lastNumber` whose time is at most `timeMs`. Returns `first` if there is
 * none.
 */
function lastRowUntil(
  own: OwnStatements,
  first: Position,
  lastNumber: number,
  timeMs: number,
): Position {
  let found = first
  for (let end = lastNumber; found[0] < end;) {
    // The sum of two very large numbers would be rounded, and the search would never end.
    const middle = found[0] + Math.ceil((end - found[0]) / 2)
    const row = firstFrom(own, middle)
    if (row && row[1] <= timeMs) found = row
    else end = middle - 1
  }
  return found
}

/**
 * Removes rows that begin before `timeMs` or `bytesBefore`. Returns the oldest one that is left.
 */
function trim(
  own: OwnStatements,
  first: Position,
  due: { timeMs: number; bytesBefore: number; rowsMax: number; bytesMax: number },
): Position | undefined {
  let row: Position | undefined = first
  let end = first[0]
  while (row && (row[1] < due.timeMs || row[2] < due.bytesBefore)) {
    if (row[0] - first[0] >= due.rowsMax || row[2] - first[2] >= due.bytesMax) break
    end = row[0] + 1
    row = firstFrom(own, end)
  }
  if (row !== first) own.write(DELETE_BELOW, [end])
  return row
}

/**
 * Removes the oldest rows until the parts fit. Returns false if they do not fit into the empty
 * table.
 */
function makeRoom(own: OwnStatements, parts: readonly ChangePart[]): boolean {
  for (let end = 0; freePages(own) < pagesOf(parts);) {
    const oldest = firstFrom(own, end)
    if (!oldest) return bytesOf(parts) <= ROOT_PAGE_BYTES
    own.write(DELETE_BELOW, [(end = oldest[0] + 1)])
  }
  return true
}

/**
 * Returns the number of pages that can still be used. It is negative if the transaction has
 * exceeded the size limit, so that its commit fails in any case.
 */
function freePages(own: OwnStatements): number {
  const growth = own.buffer.pagesMax - own.number('PRAGMA main.page_count')
  return growth < 0 ? growth : growth + own.number('PRAGMA main.freelist_count')
}

function bytesOf(parts: readonly ChangePart[]): number {
  return parts.reduce((sum, part) => sum + part.bytes + ROW_BYTES, 0)
}

/**
 * An upper bound of the pages that storing the parts takes: overflow pages, a leaf for each row,
 * and the splits of interior pages.
 */
function pagesOf(parts: readonly ChangePart[]): number {
  return Math.floor(bytesOf(parts) / ROOT_PAGE_BYTES) + parts.length + 3
}
