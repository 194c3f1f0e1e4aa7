// Copies pages from the pinned versions in the SQL worker into a checkpoint on disk. `Checkpointer`
// decides when a checkpoint runs and what it contains, and makes it durable.

import { checksumOf, type PageChange } from '@quorumlite/pages'
import type { CheckpointWriter, PagePosition } from '@quorumlite/storage'
import type { Clock } from '@quorumlite/runtime'
import type { PinnedDatabase, SqlClient } from '@quorumlite/sql'
import { PAGE_BYTES } from '@quorumlite/wire'
import type { NodeLimits } from '../../api/resolve-limits.ts'
import type { BackgroundThrottle } from './background-throttle.ts'
import { readChangedPages, toPageWrite, type ChangedPageSource } from './changed-page-reader.ts'
import type { ChangedDatabase } from './checkpoint-plan.ts'
import type { CheckpointSchedule } from './checkpoint-schedule.ts'

export interface CheckpointPagesOptions {
  readonly sql: SqlClient
  readonly clock: Clock
  readonly limits: NodeLimits
  readonly throttle: BackgroundThrottle
  readonly schedule: Pick<CheckpointSchedule, 'logBytes'>
  /** Throws if the running checkpoint has to end, because its databases are being replaced. */
  readonly assertWanted: () => void
}

/**
 * While clients write, each batch of pages is followed by a pause of this many times the batch's
 * duration.
 */
const PAUSE_RATIO = 3
/**
 * Limits the pause after a batch that took very long, for example because the process was stopped.
 */
export const PAUSE_MS_MAX = 1_000

export class CheckpointPages {
  /** The pages, and their bytes, that all checkpoints have written since the start of the node. */
  writtenPages = 0
  writtenBytes = 0
  readonly #options: CheckpointPagesOptions
  readonly #source: ChangedPageSource

  constructor(options: CheckpointPagesOptions) {
    this.#options = options
    const { sql, clock, limits, throttle, assertWanted } = options
    this.#source = {
      sql,
      clock,
      pagesPerBatch: limits.checkpointPagesPerBatch,
      pageMemoryBytes: limits.pageMemoryBytes,
      isUrgent: () => throttle.isUrgent,
      assertWanted,
    }
  }

  /** Writes the changed pages of these databases in batches, with pauses while clients write. */
  async writeChanged(
    writer: CheckpointWriter,
    pin: number,
    changed: readonly ChangedDatabase[],
  ): Promise<void> {
    const { clock, throttle, schedule, assertWanted } = this.#options
    let startMs = clock.nowMs()
    let batchMs: number | undefined
    for await (const changes of readChangedPages(this.#source, pin, changed)) {
      if (batchMs !== undefined) {
        const pauseMs = Math.min(batchMs * PAUSE_RATIO, PAUSE_MS_MAX)
        await throttle.pause(pauseMs, schedule.logBytes)
        startMs = clock.nowMs()
      }
      assertWanted()
      this.#count(changes)
      await writer.write(changes)
      batchMs = clock.nowMs() - startMs
    }
  }

  /**
   * Writes all pages of the databases whose page maps are corrupt. Returns the ids of the databases
   * for which that has worked, because all their pages were in memory.
   */
  async rewriteMaps(
    writer: CheckpointWriter,
    pin: number,
    versions: readonly PinnedDatabase[],
    corrupt: readonly PagePosition[],
  ): Promise<Set<number>> {
    const whole = new Set<number>()
    for (const pinned of versions) {
      const { database, pageCount, checksum, root } = pinned
      if (!corrupt.some((page) => page.database === database && page.pgno === 0)) continue
      if (pageCount * PAGE_BYTES > this.#options.limits.pageMemoryBytes) continue
      const base = { database, pgno: 1, throughPgno: Infinity }
      await this.writeChanged(writer, pin, [{ ...pinned, sinceVersion: 0, base }])
      if (checksumOf(writer.mapOf(database).root) === checksum) whole.add(database)
      else writer.setRoot(database, root)
    }
    return whole
  }

  /** Writes corrupt pages again from memory. Returns the pages that were not in memory. */
  async rewriteCorrupt(
    writer: CheckpointWriter,
    pin: number,
    corrupt: readonly PagePosition[],
  ): Promise<Set<PagePosition>> {
    const absent = new Set<PagePosition>()
    for (const position of corrupt) {
      const { database, pgno } = position
      const { pages } = await this.#options.sql.request(
        { kind: 'readPinnedPages', pin, database, sinceVersion: 0, fromPgno: pgno, pagesMax: 1 },
        'pinnedPages',
      )
      // The answer is the first page in memory from `pgno` on.
      const changes = pages
        .filter((page) => page.pgno === pgno)
        .map((page) => toPageWrite(database, page))
      if (changes.length === 0) absent.add(position)
      this.#count(changes)
      await writer.write(changes)
    }
    return absent
  }

  #count(changes: readonly PageChange[]): void {
    for (const change of changes) {
      if ('throughPgno' in change) continue
      this.writtenPages += 1
      this.writtenBytes += change.data?.length ?? 0
    }
  }
}
