import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import { DEFAULT_NODE_LIMITS } from '../../../../packages/core/node/src/api/resolve-limits.ts'
import { createCheckpointer, createWriter, NO_CHECKSUM } from '../support/checkpointer.ts'

// One batch takes ten minutes, because the disk hung or the process was stopped (SIGSTOP, a paused container).
const STALL_MS = 600_000

test('a checkpoint continues after a disk stall, however much log is applied meanwhile', async () => {
  const clock = createVirtualClock()
  const done = (): Promise<void> => Promise.resolve()
  let writes = 0
  const write = async (changes: readonly unknown[]): Promise<void> => {
    if (changes.length === 0) return
    checkpointer.onApplied(1)
    if (writes++ === 0) await new Promise<void>((resolve) => clock.setTimer(STALL_MS, resolve))
  }
  const storage = {
    beginCheckpoint: () => createWriter({ write }),
    lastIndex: () => 5,
    firstIndex: () => 1,
    indexBeforeBytes: () => 0,
    collectGarbage: done,
    compact: done,
  }
  const pages = Array.from({ length: DEFAULT_NODE_LIMITS.checkpointPagesPerBatch }, (_, i) => ({
    pgno: i + 1,
  }))
  const databases = [{ database: 1, version: 1, pageCount: 1, checksum: NO_CHECKSUM }]
  const request = ({ kind, fromPgno }: { kind: string; fromPgno: number }): Promise<unknown> =>
    Promise.resolve(
      kind === 'pinDatabases' ? { databases } : { pages, next: fromPgno < 3 ? fromPgno + 1 : 0 },
    )
  const checkpointer = createCheckpointer(clock, storage, { send: () => undefined, request })
  void checkpointer.checkpoint({ isUrgent: false })
  await clock.advance(STALL_MS + 1)
  // 16 MiB/s for a minute make the next checkpoint due sixty times.
  for (let s = 0; s < 60; s++) {
    for (let i = 0; i < 1024; i++) checkpointer.onApplied(16 << 10)
    checkpointer.tick()
    await clock.advance(1_000)
  }
  const { checkpointRunning, checkpoints, logBytesSinceCheckpoint } = checkpointer.metrics
  expect(checkpointRunning).toBe(false)
  expect(checkpoints).toBeGreaterThan(0)
  expect(logBytesSinceCheckpoint).toBeLessThan(64 << 20)
})
