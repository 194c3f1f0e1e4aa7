import { clusterOf } from '@quorumlite/cluster'
import { afterEach, expect, test } from 'vitest'
import { ListedCluster, type ListKind, type Server } from '../../support/listed-cluster.ts'

const KINDS = ['addresses', 'names', 'shared name'] as const
const EXPIRY_MS = 20_000

let cluster: ListedCluster

async function start(kind?: ListKind, nodes = 3): Promise<[Server, Server, Server]> {
  cluster = new ListedCluster(
    { seed: 1, nodes, node: { limits: { memberExpiryMs: EXPIRY_MS } } },
    kind,
  )
  await cluster.startAll()
  return cluster.servers as [Server, Server, Server]
}

function memberIds(): number[] {
  const { inline } = cluster
  return inline
    .node(inline.leader()!)
    .server.replica.state.members.all()
    .map(({ nodeId }) => nodeId)
}

async function addUnlisted(): Promise<number> {
  const { inline, peers } = cluster
  const i = inline.addMachine()
  await inline.startNode(i, { peers })
  await inline.clock.advance(2_000)
  return i
}

afterEach(async () => {
  expect(cluster.inline.failures).toEqual([])
  await cluster.inline.close()
})

test.each(KINDS)(
  'with %s, a wiped machine replaces its old id in one change, within seconds',
  async (kind) => {
    const [a, b] = await start(kind)
    const counts = new Set<number>()
    for (const server of [a, b]) {
      cluster.wipe(server, { keepsKey: server === b })
      await cluster.start(server)
      await cluster.inline.until(
        () => counts.add(cluster.voters.length) && cluster.isComplete() && memberIds().length === 3,
        'replacement',
        6_000,
      )
      await cluster.inline.clock.advance(500)
    }
    expect(counts).toEqual(new Set([0, 3]))
    expect(memberIds()).toEqual([3, 4, 5])
  },
)

test.each(KINDS)(
  'with %s, nodes that have all moved serve again within five seconds',
  async (kind) => {
    const servers = await start(kind)
    const { inline } = cluster
    const move = async (hostOf: (i: number) => string): Promise<void> => {
      // Dials to the old hosts time out.
      for (const server of servers) cluster.kill(server, 'all')
      for (const [i, server] of servers.entries()) server.host = hostOf(i)
      await cluster.startAll(5_000)
    }
    const connected = await cluster.connect()
    await inline.run(connected.execute('create table t (a)'))
    await move((i) => `host-${(i + 1) % 3}`)
    await inline.run(connected.execute('insert into t values (1)', [], { timeoutMs: 30_000 }))
    await inline.run(connected.close())

    const startMs = inline.clock.nowMs()
    await move((i) => `other-${i}`)
    const client = await cluster.connect()
    await inline.run(client.execute('insert into t values (2)'))
    expect(inline.clock.nowMs() - startMs).toBeLessThan(5_000)
    await inline.run(client.close())
  },
)

test(
  'nodes that have started while names had old addresses correct their entries',
  { tags: ['nightly'] },
  async () => {
    const servers = await start()
    const { inline } = cluster
    const entries = (): string[] =>
      inline
        .node(0)
        .server.replica.state.members.all()
        .map(({ entry }) => entry)
    const before = entries()
    for (const server of servers) cluster.kill(server)
    for (const [i, server] of servers.entries()) {
      server.host = `host-${(i + 1) % 3}`
      await cluster.start(server)
    }
    await inline.clock.advance(10_000)
    expect(entries()).not.toEqual(before)
    cluster.publishNames()
    await inline.clock.advance(15_000)
    expect(entries()).toEqual(before)
  },
)

test(
  'a member that is late is not removed because a wiped machine has taken its address',
  { tags: ['nightly'] },
  async () => {
    const [, late, wiped] = await start('addresses', 5)
    cluster.kill(late)
    cluster.wipe(wiped)
    ;[late.host, wiped.host] = [wiped.host, late.host]
    await cluster.start(wiped)
    await cluster.inline.clock.advance(30_000)
    await cluster.startAll()
    expect(cluster.voters).toEqual([1, 2, 4, 5, 6])
  },
)

test(
  'a member that is late after a swap is not removed together with the old id of a wiped machine',
  { tags: ['nightly'] },
  async () => {
    const [, late, moved] = await start('addresses', 5)
    const wiped = cluster.servers[4]!
    for (const server of [late, moved]) cluster.kill(server)
    cluster.wipe(wiped)
    ;[late.host, moved.host] = [moved.host, late.host]
    for (const server of [moved, wiped]) await cluster.start(server)
    await cluster.inline.clock.advance(15_000)
    await cluster.startAll()
    await cluster.inline.clock.advance(3_000)
    expect(memberIds()).toEqual([1, 2, 3, 4, 6])
  },
)

test(
  'a further node is a standby, and gets the vote of a voter that stays silent',
  { tags: ['nightly'] },
  async () => {
    const [, b] = await start()
    await addUnlisted()
    expect(cluster.voters).toEqual([1, 2, 3])
    const client = await cluster.connect()
    expect(await cluster.inline.run(clusterOf(client).status())).toMatchObject({ problems: [] })
    await cluster.inline.run(client.close())
    cluster.kill(b)
    await cluster.inline.clock.advance(15_000)
    expect(cluster.voters).toEqual([1, 3, 4])
    expect(memberIds()).toEqual([1, 2, 3, 4])
  },
)

test(
  'members that peers does not list expire, whether or not they have caught up',
  { tags: ['nightly'] },
  async () => {
    await start()
    const { inline } = cluster
    inline.crash(await addUnlisted())
    const i = inline.addMachine()
    await inline.launchNode(i, { peers: cluster.peers })
    await inline.until(() => memberIds().length === 5, 'fifth member')
    inline.crash(i)
    await inline.clock.advance(EXPIRY_MS - 2_000)
    expect(memberIds()).toEqual([1, 2, 3, 4, 5])
    await inline.clock.advance(4_000)
    expect(memberIds()).toEqual([1, 2, 3])
  },
)

test(
  'a node is refused if the leader reaches it at none of its addresses',
  { tags: ['nightly'] },
  async () => {
    await start()
    const { inline, peers } = cluster
    const i = inline.addMachine()
    await inline.launchNode(i, { peers, advertise: ['/memory/nowhere', '/memory/host-1'] })
    await inline.clock.advance(5_000)
    expect(inline.machines[i]!.health?.reason).toContain(
      'the leader cannot reach the new node at /memory/nowhere',
    )
    expect(memberIds()).toEqual([1, 2, 3])
  },
)

test(
  'a removal needs force also if another voter has lost its power just now',
  { tags: ['nightly'] },
  async () => {
    const [, b] = await start()
    const client = await cluster.connect()
    await cluster.inline.run(client.waitForLeader())
    cluster.kill(b, 'all')
    await expect(cluster.inline.run(clusterOf(client).removeNode('db-2'))).rejects.toMatchObject({
      code: 'LOWER_AVAILABILITY',
    })
    await cluster.inline.run(client.close())
  },
)

test.each(KINDS)(
  'with %s, the next disk can be replaced as soon as a wiped machine is ready',
  { tags: ['nightly'] },
  async (kind) => {
    const servers = await start(kind)
    const { inline } = cluster
    const client = await cluster.connect()
    await inline.run(client.execute('create table t as select 7 as a'))
    for (const server of servers) {
      cluster.wipe(server)
      await cluster.start(server)
      await inline.until(() => cluster.healthOf(server)?.ready === true, 'readiness', 20_000)
    }
    expect(await inline.run(client.query('select a from t'))).toEqual([{ a: 7 }])
    await inline.run(client.close())
  },
)

test(
  'with a shared name that is slow to get new addresses, a ready machine has the vote of its old id',
  { tags: ['nightly'] },
  async () => {
    const servers = await start('shared name')
    const { inline } = cluster
    const restart = async (server: Server, host: string): Promise<void> => {
      server.host = host
      await cluster.start(server)
      await inline.until(() => cluster.healthOf(server)?.ready === true, 'readiness', 20_000)
    }
    // The name keeps the first addresses throughout, as in the cache of CoreDNS.
    const [, moved, wiped] = servers
    cluster.kill(moved)
    await restart(moved, 'moved')
    await inline.clock.advance(2_000)
    for (const server of [wiped, moved]) {
      cluster.wipe(server)
      await restart(server, `new-${server.name}`)
      expect(cluster.voters).toContain(cluster.nodeIdOf(server))
    }
    await inline.clock.advance(3_000)
    expect(memberIds()).toEqual([1, 4, 5])
  },
)

test(
  'a node on another port does not succeed the member whose name it has',
  { tags: ['nightly'] },
  async () => {
    const [, silent] = await start('shared name')
    const { inline, peers } = cluster
    const options = { peers, size: 3, name: silent.name, listen: ['0.0.0.0:4101'] }
    await inline.startNode(inline.addMachine(), options)
    cluster.kill(silent)
    await inline.clock.advance(15_000)
    expect(memberIds()).toEqual([1, 2, 3, 4])
  },
)

test(
  'a machine whose own name has several addresses is known by the name',
  { tags: ['nightly'] },
  async () => {
    const [, b] = await start()
    const { inline } = cluster
    cluster.wipe(b)
    inline.network.setName(b.name, [b.host, b.host])
    await cluster.start(b)
    await inline.clock.advance(6_000)
    expect(memberIds()).toEqual([1, 3, 4])
    const { addresses } = inline.node(0).server.replica.state.members.require(4)
    expect(addresses).toEqual([expect.stringContaining(b.name)])
  },
)
