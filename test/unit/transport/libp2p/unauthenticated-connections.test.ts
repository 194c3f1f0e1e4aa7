import { EventEmitter, once } from 'node:events'
import { connect } from 'node:net'
import { untilSucceeds } from '@quorumlite/harness/wait'
import { createVirtualClock } from '@quorumlite/testing'
import {
  acceptHandshake,
  CLIENT_PROTOCOL,
  initiateHandshake,
  openLibp2pTransport,
  UNAUTHENTICATED_LIMITS,
  toHostPort,
  type Channel,
  type Transport,
} from '@quorumlite/transport'
import { systemRandom } from '@quorumlite/runtime'
import { describe, expect, test } from 'vitest'
import { UnauthenticatedConnections } from '../../../../packages/core/transport/src/libp2p/unauthenticated-connections.ts'

const { timeoutMs, perAddressMax, totalMax } = UNAUTHENTICATED_LIMITS

/** A socket whose peer has greeted like libp2p. */
class Socket extends EventEmitter {
  readonly remoteAddress: string
  readonly readableLength = 0
  destroyed = false
  isAccepted = false
  readonly #unauthenticated: UnauthenticatedConnections

  constructor(unauthenticated: UnauthenticatedConnections, host: number) {
    super()
    this.#unauthenticated = unauthenticated
    this.remoteAddress = `10.0.${host >> 8}.${host % 256}`
    unauthenticated.add(this as never)
    unauthenticated.admit(this as never, () => (this.isAccepted = true))
  }

  read(): void {}

  destroy(): void {
    this.destroyed = true
    this.emit('close')
  }

  /** A handshake succeeds on a stream, which stays open until `closed`. */
  prove(closed: Promise<unknown> = new Promise(() => undefined)): void {
    this.#unauthenticated
      .guardOf(this as never)
      .onProven({ removeGate() {} } as never, 'token', { closed } as never)
  }
}

describe('connections without a handshake', () => {
  const setUp = () => {
    const clock = createVirtualClock()
    const unauthenticated = new UnauthenticatedConnections(UNAUTHENTICATED_LIMITS, clock)
    const dial = (count: number, hostOf: (i: number) => number): Socket[] =>
      Array.from({ length: count }, (_, i) => new Socket(unauthenticated, hostOf(i)))
    return { clock, unauthenticated, dial }
  }
  const closedOf = (sockets: Socket[]): number[] =>
    sockets.flatMap(({ destroyed }, i) => (destroyed ? [i] : []))

  test('are closed after some seconds', async () => {
    const { clock, dial } = setUp()
    const sockets = dial(2, () => 1)
    await clock.advance(timeoutMs - 1)
    sockets[1]!.prove()
    await clock.advance(1)
    expect(closedOf(sockets)).toEqual([0])
  })

  test('include those whose last proven stream was closed', async () => {
    const { clock, dial } = setUp()
    const sockets = dial(2, () => 1)
    for (const socket of sockets) socket.prove(Promise.resolve())
    sockets[1]!.prove()
    await Promise.resolve()
    await clock.advance(timeoutMs)
    expect(closedOf(sockets)).toEqual([0])
  })

  test('of one address wait for a place, and are not refused', async () => {
    const { clock, dial } = setUp()
    const sockets = [...dial(perAddressMax + 3, () => 1), ...dial(1, () => 2)]
    const expectWaiting = async (count: number): Promise<void> => {
      const waiting = async (): Promise<Socket[]> => {
        await clock.advance(0)
        return sockets.filter(({ isAccepted }) => !isAccepted)
      }
      await expect.poll(waiting).toEqual(sockets.slice(-1 - count, -1))
    }
    await expectWaiting(3)
    sockets[0]!.destroy()
    sockets[1]!.prove()
    await expectWaiting(1)
    expect(closedOf(sockets)).toEqual([0])
  })

  test('make room for a new one at the address that has most, the oldest first', () => {
    const { dial } = setUp()
    const sockets = [...dial(3, (i) => i), ...dial(totalMax - 1, () => 9)]
    expect(closedOf(sockets)).toEqual([3, 4])
  })

  test('of many new addresses do not displace the clients of a known one', () => {
    const { dial } = setUp()
    dial(1, () => 0)[0]!.prove()
    const clients = dial(500, () => 0)
    const unauthenticated = dial(2 * totalMax, (i) => i + 1)
    expect(closedOf(clients)).toEqual([])
    expect(closedOf(unauthenticated)).toHaveLength(totalMax + 500)
  })
})

test('over TCP, a handshake frees a connection from the limits for unauthenticated peers', async () => {
  const unauthenticatedLimits = { timeoutMs: 3_600_000, perAddressMax: 2, totalMax: 1 }
  await using node = await openLibp2pTransport({
    listen: ['/ip4/127.0.0.1/tcp/0'],
    unauthenticatedLimits,
  })
  const credential = { role: 'client', key: new Uint8Array(32) }
  const side = { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' }
  // This clock stands still: handshakes never time out.
  const options = { side, clock: createVirtualClock(), random: systemRandom }
  await node.handle(CLIENT_PROTOCOL, (channel) => {
    acceptHandshake(channel, {
      ...options,
      localPeer: node.peerId,
      credentials: [credential],
    }).then(
      () => channel.onFrame((frame) => channel.send(frame.slice())),
      () => undefined,
    )
  })
  // Repeated, because a dial can time out on a busy machine.
  const open = (from: Transport): Promise<Channel> =>
    untilSucceeds(() => from.open(node.addresses[0]!, CLIENT_PROTOCOL))
  await using client = await openLibp2pTransport()
  await using first = await openLibp2pTransport()
  await using second = await openLibp2pTransport()

  const proven = await open(client)
  await initiateHandshake(proven, { ...options, localPeer: client.peerId, credential })
  const idle = await open(first)
  idle.onFrame(() => undefined)
  await open(second)
  await idle.closed

  const echo = new Promise((resolve) => proven.onFrame(() => resolve('echo')))
  proven.send(Uint8Array.of(1))
  expect(await Promise.race([echo, proven.closed])).toBe('echo')
})

test('silent sockets and other protocols do not reach libp2p, or use up the limit of their address', async () => {
  const unauthenticatedLimits = { timeoutMs: 3_600_000, perAddressMax: 1, totalMax: 2 }
  await using node = await openLibp2pTransport({
    listen: ['/ip4/127.0.0.1/tcp/0'],
    unauthenticatedLimits,
  })
  await node.handle(CLIENT_PROTOCOL, () => undefined)
  const { host, port } = toHostPort(node.addresses[0]!)!
  const dial = async (
    greeting: string,
  ): Promise<{ closed: Promise<unknown>; isOpen: () => boolean }> => {
    const socket = connect(port, host)
      .resume()
      .on('error', () => undefined)
    const closed = new Promise((resolve) => socket.on('close', resolve))
    await once(socket, 'connect')
    socket.write(greeting)
    return { closed, isOpen: () => !socket.closed }
  }
  const [oldest, silent, http] = [await dial(''), await dial(''), await dial('GET / HTTP/1.1\r\n')]
  await Promise.all([oldest.closed, http.closed])
  await using client = await openLibp2pTransport()
  await untilSucceeds(() => client.open(node.addresses[0]!, CLIENT_PROTOCOL))
  expect(silent.isOpen()).toBe(true)
  await node.close()
  await silent.closed
})
