import type { NodeKeyFiles, NodeOptions } from '@quorumlite/node'
import { systemRandom } from '@quorumlite/runtime'
import {
  CLIENT_PROTOCOL,
  createIdentity,
  initiateHandshake,
  NODE_KEYS_PROTOCOL,
  RAFT_PROTOCOL,
  signKeyRotation,
  SNAPSHOT_PROTOCOL,
  type Channel,
  type Identity,
  type Transport,
} from '@quorumlite/transport'
import { encodeKeyHistory, type Member } from '@quorumlite/wire'
import { afterEach, expect, test, vi } from 'vitest'
import type { InlineCluster } from '../../support/inline-cluster.ts'
import { ListedCluster } from '../../support/listed-cluster.ts'
import { replicate, SLOW_DISKS, underWrites } from './under-writes.ts'

const ALL = [0, 1, 2]
/** For each machine, the key of each generation. */
const KEYS = await Promise.all(ALL.map(() => Promise.all(ALL.map(() => createIdentity()))))
const keyOf = (machine: number, generation: number): Identity => KEYS[machine]![generation - 1]!
let listed: ListedCluster
let cluster: InlineCluster
let shared: Partial<NodeOptions>

afterEach(() => cluster.close())

async function bootstrapCluster(options: Partial<NodeOptions> = {}): Promise<void> {
  listed = new ListedCluster(SLOW_DISKS, 'addresses')
  cluster = listed.inline
  shared = options
  for (const [i, machine] of cluster.machines.entries()) {
    machine.peerId = keyOf(i, 1).peerId
    machine.keyFiles = keyFilesOf(i)
    await start(i, options.keyGeneration ?? 1)
  }
  await listed.startAll()
}

function keyFilesOf(i: number): NodeKeyFiles {
  let generation = 1
  return {
    current: async () => keyOf(i, generation),
    next: async () => keyOf(i, generation + 1),
    advance: async () => void (cluster.machines[i]!.peerId = keyOf(i, ++generation).peerId),
  }
}

function start(i: number, keyGeneration: number): Promise<void> {
  return listed.start(listed.servers[i]!, { ...shared, keyGeneration })
}

async function restart(i: number, keyGeneration: number): Promise<void> {
  await cluster.stopNode(i)
  await start(i, keyGeneration)
  const machine = cluster.machines[i]!
  await cluster.until(() => !!machine.node && !!machine.health?.ready, 'restarted node')
}

function membersOn(i: number): Member[] {
  return cluster.machines[i]!.node?.server.replica.state.members.all() ?? []
}

/** Waits until all nodes have recorded these generations, for the same three voters. */
async function expectGenerations(...generations: number[]): Promise<void> {
  const keys = generations.map((generation, i) => keyOf(i, generation).peerId)
  const isRecorded = (i: number): boolean =>
    membersOn(i)
      .map(({ peerId }) => peerId)
      .join() === keys.join()
  await cluster.until(() => ALL.every(isRecorded) && listed.isComplete(), 'record of the keys')
  expect(listed.voters).toEqual([1, 2, 3])
  expect(membersOn(0).map(({ addresses }) => addresses)).toEqual(
    keys.map((key, i) => [`/memory/host-${i}/p2p/${key}`]),
  )
}

/** Opens a stream to node 1, with the cluster secret, as node 3 or as a client. */
async function open(transport: Transport, protocol: string, nodeId: 0 | 3): Promise<Channel> {
  const { info, server } = cluster.node(0)
  const side = {
    clusterId: server.replica.state.clusterId,
    nodeId,
    storageId: membersOn(0)[2]!.storageId,
  }
  const channel = await cluster.run(transport.open(info.addresses[0]!, protocol))
  const credential = { role: 'member', key: cluster.key }
  await cluster.run(
    initiateHandshake(channel, {
      localPeer: transport.peerId,
      side,
      credential,
      clock: cluster.clock,
      random: systemRandom,
    }),
  )
  channel.onFrame(() => undefined)
  return channel
}

test.each([
  ['without', {}],
  ['with', { peers: ALL.map((i) => `/memory/host-${i}/p2p/${keyOf(i, 1).peerId}`) }],
])('no write fails while all nodes rotate their keys, %s peer ids in peers', async (_, options) => {
  await bootstrapCluster(options)
  const entries = membersOn(0).map(({ entry }) => entry)
  const client = await cluster.connect({ addresses: membersOn(0)[0]!.addresses })
  await underWrites(cluster, client, async () => {
    for (const i of ALL) await restart(i, 2)
    await expectGenerations(2, 2, 2)
  })
  expect(membersOn(0).map(({ entry }) => entry)).toEqual(entries)
})

test('only a higher generation than before replaces the key', async () => {
  await bootstrapCluster({ keyGeneration: 5 })
  for (const generation of [5, 1, 5]) await restart(0, generation)
  for (const generation of [7, 7]) await restart(1, generation)
  await expectGenerations(1, 2, 1)
})

test('a member that has missed two rotations of the others forms a majority with one of them', async () => {
  await bootstrapCluster()
  const client = await listed.connect()
  cluster.crash(2)
  for (const generation of [2, 3]) for (const i of [0, 1]) await restart(i, generation)
  cluster.crash(0)
  await restart(2, 1)
  await replicate(cluster, client)
  await restart(0, 3)
  await expectGenerations(3, 3, 1)
})

test('nodes that all return with new keys find each other, and their client finds them', async () => {
  await bootstrapCluster()
  const client = await listed.connect()
  for (const i of ALL) cluster.crash(i)
  for (const i of ALL) await start(i, 2)
  await expectGenerations(2, 2, 2)
  await replicate(cluster, client)
})

test.each([
  ['next', 1],
  ['advance', 2],
] as const)(
  'after a power failure at the step %s, the node has generation %i',
  async (step, generation) => {
    await bootstrapCluster()
    const stalled = vi
      .spyOn(cluster.machines[1]!.keyFiles!, step)
      .mockReturnValueOnce(new Promise<never>(() => undefined))
    await cluster.stopNode(1)
    await start(1, 2)
    await cluster.until(() => stalled.mock.calls.length > 0, step)
    cluster.crash(1, 'all')
    await restart(1, 1)
    await expectGenerations(1, generation, 1)
  },
)

test('a retired key loses its streams, opens no new one, and cannot name a successor', async () => {
  await bootstrapCluster()
  await cluster.stopNode(2)
  const thief = cluster.network.createTransport(keyOf(2, 1).peerId, { listen: false })
  const stream = await open(thief, CLIENT_PROTOCOL, 3)
  await restart(2, 2)
  expect(await cluster.run(stream.closed, 5_000)).toBeInstanceOf(Error)

  const { peerId } = await createIdentity()
  const signed = signKeyRotation(keyOf(2, 1), peerId)
  const forged = { ...signed, from: keyOf(2, 2).peerId }
  const announcement = await open(thief, NODE_KEYS_PROTOCOL, 0)
  announcement.send(
    encodeKeyHistory({ nodeId: 3, rotations: [signed, forged, { ...forged, signature: '!' }] }),
  )
  await cluster.run(announcement.closed)
  for (const transport of [thief, cluster.network.createTransport(peerId, { listen: false })]) {
    for (const protocol of [RAFT_PROTOCOL, SNAPSHOT_PROTOCOL, CLIENT_PROTOCOL]) {
      await expect(open(transport, protocol, 3)).rejects.toMatchObject({ code: 'WRONG_PEER' })
    }
  }
  await expectGenerations(1, 1, 2)
})

test.each([1, 2])(
  'a disk from before a rotation, started with generation %i, names its key and the remedy',
  async (generation) => {
    await bootstrapCluster()
    const client = await listed.connect()
    await cluster.stopNode(2)
    const snapshot = cluster.machines[2]!.disk.copy()
    await restart(2, 2)
    await expectGenerations(1, 1, 2)
    await cluster.stopNode(2)

    // The restored machine lacks the key that the cluster knows, so its rotation creates another.
    const machine = { ...cluster.machines[2]!, disk: snapshot, peerId: keyOf(2, 1).peerId }
    let key = keyOf(2, 1)
    machine.keyFiles = {
      current: async () => key,
      next: async () => keyOf(2, 3),
      advance: async () => void (machine.peerId = (key = keyOf(2, 3)).peerId),
    }
    cluster.machines[2] = machine
    await start(2, generation)
    await cluster.clock.advance(10_000)
    expect(machine.health?.reason).toMatch(/does not accept this node's key.*with an empty one/)

    listed.wipe(listed.servers[2]!)
    await start(2, generation)
    await cluster.until(() => listed.isComplete() && !listed.voters.includes(3), 'replacement')
    await replicate(cluster, client)
  },
)
