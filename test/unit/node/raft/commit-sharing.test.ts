import type { RawNode } from '@quorumlite/raft'
import { createVirtualClock } from '@quorumlite/testing'
import { beforeEach, expect, test } from 'vitest'
import { MetricRegistry } from '../../../../packages/core/node/src/monitoring/metric-registry.ts'
import { ReadyLoop } from '../../../../packages/core/node/src/replica/raft/ready-loop.ts'

// The leader sends the commit index in a separate message only if no further entries carry it.

let clock: ReturnType<typeof createVirtualClock>
let raft: { role: string; commit: number }
let expectsEntries: boolean
let loop: ReadyLoop
let sentAtMs: number[]

beforeEach(() => {
  clock = createVirtualClock()
  sentAtMs = []
  raft = { role: 'leader', commit: 0 }
  expectsEntries = false
  const raw = Object.assign(raft, {
    hasReady: () => false,
    shareCommit: () => void sentAtMs.push(clock.nowMs() - startMs),
  })
  const storage = { initialState: () => ({ hardState: {} }) }
  const handlers = { propose: () => undefined, expectsEntries: () => expectsEntries }
  const onFailure = (cause: unknown): void => expect.fail(String(cause))
  loop = new ReadyLoop(
    raw as unknown as RawNode,
    storage as never,
    clock,
    new MetricRegistry(),
    onFailure,
  )
  loop.start(handlers as never)
  const startMs = clock.nowMs()
})

async function commit(index: number, isLast: boolean): Promise<void> {
  raft.commit = index
  expectsEntries = !isLast
  loop.wake()
  await clock.advance(0)
}

test('the commit index is sent once, 5 ms after the last commit', async () => {
  await commit(1, true)
  await clock.advance(100)
  expect(sentAtMs).toEqual([5])
})

test('the commit index is sent after 20 ms if expected entries do not follow', async () => {
  await commit(1, false)
  await clock.advance(100)
  expect(sentAtMs).toEqual([20])
})

test('the commit index is not sent while further entries follow', async () => {
  for (let index = 1; index <= 10; index++) {
    await commit(index, false)
    await clock.advance(15)
  }
  expect(sentAtMs).toEqual([])
  await commit(11, true)
  await clock.advance(100)
  expect(sentAtMs).toEqual([155])
})

test('a follower does not send the commit index', async () => {
  raft.role = 'follower'
  await commit(1, true)
  await clock.advance(100)
  expect(sentAtMs).toEqual([])
})
