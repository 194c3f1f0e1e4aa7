import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import { DEFAULT_NODE_LIMITS } from '../../../../packages/core/node/src/api/resolve-limits.ts'
import { LogRetention } from '../../../../packages/core/node/src/replica/checkpoint/log-retention.ts'

const ENTRY_BYTES = 1_000
const SNAPSHOT_INDEX = 100
const END = 1_000_000
const TRAILING = END - DEFAULT_NODE_LIMITS.trailingEntries

function setUp(freeBytes: number | undefined) {
  const clock = createVirtualClock()
  const peer = { id: 2, match: 0 }
  let compacted = 0
  const storage = {
    firstIndex: () => compacted + 1,
    lastIndex: () => END,
    indexBeforeBytes: (bytes: number, end: number) => Math.max(0, end - bytes / ENTRY_BYTES),
    compact: (index: number) => void (compacted = index),
  }
  const raft = { status: () => ({ peers: [peer] }) }
  const disk = { freeBytes, reserveBytes: 50e6, isLow: false }
  const limits = DEFAULT_NODE_LIMITS
  const retention = new LogRetention(storage as never, raft as never, clock, limits, disk)
  const truncate = (): Promise<number> => retention.truncate(END).then(() => compacted)
  return { clock, peer, retention, truncate }
}

test.each([
  [5e9, SNAPSHOT_INDEX],
  [undefined, SNAPSHOT_INDEX],
  [250e6, END - 200_000],
  [10e6, TRAILING],
])('with %s free bytes, the log after %i is kept for a transfer', async (freeBytes, index) => {
  const { retention, truncate } = setUp(freeBytes)
  await retention.during(2, SNAPSHOT_INDEX, async () => expect(await truncate()).toBe(index))
})

test('a peer may take any time to catch up after a snapshot, as long as it makes progress', async () => {
  const { clock, peer, retention, truncate } = setUp(5e9)
  await retention.during(2, SNAPSHOT_INDEX, () => Promise.resolve())
  for (let minute = 0; minute < 5; minute++) {
    await clock.advance(61_000)
    peer.match += 1_000
    expect(await truncate()).toBe(peer.match)
  }
  await clock.advance(61_000)
  expect(await truncate()).toBe(TRAILING)
})
