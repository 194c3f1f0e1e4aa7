// A repair runs in the background, so nobody would notice an error that it does not pass on.

import { createVirtualClock } from '@quorumlite/testing'
import { expect, test, vi } from 'vitest'
import { DatabaseAvailability } from '../../../../packages/core/node/src/replica/checkpoint/database-availability.ts'
import {
  type PeerPages,
  Repair,
} from '../../../../packages/core/node/src/replica/integrity/corruption-repair.ts'

const ignore = (): void => undefined
/** Stands for the parts of the replica that the repair only tells to stop serving. */
const silent = new Proxy({}, { get: () => ignore })

test.each([
  ['waits for a peer', false],
  ['fetches pages', true],
])('a storage that fails while a repair %s fails the node', async (_, isConnected) => {
  const clock = createVirtualClock()
  const cause = new Error('the disk has failed')
  const failures: unknown[] = []
  const members = new Map([[2, { nodeId: 2 }]])
  const pinCheckpoint = (): never => {
    throw cause
  }
  const repair = new Repair({
    raft: { id: 1, leader: 2 },
    state: {
      databases: new Map(),
      members: Object.assign(members, { all: () => [{ nodeId: 2 }] }),
    },
    storage: { checkpoint: { index: 3 }, pinCheckpoint },
    network: { isConnected: () => isConnected },
    databases: new DatabaseAvailability({ suspend: async () => undefined, resume: ignore }),
    sql: silent,
    published: silent,
    writes: silent,
    readIndexes: silent,
    queue: silent,
    rebuild: silent,
    stepDown: silent,
    clock,
    onEvent: ignore,
    onFailure: (failure: unknown) => {
      failures.push(failure)
      repair.stop()
    },
  } as never)
  repair.start()
  repair.onDamaged([{ database: 1, pgno: 2 }])
  await clock.advance(10_000)
  expect(failures).toEqual([cause])
})

test("the leader's snapshot interrupts a repair that waits for pages", async () => {
  const clock = createVirtualClock()
  const databases = new DatabaseAvailability({ suspend: async () => undefined, resume: ignore })
  const fetch = vi.fn<PeerPages['fetch']>(() => new Promise(ignore))
  const rebuild = { run: vi.fn<() => void>(), stop: vi.fn<(cause: Error) => void>() }
  const onFailure = vi.fn<(cause: unknown) => void>()
  const repair = new Repair({
    raft: { id: 1, leader: 2 },
    state: {
      databases: new Map(),
      members: Object.assign(new Map(), { all: () => [{ nodeId: 2 }] }),
    },
    storage: { pinCheckpoint: ignore },
    network: { isConnected: () => true },
    databases,
    sql: silent,
    published: silent,
    writes: silent,
    readIndexes: silent,
    queue: silent,
    stepDown: silent,
    peerPages: { fetch },
    rebuild,
    clock,
    onEvent: ignore,
    onFailure,
  } as never)
  repair.start()
  repair.onDamaged([{ database: 1, pgno: 2 }])
  await clock.advance(1_000)
  const [, , isWanted] = fetch.mock.lastCall!
  expect(isWanted()).toBe(true)

  const replace = vi.fn<() => Promise<void>>(async () => undefined)
  const installed = databases.install(replace)
  await clock.advance(1_000)
  expect(replace).toHaveBeenCalled()
  await installed
  expect(isWanted()).toBe(false)
  expect(rebuild.stop).toHaveBeenCalledWith(expect.objectContaining({ code: 'ABORTED' }))
  expect(rebuild.run).not.toHaveBeenCalled()
  expect(onFailure).not.toHaveBeenCalled()
  repair.stop()
})
