import {
  createPeerConnections,
  type HandshakeSide,
  CONNECTION_FRESH_MS,
  CONNECTION_SILENCE_MS,
  type PeerConnections,
  type PeerConnectionsOptions,
  type Transport,
} from '@quorumlite/transport'
import { createSeededRandom } from '@quorumlite/runtime'
import { PEER_QUEUE_BYTES_MAX } from '@quorumlite/wire'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { createMemoryHarness, type MemoryHarness } from './harnesses.ts'

const CLUSTER = new Uint8Array(16).fill(7)
const KEY = new Uint8Array(32).fill(1)

interface Node {
  readonly nodeId: number
  readonly transport: Transport
  readonly connections: PeerConnections
  /** Events like `up 2` or `gone 1`. */
  readonly events: string[]
  readonly frames: string[]
}

let harness: MemoryHarness

afterEach(async () => {
  await harness.clock.advance(10_000)
})

function nameOf(nodeId: number): string {
  return `node${nodeId}`
}

async function start(
  nodeId: number,
  peers: readonly number[],
  changes: Partial<PeerConnectionsOptions> & { readonly storageId?: string } = {},
): Promise<Node> {
  const transport = harness.network.createTransport(nameOf(nodeId))
  return startOn(transport, nodeId, peers, changes)
}

async function startOn(
  transport: Transport,
  nodeId: number,
  peers: readonly number[],
  changes: Partial<PeerConnectionsOptions> & { readonly storageId?: string } = {},
): Promise<Node> {
  const events: string[] = []
  const frames: string[] = []
  const { storageId = `storage${nodeId}`, ...options } = changes
  const self: HandshakeSide = { clusterId: CLUSTER, nodeId, storageId }
  const connections = await createPeerConnections({
    transport,
    clock: harness.clock,
    random: createSeededRandom(`connections ${nodeId}`),
    self,
    key: KEY,
    events: {
      onFrame: (from, frame) => frames.push(`${from}: ${Buffer.from(frame).toString()}`),
      onConnected: (id) => events.push(`up ${id}`),
      onDisconnected: (id) => events.push(`down ${id}`),
      onProcessGone: (id) => events.push(`gone ${id}`),
      onRefused: (id, error) => events.push(`refused ${id} ${error.code}`),
    },
    ...options,
  })
  const node: Node = { nodeId, transport, connections, events, frames }
  setPeers(node, peers)
  return node
}

function setPeers(node: Node, peers: readonly number[]): void {
  node.connections.setPeers(
    peers.map((nodeId) => ({
      nodeId,
      peerId: nameOf(nodeId),
      storageId: `storage${nodeId}`,
      addresses: [`/memory/${nameOf(nodeId)}`],
    })),
  )
}

function send(node: Node, to: number, text: string): boolean {
  return node.connections.send(to, new TextEncoder().encode(text))
}

async function connected(...nodes: Node[]): Promise<void> {
  await harness.until(() =>
    nodes.every((node) =>
      nodes.every((other) => other === node || node.connections.isConnected(other.nodeId)),
    ),
  )
}

async function startPair(seed: number | string = 1): Promise<[Node, Node]> {
  harness = createMemoryHarness(seed)
  const one = await start(1, [1, 2])
  const two = await start(2, [1, 2])
  await connected(one, two)
  await harness.quiesce()
  one.events.length = 0
  two.events.length = 0
  return [one, two]
}

describe('connections', () => {
  it('are established between all nodes and carry frames in both directions, in order', async () => {
    harness = createMemoryHarness(1)
    const nodes = await Promise.all([1, 2, 3].map((id) => start(id, [1, 2, 3])))
    await connected(...nodes)
    for (const node of nodes) {
      for (let i = 0; i < 100; i++) {
        for (const to of nodes) if (to !== node) send(node, to.nodeId, `${i}`)
      }
    }
    await harness.until(() => nodes.every(({ frames }) => frames.length === 200))
    for (const node of nodes) {
      for (const from of nodes) {
        if (from === node) continue
        const expected = Array.from({ length: 100 }, (_, i) => `${from.nodeId}: ${i}`)
        expect(node.frames.filter((each) => each.startsWith(`${from.nodeId}:`))).toEqual(expected)
      }
      expect(node.events.toSorted()).toEqual(
        [1, 2, 3].filter((id) => id !== node.nodeId).map((id) => `up ${id}`),
      )
    }
  })

  it('queue frames during the first dial', async () => {
    harness = createMemoryHarness(1)
    const one = await start(1, [2])
    const two = await start(2, [1])
    expect(send(one, 2, 'early')).toBe(true)
    expect(one.connections.sentBytes(2)).toBe(0)
    await harness.until(() => two.frames.length === 1)
    expect(two.frames).toEqual(['1: early'])
    expect(one.connections.sentBytes(2)).toBe('early'.length)
    expect(one.connections.sentBytes(9)).toBe(0)
  })

  it('send queued frames before frames that are sent in onConnected', async () => {
    harness = createMemoryHarness(1)
    const events = {
      onFrame: () => {},
      onConnected: () => void one.connections.send(2, new TextEncoder().encode('second')),
    }
    const one: Node = await start(1, [2], { events })
    const two = await start(2, [1])
    send(one, 2, 'first')
    await harness.until(() => two.frames.length === 2)
    expect(two.frames).toEqual(['1: first', '1: second'])
  })

  it('drop frames for a node that is down', async () => {
    harness = createMemoryHarness(1)
    const one = await start(1, [2])
    expect(send(one, 3, 'unknown')).toBe(false)
    send(one, 2, 'old')
    await harness.clock.advance(3000)
    expect(send(one, 2, 'dropped')).toBe(false)
    expect(one.events).toEqual([])
    const two = await start(2, [1])
    await connected(one, two)
    send(one, 2, 'new')
    await harness.until(() => two.frames.length > 0)
    expect(two.frames).toEqual(['1: new'])
  })

  it.each(Array.from({ length: 30 }, (_, i) => i))(
    'keep one connection when both nodes dial at the same time (seed %i)',
    async (seed) => {
      harness = createMemoryHarness(seed)
      // A round trip takes much longer than the node with the higher id waits before it dials.
      harness.network.setDelay({ minMs: 50, maxMs: 250 })
      const channels = { opened: 0, closed: 0 }
      const transports = [1, 2].map((id) =>
        counting(harness.network.createTransport(nameOf(id)), channels),
      )
      const one = await startOn(transports[0]!, 1, [2])
      const two = await startOn(transports[1]!, 2, [1])
      await connected(one, two)
      await harness.clock.advance(5000)
      const downs = [...one.events, ...two.events].filter((event) => event.startsWith('down'))
      expect(downs).toEqual([])
      expect(channels.opened - channels.closed).toBe(1)
      send(one, 2, 'a')
      send(two, 1, 'b')
      await harness.until(() => one.frames.length === 1 && two.frames.length === 1)
    },
  )

  it('are established once an address is known', async () => {
    harness = createMemoryHarness(1)
    const one = await start(1, [])
    const two = await start(2, [])
    const peer = { nodeId: 2, peerId: nameOf(2), storageId: '' }
    one.connections.setPeers([{ ...peer, addresses: [] }])
    await harness.clock.advance(1000)
    expect(harness.clock.timerCount).toBe(0)
    one.connections.setPeers([
      { ...peer, addresses: ['/memory/nowhere', ...two.transport.addresses] },
    ])
    await connected(one, two)
  })

  it('are accepted from a node that is not in the list of peers, which may be outdated', async () => {
    harness = createMemoryHarness(1)
    const lagging = await start(1, [])
    const leader = await start(9, [1])
    await connected(lagging, leader)
    send(leader, 1, 'append')
    await harness.until(() => lagging.frames.length === 1)
    expect(send(lagging, 9, 'ack')).toBe(true)
    await harness.until(() => leader.frames.length === 1)
    setPeers(lagging, [2])
    await harness.quiesce()
    expect(lagging.connections.isConnected(9)).toBe(true)
  })
})

/** Counts the raft channels that `transport` opened, and those of them that closed. */
describe('a peer that is down for long', () => {
  it('is dialled every 10 seconds, and connects at once when it is back', async () => {
    harness = createMemoryHarness(1)
    const transport = harness.network.createTransport(nameOf(1))
    const open = vi.spyOn(transport, 'open')
    const one = await startOn(transport, 1, [2])
    await harness.clock.advance(100_000)
    open.mockClear()
    await harness.clock.advance(100_000)
    expect(open.mock.calls.length).toBeGreaterThanOrEqual(9)
    expect(open.mock.calls.length).toBeLessThanOrEqual(11)
    const two = await start(2, [1])
    await harness.clock.advance(500)
    expect([one.connections.isConnected(2), two.connections.isConnected(1)]).toEqual([true, true])
  })

  it('is dialled at once when its addresses change', async () => {
    harness = createMemoryHarness(1)
    const one = await start(1, [])
    const peer = { nodeId: 2, peerId: nameOf(2), storageId: 'storage2' }
    one.connections.setPeers([{ ...peer, addresses: ['/memory/elsewhere'] }])
    await harness.clock.advance(200_000)
    await start(2, [])
    one.connections.setPeers([{ ...peer, addresses: [`/memory/${nameOf(2)}`] }])
    await harness.clock.advance(500)
    expect(one.connections.isConnected(2)).toBe(true)
  })
})

function counting(transport: Transport, channels: { opened: number; closed: number }): Transport {
  const open = transport.open.bind(transport)
  transport.open = async (...parameters) => {
    const channel = await open(...parameters)
    channels.opened += 1
    void channel.closed.then(() => (channels.closed += 1))
    return channel
  }
  return transport
}

describe('connections are refused', () => {
  it('to a node with a different secret', async () => {
    harness = createMemoryHarness(1)
    const one = await start(1, [2])
    const two = await start(2, [1], { key: new Uint8Array(32).fill(2) })
    await harness.until(() => one.events.length > 0 && two.events.length > 0)
    expect(one.events[0]).toBe('refused 2 AUTHENTICATION_FAILED')
    expect(two.events[0]).toBe('refused 1 AUTHENTICATION_FAILED')
    expect(one.connections.isConnected(2)).toBe(false)
  })

  it('to a node of another cluster', async () => {
    harness = createMemoryHarness(1)
    const one = await start(1, [2])
    await start(2, [], { self: { clusterId: new Uint8Array(16), nodeId: 2, storageId: 'x' } })
    await harness.until(() => one.events.length > 0)
    expect(one.events).toEqual(['refused 2 WRONG_CLUSTER'])
  })

  it('to a removed node, and closed once it is removed', async () => {
    harness = createMemoryHarness(1)
    const removed = new Set<number>()
    const one = await start(1, [2], { isRemoved: (id) => removed.has(id) })
    const two = await start(2, [1])
    await connected(one, two)
    await harness.quiesce()
    removed.add(2)
    setPeers(one, [])
    expect(one.connections.isConnected(2)).toBe(false)
    await harness.until(() => two.events.some((event) => event.startsWith('refused')))
    expect(two.events).toEqual(['up 1', 'down 1', 'refused 1 REMOVED'])
    expect(one.events).toEqual(['up 2', 'down 2'])
  })

  it('to a known key with another data directory', async () => {
    harness = createMemoryHarness(1)
    const one = await start(1, [2])
    const two = await start(2, [1], { storageId: 'empty' })
    await harness.until(() => two.events.length > 0 && one.events.length > 0)
    expect(two.events[0]).toBe('refused 1 STORAGE_ID_MISMATCH')
    expect(one.events[0]).toBe('refused 2 STORAGE_ID_MISMATCH')
    expect(one.connections.isConnected(2)).toBe(false)
  })

  it("to a member under another member's node id", async () => {
    harness = createMemoryHarness(1)
    const one = await start(1, [2])
    const impostor = await startOn(harness.network.createTransport('impostor'), 2, [1])
    await harness.until(() => impostor.events.length > 0)
    expect(impostor.events).toEqual(['refused 1 WRONG_PEER'])
    expect(one.events).toEqual([])
  })
})

describe('a disconnected peer', () => {
  it('whose process was killed is reported as gone repeatedly until it has restarted', async () => {
    const [one, two] = await startPair()
    const killedMs = harness.clock.nowMs()
    harness.network.kill('node2')
    await harness.until(() => one.events.includes('gone 2'))
    expect(harness.clock.nowMs() - killedMs).toBeLessThan(50)
    expect(one.events).toEqual(['down 2', 'gone 2'])
    await harness.clock.advance(1000)
    const repeated = one.events.filter((event) => event === 'gone 2').length
    expect(repeated).toBeGreaterThanOrEqual(8)
    expect(repeated).toBeLessThanOrEqual(14)
    expect(send(one, 2, 'not connected')).toBe(false)
    await two.connections.close()
    const again = await start(2, [1])
    await connected(one, again)
    one.events.length = 0
    await harness.clock.advance(3000)
    expect(one.events).toEqual([])
  })

  it('is also reported by the node with the higher id', async () => {
    const [, two] = await startPair()
    harness.network.kill('node1')
    await harness.until(() => two.events.includes('gone 1'))
    expect(two.events).toEqual(['down 1', 'gone 1'])
  })

  it('that hangs is not reported as gone, because dials time out', async () => {
    const [one] = await startPair()
    harness.network.freeze('node2')
    await harness.clock.advance(CONNECTION_SILENCE_MS - 1000)
    expect(one.events).toEqual([])
    one.connections.reconnect(2)
    await harness.clock.advance(20_000)
    expect(one.events).toEqual(['down 2'])
  })

  it('behind a partition is not reported as gone', async () => {
    for (const [from, to] of [
      ['node1', 'node2'],
      ['node2', 'node1'],
    ] as const) {
      const [one, two] = await startPair()
      harness.network.partition(from, to)
      one.connections.reconnect(2)
      two.connections.reconnect(1)
      await harness.clock.advance(10_000)
      expect([...one.events, ...two.events].filter((event) => event.startsWith('gone'))).toEqual([])
      expect(one.connections.isConnected(2) && two.connections.isConnected(1)).toBe(false)
      harness.network.heal()
      await connected(one, two)
    }
  })

  it('whose connection was reset is connected again and not reported as gone', async () => {
    const [one, two] = await startPair()
    harness.network.resetConnections('node1', 'node2')
    await harness.until(() => one.events.includes('up 2') && two.events.includes('up 1'))
    expect(one.events).toEqual(['down 2', 'up 2'])
    expect(two.events).toEqual(['down 1', 'up 1'])
  })

  it('that was never connected is not reported as gone', async () => {
    harness = createMemoryHarness(1)
    const one = await start(1, [2])
    await harness.clock.advance(5000)
    expect(one.events).toEqual([])
  })

  it('that is known to be away is dialled rarely, and connects at once when it returns', async () => {
    harness = createMemoryHarness(1)
    const one = await start(1, [])
    const dials = vi.spyOn(one.transport, 'open')
    const away = { nodeId: 2, peerId: 'node2', storageId: '', addresses: ['/memory/node2'] }
    one.connections.setPeers([{ ...away, awaySinceMs: 1 }])
    await harness.clock.advance(25_000)
    expect(dials.mock.calls.length).toBeLessThanOrEqual(3)
    await start(2, [1])
    await harness.clock.advance(1000)
    expect(one.events).toEqual(['up 2'])
  })

  it('whose machine was restarted replaces the old connection, which still looks open', async () => {
    const [one, two] = await startPair()
    harness.network.loseMachine('node2')
    await two.connections.close()
    await harness.clock.advance(CONNECTION_FRESH_MS)
    expect(one.events).toEqual([])
    const again = await start(2, [1])
    await harness.until(() => one.events.length === 2 && again.connections.isConnected(1))
    expect(one.events).toEqual(['down 2', 'up 2'])
    send(one, 2, 'a')
    send(again, 1, 'b')
    await harness.until(() => again.frames.length === 1 && one.frames.length === 1)
  })

  it('that has not answered for a long time gets a new connection', async () => {
    const [one, two] = await startPair()
    harness.network.freeze('node2')
    for (let i = 0; i < 60 && !one.events.includes('down 2'); i++) {
      send(one, 2, 'heartbeat')
      await harness.clock.advance(100)
    }
    expect(one.events).toEqual(['down 2'])
    harness.network.thaw('node2')
    await harness.until(() => one.connections.isConnected(2) && two.connections.isConnected(1))
    await harness.quiesce()
    two.frames.length = 0
    send(one, 2, 'again')
    await harness.until(() => two.frames.length === 1)
  })
})

describe('a slow peer', () => {
  it('fills a bounded queue; further frames are dropped, and it is not reported as gone', async () => {
    const [one, two] = await startPair()
    harness.network.freeze('node2')
    const frameBytes = 1024 * 1024
    // A leading zero byte would make it a control frame.
    const frame = (): Uint8Array => new Uint8Array(frameBytes).fill(1)
    let taken = 0
    while (one.connections.send(2, frame())) {
      taken += 1
      expect(taken * frameBytes).toBeLessThan(2 * PEER_QUEUE_BYTES_MAX)
      await harness.clock.advance(1)
    }
    expect(taken * frameBytes).toBeGreaterThanOrEqual(PEER_QUEUE_BYTES_MAX)
    expect(one.events).toEqual([])
    harness.network.thaw('node2')
    await harness.until(() => two.frames.length === taken)
    expect(one.connections.send(2, frame())).toBe(true)
    await harness.until(() => two.frames.length === taken + 1)
    expect(one.events).toEqual([])
  })
})

describe('closing', () => {
  it('sends queued frames, and leaves no timer and no dial', async () => {
    const [one, two] = await startPair()
    const three = await start(3, [1, 2, 4])
    send(one, 2, 'last words')
    const closing = Promise.all([one, two, three].map(({ connections }) => connections.close()))
    await harness.settle(closing)
    await Promise.all([one, two, three].map(({ transport }) => transport.close()))
    await harness.clock.advance(10_000)
    expect(harness.clock.timerCount).toBe(0)
    expect(two.events.filter((event) => event.startsWith('gone'))).toEqual([])
  })
})

describe('closing with a peer that hangs', () => {
  it('ends after a timeout', async () => {
    const [one] = await startPair()
    harness.network.freeze('node2')
    one.connections.send(2, new Uint8Array(100))
    await harness.settle(one.connections.close())
    expect(one.events).toEqual(['down 2'])
  })
})

describe('a simulated run', () => {
  it('is the same for the same seed only', async () => {
    const history = async (seed: number): Promise<string[]> => {
      harness = createMemoryHarness(seed)
      const log: string[] = []
      const note = (id: number, what: string): void => {
        log.push(`${harness.clock.nowMs()} ${id} ${what}`)
      }
      const nodes = await Promise.all(
        [1, 2, 3].map((id) =>
          start(id, [1, 2, 3], {
            events: {
              onFrame: (from) => note(id, `frame ${from}`),
              onConnected: (peer) => note(id, `up ${peer}`),
              onDisconnected: (peer) => note(id, `down ${peer}`),
              onProcessGone: (peer) => note(id, `gone ${peer}`),
            },
          }),
        ),
      )
      for (let i = 0; i < 30; i++) {
        for (const node of nodes) for (const to of nodes) send(node, to.nodeId, `${i}`)
        await harness.clock.advance(20)
        if (i === 10) harness.network.resetConnections('node1', 'node2')
        if (i === 15) harness.network.kill('node3')
      }
      return log
    }
    const first = await history(5)
    expect(first.length).toBeGreaterThan(100)
    expect(await history(5)).toEqual(first)
    expect(await history(6)).not.toEqual(first)
  })
})

it('a node that is not among the peers is forgotten when its connection ends', async () => {
  const [one, two] = await startPair()
  setPeers(one, [1])
  send(one, 2, 'still connected')
  await harness.until(() => two.frames.length === 1)
  expect(one.connections.sentBytes(2)).toBeGreaterThan(0)
  void two.connections.close()
  await harness.until(() => one.events.includes('down 2'))
  expect(one.connections.sentBytes(2)).toBe(0)
})
