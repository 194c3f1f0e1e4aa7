// Receives snapshots. Their pages are staged under a new generation, which nothing reads until
// `finish` switches to it. A snapshot that was interrupted can be resumed, also after a restart.

import assert from 'node:assert/strict'

import type { HardState, Index } from '@quorumlite/raft'
import { QuorumliteError } from '@quorumlite/wire'

import type { GroupWriter } from '../group-writer.ts'
import { type PageBatch, PageBatches } from '../pages/page-batches.ts'
import { decodePage, isTombstone, readMergedPages, readPageRows } from '../pages/page-reading.ts'
import type { SpaceReclaimer } from '../pages/space-reclaimer.ts'
import { addChecksum } from '../rows/checksummed-row.ts'
import { GENERATION_MAX, generationRange, pageKey, pageRange, stagingKey } from '../rows/keys.ts'
import { readBatches } from '../rows/read-rows.ts'
import type { RowStore } from '../rows/row-store.ts'
import { type StagingRow, encodeStaging } from '../rows/rows.ts'
import type { Checkpoint, PageWrite, SnapshotStaging, StoredPage } from '../storage.ts'
import { type Coverage, type PagePosition, extendCoverage } from './staged-ranges.ts'

/** Makes the staged pages the current ones. */
type SwitchToStaged = (
  staged: StagingRow,
  checkpoint: Checkpoint,
  hardState?: HardState,
) => Promise<void>

const MERGED_PAGES_PER_BATCH = 64

export class SnapshotInstalls {
  readonly #level: RowStore
  readonly #writer: GroupWriter
  readonly #reclaimer: SpaceReclaimer
  readonly switchTo: SwitchToStaged
  #nextGeneration: number
  #staging: Staging | undefined
  /** The staging that is active or can be resumed. */
  #row: StagingRow | undefined

  constructor(
    level: RowStore,
    writer: GroupWriter,
    reclaimer: SpaceReclaimer,
    recovered: { readonly nextGeneration: number; readonly staging: StagingRow | undefined },
    switchTo: SwitchToStaged,
  ) {
    this.#level = level
    this.#writer = writer
    this.#reclaimer = reclaimer
    this.#nextGeneration = recovered.nextGeneration
    this.#row = recovered.staging
    this.switchTo = switchTo
  }

  async begin(merge: boolean): Promise<SnapshotStaging> {
    this.#assertIdle()
    const checkpointIndex = this.#writer.checkpoint?.index
    assert(!merge || checkpointIndex !== undefined, 'changes are merged into a checkpoint')
    assert(this.#nextGeneration <= GENERATION_MAX, 'generations are not exhausted')
    const generation = this.#nextGeneration++
    if (this.#row) await this.discard(this.#row)
    return this.#stage({
      generation,
      mergesInto: merge ? this.#writer.superblock.generation : undefined,
      coverage: { ranges: [], rest: merge ? (checkpointIndex ?? 0) : 0 },
    })
  }

  async resume(): Promise<SnapshotStaging | undefined> {
    this.#assertIdle()
    const row = this.#row
    if (!row || row.coverage.ranges.length === 0) return undefined
    const oldest = Math.min(...row.coverage.ranges.map(({ index }) => index))
    const { superblock, checkpoint } = this.#writer
    const fits = row.mergesInto === undefined || row.mergesInto === superblock.generation
    if (fits && oldest >= (checkpoint?.index ?? 0)) return this.#stage(row)
    // The node has written a newer checkpoint since.
    await this.discard(row)
    return undefined
  }

  /** Called when the switch has deleted the staging row. */
  noteInstalled(): void {
    this.#row = undefined
  }

  /**
   * After a switch to a snapshot of changed pages: moves them from their staging generation into
   * the current one. The superblock names the staging generation until this is done, so that the
   * next start continues after a crash. Each page moves within one batch.
   */
  async completeMerge(): Promise<void> {
    const { id } = this.#writer
    const { generation, mergingGeneration } = this.#writer.superblock
    if (mergingGeneration === 0) return
    const range = generationRange(id, 'page', mergingGeneration)
    for await (const rows of readBatches(this.#level, range, MERGED_PAGES_PER_BATCH)) {
      await this.#writer.write('background', (batch) => {
        for (const [key, bytes] of rows) {
          const page = decodePage(key, bytes)
          const target = pageKey(id, generation, page.database, page.pgno)
          if (isTombstone(page)) {
            batch.del(target)
          } else {
            const row = bytes.slice()
            addChecksum(target, row, batch.number)
            batch.put(target, row)
          }
          batch.del(key)
        }
        return {}
      })
    }
    await this.#writer.write('background', () => ({ mergingGeneration: 0 }))
    this.#reclaimer.add(range)
  }

  /** `covered`: replaces the staging row in the last batch, when all pages that it describes are written. */
  async putPages(
    staged: StagingRow,
    pages: readonly PageWrite[],
    covered: StagingRow | undefined,
    check: () => void,
  ): Promise<void> {
    const { id } = this.#writer
    const deletion = staged.mergesInto === undefined ? 'delete' : 'tombstone'
    const batches: PageBatch[] = [...new PageBatches(id, staged.generation, pages, 0, deletion)]
    const last = batches.pop()
    batches.push({
      pageCount: last?.pageCount ?? 0,
      putInto: (batch) => {
        last?.putInto(batch)
        if (covered) batch.put(stagingKey(id), encodeStaging(id, covered, batch.number))
      },
    })
    await this.#writer.writePages(batches, check)
    if (covered) this.#row = covered
  }

  readPages(
    { generation, mergesInto }: StagingRow,
    database: number,
  ): AsyncIterable<readonly StoredPage[]> {
    const { id } = this.#writer
    return mergesInto === undefined
      ? readPageRows(this.#level, pageRange(id, generation, database))
      : readMergedPages(this.#level, id, database, mergesInto, generation)
  }

  /** Deletes the staging row first, because it must not describe deleted pages. */
  async discard({ generation, coverage }: StagingRow): Promise<void> {
    this.#row = undefined
    if (coverage.ranges.length > 0) {
      await this.#writer.write('background', (batch) => {
        batch.del(stagingKey(this.#writer.id))
        return {}
      })
    }
    this.#reclaimer.deleteGenerationLater(generation, ['page'])
  }

  #assertIdle(): void {
    assert(this.#staging?.active !== true, 'one snapshot is staged at a time')
  }

  #stage(row: StagingRow): Staging {
    this.#row = row
    this.#staging = new Staging(this, row)
    return this.#staging
  }
}

class Staging implements SnapshotStaging {
  readonly #installs: SnapshotInstalls
  readonly #puts = new Set<Promise<void>>()
  #row: StagingRow
  #state: 'open' | 'finishing' | 'ended' = 'open'

  constructor(installs: SnapshotInstalls, row: StagingRow) {
    this.#installs = installs
    this.#row = row
  }

  get active(): boolean {
    return this.#state !== 'ended'
  }

  get merges(): boolean {
    return this.#row.mergesInto !== undefined
  }

  get coverage(): Coverage {
    return this.#row.coverage
  }

  async putPages(
    pages: readonly PageWrite[],
    covered?: { readonly through: PagePosition; readonly index: Index },
  ): Promise<void> {
    this.#assertOpen()
    const row = covered && {
      ...this.#row,
      coverage: extendCoverage(this.#row.coverage, covered.through, covered.index),
    }
    const put = this.#installs.putPages(this.#row, pages, row, () => {
      if (this.#state !== 'open') throw aborted()
    })
    this.#puts.add(put)
    try {
      await put
      if (row) this.#row = row
    } finally {
      this.#puts.delete(put)
    }
  }

  readPages(database: number): AsyncIterable<readonly StoredPage[]> {
    this.#assertOpen()
    return this.#installs.readPages(this.#row, database)
  }

  async finish(checkpoint: Checkpoint, hardState?: HardState): Promise<void> {
    this.#assertOpen()
    assert(this.#puts.size === 0, 'all pages are written before the switch')
    this.#state = 'finishing'
    await this.#installs.switchTo(this.#row, checkpoint, hardState)
    this.#state = 'ended'
  }

  async suspend(): Promise<void> {
    await this.#end()
  }

  async abort(): Promise<void> {
    if (await this.#end()) await this.#installs.discard(this.#row)
  }

  /** Returns whether this call ended the staging. */
  async #end(): Promise<boolean> {
    if (this.#state !== 'open') return false
    this.#state = 'ended'
    // Waits for the batch that is being written, so that `discard` also deletes its pages. Later
    // batches are rejected.
    await Promise.allSettled(this.#puts)
    return true
  }

  #assertOpen(): void {
    assert(this.#state === 'open', 'the staging was neither finished nor aborted')
  }
}

function aborted(): QuorumliteError {
  return new QuorumliteError('ABORTED', 'receiving the snapshot was aborted', {
    hint: 'Begin again: nothing was kept.',
  })
}
