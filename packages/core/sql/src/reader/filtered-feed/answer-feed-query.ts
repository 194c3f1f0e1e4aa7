// Answers the change feed's queries for a principal that may not read the feed's table. See
// feed-views.ts for what it gets.

import type { Connection } from '@quorumlite/sqlite'
import {
  CAPTURE_SETTINGS_NAME,
  CHANGES_TABLE,
  decodeParameters,
  encodeParameters,
  EXTENT_ANSWER_SQL,
  FEED_EXTENT_SQL,
  FEED_FILTER_SQL,
  FEED_HEAD_SQL,
  FEED_PAGE_SQL,
  FEED_STATE_SQL,
  type FeedAccess,
  FILTER_ANSWER_SQL,
  FILTERED_ROWS_SQL,
  parseFeedQuery,
  QuorumliteError,
  type SqlParameter,
  type Statement as StatementText,
  VALUE_BYTES_MAX,
} from '@quorumlite/wire'
import { readDeleted } from '../../execution/read-deleted.ts'
import { currentView, earlierViews, type FeedView } from './feed-views.ts'
import { RecordFilter, recordsOfAddedTables } from './filter-records.ts'

type StoredRow = [
  history: number,
  number: number,
  tag: number,
  previousTag: number,
  time: number,
  last: number,
  rows: Uint8Array,
]

const LAST_SQL = `SELECT last FROM main.${CHANGES_TABLE} WHERE number = ?`
const NOT_ITS_OWN =
  "the principal's grants, the granted columns or the database's history have changed since it was issued, or it was issued to another principal"

export function isFilteredFeedQuery({ sql, describe }: StatementText): boolean {
  return !describe && parseFeedQuery(sql) !== undefined
}

/**
 * Replaces a principal's feed query with an unrestricted statement that returns only what the
 * principal may see. Any other statement is returned unchanged. The connection must have a snapshot of
 * the committed database.
 *
 * @throws QuorumliteError CURSOR_INVALID, or the same errors as a statement
 */
export function answerFeedQuery(connection: Connection, text: StatementText): StatementText {
  const parsed = text.describe ? undefined : parseFeedQuery(text.sql)
  if (!parsed) return text
  const { query, access } = parsed
  const answer = (sql: string, ...values: SqlParameter[]): StatementText => ({
    ...text,
    sql,
    parameters: encodeParameters(values),
  })
  const [first, second] = decodeParameters(text.parameters.cells)
  // The settings contain only names from the schema. Stored cursors need a role on the database.
  if (query === FEED_STATE_SQL) {
    if (access.scope !== 'tables') return { ...text, sql: query }
    return first === `${CAPTURE_SETTINGS_NAME}*` ? answer(query, CAPTURE_SETTINGS_NAME) : text
  }
  if (query === FEED_FILTER_SQL) {
    const { granted } = currentView(connection, access)
    return answer(FILTER_ANSWER_SQL, granted ? JSON.stringify(granted.description) : null)
  }
  if (query === FEED_EXTENT_SQL) {
    if (access.scope === 'tables') return text
    const [history, number, tag, ...sizes] = readDeleted(connection, query, [])[0] as StoredRow
    const shown = currentView(connection, access).tagOf(history, number, tag)
    return answer(EXTENT_ANSWER_SQL, history, number, shown, ...sizes)
  }
  const next =
    query === FEED_PAGE_SQL && Number.isSafeInteger(first) ? (first as number) : undefined
  const rows =
    next === undefined
      ? readDeleted(connection, FEED_HEAD_SQL, [])
      : readDeleted(connection, FEED_PAGE_SQL, [next, 0])
  const [head, ...page] = rows as [StoredRow, ...StoredRow[]]
  const result = new FilteredPage(connection, access, head)
  // The consumer reports expired changes itself.
  if (next !== undefined && (page.length > 0 || head[1] < next))
    result.continueFrom(next - 1, second, page)
  return answer(FILTERED_ROWS_SQL, JSON.stringify(result.fields), Buffer.concat(result.pieces))
}

class FilteredPage {
  readonly fields: number[][] = []
  readonly pieces: Uint8Array[] = []
  readonly #connection: Connection
  readonly #access: FeedAccess
  readonly #current: FeedView
  readonly #head: StoredRow
  #bytes = 0

  constructor(connection: Connection, access: FeedAccess, head: StoredRow) {
    this.#connection = connection
    this.#access = access
    this.#current = currentView(connection, access)
    this.#head = head
    this.#add(head, this.#current, 0, [])
  }

  /**
   * Adds the rows with delivered changes. Of the others, it adds only those that end a commit which
   * the consumer has begun, and the page's last row, which advances the cursor.
   *
   * A cursor of an earlier view gets the rows in that view. The newest row then moves it to the current
   * view, and is repeated without its changes if the consumer has it already.
   */
  continueFrom(number: number, given: unknown, page: readonly StoredRow[]): void {
    const [head, current] = [this.#head, this.#current]
    const view = this.#viewOf(number, given, page[0])
    const added = view === current ? [] : recordsOfAddedTables(view.granted, current.granted)
    if (!added) throw invalid(NOT_ITS_OWN)
    if (page.length === 0 && view !== current)
      return this.#add(head, current, given as number, added)
    const filter = view.granted && new RecordFilter(view.granted)
    let isInCommit = filter && readDeleted(this.#connection, LAST_SQL, [number])[0]?.[0] !== 1
    let skipped: StoredRow | undefined
    const add = (row: StoredRow, pieces: Uint8Array[]): void => {
      const [, lastNumber, lastTag] = this.fields.length > 1 ? this.fields.at(-1)! : []
      const before = lastNumber === row[1] - 1 ? lastTag! : view.tagOf(row[0], row[1] - 1, row[3])
      const previous = this.fields.length === 1 && row !== page[0] ? (given as number) : before
      if (row[1] === head[1]) this.#add(row, current, previous, [...pieces, ...added])
      else this.#add(row, view, previous, pieces)
    }
    for (const row of page) {
      const pieces = filter ? filter.filter(row[6]) : [row[6]]
      const bytes = pieces?.reduce((sum, piece) => sum + piece.length, this.#bytes) ?? 0
      if (!pieces || bytes > VALUE_BYTES_MAX) {
        if (row !== page[0]) break
        throw invalid(
          pieces ? 'the next change is too large' : 'a granted table was redefined after it',
        )
      }
      const isLast = row[5] === 1
      const isEmpty = pieces.length === 0 && !(isInCommit && isLast)
      // The consumer checks that the first row follows its cursor, and needs that row's own predecessor
      // to continue within it. So the last skipped row is added before it.
      if (!isEmpty && skipped && this.fields.length === 1) add(skipped, [])
      skipped = isEmpty ? row : undefined
      if (skipped) continue
      add(row, pieces)
      isInCommit = !isLast
    }
    if (skipped) add(skipped, [])
  }

  /** @throws QuorumliteError CURSOR_INVALID unless `given` is the tag of row `number` in some view */
  #viewOf(number: number, given: unknown, next: StoredRow | undefined): FeedView {
    const [history, newest, newestTag] = this.#head
    if ((next?.[1] ?? newest + 1) !== number + 1) throw invalid(NOT_ITS_OWN)
    // With stored tags, a cursor within a row has the tag of that row.
    const matches = (view: FeedView): boolean =>
      given === view.tagOf(history, number, next?.[3] ?? newestTag) ||
      (view.isPlain && next !== undefined && given === next[2])
    if (matches(this.#current)) return this.#current
    const earlier = earlierViews(this.#connection, this.#access).find(matches)
    if (!earlier) throw invalid(NOT_ITS_OWN)
    return earlier
  }

  #add(
    [history, number, tag, , time, last]: StoredRow,
    view: FeedView,
    previous: number,
    pieces: Uint8Array[],
  ): void {
    const start = this.#bytes
    for (const piece of pieces) {
      this.pieces.push(piece)
      this.#bytes += piece.length
    }
    const tags = [view.tagOf(history, number, tag), previous]
    this.fields.push([history, number, ...tags, time, last, start + 1, this.#bytes - start])
  }
}

function invalid(reason: string): QuorumliteError {
  return new QuorumliteError('CURSOR_INVALID', `invalid change feed cursor: ${reason}`, {
    hint: "Restart from a snapshot (`after: 'snapshot'` or `--after snapshot`).",
  })
}
