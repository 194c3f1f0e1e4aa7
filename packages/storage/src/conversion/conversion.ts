// Converts a directory of release 0.2, whose pages are rows, into blocks. The rows stay until one
// batch has switched to the blocks, so after a crash the directory is the old one or the new one.

import { type BlockStore, RootWriter } from '@quorumlite/pages'

import type { BackgroundTasks } from '../background-tasks.ts'
import type { GroupWriter } from '../group-writer.ts'
import { checkpointKey, oldRowRange } from '../rows/keys.ts'
import type { RowStore } from '../rows/row-store.ts'
import { type CheckpointRow, encodeCheckpoint } from '../rows/rows.ts'
import type { NumberedBatch } from '../write-sequencer.ts'
import { readOldPages } from './old-rows.ts'

/** The new checkpoint rows of all groups. Their blocks are durable. */
export interface Conversion {
  putInto(batch: NumberedBatch): void
  /** Called when that batch is durable. */
  adopt(): void
}

const KEYS_PER_BATCH = 512
const BATCHES_PER_COMPACTION = 16

/** No garbage may be collected before `adopt`. */
export async function copyOldPages(
  level: RowStore,
  blocks: BlockStore,
  groups: readonly GroupWriter[],
  onProgress?: (pages: number) => void,
): Promise<Conversion> {
  const rows = new Map<GroupWriter, CheckpointRow>()
  for (const group of groups) {
    if (!group.checkpoint) continue
    using writer = new RootWriter(blocks, new Map())
    for await (const pages of readOldPages(level, group.id)) {
      await writer.write(pages)
      onProgress?.(writer.pages)
    }
    const roots = await writer.persist()
    rows.set(group, { ...group.checkpoint, roots, nextBlock: blocks.nextBlock })
  }
  return {
    putInto: (batch) => {
      // The superblocks do not change, so each row keeps the write number that they name.
      for (const [{ id, superblock }, row] of rows) {
        batch.put(checkpointKey(id), encodeCheckpoint(id, row, superblock.checkpointWrite))
      }
    },
    adopt: () => {
      for (const [group, row] of rows) group.adoptCheckpoint(row)
    },
  }
}

/** In synced batches: LevelDB's clear() does not sync. If the storage is closed first, the next start continues. */
export async function deleteOldRows(
  level: RowStore,
  group: GroupWriter,
  tasks: BackgroundTasks,
): Promise<void> {
  const { gte: first, lt } = oldRowRange(group.id)
  // Continues at the last deleted key, to skip the tombstones before it.
  for (let gte = first; !tasks.stopping;) {
    const keys = await level.keys({ gte, lt, limit: KEYS_PER_BATCH * BATCHES_PER_COMPACTION }).all()
    if (keys.length === 0) return
    for (let from = 0; from < keys.length; from += KEYS_PER_BATCH) {
      await group.write('background', (batch) => {
        for (const key of keys.slice(from, from + KEYS_PER_BATCH)) batch.del(key)
        return {}
      })
    }
    gte = keys.at(-1)!
    await level.compactRange?.(keys[0]!, gte)
  }
}
