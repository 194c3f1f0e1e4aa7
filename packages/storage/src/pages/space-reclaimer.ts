// Deletes rows of a group, and returns their disk space.

import type { BackgroundTasks } from '../background-tasks.ts'
import type { GroupWriter } from '../group-writer.ts'
import type { Journal } from '../journal/journal.ts'
import { type GenerationKind, type KeyRange, generationRange, pageKey } from '../rows/keys.ts'
import type { PagePosition } from '../snapshots/staged-ranges.ts'
import type { RowStore } from '../rows/row-store.ts'
import type { WriteSequencer } from '../write-sequencer.ts'

const KEYS_PER_BATCH = 512

/**
 * Deleted rows stay on disk until LevelDB compacts them, and searches have to skip their
 * tombstones. Compaction runs only while little is written: LevelDB merges a range for as long as
 * new files overlap it, and merges nothing else meanwhile. Under load this never ends, and slows
 * down all writes.
 */
export class SpaceReclaimer {
  readonly #writer: GroupWriter
  readonly #level: RowStore
  readonly #tasks: BackgroundTasks
  readonly #sequencer: WriteSequencer
  readonly #journal: Journal
  /** Ranges to compact. */
  readonly #ranges: KeyRange[] = []
  #isCompacting = false
  /** Bytes written by the node up to the last call of `reclaim`. */
  #writtenBytes = 0

  constructor(
    writer: GroupWriter,
    shared: {
      readonly level: RowStore
      readonly tasks: BackgroundTasks
      readonly sequencer: WriteSequencer
      readonly journal: Journal
    },
  ) {
    this.#writer = writer
    this.#level = shared.level
    this.#tasks = shared.tasks
    this.#sequencer = shared.sequencer
    this.#journal = shared.journal
  }

  /** Adds a range whose rows were deleted. */
  add(range: KeyRange): void {
    this.#ranges.push(range)
  }

  /** Adds rows of the current generation that were replaced. */
  addPages(pages: readonly PagePosition[]): void {
    const { generation } = this.#writer.superblock
    for (const { database, pgno } of pages) {
      const key = pageKey(this.#writer.id, generation, database, pgno)
      this.add({ gte: key, lt: key })
    }
  }

  /** Deletes rows in synced batches: LevelDB's clear() does not sync (see WriteSequencer). */
  async delete(range: KeyRange, isCancelled: () => boolean = () => false): Promise<void> {
    let deleted = false
    // Continues after the last deleted key, to skip the tombstones before it.
    for (let gt: Uint8Array | undefined; !isCancelled(); deleted = true) {
      const from = gt === undefined ? { gte: range.gte } : { gt }
      const keys = await this.#level.keys({ ...from, lt: range.lt, limit: KEYS_PER_BATCH }).all()
      if (keys.length === 0 || isCancelled()) break
      await this.#writer.write('background', (batch) => {
        for (const key of keys) batch.del(key)
        return {}
      })
      gt = keys.at(-1)
    }
    if (deleted) this.add(range)
  }

  /** Deletes rows in the background. If the storage is closed first, the next start continues. */
  deleteLater(range: KeyRange): void {
    this.#tasks.run(() => this.delete(range, () => this.#tasks.stopping))
  }

  deleteGenerationLater(generation: number, kinds: readonly GenerationKind[]): void {
    for (const kind of kinds) this.deleteLater(generationRange(this.#writer.id, kind, generation))
  }

  /** Starts to compact the added ranges, unless more than `writtenBytesMax` bytes were written since the last call. */
  reclaim(writtenBytesMax: number): void {
    const writtenBytes = this.#sequencer.writtenBytes + this.#journal.writtenBytes
    const bytes = writtenBytes - this.#writtenBytes
    this.#writtenBytes = writtenBytes
    if (bytes > writtenBytesMax || this.#isCompacting) return
    const ranges = this.#ranges.splice(0)
    if (ranges.length === 0) return
    this.#isCompacting = true
    this.#tasks.run(async () => {
      for (const { gte, lt } of ranges) {
        if (!this.#tasks.stopping) await this.#level.compactRange?.(gte, lt)
      }
      this.#isCompacting = false
    })
  }
}
