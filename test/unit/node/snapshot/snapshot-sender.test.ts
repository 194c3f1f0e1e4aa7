import { createVirtualClock, type VirtualClock } from '@quorumlite/testing'
import { QuorumliteError, encodeSnapshotFrame } from '@quorumlite/wire'
import { describe, expect, test } from 'vitest'
import type { NodeEvent } from '../../../../packages/core/node/src/api/events.ts'
import { DEFAULT_NODE_LIMITS } from '../../../../packages/core/node/src/api/resolve-limits.ts'
import { LogRetention } from '../../../../packages/core/node/src/replica/checkpoint/log-retention.ts'
import {
  SnapshotSender,
  type SnapshotSenderOptions,
} from '../../../../packages/core/node/src/replica/snapshot/snapshot-sender.ts'
import { SnapshotStream } from '../../../../packages/core/node/src/replica/snapshot/snapshot-stream.ts'
import { StateMachine } from '../../../../packages/core/node/src/replica/state-machine/state-machine.ts'

const PEER = 2
const CHECKPOINT_INDEX = 100
const REQUEST = {
  from: PEER,
  newestIndex: 0,
  ranges: [],
  restIndex: 0,
  corrupt: [],
  codecs: [],
  sharesRanges: true,
  resumed: 0,
}

/** A stream to the peer. `receive` delivers a frame of the peer. */
function streamToPeer(): { channel: never; receive: (bytes: Uint8Array) => void } {
  let listener: (bytes: Uint8Array) => void = () => undefined
  const channel = {
    onFrame: (listens: typeof listener) => (listener = listens),
    closed: new Promise(() => undefined),
    send: () => true,
    pause: () => undefined,
    resume: () => undefined,
    close: () => Promise.resolve(),
    abort: () => undefined,
  }
  return { channel: channel as never, receive: (bytes) => listener(bytes) }
}

/** A sender that cannot reach its peers unless `options` has a network. */
function createSender(
  clock: VirtualClock,
  options: Partial<SnapshotSenderOptions>,
  refreshCheckpoint = () => Promise.resolve(),
): { sender: SnapshotSender; retention: LogRetention; reports: string[]; events: NodeEvent[] } {
  const reports: string[] = []
  const events: NodeEvent[] = []
  const raft = {
    id: 1,
    status: () => ({ peers: [{ id: PEER, match: CHECKPOINT_INDEX }] }),
    reportSnapshot: (_nodeId: number, outcome: string) => reports.push(outcome),
  } as never
  const limits = DEFAULT_NODE_LIMITS
  const storage = {} as never
  const retention = new LogRetention(storage, raft, clock, limits, {} as never)
  const sender = new SnapshotSender(
    {
      raft,
      loop: { wake: () => undefined },
      repair: { onDamaged: () => undefined },
      clock,
      limits,
      storage,
      retention,
      databases: { corruption: undefined },
      compression: { codecs: [] } as never,
      network: { openStream: () => Promise.reject(new Error('there is no peer')) },
      onEvent: (event) => void events.push(event),
      ...options,
    },
    refreshCheckpoint,
  )
  return { sender, retention, reports, events }
}

function emptyCheckpoint(): unknown {
  const state = new StateMachine(new Uint8Array(16), new Uint8Array(16)).encode()
  const confState = {
    voters: [1, PEER],
    learners: [],
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  }
  return {
    checkpoint: { index: CHECKPOINT_INDEX, term: 1, confState, state },
    [Symbol.dispose]: () => undefined,
  }
}

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

test.each([
  { transferMs: 1_000, lastIndex: 1_000_000, trailing: 900_000 },
  { transferMs: 59_000, lastIndex: 1_000_000, trailing: 900_000 },
  // Entries of a MiB: `trailingBytes` keeps fewer of them than `trailingEntries`.
  { transferMs: 0, lastIndex: 5_000, trailing: 4_936 },
])(
  'after a transfer of $transferMs ms, a peer behind $trailing has a minute to catch up from the log',
  async ({ transferMs, lastIndex, trailing }) => {
    const clock = createVirtualClock()
    const { channel, receive } = streamToPeer()
    const { sender, retention, reports } = createSender(clock, {
      storage: { pinCheckpoint: emptyCheckpoint, lastIndex: () => lastIndex } as never,
      network: { openStream: () => Promise.resolve(channel) },
    })
    sender.send({ to: PEER, term: 1 } as never)
    await nextTurn()
    receive(encodeSnapshotFrame({ kind: 'request', value: REQUEST }))
    await nextTurn()
    expect(retention.neededFrom(trailing)).toBe(CHECKPOINT_INDEX)
    await clock.advance(transferMs)
    const answer = { accepted: true, reason: '', newestIndex: 0 }
    receive(encodeSnapshotFrame({ kind: 'response', value: answer }))
    await nextTurn()
    expect(reports).toEqual(['finished'])
    await clock.advance(59_000)
    expect(retention.neededFrom(trailing)).toBe(CHECKPOINT_INDEX)
    await clock.advance(2_000)
    expect(retention.neededFrom(trailing)).toBe(Infinity)
  },
)

test('a snapshot requested by the Raft node during a repair is reported as failed, so that it is requested again', async () => {
  const clock = createVirtualClock()
  let endCheckpoint = (): void => undefined
  const { sender, reports } = createSender(
    clock,
    {
      databases: { corruption: new QuorumliteError('DIVERGED', 'a page is corrupt') },
    },
    () => new Promise((resolve) => (endCheckpoint = () => resolve())),
  )
  const served = sender.serve(new SnapshotStream(streamToPeer().channel, clock), REQUEST)
  sender.send({ to: PEER, term: 1 } as never)
  endCheckpoint()
  await expect(served).rejects.toThrow('a page is corrupt')
  expect(reports).toEqual(['failed'])
})

test('the progress says how often the peer has resumed, not how many ranges it has', async () => {
  const { channel, receive } = streamToPeer()
  const { sender } = createSender(createVirtualClock(), {
    storage: { pinCheckpoint: emptyCheckpoint, lastIndex: () => CHECKPOINT_INDEX } as never,
    network: { openStream: () => Promise.resolve(channel) },
  })
  sender.send({ to: PEER, term: 1 } as never)
  await nextTurn()
  const ranges = [{ database: 1, pgno: 64, index: 90 }]
  receive(encodeSnapshotFrame({ kind: 'request', value: { ...REQUEST, ranges, resumed: 3 } }))
  await nextTurn()
  expect(sender.progress(PEER)?.resumed).toBe(3)
})

describe('a failed transfer', () => {
  async function fail(sender: SnapshotSender, to: number): Promise<void> {
    sender.send({ to, term: 1 } as never)
    await nextTurn()
  }

  test('is reported immediately, and then once a minute with the last reason', async () => {
    const clock = createVirtualClock()
    const openStream = (): Promise<never> => Promise.reject(new Error(`at ${clock.nowMs()} ms`))
    const { sender, events } = createSender(clock, { network: { openStream } })
    for (let i = 0; i < 4; i++) {
      await fail(sender, 3)
      await clock.advance(20_000)
    }
    expect(events).toEqual([
      {
        kind: 'snapshotFailed',
        nodeId: 3,
        message: expect.stringContaining('at 0 ms'),
        attempts: 1,
      },
      {
        kind: 'snapshotFailed',
        nodeId: 3,
        message: expect.stringContaining('at 60000 ms'),
        attempts: 4,
      },
    ])
  })

  test('is reported for each peer', async () => {
    const { sender, events } = createSender(createVirtualClock(), {})
    await fail(sender, 2)
    await fail(sender, 3)
    expect(events).toMatchObject([
      { nodeId: 2, attempts: 1 },
      { nodeId: 3, attempts: 1 },
    ])
  })
})
