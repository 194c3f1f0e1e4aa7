// Peers in separate processes over TCP, because the result depends on the kernel. The child runs the built package.

import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import {
  createIdentity,
  createPeerConnections,
  type Identity,
  loadOrCreateIdentity,
  DialError,
  openLibp2pTransport,
  type PeerConnections,
  type Transport,
} from '@quorumlite/transport'
import { systemClock, systemRandom } from '@quorumlite/runtime'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { untilTrue, unusedPort } from './harnesses.ts'

const FIXTURE = fileURLToPath(new URL('fixtures/connected-peer.mjs', import.meta.url))

let directory: string
let child: Subprocess
let childIdentity: Identity
let port: number
let transport: Transport
let connections: PeerConnections
let events: string[]

beforeEach(async () => {
  directory = makeDirectory('transport')
  childIdentity = await loadOrCreateIdentity(path.join(directory, 'child.key'))
  port = await unusedPort()
  const identity = await createIdentity()
  transport = await openLibp2pTransport({ identity, listen: ['/ip4/127.0.0.1/tcp/0'] })
  events = []
  connections = await createPeerConnections({
    transport,
    clock: systemClock,
    random: systemRandom,
    self: { clusterId: new Uint8Array(16).fill(7), nodeId: 1, storageId: '' },
    key: new Uint8Array(32).fill(1),
    events: {
      onFrame: (id, frame) => events.push(`frame ${id} ${Buffer.from(frame).toString()}`),
      onConnected: (id) => events.push(`up ${id}`),
      onDisconnected: (id) => events.push(`down ${id}`),
      onProcessGone: (id) => events.push(`gone ${id}`),
    },
  })
  await startChild()
  connections.setPeers([
    {
      nodeId: 2,
      peerId: childIdentity.peerId,
      storageId: '',
      addresses: [`/ip4/127.0.0.1/tcp/${port}`],
    },
  ])
  await untilTrue(() => connections.isConnected(2))
})

afterEach(async () => {
  await child.kill()
  await connections.close()
  await transport.close()
  removeDirectory(directory)
})

async function startChild(): Promise<void> {
  const parent = {
    nodeId: 1,
    peerId: transport.peerId,
    storageId: '',
    addresses: transport.addresses,
  }
  const keyFile = path.join(directory, 'child.key')
  const config = { nodeId: 2, keyFile, port, peers: [parent] }
  const options = { stdin: true, output: 'inherit-stderr' } as const
  child = Subprocess.node([FIXTURE, JSON.stringify(config)], options)
  await child.waitForOutput(/^ready/m)
}

/** Sends a frame until it is answered, because frames can be lost when a connection is replaced. */
async function answered(text: string): Promise<void> {
  await untilTrue(() => {
    if (!events.includes('frame 2 answer')) connections.send(2, Buffer.from(text))
    return events.includes('frame 2 answer')
  })
}

it('reports a killed process as gone, until it is back', async () => {
  expect(connections.send(2, Buffer.from('hello'))).toBe(true)
  await answered('hello')
  await child.kill()
  await untilTrue(() => events.filter((event) => event === 'gone 2').length >= 3)
  const changes = events.filter((event) => event === 'down 2' || event === 'gone 2')
  expect(changes.slice(0, 2)).toEqual(['down 2', 'gone 2'])
  expect(changes.filter((event) => event === 'down 2')).toHaveLength(1)
  await startChild()
  await untilTrue(() => events.includes('up 2'))
  events.length = 0
  await answered('again')
  expect(events).not.toContain('gone 2')
})

it('does not report a stopped process, whose dials time out', { tags: ['posix'] }, async () => {
  events.length = 0
  child.freeze()
  connections.send(2, Buffer.from('hello'))
  // The kernel accepts a new connection to the stopped process, but the process does not answer.
  const dialer = await openLibp2pTransport()
  const address = `/ip4/127.0.0.1/tcp/${port}/p2p/${childIdentity.peerId}`
  const failure = await dialer.open(address, '/quorumlite/raft/1', { timeoutMs: 300 }).then(
    () => undefined,
    (error: unknown) => error,
  )
  await dialer.close()
  expect(failure).toBeInstanceOf(DialError)
  expect((failure as DialError).failure).toBe('TIMEOUT')
  expect(events).toEqual([])
  // The peer is not reported when the connection is closed either: the next dial times out, too.
  connections.reconnect(2)
  const reopening = await transport.open(address, '/quorumlite/raft/1').then(
    () => undefined,
    (error: unknown) => error,
  )
  expect((reopening as DialError).failure).toBe('TIMEOUT')
  expect(events).toEqual(['down 2'])
  child.resume()
  await untilTrue(() => events.includes('up 2'))
  expect(events).not.toContain('gone 2')
  events.length = 0
  await answered('hello')
})
