// The contents of a Ready and the order in which the caller has to process them (packages/core/raft/README.md).

import { AssertionError, MessageType } from '@quorumlite/raft'
import { describe, expect, test } from 'vitest'
import { bytes, Cluster, voters } from './support/cluster.ts'
import { append, message } from './support/messages.ts'
import { Single } from './support/single.ts'

const PLAIN = { preVote: false, checkQuorum: false }

describe('a Ready', () => {
  test('is not available without changes', () => {
    const node = new Single(PLAIN)
    expect(node.raw.hasReady()).toBe(false)
    node.raw.tick()
    expect(node.raw.hasReady()).toBe(false)
    expect(node.raw.ready()).toMatchObject({ appendSequence: 0, messages: [], entries: [] })
  })

  test('reports a new leader or role once', () => {
    const node = new Single(PLAIN)
    node.raw.step(message(MessageType.heartbeat, 2, 1, { context: 1 }))
    expect(node.raw.ready().softState).toEqual({ leader: 2, role: 'follower' })
    expect(node.raw.ready().softState).toBeUndefined()
  })

  test('requires a sync for entries, term and vote, but not for the commit index of normal entries', () => {
    const node = new Single(PLAIN)
    node.raw.step(append(2, 1, [0, 0], [1]))
    const first = node.raw.ready()
    expect(first).toMatchObject({ mustSync: true, hardState: { term: 1, vote: 0, commit: 0 } })
    node.persist(first)
    node.raw.advance()
    node.raw.step(append(2, 1, [1, 1], [], 1))
    expect(node.raw.ready()).toMatchObject({
      mustSync: false,
      hardState: { commit: 1 },
      entries: [],
    })
  })

  test('requires a sync for the commit index of a configuration change, because the nodes that know it may be removed', () => {
    const cluster = Cluster.of(voters(1, 2, 3))
    cluster.elect(1)
    const change = { transition: 0, changes: [{ type: 3, nodeId: 3 }], context: bytes('') } as const
    cluster.node(1).raw.proposeConfChange(change)
    cluster.settle([1, 2])
    expect(cluster.node(2).confState.voters).toEqual([1, 2])
    expect(cluster.node(2).syncedHardState.commit).toBe(2)
  })

  test('has append responses to send after the write, and heartbeat responses to send immediately', () => {
    const node = new Single(PLAIN)
    node.raw.step(append(2, 1, [0, 0], [1]))
    node.raw.step(message(MessageType.heartbeat, 2, 1, { context: 1 }))
    const ready = node.raw.ready()
    expect(ready.messages.map(({ type }) => type)).toEqual([MessageType.heartbeatResponse])
    expect(ready.messagesAfterAppend.map(({ type }) => type)).toEqual([MessageType.appendResponse])
  })
})

describe('writes', () => {
  test('are returned one at a time, and entries that arrive during a write are written and acknowledged together', () => {
    const node = new Single(PLAIN)
    node.raw.step(append(2, 1, [0, 0], [1]))
    const first = node.raw.ready()
    node.raw.step(append(2, 1, [1, 1], [1]))
    node.raw.step(append(2, 1, [2, 1], [1, 1]))
    expect(node.raw.hasReady()).toBe(false)
    node.persist(first)
    node.raw.acknowledgeAppend(first.appendSequence)
    const second = node.raw.ready()
    expect(second.entries.map(({ index }) => index)).toEqual([2, 3, 4])
    expect(second.messagesAfterAppend).toMatchObject([{ index: 4, reject: false }])
  })

  test('cause one acknowledgement per leader and term, with the highest index', () => {
    const node = new Single(PLAIN)
    node.raw.step(append(2, 1, [0, 0], [1, 1, 1]))
    node.raw.step(append(2, 1, [0, 0], [1]))
    expect(node.raw.ready().messagesAfterAppend).toMatchObject([{ term: 1, index: 3 }])
    node.raw.step(append(2, 1, [3, 1], [1]))
    node.raw.step(append(2, 3, [4, 1], [3]))
    node.raw.advance()
    expect(node.raw.ready().messagesAfterAppend).toMatchObject([
      { term: 1, index: 4 },
      { term: 3, index: 5 },
    ])
  })

  test('can overlap up to maxAppendsInFlight and must be acknowledged in order', () => {
    const node = new Single({ ...PLAIN, maxAppendsInFlight: 2 })
    const sequences = [1, 2, 3].map((index) => {
      node.raw.step(append(2, 1, [index - 1, index === 1 ? 0 : 1], [1]))
      return node.raw.ready().appendSequence
    })
    expect(sequences[0]).toBeGreaterThan(0)
    expect(sequences[1]).toBeGreaterThan(sequences[0]!)
    expect(sequences[2]).toBe(0)
    expect(() => node.raw.acknowledgeAppend(sequences[1]!)).toThrow(AssertionError)
  })

  test('that were not returned cannot be acknowledged', () => {
    const node = new Single(PLAIN)
    expect(() => node.raw.acknowledgeAppend(1)).toThrow(AssertionError)
    expect(() => node.raw.acknowledgeApply(1)).toThrow(AssertionError)
  })

  test('do not confirm entries that were replaced and restored in the meantime (append ABA)', () => {
    const node = new Single({ ...PLAIN, maxAppendsInFlight: 9, log: [1], term: 1, commit: 1 })
    const take = (...messages: Parameters<typeof node.raw.step>[0][]) => {
      messages.forEach((each) => node.raw.step(each))
      return node.raw.ready()
    }
    // Entry 2 of term 1 is replaced by an entry of term 2, then restored by a leader that still has it.
    const a = take(append(2, 1, [1, 1], [1]))
    const b = take(append(3, 2, [1, 1], [2]))
    const c = take(append(2, 3, [1, 1], [1, 3], 3))
    const write = (ready: typeof a) => {
      node.persist(ready)
      node.raw.acknowledgeAppend(ready.appendSequence)
    }
    write(a)
    write(b)
    // Storage has the entry of term 2 now. If the first acknowledgement counted, this entry would be applied.
    expect(node.storage.term(2)).toBe(2)
    expect(node.raw.status().stableIndex).toBe(1)
    expect(node.raw.ready().committedEntries.map(({ index }) => index)).toEqual([])
    write(c)
    const applied = node.raw.ready().committedEntries
    expect(applied.map(({ index, term }) => [index, term])).toEqual([
      [2, 1],
      [3, 3],
    ])
  })
})

describe('committed entries', () => {
  test('are returned in batches within the limit and without gaps', () => {
    const node = new Single({
      ...PLAIN,
      log: Array.from({ length: 20 }, () => 1),
      commit: 20,
      maxCommittedBytesPerReady: 80,
    })
    const batches: number[][] = []
    while (node.raw.hasReady()) {
      const { committedEntries } = node.raw.ready()
      batches.push(committedEntries.map(({ index }) => index))
      node.raw.advance()
    }
    expect(batches.flat()).toEqual(Array.from({ length: 20 }, (_, i) => i + 1))
    expect(batches.length).toBeGreaterThanOrEqual(7)
    expect(Math.max(...batches.map(({ length }) => length))).toBeLessThanOrEqual(3)
  })

  test('are not returned while the entries to apply reach the limit', () => {
    const node = new Single({
      ...PLAIN,
      log: [1, 1, 1, 1],
      commit: 4,
      maxCommittedBytesPerReady: 60,
    })
    expect(node.raw.ready().committedEntries).toHaveLength(2)
    expect(node.raw.hasReady()).toBe(false)
    node.raw.acknowledgeApply(1)
    expect(node.raw.hasReady()).toBe(false)
    node.raw.acknowledgeApply(2)
    expect(node.raw.ready().committedEntries).toHaveLength(2)
  })

  test('are returned one at a time if the limit is zero', () => {
    const node = new Single({ ...PLAIN, log: [1, 1], commit: 2, maxCommittedBytesPerReady: 0 })
    node.run()
    expect(node.applied).toHaveLength(2)
  })
})
