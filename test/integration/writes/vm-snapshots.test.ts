// Writes of a client whose node, or whose own memory, is rolled back or frozen.

import assert from 'node:assert'
import { buffer } from 'node:stream/consumers'
import {
  type Client,
  type ConnectOptions,
  OutcomeUnknownError,
  type WriteHandle,
} from '@quorumlite/client'
import { nodeRequestsOf } from '@quorumlite/client/internal'
import { type Clock, createSeededRandom, randomInteger, sleep } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { openReadReplica } from 'quorumlite'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { SessionOpener } from '../../../packages/core/node/src/server/quotas/session-opener.ts'
import { InlineCluster, type InlineClusterOptions } from '../../support/inline-cluster.ts'
import { SEED } from '../../support/seed.ts'
import { createStoppableClock } from '../../support/stoppable-clock.ts'

const INSERT = 'insert into t (v) values (?) returning id, v'
const ROLLED_BACK = { code: 'TIMELINE_CHANGED' }

let cluster: InlineCluster
let admin: Client
const clients: Client[] = []

async function start(options: Partial<InlineClusterOptions> = {}): Promise<void> {
  cluster = await InlineCluster.start({ seed: SEED, nodes: 1, ...options })
  admin = await connect()
  await cluster.run(admin.execute('create table t (id integer primary key, v)'))
}

async function connect(options: Partial<ConnectOptions> = {}): Promise<Client> {
  clients.push(await cluster.connect(options))
  return clients.at(-1)!
}

async function connectEmbedded(options: Partial<ConnectOptions> = {}): Promise<Client> {
  clients.push(await cluster.run(cluster.connectingEmbedded(0, options)))
  return clients.at(-1)!
}

async function insert(db: Pick<Client, 'execute'>, value: string): Promise<number> {
  const { rows } = await db.execute<{ id: number; v: string }>(INSERT, [value])
  expect(rows[0]!.v).toBe(value)
  return rows[0]!.id
}

function transact(client: Client, value: string): Promise<number> {
  return client.transaction(async (tx) =>
    Number((await tx.execute(INSERT, [value])).rows[0]!['id']),
  )
}

async function stored(column: 'id' | 'v' = 'v'): Promise<unknown[]> {
  const rows = await cluster.run((await connect()).query('select * from t order by id'))
  return rows.map((row) => row[column])
}

afterEach(async () => {
  vi.restoreAllMocks()
  await cluster.run(Promise.all(clients.splice(0).map((client) => client.close())))
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

describe('a restored single node', () => {
  /** Copies the disk during a restart, and returns the function that puts the copy back. */
  async function takeSnapshot(): Promise<() => Promise<void>> {
    await cluster.stopNode(0)
    const disk = cluster.machines[0]!.disk.copy()
    await cluster.startNode(0)
    return async () => {
      await cluster.stopNode(0)
      cluster.machines[0] = { ...cluster.machines[0]!, disk }
      await cluster.startNode(0)
    }
  }

  test('does not issue a session id twice', async () => {
    await start()
    const restore = await takeSnapshot()
    const ann = await connect()
    await cluster.run(insert(ann, 'lost'))
    await restore()
    const bob = await connect()
    await cluster.run(insert(bob, 'bob'))
    const { sessions } = cluster.node(0).server.replica.state
    const before = sessions.encode()
    await cluster.run(ann.close())
    expect(sessions.encode()).toEqual(before)
  })

  test('is reported once to a client that is many writes and terms ahead', async () => {
    await start()
    const restore = await takeSnapshot()
    for (let restarts = 0; restarts < 3; restarts++) {
      const writes = Promise.all(Array.from({ length: 200 }, () => insert(admin, 'lost')))
      await cluster.run(sleep(cluster.clock, restarts))
      cluster.crash(0)
      await cluster.startNode(0)
      await cluster.run(writes)
    }
    const position = admin.position!
    cluster.crash(0)
    const search = admin.waitForLeader()
    await restore()
    await cluster.run(search)
    await expect(cluster.run(insert(admin, 'refused'))).rejects.toMatchObject(ROLLED_BACK)
    await cluster.run(insert(admin, 'kept'))
    const rows = await cluster.run(admin.query('select v from t', [], { consistency: 'session' }))
    expect([...rows]).toEqual([{ v: 'kept' }])
    await expect(cluster.run(admin.waitFor(position))).rejects.toMatchObject(ROLLED_BACK)
  })

  test(`is reported exactly when a client's write was lost (seed ${SEED})`, async () => {
    await start()
    const random = createSeededRandom(SEED)
    const restart = async (): Promise<void> => {
      if (random.next() < 0.5) cluster.crash(0)
      else await cluster.stopNode(0)
      await cluster.startNode(0)
    }
    /** Another client writes in each run of the node, so the log soon is longer than it was. */
    const moveOn = async (restarts: number): Promise<void> => {
      for (let run = 0; run <= restarts; run++) {
        if (run > 0) await restart()
        const other = await connect()
        for (let i = randomInteger(random, 0, 8); i > 0; i--)
          await cluster.run(insert(other, 'other'))
        await cluster.run(other.close())
      }
    }
    for (let round = 0; round < 12; round++) {
      const peer = `client-${clients.length}`
      const client = await connect({ timeoutMs: 60_000 })
      const restore = await takeSnapshot()
      if (random.next() < 0.5) await restart()
      await cluster.run(insert(client, `round ${round}`))
      cluster.network.partition(peer, 'peer-0')
      const isLost = round % 2 === 0
      if (isLost) await restore()
      await moveOn(round % 3)
      cluster.network.heal()
      const read = cluster.run(client.query('select 1')).then(
        () => 'not reported',
        (error: QuorumliteError) => error.code,
      )
      expect(await read, `round ${round}`).toBe(isLost ? 'TIMELINE_CHANGED' : 'not reported')
      await cluster.run(client.close())
    }
  })

  test.for([0, 20])('ends commit streams and reloads replicas, %i commits later', async (count) => {
    await start()
    const restore = await takeSnapshot()
    for (let i = 0; i < 5; i++) await cluster.run(insert(admin, 'lost'))
    const replica = await cluster.run(openReadReplica(admin, 'main'))
    const following = (async () => {
      for await (const _ of admin.commits({ after: admin.position! }));
    })().catch((error: unknown) => error)
    await cluster.run(replica.sync())
    cluster.network.partition('client-0', 'peer-0')
    await restore()
    const bob = await connect()
    await cluster.run(insert(bob, 'kept'))
    for (let i = 0; i < count; i++) await cluster.run(bob.createDatabase(`other-${i}`))
    cluster.network.heal()
    await cluster.run(replica.sync({ timeoutMs: 60_000 }))
    expect(replica.prepare('select v from t').all()).toEqual([{ v: 'kept' }])
    expect(await cluster.run(following)).toMatchObject(ROLLED_BACK)
  })
})

test('a client and its read replica follow a cluster whose machines were all restored', async () => {
  await start({ nodes: 3 })
  const disks = cluster.machines.map(({ disk }) => disk.copy())
  const replica = await cluster.run(openReadReplica(admin, 'main'))
  for (let terms = 0; terms < 5; terms++) {
    const leader = await cluster.awaitLeader()
    cluster.crash(leader)
    await cluster.run(insert(admin, 'lost'))
    await cluster.startNode(leader)
  }
  await cluster.run(replica.sync())
  for (const [i, disk] of disks.entries()) {
    cluster.crash(i)
    cluster.machines[i] = { ...cluster.machines[i]!, disk }
  }
  await cluster.clock.advance(3_000)
  for (const i of disks.keys()) await cluster.startNode(i)
  await cluster.run(insert(await connect({ timeoutMs: 60_000 }), 'kept'))
  // Unlike a write, which may reach the leader by a redirect, this compares the reported terms.
  await cluster.run(admin.waitForLeader())
  await cluster.run(replica.sync({ timeoutMs: 60_000 }))
  expect(replica.prepare('select v from t').all()).toEqual([{ v: 'kept' }])
  await expect(cluster.run(insert(admin, 'refused'))).rejects.toMatchObject(ROLLED_BACK)
  await cluster.run(insert(admin, 'later'))
})

describe('a cloned client', () => {
  /**
   * Gives clients the same two sessions at the same sequence numbers, as if each was resumed from
   * one snapshot. The node hands out the same sessions twice, and the clients cannot tell.
   */
  async function shareSessions(copies: readonly Client[]): Promise<void> {
    const refusedWrite = async (client: Client): Promise<void> => {
      const { writes } = cluster.node(0).server.replica
      using _ = vi.spyOn(writes, 'submit').mockImplementation(() => {
        throw new QuorumliteError('DISK_LOW', 'refused')
      })
      await client.execute('select 1').catch(() => undefined)
    }
    const beginOnly = async (client: Client): Promise<void> => (await client.begin()).rollback()
    for (const openSession of [refusedWrite, beginOnly]) {
      using open = vi.spyOn(SessionOpener.prototype, 'open')
      for (const copy of copies) {
        await cluster.run(openSession(copy))
        open.mockReturnValue(open.mock.results[0]!.value)
      }
    }
  }

  async function connectCopies(options: Partial<ConnectOptions> = {}): Promise<[Client, Client]> {
    const copy = (): Promise<Client> => connect({ ...options, random: createSeededRandom(SEED) })
    const copies: [Client, Client] = [await copy(), await copy()]
    await shareSessions(copies)
    return copies
  }

  test(`runs each write once, even if its copy sends identical ones (seed ${SEED})`, async () => {
    await start({ diskDelayMs: () => 2 })
    const random = createSeededRandom(SEED)
    const ids: number[] = []
    const work = async (client: Client): Promise<void> => {
      await sleep(cluster.clock, random.next() < 0.7 ? 0 : randomInteger(random, 1, 30))
      for (let bursts = randomInteger(random, 1, 3); bursts > 0; bursts--) {
        const length = randomInteger(random, 1, 6)
        ids.push(...(await Promise.all(Array.from({ length }, () => insert(client, 'same')))))
      }
    }
    for (let round = 0; round < 10; round++) {
      const copies = await connectCopies()
      await cluster.run(Promise.all(copies.map(work)))
      await cluster.run(Promise.all(copies.map((copy) => copy.close())))
    }
    expect(ids.toSorted((a, b) => a - b)).toEqual(await stored('id'))
  })

  test.for([
    ['remote', 1],
    ['remote', 3],
    ['embedded', 1],
    ['embedded', 3],
  ] as const)('commits a transaction (%s) after %i of its copy', async ([kind, count]) => {
    await start()
    const open = kind === 'remote' ? connect : connectEmbedded
    const [first, second] = [await open(), await open()]
    await shareSessions([first, second])
    for (let i = 0; i < count; i++) await cluster.run(transact(first, 'same'))
    await cluster.run(transact(second, 'same'))
    expect(await stored()).toHaveLength(count + 1)
  })

  test('imports a file under a number whose result is in a checkpoint', async () => {
    await start()
    const [first, second] = await connectCopies()
    await cluster.run(insert(first, 'first'))
    const file = await cluster.run(buffer(admin.export()))
    await cluster.stopNode(0)
    await cluster.startNode(0)
    await cluster.run(second.importDatabase('imported', file))
    expect(await cluster.run(admin.database('imported').query('select * from t'))).toHaveLength(1)
  })

  test('does not get the outcome of its copy when it asks for its own', async () => {
    await start()
    const [first, second] = await connectCopies({ timeoutMs: 500, outcomeGraceMs: 100 })
    await cluster.run(insert(first, 'same'))
    cluster.network.partition('client-2', 'peer-0')
    const error = await cluster.run(insert(second, 'same').catch((cause: unknown) => cause))
    assert(error instanceof OutcomeUnknownError)
    const handle = error.details as unknown as WriteHandle
    expect(await cluster.run(admin.outcomeOf(handle))).toEqual({ kind: 'not-executed' })
    cluster.network.heal()
    expect(await cluster.run(error.ask())).toEqual({ kind: 'not-executed' })
  })

  test('does not repeat a write in flight whose result its copy has deleted', async () => {
    await start()
    const [first, second] = await connectCopies()
    for (let i = 0; i < 2; i++) await cluster.run(insert(first, 'first'))
    const inFlight = insert(second, 'unknown')
    cluster.network.resetConnections('client-2', 'peer-0')
    await expect(cluster.run(inFlight)).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' })
    await cluster.run(insert(second, 'second'))
    expect(await stored()).toEqual(['first', 'first', 'second'])
  })
})

test('cluster version 5 has the same session state as release 0.6', async () => {
  await start({ node: { limits: { clusterVersionMax: 5 } } })
  const { sessions, appliedIndex } = cluster.node(0).server.replica.state
  const [session] = sessions.encode()
  expect(session!.id).toBeLessThan(appliedIndex)
  expect(session!.records.map(({ fingerprint }) => fingerprint)).toEqual([undefined])
})

describe('after a freeze of eleven minutes', () => {
  const FREEZE_MS = 11 * 60_000

  /** Returns a clock on which time can pass while no timer runs. */
  function freezable(base: Clock, skipped: { nowMs: number; wallMs: number }): Clock {
    return {
      ...createStoppableClock(base),
      nowMs: () => base.nowMs() + skipped.nowMs,
      wallMs: () => base.wallMs() + skipped.wallMs,
    }
  }

  /** Returns the function that makes the time of the freeze pass on the node. */
  async function startFreezable(): Promise<() => void> {
    const skipped = { nowMs: 0, wallMs: 0 }
    await start({ machineClock: (clock) => createStoppableClock(freezable(clock, skipped)) })
    return () => void Object.assign(skipped, { nowMs: FREEZE_MS, wallMs: FREEZE_MS })
  }

  test('the renewal of an overdue session fails', async () => {
    const freezeNode = await startFreezable()
    const sessions = cluster
      .node(0)
      .server.replica.state.sessions.encode()
      .map(({ id }) => id)
    freezeNode()
    const body = { kind: 'keepSessions', value: { sessions, lowWatermarks: [] } } as const
    const renewal = nodeRequestsOf(admin).requestLeader(body, 'done', {})
    await expect(cluster.run(renewal)).rejects.toMatchObject({ code: 'SESSION_EXPIRED' })
  })

  test.for(['remote', 'embedded'])(
    'transactions (%s) commit though no client clock has moved',
    async (kind) => {
      const freezeNode = await startFreezable()
      const options = { clock: cluster.clock }
      const client = await (kind === 'remote' ? connect(options) : connectEmbedded(options))
      await cluster.run(transact(client, 'before'))
      freezeNode()
      await cluster.run(Promise.all(['a', 'b', 'c'].map((value) => transact(client, value))))
      expect(await stored()).toEqual(['before', 'a', 'b', 'c'])
    },
  )

  test('a write on a dead connection succeeds if only the wall clock has moved', async () => {
    const freezeNode = await startFreezable()
    const skipped = { nowMs: 0, wallMs: 0 }
    const client = await connect({ clock: freezable(cluster.clock, skipped) })
    await cluster.run(insert(client, 'before'))
    freezeNode()
    skipped.wallMs = FREEZE_MS
    const write = insert(client, 'after')
    cluster.network.resetConnections('client-1', 'peer-0')
    await cluster.run(write)

    const { sessions } = cluster.node(0).server.replica.state
    const { count } = sessions
    skipped.wallMs += FREEZE_MS
    await cluster.run(insert(client, 'after a clock jump'))
    expect(sessions.count).toBe(count)
  })
})
