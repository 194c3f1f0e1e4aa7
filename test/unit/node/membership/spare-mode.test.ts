import { createVirtualClock } from '@quorumlite/testing'
import { expect, test, vi } from 'vitest'
import { SpareMode } from '../../../../packages/core/node/src/replica/membership/spare-mode.ts'

test('a promoted spare whose read index is lost asks again, and serves when it has caught up', () => {
  const enqueue = vi.fn<(onIndex: (index: number) => void, onLost: () => void) => void>()
  const messages = { isSpare: true }
  const spare = new SpareMode({
    raft: { id: 4 },
    state: {},
    messages,
    readIndexes: { enqueue },
    published: { whenPublished: (_: number, onPublished: () => void) => onPublished() },
    knownMembers: [],
    network: { peers: [] },
    clock: createVirtualClock(),
    onMembersChanged: () => undefined,
  } as never)
  spare.tick()
  messages.isSpare = false
  spare.tick()
  spare.tick()
  expect(enqueue).toHaveBeenCalledTimes(1)

  enqueue.mock.lastCall![1]()
  spare.tick()
  expect(enqueue).toHaveBeenCalledTimes(2)
  expect(spare.isActive).toBe(true)
  enqueue.mock.lastCall![0](7)
  expect(spare.isActive).toBe(false)
})
