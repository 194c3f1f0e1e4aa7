// Reads the rows in which release 0.2 kept checkpoint and pages.

import type { PageWrite } from '@quorumlite/pages'
import type { ConfState } from '@quorumlite/raft'

import { readU64, ROW_HEADER_BYTES, verifyRow } from '../rows/checksummed-row.ts'
import {
  oldCheckpointKey,
  oldPageKey,
  oldPageRange,
  parseOldPageKey,
  superblockKey,
} from '../rows/keys.ts'
import { getRequiredRow, getRow, readBatches } from '../rows/read-rows.ts'
import type { RowStore } from '../rows/row-store.ts'
import { type CheckpointRow, parseJson } from '../rows/rows.ts'

/** Without roots: the pages are not converted yet. */
export async function readOldCheckpoint(
  level: RowStore,
  group: number,
): Promise<CheckpointRow & { readonly writeNumber: number }> {
  const { generation, checkpointTarget } = await readOldSuperblock(level, group)
  const key = oldCheckpointKey(group, generation)
  const bytes = await getRequiredRow(level, key)
  const { view, writeNumber } = verifyRow(key, bytes, 20)
  const confStateOffset = ROW_HEADER_BYTES + 20
  const stateOffset = confStateOffset + view.getUint32(ROW_HEADER_BYTES + 16, true)
  const checkpoint = {
    index: readU64(view, ROW_HEADER_BYTES),
    term: readU64(view, ROW_HEADER_BYTES + 8),
    confState: parseJson(key, bytes.subarray(confStateOffset, stateOffset)) as ConfState,
    state: new Uint8Array(bytes.subarray(stateOffset)),
  }
  // An interrupted checkpoint at the position of the last one has changed nothing.
  const interruptedIndex = checkpointTarget > checkpoint.index ? checkpointTarget : 0
  return { checkpoint, roots: new Map(), nextBlock: 1, interruptedIndex, writeNumber }
}

/**
 * The pages of the checkpoint. Those of an installed snapshot that were not moved into its
 * generation yet come last, and replace earlier ones. Throws STORAGE_DAMAGED.
 */
export async function* readOldPages(level: RowStore, group: number): AsyncGenerator<PageWrite[]> {
  const { generation, merging } = await readOldSuperblock(level, group)
  const isReplaced = async (key: Uint8Array): Promise<boolean> => {
    const replacement = oldPageKey({ ...parseOldPageKey(key), generation: merging })
    return (await getRow(level, replacement)) !== undefined
  }
  for await (const rows of readBatches(level, oldPageRange(group, generation))) {
    const pages: PageWrite[] = []
    for (const [key, bytes] of rows) {
      // The snapshot may have been fetched because this page is corrupt.
      if (merging === 0 || !(await isReplaced(key))) pages.push(decodeOldPage(key, bytes))
    }
    yield pages
  }
  if (merging === 0) return
  for await (const rows of readBatches(level, oldPageRange(group, merging))) {
    yield rows.map(([key, bytes]) => decodeOldPage(key, bytes))
  }
}

/** The fields that later releases ignore. */
async function readOldSuperblock(
  level: RowStore,
  group: number,
): Promise<{ generation: number; checkpointTarget: number; merging: number }> {
  const key = superblockKey(group)
  const { view } = verifyRow(key, await getRequiredRow(level, key), 88)
  return {
    generation: view.getUint32(ROW_HEADER_BYTES, true),
    checkpointTarget: readU64(view, ROW_HEADER_BYTES + 64),
    merging: view.getUint32(ROW_HEADER_BYTES + 80, true),
  }
}

/** A row without data stands for a deleted page. */
function decodeOldPage(key: Uint8Array, bytes: Uint8Array): PageWrite {
  const { database, pgno } = parseOldPageKey(key)
  const { view } = verifyRow(key, bytes, 16)
  const data = bytes.subarray(ROW_HEADER_BYTES + 16)
  if (data.length === 0) return { database, pgno, data: undefined, hash: undefined }
  const hash = bytes.subarray(ROW_HEADER_BYTES, ROW_HEADER_BYTES + 8)
  return { database, pgno, data, hash, changedIndex: readU64(view, ROW_HEADER_BYTES + 8) }
}
