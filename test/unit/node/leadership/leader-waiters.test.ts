import type { RawNode } from '@quorumlite/raft'
import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import { LeaderWaiters } from '../../../../packages/core/node/src/replica/leadership/leader-waiters.ts'

function setUp(leader: number): {
  raft: { id: number; leader: number }
  clock: ReturnType<typeof createVirtualClock>
  waiters: LeaderWaiters
  ask: (waitForLeaderMs: number, unreachableLeaderId?: number) => void
  answers: number[]
} {
  const clock = createVirtualClock()
  const raft = { id: 1, leader }
  const waiters = new LeaderWaiters(raft as unknown as RawNode, clock)
  const answers: number[] = []
  const ask = (waitForLeaderMs: number, unreachableLeaderId = 0): void =>
    waiters.wait({ waitForLeaderMs, unreachableLeaderId }, () => answers.push(clock.nowMs()))
  return { raft, clock, waiters, ask, answers }
}

test('requests are answered immediately if a leader is known or their timeout is 0', async () => {
  const { raft, ask, answers } = setUp(2)
  ask(500)
  raft.leader = 0
  ask(0)
  expect(answers).toEqual([0, 0])
})

test('requests wait for a leader until their timeout', async () => {
  const { raft, clock, waiters, ask, answers } = setUp(0)
  ask(500)
  ask(100)
  await clock.advance(200)
  expect(answers).toEqual([100])
  waiters.refresh()
  expect(answers).toEqual([100])
  raft.leader = 3
  waiters.refresh()
  expect(answers).toEqual([100, 200])
  await clock.advance(1_000)
  expect(answers).toHaveLength(2)
  expect(clock.timerCount).toBe(0)
})

test('a leader that the client cannot reach does not count, unless it is this node', async () => {
  const { raft, clock, waiters, ask, answers } = setUp(2)
  ask(500, 2)
  expect(answers).toEqual([])
  await clock.advance(50)
  raft.leader = 3
  waiters.refresh()
  expect(answers).toEqual([50])
  raft.leader = 1
  ask(500, 1)
  expect(answers).toEqual([50, 50])
})
