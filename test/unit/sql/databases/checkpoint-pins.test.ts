import { createEngine } from '@quorumlite/sqlite'
import { expect, test } from 'vitest'
import { DEFAULT_NODE_LIMITS as limits } from '../../../../packages/core/node/src/api/resolve-limits.ts'
import { CheckpointPins } from '../../../../packages/core/sql/src/databases/checkpoint-pins.ts'
import { PageMemory } from '../../../../packages/core/sql/src/databases/page-memory.ts'

test('work that lacks memory waits for a running checkpoint, also if no page is dirty', async () => {
  using engine = await createEngine()
  const pins = new CheckpointPins()
  const memory = new PageMemory({ engine, limits, databases: { pins } } as never)
  expect([memory.reclaim(), memory.isAwaitingCheckpoint]).toEqual([false, false])
  pins.pin(1, [])
  expect([memory.reclaim(), memory.isAwaitingCheckpoint]).toEqual([true, true])
})
