import type { PageChange, PageWrite } from '@quorumlite/pages'
import type { Clock } from '@quorumlite/runtime'
import type { PinnedPage, PinnedPages, SqlClient } from '@quorumlite/sql'
import type { ChangedDatabase } from './checkpoint-plan.ts'

export interface ChangedPageSource {
  readonly sql: Pick<SqlClient, 'request'>
  readonly clock: Clock
  readonly pagesPerBatch: number
  /** Whether others wait for the checkpoint, so that it takes no pauses between batches. */
  readonly isUrgent: () => boolean
  /** Called after each answer of the SQL worker. Throws if the pages are not needed any more. */
  readonly assertWanted: () => void
}

/** If an answer of the SQL worker takes longer than this, it has waited for a long statement. */
const LATE_ANSWER_MS = 20
const LATE_BATCHES = 4

/**
 * Reads the changed pages of pinned versions, in batches for the disk. A batch may have pages of
 * many databases: each is synced once, which matters when thousands of databases have one changed
 * page.
 */
export async function* readChangedPages(
  source: ChangedPageSource,
  pin: number,
  databases: readonly ChangedDatabase[],
): AsyncGenerator<readonly PageChange[]> {
  let batch: PageChange[] = []
  for await (const pages of readAnswers(source, pin, databases)) {
    batch.push(...pages)
    if (batch.length < source.pagesPerBatch) continue
    yield batch
    batch = []
  }
  if (batch.length > 0) yield batch
}

async function* readAnswers(
  { sql, clock, pagesPerBatch, isUrgent, assertWanted }: ChangedPageSource,
  pin: number,
  databases: readonly ChangedDatabase[],
): AsyncGenerator<readonly PageChange[]> {
  let pagesMax = pagesPerBatch
  const read = async (position: number, fromPgno: number): Promise<PinnedPages> => {
    const { database, sinceVersion } = databases[position]!
    const startMs = clock.nowMs()
    const range = { pin, database, sinceVersion, fromPgno, pagesMax }
    const pages = await sql.request({ kind: 'readPinnedPages', ...range }, 'pinnedPages')
    // A busy SQL worker answers rarely, so more pages are requested at a time to keep the
    // checkpoint ahead of the writes. Larger batches also need fewer copies of the page map.
    const isLate = isUrgent() || clock.nowMs() - startMs > LATE_ANSWER_MS
    pagesMax = pagesPerBatch * (isLate ? LATE_BATCHES : 1)
    return pages
  }
  let position = 0
  let reading = databases.length > 0 ? read(position, 1) : undefined
  for (let isFirst = true; reading;) {
    const { database, base } = databases[position]!
    const { pages, next }: PinnedPages = await reading
    assertWanted()
    if (next === 0) position++
    // Requests the next pages before these are written, since the SQL worker may be busy for a
    // while.
    reading = position < databases.length ? read(position, Math.max(1, next)) : undefined
    reading?.catch(() => undefined)
    yield [...(isFirst && base ? [base] : []), ...pages.map((page) => toPageWrite(database, page))]
    isFirst = next === 0
  }
}

export function toPageWrite(database: number, { pgno, data, hash }: PinnedPage): PageWrite {
  return { database, pgno, data, hash }
}
