// The loop and the receiver of messages around a real Raft node, with a disk that the test controls.

import { MessageType } from '@quorumlite/raft'
import { createVirtualClock } from '@quorumlite/testing'
import { encodeRaftFrame } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { MetricRegistry } from '../../../../packages/core/node/src/monitoring/metric-registry.ts'
import { StateMachine } from '../../../../packages/core/node/src/replica/state-machine/state-machine.ts'
import { HistoryCheck } from '../../../../packages/core/node/src/replica/raft/history-check.ts'
import { RaftMessageReceiver } from '../../../../packages/core/node/src/replica/raft/message-receiver.ts'
import {
  type ReadyHandlers,
  ReadyLoop,
} from '../../../../packages/core/node/src/replica/raft/ready-loop.ts'
import { append, message, snapshotAt } from '../../raft/support/messages.ts'
import { Single } from '../../raft/support/single.ts'

const ignore = (): void => undefined

/** Starts a follower that has entry 1. Each of its writes waits until the test ends it. */
function startFollower() {
  const clock = createVirtualClock()
  const { raw: raft, storage } = new Single({ log: [1] })
  const writes: { what: string; succeed: () => void; fail: (cause: Error) => void }[] = []
  const acknowledged: number[] = []
  const failures: unknown[] = []
  const onFailure = (cause: unknown): void => void failures.push(cause)
  const write = (what: string): Promise<void> =>
    new Promise((succeed, fail) => writes.push({ what, succeed, fail }))
  const disk: ConstructorParameters<typeof ReadyLoop>[1] = {
    initialState: () => storage.initialState(),
    async append({ entries = [], hardState }) {
      await write(`entries ${entries.map(({ index }) => index).join()}`)
      storage.append(entries)
      if (hardState) storage.setHardState(hardState)
    },
  }
  const handlers: Partial<ReadyHandlers> = {
    propose: ignore,
    beforeReady: ignore,
    onSoftState: ignore,
    apply: ignore,
    whenApplied: ignore,
    send(_, messages) {
      for (const { type, index } of messages)
        if (type === MessageType.appendResponse) acknowledged.push(index)
    },
    async install(snapshot, hardState) {
      await write(`snapshot ${snapshot.metadata.index}`)
      storage.applySnapshot(snapshot)
      storage.setHardState(hardState)
    },
  }
  const loop = new ReadyLoop(raft, disk, clock, new MetricRegistry(), onFailure)
  loop.start(handlers as ReadyHandlers)
  /** Lets the loop run, and lists the writes that it has begun so far. */
  const begun = async (): Promise<string[]> => {
    loop.wake()
    await clock.advance(1)
    return writes.map(({ what }) => what)
  }
  return { clock, raft, storage, loop, writes, begun, acknowledged, failures, onFailure }
}

function receiveSnapshotAndEntries(): ReturnType<typeof startFollower> {
  const follower = startFollower()
  follower.raft.step(message(MessageType.snapshot, 2, 1, { snapshot: snapshotAt(5, 1, [1, 2, 3]) }))
  follower.raft.step(append(2, 1, [5, 1], [1, 1]))
  return follower
}

test('entries that arrive with a snapshot are written after it, and acknowledged after both', async () => {
  const { raft, writes, begun, acknowledged, failures } = receiveSnapshotAndEntries()
  expect(await begun()).toEqual(['snapshot 5'])
  // This entry must not overtake the two that wait for the snapshot.
  raft.step(append(2, 1, [7, 1], [1]))
  expect(await begun()).toEqual(['snapshot 5'])

  writes[0]!.succeed()
  expect(await begun()).toEqual(['snapshot 5', 'entries 6,7'])
  expect(acknowledged).toEqual([])

  writes[1]!.succeed()
  expect(await begun()).toEqual(['snapshot 5', 'entries 6,7', 'entries 8'])
  expect(acknowledged.at(-1)).toBe(7)
  expect(failures).toEqual([])
})

test('a crash between the two writes leaves no commit index beyond the log', async () => {
  const { raft, storage, writes, begun, failures } = receiveSnapshotAndEntries()
  raft.step(message(MessageType.heartbeat, 2, 1, { commit: 7 }))
  await begun()
  for (const [write, lastIndex] of [5, 7].entries()) {
    writes[write]!.succeed()
    await begun()
    expect(storage.lastIndex()).toBe(lastIndex)
    expect(storage.initialState().hardState.commit).toBe(lastIndex)
  }
  expect(failures).toEqual([])
})

test.each([0, 1])('neither is acknowledged if write %d of the two fails', async (failing) => {
  const { writes, begun, acknowledged, failures } = receiveSnapshotAndEntries()
  const cause = new Error('the disk has failed')
  await begun()
  if (failing === 1) writes[0]!.succeed()
  await begun()
  writes[failing]!.fail(cause)
  expect(await begun()).toHaveLength(failing + 1)
  expect(acknowledged).toEqual([])
  expect(failures).toEqual([cause])
})

test('a node records a conflict if a heartbeat commits entries that it lacks', () => {
  const { clock, raft, loop, failures, onFailure } = startFollower()
  const [leases, network] = [{ onFrame: ignore }, { reconnect: ignore, send: ignore }]
  const state = new StateMachine(Buffer.alloc(16), Buffer.alloc(16))
  const history = new HistoryCheck({
    raft,
    state,
    network,
    clearConflict: ignore,
    storeConflict: async () => {},
    onFailure,
  })
  const options = { raft, history, loop, leases, network, clock, isTakeover: false, onFailure }
  const messages = [message(MessageType.heartbeat, 2, 1, { commit: 2 })]
  new RaftMessageReceiver(options).onFrame(2, encodeRaftFrame({ messages }))
  expect(history.hasDivergedFrom(2)).toBe(true)
  expect(failures).toEqual([])
  expect(raft.commit).toBe(0)
})
