import { type ScopedClock, sleep } from '@quorumlite/runtime'
import type { NodeStorage } from '@quorumlite/storage'
import type { ReadFreeBytes } from './disk-space-monitor.ts'

/** docs/explanations/guarantees.md states this interval. */
const INTERVAL_MS = 1_000
/**
 * With less free space, the end of the journal is not recorded. A failed write would stop a node
 * that can still serve reads, and that resumes writes once there is space.
 */
const FREE_BYTES_MIN = 1024 * 1024

/**
 * Makes the loss of stored data detectable, off the commit path. Runs until the clock is closed or
 * the storage fails. The replica notices a failed storage on its next tick, and stops the node.
 */
export async function monitorStorage(
  storage: NodeStorage,
  clock: ScopedClock,
  readFreeBytes: ReadFreeBytes | undefined,
): Promise<void> {
  while (!storage.failed) {
    await sleep(clock, INTERVAL_MS)
    await storage.checkFiles()
    if (storage.isJournalEndRecorded) continue
    const freeBytes = await readFreeBytes?.().catch(() => undefined)
    if (freeBytes !== undefined && freeBytes < FREE_BYTES_MIN) continue
    // This rejects only if the storage has failed or is closed.
    await storage.recordJournalEnd().catch(() => undefined)
  }
}
