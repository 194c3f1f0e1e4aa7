// Answers the change feed's queries for a principal with table grants.
//
// Such a principal never sees the stored tags. It gets a keyed hash of each tag instead, and has to
// present one to read the rows after it. The key depends on the grants, so the principal can only
// start from a row that was the newest while it had exactly its current grants.

import { createHmac } from 'node:crypto'
import type { Connection } from '@quorumlite/sqlite'
import {
  CAPTURE_SETTINGS_NAME,
  CHANGES_TABLE,
  decodeParameters,
  encodeParameters,
  FEED_FILTER_SQL,
  FEED_HEAD_SQL,
  FEED_PAGE_SQL,
  FEED_STATE_SQL,
  FILTER_ANSWER_SQL,
  FILTERED_ROWS_SQL,
  QuorumliteError,
  type SqlParameter,
  type Statement as StatementText,
  VALUE_BYTES_MAX,
  withoutRestriction,
} from '@quorumlite/wire'
import { RecordFilter } from './filter-records.ts'
import { type GrantedFeed, grantedFeedOf } from './granted-feed.ts'

type StoredRow = [
  history: number,
  number: number,
  tag: number,
  previousTag: number,
  time: number,
  last: number,
  rows: Uint8Array,
]

const FEED_QUERIES = [FEED_STATE_SQL, FEED_HEAD_SQL, FEED_PAGE_SQL, FEED_FILTER_SQL]
const LAST_SQL = `SELECT last FROM main.${CHANGES_TABLE} WHERE number = ?`

export function isFilteredFeedQuery({ sql, describe }: StatementText): boolean {
  const query = withoutRestriction(sql)
  return query !== sql && !describe && FEED_QUERIES.includes(query)
}

/**
 * Replaces a restricted principal's feed query with an unrestricted statement that returns only
 * what the principal may see. Any other statement is returned unchanged. The connection must have
 * a snapshot of the committed database.
 *
 * @throws QuorumliteError CURSOR_INVALID, or the same errors as a statement
 */
export function answerFeedQuery(connection: Connection, text: StatementText): StatementText {
  if (!isFilteredFeedQuery(text)) return text
  const query = withoutRestriction(text.sql)
  const restriction = text.sql.slice(0, -query.length)
  const answer = (sql: string, ...values: SqlParameter[]): StatementText => ({
    ...text,
    sql,
    parameters: encodeParameters(values),
  })
  const [first, second] = decodeParameters(text.parameters.cells)
  // The settings contain only names from the schema. Stored cursors contain tags, and are denied.
  if (query === FEED_STATE_SQL)
    return first === `${CAPTURE_SETTINGS_NAME}*` ? answer(query, CAPTURE_SETTINGS_NAME) : text
  if (query === FEED_FILTER_SQL) {
    const { description } = grantedFeedOf(connection, restriction)
    return answer(FILTER_ANSWER_SQL, JSON.stringify(description))
  }
  const next =
    query === FEED_PAGE_SQL && Number.isSafeInteger(first) ? (first as number) : undefined
  const read = connection.cached(next === undefined ? FEED_HEAD_SQL : FEED_PAGE_SQL)
  const rows = read.all(next === undefined ? [] : [next, 0], { integers: 'mixed' })
  const [head, ...page] = rows as [StoredRow, ...StoredRow[]]
  const result = new FilteredPage(grantedFeedOf(connection, restriction), head)
  // The consumer reports expired changes itself.
  if (next !== undefined && (page.length > 0 || head[1] < next)) {
    const [wasLast = 0] = connection.cached(LAST_SQL).get([next - 1]) ?? []
    result.continueFrom(next - 1, second, page, wasLast === 0)
  }
  return answer(FILTERED_ROWS_SQL, JSON.stringify(result.fields), Buffer.concat(result.pieces))
}

class FilteredPage {
  readonly fields: number[][] = []
  readonly pieces: Uint8Array[] = []
  readonly #feed: GrantedFeed
  readonly #head: StoredRow
  #bytes = 0

  constructor(feed: GrantedFeed, head: StoredRow) {
    this.#feed = feed
    this.#head = head
    this.#add(head, 0, [])
  }

  /**
   * Adds the rows with delivered changes. Of the others, it adds only those that end a commit which
   * the consumer has begun, and the page's last row, which advances the cursor.
   */
  continueFrom(
    number: number,
    given: unknown,
    page: readonly StoredRow[],
    isInCommit: boolean,
  ): void {
    const stored = page[0] ? page[0][3] : this.#head[2]
    if (given !== this.#tagOf(number, stored) || (page[0]?.[1] ?? this.#head[1] + 1) !== number + 1)
      throw invalid(
        "the principal's grants, the granted columns or the database's history have changed since it was issued",
      )
    const filter = new RecordFilter(this.#feed)
    let skipped: StoredRow | undefined
    for (const row of page) {
      const pieces = filter.filter(row[6])
      const bytes = pieces?.reduce((sum, piece) => sum + piece.length, this.#bytes) ?? 0
      if (!pieces || bytes > VALUE_BYTES_MAX) {
        if (row !== page[0]) break
        throw invalid(
          pieces ? 'the next change is too large' : 'a granted table was redefined after it',
        )
      }
      const isLast = row[5] === 1
      skipped = pieces.length === 0 && !(isInCommit && isLast) ? row : undefined
      if (skipped) continue
      this.#add(row, given, pieces)
      isInCommit = !isLast
    }
    if (skipped) this.#add(skipped, given, [])
  }

  /** The consumer checks the previous tag only of the page's first row. */
  #add(
    [history, number, tag, , time, last]: StoredRow,
    previous: number,
    pieces: Uint8Array[],
  ): void {
    const start = this.#bytes
    for (const piece of pieces) {
      this.pieces.push(piece)
      this.#bytes += piece.length
    }
    const tags = [this.#tagOf(number, tag), previous]
    this.fields.push([history, number, ...tags, time, last, start + 1, this.#bytes - start])
  }

  #tagOf(number: number, stored: number): number {
    const hmac = createHmac('sha256', this.#feed.key).update(`${this.#head[0]}-${number}-${stored}`)
    return hmac.digest().readUIntBE(0, 6) + 1
  }
}

function invalid(reason: string): QuorumliteError {
  return new QuorumliteError('CURSOR_INVALID', `invalid change feed cursor: ${reason}`, {
    hint: "Restart from a snapshot (`after: 'snapshot'` or `--after snapshot`).",
  })
}
