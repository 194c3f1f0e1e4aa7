import type { PageChange, PageWrite } from '@quorumlite/pages'
import type { Clock } from '@quorumlite/runtime'
import type { PinnedPage, PinnedPages, SqlClient } from '@quorumlite/sql'
import { PAGE_BYTES } from '@quorumlite/wire'
import type { ChangedDatabase } from './checkpoint-plan.ts'

export interface ChangedPageSource {
  readonly sql: Pick<SqlClient, 'request'>
  readonly clock: Clock
  readonly pagesPerBatch: number
  /** Limits the pages that are copied out of the SQL worker at a time. */
  readonly pageMemoryBytes: number
  /** Whether others wait for the checkpoint, so that it takes no pauses between batches. */
  readonly isUrgent: () => boolean
  /** Called after each answer of the SQL worker. Throws if the pages are not needed any more. */
  readonly assertWanted: () => void
}

/** The SQL worker answers only between statements. A request has a batch for each 4 ms of waiting. */
const WAIT_MS_PER_BATCH = 4
/** A longer wait counts as this long, which limits a request to 32 batches. */
const BUSY_MS_MAX = 128
/** A quick answer may have come between two slow statements, so it reduces the wait only by this factor. */
const BUSY_DECAY = 3 / 4
/** An answer that has more than `JOINED_BATCHES` is limited to this share of the page memory. */
const ANSWER_MEMORY_RATIO = 1 / 64
/**
 * A checkpoint that has to hurry writes this many batches at a time, which needs fewer copies of
 * the page map. A larger write would delay the log's writes.
 */
const JOINED_BATCHES = 4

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
  const pagesPerWrite = source.pagesPerBatch * JOINED_BATCHES
  let batch: PageChange[] = []
  for await (const pages of readAnswers(source, pin, databases)) {
    for (let start = 0; start < pages.length; start += pagesPerWrite) {
      batch.push(...pages.slice(start, start + pagesPerWrite))
      if (batch.length < source.pagesPerBatch) continue
      yield batch
      batch = []
    }
  }
  if (batch.length > 0) yield batch
}

async function* readAnswers(
  source: ChangedPageSource,
  pin: number,
  databases: readonly ChangedDatabase[],
): AsyncGenerator<readonly PageChange[]> {
  const { sql, clock, assertWanted } = source
  let pagesMax = source.pagesPerBatch
  let busyMs = 0
  const read = async (position: number, fromPgno: number): Promise<PinnedPages> => {
    const { database, sinceVersion } = databases[position]!
    const startMs = clock.nowMs()
    const range = { pin, database, sinceVersion, fromPgno, pagesMax }
    const pages = await sql.request({ kind: 'readPinnedPages', ...range }, 'pinnedPages')
    busyMs = Math.min(Math.max(clock.nowMs() - startMs, busyMs * BUSY_DECAY), BUSY_MS_MAX)
    pagesMax = pagesToRequest(source, busyMs)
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

/**
 * A statement changes more pages the longer it runs. The requests grow in the same proportion, so
 * that a series of slow statements does not outrun the checkpoint.
 */
function pagesToRequest(source: ChangedPageSource, busyMs: number): number {
  const { pagesPerBatch, pageMemoryBytes } = source
  const wanted = Math.floor(busyMs / WAIT_MS_PER_BATCH)
  if (wanted <= JOINED_BATCHES) return pagesPerBatch * (source.isUrgent() ? JOINED_BATCHES : 1)
  const fitting = Math.floor((pageMemoryBytes * ANSWER_MEMORY_RATIO) / PAGE_BYTES / pagesPerBatch)
  return pagesPerBatch * Math.max(JOINED_BATCHES, Math.min(wanted, fitting))
}

export function toPageWrite(database: number, { pgno, data, hash }: PinnedPage): PageWrite {
  return { database, pgno, data, hash }
}
