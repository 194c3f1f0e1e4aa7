import { once } from 'node:events'
import { connect } from 'node:net'
import { createVirtualClock } from '@quorumlite/testing'
import {
  acceptHandshake,
  CLIENT_PROTOCOL,
  initiateHandshake,
  openLibp2pTransport,
  STRANGER_LIMITS,
  toHostPort,
  type Channel,
  type Transport,
} from '@quorumlite/transport'
import { systemRandom } from '@quorumlite/runtime'
import { describe, expect, test, vi } from 'vitest'
import { StrangerConnections } from '../../../packages/transport/src/libp2p/stranger-connections.ts'
import { multiaddr } from '@quorumlite/transport/vendor/libp2p'

const { timeoutMs, perAddressMax, totalMax } = STRANGER_LIMITS

class Socket extends EventTarget {
  readonly remoteAddr: ReturnType<typeof multiaddr>
  isOpen: boolean

  constructor(strangers: StrangerConnections, host: number, port: number) {
    super()
    this.remoteAddr = multiaddr(`/ip4/10.0.0.${host}/tcp/${port}`)
    this.isOpen = strangers.admit(this as never)
  }

  get status(): string {
    return this.isOpen ? 'open' : 'aborted'
  }

  abort(): void {
    this.isOpen = false
    this.dispatchEvent(new Event('close'))
  }
}

describe('connections without a handshake', () => {
  test('are closed after some seconds', async () => {
    const clock = createVirtualClock()
    const strangers = new StrangerConnections(STRANGER_LIMITS, clock)
    const [idle, client] = [new Socket(strangers, 1, 1), new Socket(strangers, 1, 2)]
    await clock.advance(timeoutMs - 1)
    strangers.release(client.remoteAddr, new Promise(() => undefined))
    await clock.advance(1)
    expect([idle.isOpen, client.isOpen]).toEqual([false, true])
  })

  test('include those whose last proven stream was closed', async () => {
    const clock = createVirtualClock()
    const strangers = new StrangerConnections(STRANGER_LIMITS, clock)
    const sockets = [new Socket(strangers, 1, 1), new Socket(strangers, 1, 2)] as const
    for (const { remoteAddr } of sockets) strangers.release(remoteAddr, Promise.resolve())
    strangers.release(sockets[1].remoteAddr, new Promise(() => undefined))
    await Promise.resolve()
    await clock.advance(timeoutMs)
    expect(sockets.map(({ isOpen }) => isOpen)).toEqual([false, true])
  })

  test('are limited for each address', () => {
    const strangers = new StrangerConnections(STRANGER_LIMITS, createVirtualClock())
    const sockets = Array.from(
      { length: perAddressMax + 1 },
      (_, i) => new Socket(strangers, 1, i + 1),
    )
    expect(sockets.findIndex(({ isOpen }) => !isOpen)).toBe(perAddressMax)
    expect(new Socket(strangers, 2, 1).isOpen).toBe(true)
    sockets[0]!.abort()
    expect(new Socket(strangers, 1, 1).isOpen).toBe(true)
  })

  test('of many addresses make room for a new one, the oldest first', () => {
    const strangers = new StrangerConnections(STRANGER_LIMITS, createVirtualClock())
    const sockets = Array.from(
      { length: totalMax + 2 },
      (_, i) => new Socket(strangers, i % 100, i + 1),
    )
    expect(sockets.flatMap(({ isOpen }, i) => (isOpen ? [] : [i]))).toEqual([0, 1])
  })
})

test('over TCP, a handshake frees a connection from the limits for strangers', async () => {
  const strangerLimits = { timeoutMs: 3_600_000, perAddressMax: 2, totalMax: 1 }
  await using node = await openLibp2pTransport({ listen: ['/ip4/127.0.0.1/tcp/0'], strangerLimits })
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
    vi.waitFor(() => from.open(node.addresses[0]!, CLIENT_PROTOCOL), 60_000)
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
  const strangerLimits = { timeoutMs: 3_600_000, perAddressMax: 1, totalMax: 2 }
  await using node = await openLibp2pTransport({ listen: ['/ip4/127.0.0.1/tcp/0'], strangerLimits })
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
  await vi.waitFor(() => client.open(node.addresses[0]!, CLIENT_PROTOCOL), 60_000)
  expect(silent.isOpen()).toBe(true)
  await node.close()
  await silent.closed
})
