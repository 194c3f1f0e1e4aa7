import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import type { Checkpointer } from '../../../../packages/core/node/src/replica/checkpoint/checkpointer.ts'
import { DEFAULT_NODE_LIMITS } from '../../../../packages/core/node/src/api/resolve-limits.ts'
import { createCheckpointer, createWriter, NO_CHECKSUM } from '../support/checkpointer.ts'

const BATCHES = 3

/** A checkpointer with some batches to write. Clients write during each of them. */
function busy(): { checkpointer: Checkpointer; clock: ReturnType<typeof createVirtualClock> } {
  const clock = createVirtualClock()
  const done = (): Promise<void> => Promise.resolve()
  const storage = {
    beginCheckpoint: () =>
      createWriter({ write: () => Promise.resolve(checkpointer.onApplied(1)) }),
    lastIndex: () => 5,
    firstIndex: () => 1,
    indexBeforeBytes: () => 0,
    compact: done,
  }
  const pages = Array.from({ length: DEFAULT_NODE_LIMITS.checkpointPagesPerBatch }, (_, i) => ({
    pgno: i + 1,
  }))
  const databases = [{ database: 1, version: 1, pageCount: 1, checksum: NO_CHECKSUM }]
  const request = ({ kind, fromPgno }: { kind: string; fromPgno: number }): Promise<unknown> =>
    Promise.resolve(
      kind === 'pinDatabases'
        ? { databases }
        : { pages, next: fromPgno < BATCHES ? fromPgno + 1 : 0 },
    )
  const checkpointer = createCheckpointer(clock, storage, { send: () => undefined, request })
  return { checkpointer, clock }
}

async function isOver(checkpointer: Checkpointer): Promise<boolean> {
  await new Promise((resolve) => setImmediate(resolve))
  return !checkpointer.metrics.checkpointRunning
}

test('a checkpoint does not pause if another component waits for it', async () => {
  const { checkpointer } = busy()
  void checkpointer.checkpoint()
  expect(await isOver(checkpointer)).toBe(true)
})

test('a checkpoint pauses between batches while clients write', async () => {
  const { checkpointer, clock } = busy()
  const checkpoint = checkpointer.checkpoint({ isUrgent: false })
  expect(await isOver(checkpointer)).toBe(false)
  for (let pause = 1; pause < BATCHES; pause++) await clock.advance(1)
  await checkpoint
  expect(await isOver(checkpointer)).toBe(true)
})
