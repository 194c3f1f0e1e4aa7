import type { RawNode } from '@quorumlite/raft'
import { createVirtualClock } from '@quorumlite/testing'
import { describe, expect, test } from 'vitest'
import { ReadIndexBatcher } from '../../../../packages/core/node/src/replica/reads/read-index-batcher.ts'

describe('linearizable reads', () => {
  interface FakeRaft {
    contexts: number[]
    outcome: 'accepted' | 'noLeader'
    leader: number
  }

  function setUp(): {
    raft: FakeRaft
    reads: ReadIndexBatcher
    clock: ReturnType<typeof createVirtualClock>
  } {
    const clock = createVirtualClock()
    const raft: FakeRaft & { readIndex(context: number): string } = {
      contexts: [],
      outcome: 'accepted',
      leader: 1,
      readIndex(context) {
        if (this.outcome === 'accepted') this.contexts.push(context)
        return this.outcome
      },
    }
    return {
      raft,
      clock,
      reads: new ReadIndexBatcher(raft as unknown as RawNode, clock, 10, 1_000),
    }
  }

  const record = (
    into: string[],
    name: string,
  ): [(index: number) => void, (error: { code: string }) => void] => [
    (index) => into.push(`${name}@${index}`),
    (error) => into.push(`${name}:${error.code}`),
  ]

  test('share a read index request', () => {
    const { raft, reads } = setUp()
    const seen: string[] = []
    reads.enqueue(...record(seen, 'a'))
    reads.enqueue(...record(seen, 'b'))
    reads.flush()
    reads.enqueue(...record(seen, 'c'))
    reads.flush()
    expect(raft.contexts).toEqual([10])
    expect(reads.onReadStates([{ context: 10, index: 7 }])).toBe(true)
    reads.flush()
    expect(raft.contexts).toEqual([10, 11])
    expect(reads.onReadStates([{ context: 10, index: 7 }])).toBe(false)
    expect(seen).toEqual(['a@7', 'b@7'])
    expect(reads.pending).toBe(1)
  })

  test('wait for a request in flight for at most 5 ms', async () => {
    const { raft, reads, clock } = setUp()
    const seen: string[] = []
    reads.enqueue(...record(seen, 'a'))
    reads.flush()
    reads.enqueue(...record(seen, 'b'))
    await clock.advance(4)
    reads.flush()
    expect(raft.contexts).toEqual([10])
    await clock.advance(1)
    reads.flush()
    expect(raft.contexts).toEqual([10, 11])
    // The response to the older request does not end the newer one.
    reads.enqueue(...record(seen, 'c'))
    reads.onReadStates([{ context: 10, index: 0 }])
    reads.flush()
    expect(raft.contexts).toEqual([10, 11])
    reads.onDroppedReads([11])
    reads.flush()
    expect(raft.contexts).toEqual([10, 11, 12])
  })

  test('are requested again with a new context if a request is lost or dropped', async () => {
    const { raft, reads, clock } = setUp()
    const seen: string[] = []
    reads.enqueue(...record(seen, 'a'))
    reads.flush()
    await clock.advance(600)
    reads.expire()
    reads.flush()
    reads.onDroppedReads([11])
    reads.flush()
    expect(raft.contexts).toEqual([10, 11, 12])
    reads.onReadStates([
      { context: 10, index: 3 },
      { context: 12, index: 9 },
    ])
    expect(seen).toEqual(['a@9'])
  })

  test('fail after their timeout if there is no leader or it does not respond', async () => {
    const { raft, reads, clock } = setUp()
    const seen: string[] = []
    reads.enqueue(...record(seen, 'silent'))
    reads.flush()
    await clock.advance(100)
    raft.outcome = 'noLeader'
    reads.enqueue(...record(seen, 'none'))
    for (let i = 0; i < 3; i++) {
      await clock.advance(500)
      reads.expire()
      reads.flush()
    }
    expect(seen.toSorted()).toEqual(['none:NO_LEADER', 'silent:NO_LEADER'])
    expect(reads.pending).toBe(0)
  })
})
