import type { RawNode } from '@quorumlite/raft'
import { createVirtualClock } from '@quorumlite/testing'
import { QuorumliteError } from '@quorumlite/wire'
import { beforeEach, expect, test } from 'vitest'
import { ReadConsistency } from '../../../../packages/core/node/src/replica/reads/read-consistency.ts'
import { ReadIndexBatcher } from '../../../../packages/core/node/src/replica/reads/read-index-batcher.ts'
import type { StateMachine } from '../../../../packages/core/node/src/replica/state-machine/state-machine.ts'
import { PublishedIndex } from '../../../../packages/core/sql/src/client/published-index.ts'

const timelineId = new Uint8Array([1])
let clock: ReturnType<typeof createVirtualClock>
let published: PublishedIndex
let stalenessMs: number
let isAlone: boolean
let corruption: QuorumliteError | undefined
let reads: ReadConsistency
let results: string[]

beforeEach(() => {
  clock = createVirtualClock()
  published = new PublishedIndex(5)
  stalenessMs = 0
  isAlone = true
  results = []
  corruption = undefined
  reads = new ReadConsistency({
    nodeId: 1,
    state: { timelineId } as StateMachine,
    published,
    readIndexes: new ReadIndexBatcher({} as RawNode, clock, 1, 1000),
    lease: { readIndex: () => undefined },
    clock,
    limits: { requestTimeoutMs: 10_000 },
    timing: { electionTimeoutMs: 1000 },
    term: () => 1,
    stalenessMs: () => stalenessMs,
    stalls: {
      behindMs: 0,
      blockage: undefined,
      refusal: (why) => new QuorumliteError('UNAVAILABLE', why),
    },
    isAlone: () => isAlone,
    refusal: () => undefined,
    outOfService: () => corruption,
  })
})

function waitFor(index: number, timeoutMs: number): void {
  const fail = (error: unknown): void => void results.push((error as { code: string }).code)
  const run = (): void => void results.push('done')
  reads.waitForPosition({ timelineId, index }, timeoutMs, run, fail)
}

async function advance(durationMs: number): Promise<void> {
  for (let ms = 0; ms < durationMs; ms += 50) {
    await clock.advance(50)
    published.expire(clock.nowMs())
  }
}

test('on the only node of a cluster, a read waits for its position until the timeout', async () => {
  waitFor(5, 3000)
  waitFor(6, 3000)
  waitFor(7, 3000)
  await advance(2500)
  published.advance(6)
  expect(results).toEqual(['done', 'done'])
  await advance(500)
  expect(results).toEqual(['done', 'done', 'TIMEOUT'])
})

test('a node that catches up refuses a read after an election timeout, although it advances', async () => {
  isAlone = false
  waitFor(100, 10_000)
  await advance(500)
  published.advance(6)
  await advance(450)
  expect(results).toEqual([])
  await advance(50)
  expect(results).toEqual(['UNAVAILABLE'])
})

test('without a leader, the wait for a position ends after an election timeout', async () => {
  waitFor(6, 10_000)
  await advance(1500)
  expect(results).toEqual([])
  stalenessMs = 1000
  await advance(500)
  expect(results).toEqual(['NO_LEADER'])
})

test('the wait for a position ends when the databases are discarded because of corruption', () => {
  waitFor(6, 10_000)
  corruption = new QuorumliteError('DIVERGED', 'this node repairs itself')
  published.abandon()
  expect(results).toEqual(['DIVERGED'])
  expect(published.waiting).toBe(0)
})
