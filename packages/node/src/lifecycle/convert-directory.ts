import { createEngine } from '@quorumlite/sqlite'
import type { NodeStorage, SnapshotStaging } from '@quorumlite/storage'
import { decodeReplicatedState } from '@quorumlite/wire'
import { FIRST_GROUP } from '../replica/replica.ts'
import { installState, type InstallOptions } from './install-state.ts'
import { LogReplay } from './log-replay.ts'

/**
 * Converts a directory of release 0.2; does nothing to others. Each of its two steps ends with one
 * atomic write, so it can be interrupted at any point.
 *
 * @throws QuorumliteError STORAGE_DAMAGED, DISK_FULL
 */
export async function convertDirectory(
  storage: NodeStorage,
  onProgress: InstallOptions['onProgress'],
): Promise<void> {
  const group = storage.group(FIRST_GROUP)
  let pagesTotal: number | undefined
  await storage.convert((pages) => {
    pagesTotal ??= countPages(group.checkpoint!.state)
    // The disk may also have pages of dropped databases.
    onProgress?.({ pages: Math.min(pages, pagesTotal), pagesTotal })
  })
  // That release overwrote pages in place. If it ended during a checkpoint, this completes it.
  const index = group.interruptedCheckpoint
  if (index === undefined) return
  const replay = new LogReplay(group, index)
  using engine = await createEngine()
  const options = { onProgress, keepsLog: true }
  const stage = (staging: SnapshotStaging) => replay.stage(staging, engine, index)
  await installState(group, replay.state, stage, options)
}

function countPages(state: Uint8Array): number {
  return decodeReplicatedState(state).databases.reduce((sum, { pageCount }) => sum + pageCount, 0)
}
