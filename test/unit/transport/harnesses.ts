// The simulated network and libp2p, for tests that run on both.

import assert from 'node:assert'
import net from 'node:net'
import { until } from '@quorumlite/harness/wait'
import {
  createSimulatedNetwork,
  createVirtualClock,
  type SimulatedNetwork,
  type VirtualClock,
} from '@quorumlite/testing'
import { createSeededRandom } from '@quorumlite/runtime'
import { createIdentity, openLibp2pTransport, type Transport } from '@quorumlite/transport'
import type { TransportHarness } from '../../conformance/transport-fixtures.ts'

const TIMEOUT_MS = 20_000

export interface MemoryHarness extends TransportHarness {
  readonly clock: VirtualClock
  readonly network: SimulatedNetwork
}

export function createMemoryHarness(seed: number | string): MemoryHarness {
  const clock = createVirtualClock()
  const network = createSimulatedNetwork({ clock, random: createSeededRandom(seed) })
  let created = 0
  return {
    clock,
    network,
    createTransport: () => Promise.resolve(network.createTransport(`peer${++created}`)),
    refusingAddress: '/memory/missing/p2p/missing',
    withOtherPeerId: (address) => address.replace(/\/p2p\/.*/, '/p2p/other-peer'),
    withoutPeerId: (address) => address.replace(/\/p2p\/.*/, ''),
    settle: (promise) => settleOn(clock, promise),
    async until(condition) {
      assert(await clock.runUntil(condition, TIMEOUT_MS), 'the condition was not met')
    },
    quiesce: () => clock.advance(100),
    [Symbol.asyncDispose]: () => Promise.resolve(),
  }
}

/** Advances the clock until `promise` settles. */
export async function settleOn<T>(clock: VirtualClock, promise: Promise<T>): Promise<T> {
  let settled = false
  const done = (): void => {
    settled = true
  }
  promise.then(done, done)
  assert(await clock.runUntil(() => settled, TIMEOUT_MS), 'the promise never settled')
  return promise
}

export async function createLibp2pHarness(): Promise<TransportHarness> {
  const transports: Transport[] = []
  const { peerId: otherPeerId } = await createIdentity()
  const refusingAddress = `/ip4/127.0.0.1/tcp/${await unusedPort()}/p2p/${otherPeerId}`
  return {
    async createTransport() {
      const transport = await openLibp2pTransport({ listen: ['/ip4/127.0.0.1/tcp/0'] })
      transports.push(transport)
      return transport
    },
    refusingAddress,
    withOtherPeerId: (address) => address.replace(/\/p2p\/.*/, `/p2p/${otherPeerId}`),
    withoutPeerId: (address) => address.replace(/\/p2p\/.*/, ''),
    settle: (promise) => promise,
    until: untilTrue,
    async quiesce() {
      // Earlier loopback packets have arrived after some round trips over another socket.
      for (let i = 0; i < 20; i++) await roundTrip()
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(transports.map((transport) => transport.close()))
    },
  }
}

/** Lets the event loop turn until `condition` holds. */
export async function untilTrue(condition: () => boolean): Promise<void> {
  await until(condition, String(condition), { timeout: TIMEOUT_MS, interval: 0 })
}

/** Returns a port that no server listens on. */
export async function unusedPort(): Promise<number> {
  const server = net.createServer().listen(0, '127.0.0.1')
  await new Promise((resolve) => server.once('listening', resolve))
  const { port } = server.address() as net.AddressInfo
  await new Promise((resolve) => server.close(resolve))
  return port
}

async function roundTrip(): Promise<void> {
  const server = net.createServer((socket) => socket.pipe(socket)).listen(0, '127.0.0.1')
  await new Promise((resolve) => server.once('listening', resolve))
  const socket = net.connect((server.address() as net.AddressInfo).port, '127.0.0.1')
  socket.write('x')
  await new Promise((resolve) => socket.once('data', resolve))
  socket.destroy()
  await new Promise((resolve) => server.close(resolve))
}
