// Floods against a listening transport, over TCP. `npm run bench -- hostile` sends the same to real nodes.
//
// The tests count what the node does in one turn of the event loop. Each piece of work takes at least
// a certain time, so a slower machine only lowers these counts.

import { createHash } from 'node:crypto'
import { connect } from 'node:net'
import {
  ENDLESS_NEGOTIATION,
  FLOODS,
  sendIncompleteFrame,
} from '@quorumlite/harness/hostile/port-attacks'
import { DATA, frame, negotiation, RawPeer, RESET, SYN } from '@quorumlite/harness/hostile/raw-peer'
import { untilSucceeds } from '@quorumlite/harness/wait'
import { createSeededRandom, randomInteger, systemRandom } from '@quorumlite/runtime'
import { createVirtualClock } from '@quorumlite/testing'
import {
  acceptHandshake,
  BUFFERED_INPUT_BYTES_MAX,
  type Channel,
  CLIENT_PROTOCOL,
  CONNECTION_SLICE_MS,
  generateToken,
  loadToken,
  NEGOTIATION_ANSWERS_MAX,
  openLibp2pTransport,
  UNAUTHENTICATED_LIMITS,
  UNAUTHENTICATED_STREAMS_MAX,
  toHostPort,
  UNPROVEN_STREAM_BYTES_MAX,
  UPGRADE_BYTES_MAX,
} from '@quorumlite/transport'
import { describe, expect, onTestFinished, test } from 'vitest'
import { SEED } from '../../../support/seed.ts'

const TOKEN = { role: 'client', token: await loadToken(generateToken()) }
const SECRET = { role: 'member', key: new Uint8Array(32) }

/** Counts pieces of work, each of which keeps the thread busy for `costMs`. */
class Work {
  total = 0
  mostInOneTurn = 0
  #inThisTurn = 0
  readonly #costMs: number

  constructor(costMs: number) {
    this.#costMs = costMs
  }

  add(): void {
    if (this.#inThisTurn === 0) setImmediate(() => (this.#inThisTurn = 0))
    this.total++
    this.mostInOneTurn = Math.max(this.mostInOneTurn, ++this.#inThisTurn)
    for (const endMs = performance.now() + this.#costMs; performance.now() < endMs;);
  }
}

/** Neither connections nor handshakes time out at this node. */
async function startNode({ streamMs = 0, frameMs = 0 } = {}) {
  const node = await openLibp2pTransport({
    listen: ['/ip4/127.0.0.1/tcp/0'],
    unauthenticatedLimits: { ...UNAUTHENTICATED_LIMITS, timeoutMs: 3_600_000 },
  })
  onTestFinished(() => node.close())
  const [streams, frames, received] = [new Work(streamMs), new Work(frameMs), createHash('sha256')]
  const served = new Set<Channel>()
  const serve = (channel: Channel): void => {
    served.add(channel)
    void channel.closed.then(() => served.delete(channel))
    channel.onFrame((bytes) => {
      frames.add()
      received.update(bytes)
    })
  }
  await node.handle(CLIENT_PROTOCOL, (channel) => {
    streams.add()
    acceptHandshake(channel, {
      side: { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' },
      clock: createVirtualClock(),
      random: systemRandom,
      localPeer: node.peerId,
      credentials: [SECRET],
      findToken: async () => TOKEN.token.verifier,
    }).then(
      () => serve(channel),
      () => undefined,
    )
  })
  const address = node.addresses[0]!
  const dial = async (): Promise<RawPeer> => {
    // Repeated, because a dial can time out on a busy machine.
    const peer = await untilSucceeds(() => RawPeer.dial(address))
    onTestFinished(() => peer[Symbol.asyncDispose]())
    return peer
  }
  return { address, dial, streams, frames, received, served }
}

function openStreams(peer: RawPeer, count: number): void {
  const open = (): Buffer => frame(DATA, SYN, peer.newStreamId(), negotiation(CLIENT_PROTOCOL))
  peer.send(Buffer.concat(Array.from({ length: count }, open)))
}

/** Opens a stream with this content. Resolves with the number of its answers when the node resets it. */
function answersUntilReset(peer: RawPeer, content: Uint8Array): Promise<number> {
  const id = peer.newStreamId()
  let answers = 0
  peer.send(frame(DATA, SYN, id, content))
  return new Promise((resolve) => {
    peer.onFrame = (type, flags, streamId) => {
      if (streamId === id && type === DATA) answers++
      if (streamId === id && flags & RESET) resolve(answers)
    }
  })
}

describe('an unauthenticated peer', () => {
  test.each(Object.keys(FLOODS))('that %s is disconnected', async (name) => {
    const { dial, streams } = await startNode()
    const peer = await dial()
    for (let i = 0; i < 3; i++) {
      FLOODS[name]!(peer)
      await peer.roundTrip()
    }
    expect(peer.isOpen).toBe(false)
    expect(streams.total).toBeLessThanOrEqual(UNAUTHENTICATED_STREAMS_MAX)
  })

  test('is disconnected when all streams of its allowance have failed', async () => {
    const peer = await (await startNode()).dial()
    for (let i = 0; i < UNAUTHENTICATED_STREAMS_MAX - 1; i++) await peer.roundTrip()
    expect(peer.isOpen).toBe(true)
    for (let i = 0; i < 2; i++) await peer.roundTrip()
    expect(peer.isOpen).toBe(false)
  })

  test('gets few answers to an endless negotiation before Noise', async () => {
    const socket = connect(toHostPort((await startNode()).address)!).resume()
    socket.on('error', () => undefined).write(ENDLESS_NEGOTIATION)
    await new Promise((resolve) => socket.on('close', resolve))
    // Each question has 4 bytes, and its answer 10.
    expect(socket.bytesRead).toBeLessThan(3 * UPGRADE_BYTES_MAX)
  })

  test('may open many streams at once, which are served after its first proof', async () => {
    const { dial, streams } = await startNode()
    const peer = await dial()
    const loggedIn = peer.logIn(TOKEN)
    openStreams(peer, 250)
    await loggedIn
    await expect.poll(() => streams.total).toBe(251)
    expect(peer.isOpen).toBe(true)
  })
})

describe('the holder of a token', () => {
  test.each(Object.keys(FLOODS))('that %s stays connected and is served', async (name) => {
    const { dial, frames } = await startNode()
    const peer = await dial()
    const channel = await peer.logIn(TOKEN)
    FLOODS[name]!(peer)
    channel.send(Uint8Array.of(1))
    await expect.poll(() => frames.total).toBe(1)
  })

  test('has its tiny messages read in time slices', async () => {
    const { dial, frames } = await startNode({ frameMs: 0.05 })
    const channel = await (await dial()).logIn(TOKEN)
    for (let i = 0; i < 5000; i++) {
      channel.send(Uint8Array.of(1))
      channel.flush()
    }
    await expect.poll(() => frames.total).toBe(5000)
    // A slice has time for 100, and its last step may add as many. A turn can have three slices.
    expect(frames.mostInOneTurn).toBeLessThan(700)
  })

  test('loses no byte while its connection waits for a quantum', async () => {
    const { dial, frames, received } = await startNode({ frameMs: 1 })
    const channel = await (await dial()).logIn(TOKEN)
    const random = createSeededRandom(SEED)
    const sent = createHash('sha256')
    // A raw peer ignores the window of its stream, so the sum stays below that.
    for (let i = 0; i < 200; i++) {
      const bytes = random.bytes(randomInteger(random, 1, i % 50 ? 2000 : 100_000))
      sent.update(bytes)
      channel.send(bytes)
      channel.flush()
    }
    await expect.poll(() => frames.total).toBe(200)
    expect(received.digest('hex')).toBe(sent.digest('hex'))
  })

  test('cannot hold more than a limit in incomplete frames, and keeps those that fit', async () => {
    const { dial, served } = await startNode()
    const fitting = Math.floor(BUFFERED_INPUT_BYTES_MAX / (15 * 2 ** 20))
    await (await dial()).logIn(TOKEN)
    for (let i = 0; i <= fitting; i++) {
      const peer = await dial()
      await peer.logIn(TOKEN)
      await sendIncompleteFrame(peer)
    }
    // The first stream has no input, and stays open too.
    expect(served.size).toBe(1 + fitting)
  })

  test('cannot negotiate without end, or fill the window of a stream before its handshake', async () => {
    const { dial, streams } = await startNode()
    const peer = await dial()
    await peer.logIn(TOKEN)
    const endless = negotiation(...Array<string>(1000).fill('ls'))
    expect(await answersUntilReset(peer, endless)).toBeLessThanOrEqual(NEGOTIATION_ANSWERS_MAX)
    const early = [negotiation(CLIENT_PROTOCOL), Buffer.alloc(UNPROVEN_STREAM_BYTES_MAX)]
    expect(await answersUntilReset(peer, Buffer.concat(early))).toBe(0)
    expect(streams.total).toBe(1)
  })
})

// A member's connection carries the streams of the clients that it relays.
test.each([
  ['token', TOKEN],
  ['secret', SECRET],
])('new streams of a connection with a %s are started in time slices', async (_, credential) => {
  const { dial, streams } = await startNode({ streamMs: 1 })
  const peer = await dial()
  await peer.logIn(credential)
  openStreams(peer, 200)
  await expect.poll(() => streams.total).toBe(201)
  expect(streams.mostInOneTurn).toBeLessThanOrEqual(3 * CONNECTION_SLICE_MS)
})
