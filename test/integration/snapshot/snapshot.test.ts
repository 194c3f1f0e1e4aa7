import type { Client } from '@quorumlite/client'
import { SNAPSHOT_PROTOCOL, initiateHandshake, type Channel } from '@quorumlite/transport'
import {
  CLUSTER_VERSION,
  decodeSnapshotFrame,
  encodeSnapshotFrame,
  formatsOf,
  type SnapshotBegin,
} from '@quorumlite/wire'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { InlineCluster, address } from '../../support/inline-cluster.ts'

// A node that lags behind the log gets a snapshot from a peer, although either of them fails
// meanwhile.

const LIMITS = {
  checkpointLogBytes: 8 << 10,
  trailingEntries: 4,
  keptEntriesMax: 12,
  checkpointPagesPerBatch: 2,
  fragmentBytesMax: 8 << 10,
}

let cluster: InlineCluster
let client: Client
let leader: number
let lagging: number

beforeEach(async () => {
  cluster = await InlineCluster.start({ seed: 51, node: { limits: LIMITS } })
  client = await cluster.connect({ timeoutMs: 30_000 })
  await cluster.run(client.execute('create table t (a integer primary key, b)'))
  leader = await cluster.awaitLeader()
  lagging = [0, 1, 2].find((i) => i !== leader)!
  await cluster.until(
    () => replica(lagging).state.databases.find('main')?.sequence === 1,
    'a table',
  )
})

afterEach(async () => {
  await cluster.run(client.close())
  await cluster.close()
})

function replica(i: number): ReturnType<InlineCluster['node']>['server']['replica'] {
  return cluster.node(i).server.replica
}

/** Writes until the log no longer reaches back to the lagging node. */
async function leaveBehind(): Promise<void> {
  const behind = replica(leader).state.appliedIndex
  if (cluster.machines[lagging]!.node) cluster.crash(lagging)
  for (let i = 0; replica(leader).raft.status().firstIndex <= behind + 10; i++) {
    await cluster.run(client.execute('replace into t values (?, randomblob(3000))', [i % 60]))
  }
}

async function expectCaughtUp(limitMs?: number): Promise<void> {
  await cluster.run(client.execute('replace into t values (1000, 1)'))
  const states = (): string[] =>
    cluster.running().map((i) => {
      const { appliedIndex, databases } = replica(i).state
      return `${appliedIndex} ${databases.find('main')?.checksum}`
    })
  await cluster.until(() => new Set(states()).size === 1, 'equal replicas', limitMs)
  expect(cluster.running()).toHaveLength(3)
  const { nodeId } = cluster.node(lagging).info
  const rows = await cluster.run(
    client.query('pragma integrity_check', [], { values: true, readFrom: nodeId }),
  )
  expect(rows.flat()).toEqual(['ok'])
  expect(cluster.failures).toEqual([])
}

describe('the receiver', () => {
  test('may crash at any step of its disk', async () => {
    for (let steps = 1; ; steps++) {
      await leaveBehind()
      const { disk } = cluster.machines[lagging]!
      let left = steps
      let down = false
      disk.onStep = () => {
        if (down || --left > 0) return
        down = true
        cluster.crash(lagging, 'any')
      }
      await cluster.launchNode(lagging)
      const arrived = (): boolean =>
        cluster.machines[lagging]!.node !== undefined &&
        replica(lagging).state.appliedIndex >= replica(leader).state.appliedIndex
      await cluster.until(() => down || arrived(), 'a crash or the state')
      disk.onStep = undefined
      if (!down) {
        expect(steps).toBeGreaterThan(5)
        break
      }
    }
    await expectCaughtUp()
  })

  test('writes checkpoints and serves reads while it receives the snapshot', async () => {
    await leaveBehind()
    const { length: total } = await cluster.run(client.query('select a from t'))
    await cluster.startNode(lagging)
    const { nodeId } = cluster.node(lagging).info
    const before = replica(lagging).published.index
    let reads = 0
    while (replica(lagging).published.index === before) {
      void replica(lagging).checkpoint()
      const read = client.query('select count(*) as n from t', [], {
        consistency: 'stale',
        readFrom: nodeId,
        timeoutMs: 5_000,
      })
      // Before the snapshot, the node may not know that its last entries are committed.
      const none = (cause: unknown): { n: number }[] => {
        expect(String(cause)).toContain('no such table')
        return [{ n: 0 }]
      }
      const rows = await cluster.run(read.catch(none))
      expect([0, total]).toContain(rows[0]?.['n'])
      reads++
    }
    expect(reads).toBeGreaterThan(0)
    await expectCaughtUp()
  })

  test('accepts a new stream instead of an unresponsive one, but none of an older term', async () => {
    await leaveBehind()
    const { term } = replica(leader).raft
    for (const other of cluster.machines.keys()) {
      if (other === lagging) continue
      cluster.network.partition(cluster.machines[other]!.peerId, cluster.machines[lagging]!.peerId)
    }
    await cluster.startNode(lagging)
    const silent = await openSnapshot(term, 'silent')
    const old = await openSnapshot(term - 1, 'old')
    await cluster.until(() => old.answers.length > 0, 'an answer')
    expect(old.answers[0]).toMatchObject({ kind: 'response', value: { accepted: false } })
    cluster.network.heal()
    // Long before the unresponsive stream would time out.
    await expectCaughtUp(10_000)
    expect(silent.closed()).toBe(true)
  })

  test('fails when its disk fails during the transfer', async () => {
    await leaveBehind()
    await cluster.startNode(lagging)
    await cluster.until(() => replica(lagging).status().receiving !== undefined, 'a transfer')
    cluster.machines[lagging]!.disk.failNextSync('EIO')
    await cluster.until(() => cluster.failures.length > 0, 'a failed node', 5_000)
    expect(cluster.failures.splice(0)).toMatchObject([
      { machine: lagging, cause: { code: 'NODE_FAILED' } },
    ])
    cluster.crash(lagging, 'any')
    await cluster.startNode(lagging)
    await expectCaughtUp()
  })

  test('closes an unresponsive stream after a timeout', async () => {
    const { term } = replica(leader).raft
    const silent = await openSnapshot(term, 'silent')
    await cluster.until(() => silent.closed(), 'a closed stream', 40_000)
  })

  const { stateFormat } = formatsOf(CLUSTER_VERSION)
  const unknownFormats = [1, stateFormat + 1]
  test.each(unknownFormats)(
    'refuses a state of format %i before it receives pages',
    async (format) => {
      const { term } = replica(leader).raft
      const stream = await openSnapshot(term, 'other', (state) => {
        expect([...state.subarray(0, 2)]).toEqual([0x08, stateFormat])
        state[1] = format
        return state
      })
      await cluster.until(() => stream.closed(), 'a closed stream')
      expect(stream.answers.at(-1)).toEqual({
        kind: 'response',
        value: {
          accepted: false,
          reason: expect.stringContaining(`the replicated state has format ${format};`) as string,
          newestIndex: 0,
        },
      })
      await expectCaughtUp()
    },
  )

  test('refuses an invalid stream', async () => {
    const { term } = replica(leader).raft
    const broken = await openSnapshot(term, 'broken')
    broken.channel.send(new Uint8Array([0xff, 0xff, 0xff]))
    await cluster.until(() => broken.closed(), 'a closed stream')
    const short = await openSnapshot(term, 'short')
    short.channel.send(encodeSnapshotFrame({ kind: 'end', value: { pagesSent: 5 } }))
    await cluster.until(() => short.closed(), 'a closed stream')
    await expectCaughtUp()
  })
})

describe('the sender', () => {
  test('may be disconnected at any time: it or the next leader sends the snapshot again', async () => {
    await leaveBehind()
    await cluster.startNode(lagging)
    for (let round = 0; round < 8; round++) {
      await cluster.clock.advance(round * 0.7)
      cluster.network.resetConnections(
        cluster.machines[lagging]!.peerId,
        cluster.machines[await cluster.awaitLeader()]!.peerId,
      )
    }
    await expectCaughtUp()
  })

  test('reports a broken transfer once', async () => {
    await leaveBehind()
    await cluster.startNode(lagging)
    const { nodeId } = cluster.node(lagging).info
    const sending = (): boolean =>
      replica(leader)
        .status()
        .peers.some((peer) => peer.nodeId === nodeId && peer.snapshot !== undefined)
    for (let round = 0; round < 3; round++) {
      await cluster.until(sending, 'a transfer')
      cluster.network.resetConnections(
        cluster.machines[lagging]!.peerId,
        cluster.machines[leader]!.peerId,
      )
      await cluster.until(() => !sending(), 'its end')
    }
    const failures = cluster.events.filter(({ event }) => event.kind === 'snapshotFailed')
    expect(failures).toEqual([
      {
        machine: leader,
        event: { kind: 'snapshotFailed', nodeId, message: expect.any(String), attempts: 1 },
      },
    ])
    await expectCaughtUp()
  })

  test('may lose its leadership during the transfer', async () => {
    await leaveBehind()
    await cluster.startNode(lagging)
    await cluster.until(() => replica(leader).sql.pending > 0, 'pages being read')
    cluster.crash(leader)
    await cluster.awaitLeader()
    await cluster.startNode(leader)
    await expectCaughtUp()
  })

  test('ends the transfer to an unresponsive peer after a timeout', async () => {
    await leaveBehind()
    await cluster.startNode(lagging)
    await cluster.until(() => replica(leader).sql.pending > 0, 'pages being read')
    cluster.network.freeze(cluster.machines[lagging]!.peerId)
    await cluster.clock.advance(60_000)
    cluster.network.thaw(cluster.machines[lagging]!.peerId)
    await expectCaughtUp()
  })
})

interface Stream {
  readonly channel: Channel
  readonly answers: ReturnType<typeof decodeSnapshotFrame>[]
  readonly closed: () => boolean
}

/** Opens a snapshot stream to the lagging node as a member, and sends the first frame. */
async function openSnapshot(
  term: number,
  name: string,
  change = (state: Uint8Array): Uint8Array => state,
): Promise<Stream> {
  const transport = cluster.network.createTransport(name, { listen: false })
  const connect = async (): Promise<Channel> => {
    const channel = await transport.open(
      address(cluster.machines[lagging]!.peerId),
      SNAPSHOT_PROTOCOL,
    )
    await initiateHandshake(channel, {
      localPeer: transport.peerId,
      side: { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' },
      credential: { role: 'member', key: cluster.key },
      clock: cluster.clock,
      random: { next: () => 0.5, bytes: (n: number) => new Uint8Array(n) },
    })
    return channel
  }
  const channel = await cluster.run(connect())
  const answers: Stream['answers'] = []
  let closed = false
  channel.onFrame((frame) => answers.push(decodeSnapshotFrame(new Uint8Array(frame))))
  void channel.closed.then(() => {
    closed = true
  })
  const { state } = replica(leader)
  const { nodeId: from } = cluster.node(leader).info
  channel.send(encodeSnapshotFrame({ kind: 'offer', value: { term, from } }))
  const value: SnapshotBegin = {
    metadata: { index: state.appliedIndex, term: state.appliedTerm, confState: state.confState },
    state: change(state.encode().slice()),
    pagesTotal: 100,
  }
  channel.send(encodeSnapshotFrame({ kind: 'begin', value }))
  await cluster.clock.advance(20)
  return { channel, answers, closed: () => closed }
}

test('a snapshot is sent although a fragmented commit waits for the peer', async () => {
  await leaveBehind()
  const other = [0, 1, 2].find((i) => i !== leader && i !== lagging)!
  const { fragments } = replica(leader).state
  const writing = client.execute(
    'insert into t with recursive n (k) as (values (2000) union all select k + 1 from n where k < 2100) ' +
      'select k, randomblob(3000) from n',
  )
  // Lost in a power failure, so that the node cannot acknowledge it.
  await cluster.until(() => fragments.firstIndex < Infinity, 'a part')
  cluster.crash(other, 'all')
  expect(replica(leader).state.fragments.firstIndex).toBeLessThan(Infinity)
  const { lastIndex, commit } = replica(leader).raft.status()
  expect(lastIndex).toBeGreaterThan(commit)
  // The leader needs the lagging node for a quorum.
  await cluster.startNode(lagging)
  await cluster.run(writing)
  await cluster.startNode(other)
  await expectCaughtUp()
})

describe('a leader that loses power during a checkpoint, and restarts with only the lagging peer', () => {
  /**
   * Crashes the node at every `stride`-th step that its disk makes between `begin` and the end of
   * its promise.
   */
  async function loseAtSteps(stride: number, begin: () => Promise<unknown>): Promise<number> {
    for (let steps = 1; ; steps += stride) {
      await leaveBehind()
      const other = [0, 1, 2].find((i) => i !== leader && i !== lagging)!
      await cluster.run(replica(leader).checkpoint())
      const { disk } = cluster.machines[leader]!
      let left = steps
      let isDown = false
      disk.onStep = () => {
        if (isDown || --left > 0) return
        isDown = true
        cluster.crash(leader, 'suffix')
        cluster.crash(other, 'all')
      }
      let isOver = false
      void begin().then(
        () => (isOver = true),
        () => undefined,
      )
      await cluster.until(() => isDown || isOver, 'a crash or the end')
      disk.onStep = undefined
      if (!isDown) return steps
      await cluster.launchNode(leader)
      await cluster.launchNode(lagging)
      await cluster.run(client.execute('replace into t values (1000, 1)'))
      await cluster.startNode(other)
      leader = await cluster.awaitLeader()
      lagging = [0, 1, 2].find((i) => i !== leader)!
    }
  }

  test('sends a snapshot if the checkpoint has the same state as the last one', async () => {
    const steps = await loseAtSteps(1, () => replica(leader).checkpoint())
    expect(steps).toBeGreaterThan(3)
    await cluster.startNode(lagging)
    await expectCaughtUp()
  })

  test(
    'sends a snapshot if the log ends within a fragmented commit',
    { tags: ['nightly'] },
    async () => {
      let writing: Promise<unknown> = Promise.resolve()
      const steps = await loseAtSteps(2, async () => {
        await writing
        await client.execute('update t set b = randomblob(3000) where a < 20')
        const checkpoint = replica(leader).checkpoint()
        writing = client.execute(
          'replace into t with recursive n (k) as (values (2000) union all select k + 1 from n where k < 2020) ' +
            'select k, randomblob(3000) from n',
        )
        await checkpoint
      })
      expect(steps).toBeGreaterThan(10)
      await cluster.run(writing)
      await cluster.startNode(lagging)
      await expectCaughtUp()
    },
  )
})
