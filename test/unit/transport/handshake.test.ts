import {
  acceptHandshake,
  type AcceptOptions,
  type Channel,
  type Credential,
  HANDSHAKE_FRAME_BYTES_MAX,
  ACCEPT_TIMEOUT_MS,
  type HandshakeResult,
  initiateHandshake,
  type InitiateOptions,
  type Transport,
} from '@quorumlite/transport'
import { createSeededRandom } from '@quorumlite/runtime'
import {
  decodeHandshakeFrame,
  encodeHandshakeFrame,
  type HandshakeFrame,
  OWN_VERSIONS,
  PROTOCOL_VERSION,
  PROTOCOL_VERSION_MIN,
  QuorumliteError,
} from '@quorumlite/wire'
import { beforeEach, describe, expect, it } from 'vitest'
import { createMemoryHarness, type MemoryHarness, settleOn } from './harnesses.ts'

const PROTOCOL = '/quorumlite/raft/1'
const CLUSTER = new Uint8Array(16).fill(7)
const MEMBER: Credential = { role: 'member', key: new Uint8Array(32).fill(1) }
const READER: Credential = { role: 'read', key: new Uint8Array(32).fill(2) }
const WRONG_CREDENTIAL: Credential = { role: 'member', key: new Uint8Array(32).fill(3) }
const NONCE = new Uint8Array(32).fill(9)

let harness: MemoryHarness
let initiator: Transport
let responder: Transport
const random = createSeededRandom('handshake')

beforeEach(async () => {
  harness = createMemoryHarness('handshake')
  initiator = await harness.createTransport()
  responder = await harness.createTransport()
})

function initiate(
  channel: Channel,
  changes: Partial<InitiateOptions> = {},
): Promise<HandshakeResult> {
  return initiateHandshake(channel, {
    localPeer: initiator.peerId,
    side: { clusterId: CLUSTER, nodeId: 1, storageId: 'storage-1' },
    credential: MEMBER,
    clock: harness.clock,
    random,
    ...changes,
  })
}

function accept(channel: Channel, changes: Partial<AcceptOptions> = {}): Promise<HandshakeResult> {
  return acceptHandshake(channel, {
    localPeer: responder.peerId,
    side: { clusterId: CLUSTER, nodeId: 2, storageId: 'storage-2' },
    credentials: [READER, MEMBER],
    clock: harness.clock,
    random,
    ...changes,
  })
}

/** Opens a channel with `start` on one end and `serve` on the other. Returns the results of both. */
async function run<A, B>(
  start: (channel: Channel) => Promise<A>,
  serve: (channel: Channel) => Promise<B>,
): Promise<{ started: PromiseSettledResult<A>; served: PromiseSettledResult<B> }> {
  let serving: Promise<PromiseSettledResult<B>> | undefined
  await responder.handle(PROTOCOL, (channel) => {
    serving = outcome(serve(channel))
  })
  const channel = await settle(initiator.open(responder.addresses[0]!, PROTOCOL))
  const started = await settle(outcome(start(channel)))
  return { started, served: await settle(serving!) }
}

function settle<T>(promise: Promise<T>): Promise<T> {
  return settleOn(harness.clock, promise)
}

async function outcome<T>(promise: Promise<T>): Promise<PromiseSettledResult<T>> {
  const [result] = await Promise.allSettled([promise])
  return result
}

function failure(result: PromiseSettledResult<unknown>): QuorumliteError {
  expect(result.status).toBe('rejected')
  const { reason } = result as PromiseRejectedResult
  expect(reason).toBeInstanceOf(QuorumliteError)
  return reason as QuorumliteError
}

function value<T>(result: PromiseSettledResult<T>): T {
  if (result.status === 'rejected') throw result.reason
  return result.value
}

/** One end without a protocol: the test sends and receives single frames. */
function rawSide(channel: Channel): {
  send(frame: HandshakeFrame): void
  next(): Promise<HandshakeFrame>
} {
  const frames: Uint8Array[] = []
  let wake = (): void => {}
  channel.onFrame((frame) => {
    frames.push(frame.slice())
    wake()
  })
  return {
    send: (frame) => void channel.send(encodeHandshakeFrame(frame)),
    async next() {
      if (frames.length === 0) await new Promise<void>((resolve) => (wake = resolve))
      return decodeHandshakeFrame(frames.shift()!)
    },
  }
}

function hello(changes: object = {}): HandshakeFrame {
  const base = { ...OWN_VERSIONS, nonce: NONCE }
  return { kind: 'hello', value: { ...base, ...changes } }
}

describe('a handshake', () => {
  it('returns to each side the identity and the credential of the other', async () => {
    const { started, served } = await run((channel) => initiate(channel), accept)
    expect(value(started)).toEqual({
      remoteNonce: expect.any(Uint8Array),
      remote: {
        peerId: responder.peerId,
        clusterId: CLUSTER,
        nodeId: 2,
        storageId: 'storage-2',
      },
      version: PROTOCOL_VERSION,
      role: 'member',
    })
    expect(value(served).remote.nodeId).toBe(1)
    expect(value(served).remote.peerId).toBe(initiator.peerId)
    expect(value(served).role).toBe('member')
  })

  it('accepts any of several credentials and returns the one that was used', async () => {
    const client = { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' }
    const { served } = await run(
      (channel) => initiate(channel, { credential: READER, side: client }),
      accept,
    )
    expect(value(served).role).toBe('read')
  })

  it('does not lose frames that follow it immediately', async () => {
    const received: string[] = []
    await run(
      async (channel) => {
        await initiate(channel)
        channel.send(new TextEncoder().encode('from initiator'))
        // The frames of the responder arrive before a listener is set.
        await new Promise<void>((resolve) => void harness.clock.setTimer(50, resolve))
        channel.onFrame((frame) => received.push(Buffer.from(frame).toString()))
      },
      async (channel) => {
        await accept(channel)
        channel.send(new Uint8Array(HANDSHAKE_FRAME_BYTES_MAX + 1))
        channel.send(new TextEncoder().encode('from responder'))
        channel.onFrame((frame) => received.push(Buffer.from(frame).toString()))
      },
    )
    await harness.quiesce()
    expect(received).toContain('from initiator')
    expect(received).toContain('from responder')
    expect(received).toHaveLength(3)
  })

  it('allows the responder to receive large frames afterwards', async () => {
    const lengths: number[] = []
    await run(
      async (channel) => {
        await initiate(channel)
        channel.send(new Uint8Array(HANDSHAKE_FRAME_BYTES_MAX + 1))
      },
      async (channel) => {
        await accept(channel)
        channel.onFrame((frame) => lengths.push(frame.byteLength))
      },
    )
    await harness.quiesce()
    expect(lengths).toEqual([HANDSHAKE_FRAME_BYTES_MAX + 1])
  })
})

describe('a handshake is refused', () => {
  it('to an initiator with a wrong secret, on both sides', async () => {
    const { started, served } = await run(
      (channel) => initiate(channel, { credential: WRONG_CREDENTIAL }),
      accept,
    )
    expect(failure(started).code).toBe('AUTHENTICATION_FAILED')
    expect(failure(served).code).toBe('AUTHENTICATION_FAILED')
  })

  it('to a responder that does not know the secret', async () => {
    const { started } = await run(
      (channel) => initiate(channel),
      async (channel) => {
        const side = rawSide(channel)
        await side.next()
        side.send(hello())
        await side.next()
        side.send({ kind: 'proof', value: { mac: new Uint8Array(32) } })
      },
    )
    expect(failure(started).code).toBe('AUTHENTICATION_FAILED')
  })

  it('to a responder that reflects the proof of the initiator', async () => {
    const { started } = await run(
      (channel) => initiate(channel),
      async (channel) => {
        const side = rawSide(channel)
        await side.next()
        side.send(hello())
        side.send(await side.next())
      },
    )
    expect(failure(started).code).toBe('AUTHENTICATION_FAILED')
  })

  it('to a replayed proof of an earlier handshake', async () => {
    const sent: Uint8Array[] = []
    await run((channel) => {
      const send = channel.send.bind(channel)
      channel.send = (frame) => {
        sent.push(frame.slice())
        return send(frame)
      }
      return initiate(channel)
    }, accept)
    expect(sent).toHaveLength(3)
    const { started, served } = await run(async (channel) => {
      const side = rawSide(channel)
      channel.send(sent[0]!)
      await side.next()
      channel.send(sent[1]!)
      return side.next()
    }, accept)
    expect(failure(served).code).toBe('AUTHENTICATION_FAILED')
    expect(value(started)).toMatchObject({
      kind: 'refusal',
      value: { code: 'AUTHENTICATION_FAILED' },
    })
  })

  it('to a man in the middle who forwards all frames', async () => {
    const middle = await harness.createTransport()
    await middle.handle(PROTOCOL, (near) => {
      void middle.open(responder.addresses[0]!, PROTOCOL).then((far) => {
        near.onFrame((frame) => far.send(frame.slice()))
        far.onFrame((frame) => near.send(frame.slice()))
      })
    })
    let serving: Promise<PromiseSettledResult<HandshakeResult>> | undefined
    await responder.handle(PROTOCOL, (channel) => {
      serving = outcome(accept(channel))
    })
    const address = harness.withoutPeerId(middle.addresses[0]!)
    const channel = await settle(initiator.open(address, PROTOCOL, { anyPeer: true }))
    const started = await settle(outcome(initiate(channel)))
    expect(failure(started).code).toBe('AUTHENTICATION_FAILED')
    expect(failure(await settle(serving!)).code).toBe('AUTHENTICATION_FAILED')
  })

  it('between two clusters, on both sides', async () => {
    const side = { clusterId: new Uint8Array(16).fill(8), nodeId: 1, storageId: '' }
    const { started, served } = await run((channel) => initiate(channel, { side }), accept)
    expect(failure(started).code).toBe('WRONG_CLUSTER')
    expect(failure(served).code).toBe('WRONG_CLUSTER')
  })

  it('if the peer is older than the previous release', async () => {
    const { started, served } = await run(async (channel) => {
      const side = rawSide(channel)
      side.send(hello({ version: PROTOCOL_VERSION_MIN - 1, versionMin: 1 }))
      return side.next()
    }, accept)
    expect(failure(served).code).toBe('PROTOCOL_VERSION')
    expect(value(started)).toMatchObject({ kind: 'refusal', value: { code: 'PROTOCOL_VERSION' } })
  })

  it('without a common version, with a hint', async () => {
    const { started, served } = await run(async (channel) => {
      const side = rawSide(channel)
      side.send(hello({ version: 99, versionMin: 99 }))
      return side.next()
    }, accept)
    expect(failure(served).code).toBe('PROTOCOL_VERSION')
    const answer = value(started)
    expect(answer).toMatchObject({ kind: 'refusal', value: { code: 'PROTOCOL_VERSION' } })
    expect(answer.kind === 'refusal' && answer.value.hint).toMatch(/Upgrade/)
  })

  it('if a hello was changed in transit, for example to force an older version', async () => {
    const { started, served } = await run((channel) => {
      const send = channel.send.bind(channel)
      channel.send = (bytes) => {
        const frame = decodeHandshakeFrame(bytes)
        if (frame.kind !== 'hello') return send(bytes)
        return send(
          encodeHandshakeFrame({
            ...frame,
            value: { ...frame.value, version: PROTOCOL_VERSION + 1 },
          }),
        )
      }
      return initiate(channel)
    }, accept)
    expect(failure(started).code).toBe('AUTHENTICATION_FAILED')
    expect(failure(served).code).toBe('AUTHENTICATION_FAILED')
  })

  it('by the initiator before the responder has accepted the channel', async () => {
    const { started, served } = await run(
      (channel) =>
        initiate(channel, { admit: () => new QuorumliteError('STORAGE_ID_MISMATCH', 'no') }),
      accept,
    )
    expect(failure(started).code).toBe('STORAGE_ID_MISMATCH')
    expect(failure(served).code).toBe('STORAGE_ID_MISMATCH')
  })

  it('without telling an id to either side, if the secrets differ', async () => {
    const sent: Uint8Array[] = []
    const recorded = (channel: Channel): Channel => {
      const send = channel.send.bind(channel)
      channel.send = (frame) => {
        sent.push(frame.slice())
        return send(frame)
      }
      return channel
    }
    await run(
      (channel) => initiate(recorded(channel), { credential: WRONG_CREDENTIAL }),
      (channel) => accept(recorded(channel)),
    )
    const kinds = sent.map((frame) => decodeHandshakeFrame(frame).kind)
    expect(kinds).toEqual(['hello', 'hello', 'proof', 'refusal'])
    expect(Buffer.concat(sent).includes('storage-')).toBe(false)
    expect(Buffer.concat(sent).includes(Buffer.from(CLUSTER))).toBe(false)
  })

  it('by the admission check, with its code and hint, but only after a valid proof', async () => {
    const refusal = new QuorumliteError('REMOVED', 'node 1 was removed', { hint: 'join again' })
    let checks = 0
    const admit = (): QuorumliteError => {
      checks += 1
      return refusal
    }
    const unauthenticated = await run(
      (channel) => initiate(channel, { credential: WRONG_CREDENTIAL }),
      (channel) => accept(channel, { admit }),
    )
    expect(failure(unauthenticated.started).code).toBe('AUTHENTICATION_FAILED')
    expect(checks).toBe(0)
    const { started, served } = await run(
      (channel) => initiate(channel),
      (channel) => accept(channel, { admit }),
    )
    expect(checks).toBe(1)
    expect(failure(served)).toBe(refusal)
    expect(failure(started)).toMatchObject({
      code: 'REMOVED',
      message: 'node 1 was removed',
      hint: 'join again',
    })
  })

  it('to a peer that sends nothing, after a timeout', async () => {
    const startMs = harness.clock.nowMs()
    const { started, served } = await run((channel) => channel.closed, accept)
    expect(failure(served).code).toBe('TIMEOUT')
    expect(value(started)).toBeInstanceOf(QuorumliteError)
    expect(harness.clock.nowMs() - startMs).toBeGreaterThanOrEqual(ACCEPT_TIMEOUT_MS)
  })

  it('by an initiator whose peer sends nothing', async () => {
    const { started } = await run(
      (channel) => initiate(channel),
      (channel) => channel.closed,
    )
    expect(failure(started).code).toBe('TIMEOUT')
  })

  it.each([
    ['random bytes', new Uint8Array(100).fill(0xff)],
    ['an empty frame', new Uint8Array(0)],
    ['a proof without a hello', encodeHandshakeFrame({ kind: 'proof', value: { mac: NONCE } })],
    ['a short nonce', encodeHandshakeFrame(hello({ nonce: new Uint8Array(4) }))],
  ])('to %s', async (_, frame) => {
    const { started, served } = await run(async (channel) => {
      const side = rawSide(channel)
      channel.send(frame)
      return side.next()
    }, accept)
    expect(failure(served).code).toBe('MALFORMED')
    expect(value(started)).toMatchObject({ kind: 'refusal', value: { code: 'MALFORMED' } })
  })

  it('to a frame that is too large for a handshake', async () => {
    const { served } = await run(async (channel) => {
      channel.send(new Uint8Array(HANDSHAKE_FRAME_BYTES_MAX + 1))
      await channel.closed
    }, accept)
    expect(failure(served).code).toBe('FRAME_TOO_LARGE')
  })

  it('to an initiator that does not wait for the response', async () => {
    const { served } = await run(async (channel) => {
      const side = rawSide(channel)
      side.send(hello())
      await side.next()
      side.send({ kind: 'proof', value: { mac: new Uint8Array(32) } })
      for (let i = 0; i < 1000; i++) channel.send(new Uint8Array(1000))
      await channel.closed
    }, accept)
    expect(failure(served).code).toBe('AUTHENTICATION_FAILED')
  })
})
