import type { RawNode } from '@quorumlite/raft'
import { createVirtualClock } from '@quorumlite/testing'
import { describe, expect, test } from 'vitest'
import { LeaderFailureDetector } from '../../../../packages/core/node/src/replica/leadership/leader-failure-detector.ts'

const RANDOM = { next: () => 0.5, bytes: (n: number): Uint8Array => new Uint8Array(n) }

describe("the exit of the leader's process", () => {
  function setUp(): {
    raft: { leader: number; term: number; vote: number; forgotten: number; campaigns: number }
    detector: LeaderFailureDetector
    clock: ReturnType<typeof createVirtualClock>
  } {
    const clock = createVirtualClock()
    const raft = {
      leader: 2,
      term: 5,
      vote: 2,
      forgotten: 0,
      campaigns: 0,
      forgetLeader() {
        this.forgotten++
        this.leader = 0
      },
      campaign() {
        this.campaigns++
      },
      status() {
        return { id: 1, term: this.term, vote: this.vote }
      },
    }
    return {
      raft,
      clock,
      detector: new LeaderFailureDetector(raft as unknown as RawNode, clock, RANDOM, {
        wake: () => undefined,
      }),
    }
  }

  test('makes a follower campaign after a short delay, and again while there is no leader', async () => {
    const { raft, detector, clock } = setUp()
    detector.suspect(3)
    expect(raft).toMatchObject({ forgotten: 0, leader: 2 })
    detector.suspect(2)
    expect(raft).toMatchObject({ forgotten: 1, campaigns: 0 })
    await clock.advance(50)
    expect(raft.campaigns).toBe(1)
    await clock.advance(200)
    detector.suspect(2)
    await clock.advance(50)
    expect(raft.campaigns).toBe(2)
  })

  test('starts elections at growing intervals', async () => {
    const { raft, detector, clock } = setUp()
    const campaignsAtMs: number[] = []
    for (let ms = 0; ms < 3_000; ms += 10) {
      const before = raft.campaigns
      detector.suspect(2)
      await clock.advance(10)
      if (raft.campaigns > before) campaignsAtMs.push(ms)
    }
    const pausesMs = campaignsAtMs.slice(1).map((ms, i) => ms - campaignsAtMs[i]!)
    // 1.5 times the timeout of 100, 200, 400, ... ms, plus half of the jitter.
    expect(pausesMs).toEqual([180, 330, 630, 1_230])
  })

  test('does not start an election while a candidate of a newer term can win', async () => {
    const { raft, detector, clock } = setUp()
    detector.suspect(2)
    Object.assign(raft, { term: 6, vote: 3 })
    await clock.advance(50)
    expect(raft.campaigns).toBe(0)
    await clock.advance(200)
    detector.suspect(2)
    await clock.advance(50)
    expect(raft.campaigns).toBe(1)
  })

  test('is ignored if there is another leader or the node stops', async () => {
    const { raft, detector, clock } = setUp()
    detector.suspect(2)
    raft.leader = 3
    await clock.advance(50)
    detector.suspect(2)
    await clock.advance(50)
    expect(raft).toMatchObject({ forgotten: 1, campaigns: 0 })
    detector.suspect(3)
    detector.stop()
    expect(clock.timerCount).toBe(0)
  })
})
