import { createSimulatedDisk, createVirtualClock, type VirtualClock } from '@quorumlite/testing'
import { openStorage, type GroupStorage } from '@quorumlite/storage'
import type { Channel } from '@quorumlite/transport'
import { decodeSnapshotFrame, encodeSnapshotFrame, type SnapshotFrame } from '@quorumlite/wire'
import { beforeEach, describe, expect, test } from 'vitest'
// Internal to the package.
import { inlineCompression } from '../../../../packages/node/src/replica/snapshot/compression.ts'
import { PageChunkEncoder } from '../../../../packages/node/src/replica/snapshot/page-chunk-codec.ts'
import { SnapshotStream } from '../../../../packages/node/src/replica/snapshot/snapshot-stream.ts'
import { StateMachine } from '../../../../packages/node/src/replica/state-machine/state-machine.ts'
import { SnapshotReceiver } from '../../../../packages/node/src/replica/snapshot/snapshot-receiver.ts'

const CONF = { voters: [1, 2, 3], learners: [], votersOutgoing: [], learnersNext: [] }
const conf = { ...CONF, autoLeave: false }
const STATE = new StateMachine(Buffer.alloc(16), Buffer.alloc(16)).encode()
/** The last entry that this node has applied. */
const APPLIED = 5

let clock: VirtualClock
let group: GroupStorage
let receiver: SnapshotReceiver

beforeEach(async () => {
  clock = createVirtualClock()
  const disk = createSimulatedDisk({ random: { next: () => 0 } })
  const storage = await openStorage({ ...disk.open() })
  group = storage.group(1)
  await group.append({
    hardState: { term: 1, vote: 0, commit: APPLIED },
    entries: [1, 2, 3, 4, 5].map((index) => ({ index, term: 1, type: 0, data: Buffer.of(1) })),
  })
  using writer = group.beginCheckpoint(3)
  await writer.finish({ index: 3, term: 1, confState: conf, state: STATE })
  const state = new StateMachine(Buffer.alloc(16), Buffer.alloc(16))
  state.appliedIndex = APPLIED
  receiver = new SnapshotReceiver({
    group: 1,
    raft: { id: 2, step: () => 'ignored' } as never,
    loop: { wake: () => undefined },
    state,
    storage: group,
    clock,
    compression: inlineCompression,
    network: { openStream: () => Promise.reject(new Error('there is no peer')) },
  })
})

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

/** The other end of one transfer. */
class Sender {
  readonly received: SnapshotFrame[] = []
  readonly over: Promise<void>
  #deliver: (bytes: Uint8Array) => void = () => undefined
  #close: (cause?: Error) => void = () => undefined

  constructor() {
    const closed = new Promise<Error | undefined>((resolve) => (this.#close = resolve))
    const channel = {
      onFrame: (deliver: (bytes: Uint8Array) => void) => (this.#deliver = deliver),
      send: (bytes: Uint8Array) => this.received.push(decodeSnapshotFrame(bytes)) > 0,
      pause: () => undefined,
      resume: () => undefined,
      close: () => Promise.resolve(this.#close()),
      abort: (cause: Error) => this.#close(cause),
      closed,
    }
    const stream = new SnapshotStream(channel as unknown as Channel, clock)
    const accepted = receiver.accept(stream, { group: 1, term: 1, from: 1 })
    this.over = accepted.catch(() => undefined)
  }

  async receivedRequest(): Promise<Extract<SnapshotFrame, { kind: 'request' }>['value']> {
    for (;;) {
      const [first] = this.received
      if (first?.kind === 'request') return first.value
      await nextTurn()
    }
  }

  send(frame: SnapshotFrame): void {
    this.#deliver(encodeSnapshotFrame(frame))
  }

  async breakOff(): Promise<void> {
    this.#close(new Error('the connection broke'))
    await this.over
  }
}

/** A transfer of a checkpoint at 9 that breaks when its first page has arrived. */
async function stageSomePages(): Promise<void> {
  const sender = new Sender()
  expect((await sender.receivedRequest()).newestIndex).toBe(APPLIED)
  const metadata = { index: 9, term: 1, confState: conf }
  const tables = Object.assign(StateMachine.decode(STATE), {
    appliedIndex: 9,
    appliedTerm: 1,
    confState: conf,
  })
  sender.send({ kind: 'begin', value: { metadata, state: tables.encode(), pagesTotal: 2 } })
  const data = new Uint8Array(4096)
  const pages = [{ pgno: 1, data, hash: new Uint8Array(8), changedIndex: 9 }]
  const encoder = new PageChunkEncoder(inlineCompression, [])
  const chunk = await encoder.encode({ database: 1, throughPgno: 1, pages, shared: [], absent: [] })
  sender.send({ kind: 'pages', value: chunk })
  while ((receiver.progress?.pagesDone ?? 0) === 0) await nextTurn()
  await sender.breakOff()
}

async function refuse(newestIndex: number): Promise<void> {
  const sender = new Sender()
  expect((await sender.receivedRequest()).newestIndex).toBe(9)
  sender.send({ kind: 'response', value: { accepted: false, reason: 'too new', newestIndex } })
  await sender.over
}

describe("staged pages of a later checkpoint than the sender's", () => {
  test("are deleted if the sender's checkpoint is recent enough for this node", async () => {
    await stageSomePages()
    await refuse(7)
    const sender = new Sender()
    const { newestIndex, ranges } = await sender.receivedRequest()
    expect([newestIndex, ranges]).toEqual([APPLIED, []])
    await sender.breakOff()
  })

  test("are kept if the sender's checkpoint is too old for this node", async () => {
    await stageSomePages()
    await refuse(4)
    const sender = new Sender()
    const { newestIndex, ranges } = await sender.receivedRequest()
    expect([newestIndex, ranges.length]).toEqual([9, 1])
    await sender.breakOff()
  })

  test('are kept if the stream breaks', async () => {
    await stageSomePages()
    const broken = new Sender()
    expect((await broken.receivedRequest()).ranges).toHaveLength(1)
    await broken.breakOff()
    const sender = new Sender()
    expect((await sender.receivedRequest()).ranges).toHaveLength(1)
    await sender.breakOff()
  })
})

test('a request says how often the staged pages were resumed, until they are deleted', async () => {
  async function requestAndBreak(): Promise<unknown> {
    const sender = new Sender()
    const { resumed } = await sender.receivedRequest()
    expect(receiver.progress?.resumed).toBe(resumed)
    await sender.breakOff()
    return resumed
  }
  await stageSomePages()
  expect([await requestAndBreak(), await requestAndBreak()]).toEqual([1, 2])
  await refuse(7)
  expect(await requestAndBreak()).toBe(0)
})
