import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { codeOf } from '@quorumlite/harness/errors'
import { ProposalDroppedError } from '@quorumlite/raft'
import { type Clock, createScopedClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { afterEach, describe, expect, test, onTestFinished, vi } from 'vitest'
import { StagedDatabases } from '../../../packages/core/node/src/lifecycle/staged-databases.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient } from '../../support/raw-client.ts'
import { InsertLoad, auditInserts } from '../../support/insert-load.ts'
import type { StoppableClock } from '../../support/stoppable-clock.ts'
import { recoverMachine, withStorage } from '../recovery/support.ts'

// How a node fails when its disk or a worker fails, and what it leaves behind.

let cluster: InlineCluster

afterEach(async () => {
  await cluster.close()
})

async function start(nodes = 3): Promise<Client> {
  cluster = await InlineCluster.start({ seed: 31, nodes })
  const client = await cluster.connect({ timeoutMs: 60_000 })
  await cluster.run(client.execute('create table t (a)'))
  return client
}

function replica(i: number): ReturnType<InlineCluster['node']>['server']['replica'] {
  return cluster.node(i).server.replica
}

test.each(['in the same term', 'after a further election'])(
  'a node stops if the others have continued from an older copy of a disk, and it returns %s',
  async (when) => {
    const client = await start()
    const crashAll = (): void => cluster.running().forEach((i) => cluster.crash(i))
    const startPair = async (first: number, second: number): Promise<void> => {
      await cluster.launchNode(first)
      await cluster.startNode(second)
      await cluster.until(() => cluster.running().length === 2, 'two nodes')
      await cluster.awaitLeader()
    }
    const insert = async (count: number): Promise<void> => {
      const writer = await cluster.connect({ timeoutMs: 60_000 })
      for (let i = 0; i < count; i++) await cluster.run(writer.execute('insert into t values (1)'))
      await cluster.run(writer.close())
    }
    await cluster.run(client.close())
    crashAll()
    const older = cluster.machines[1]!.disk.copy()

    await startPair(1, 2)
    await insert(3)
    const { term } = replica(2).status()
    crashAll()
    Object.assign(cluster.machines[1]!, { disk: older })
    await startPair(0, 1)
    // These sessions put the commits at other indexes than in the first history.
    for (const count of [0, 0, 0, 5]) await insert(count)
    // With equal terms, Raft itself sees no difference between the logs.
    expect(replica(0).status().term).toBe(term)
    if (when !== 'in the same term') {
      crashAll()
      await startPair(0, 1)
    }

    const outcome = await codeOf(cluster.startNode(2))
    if (outcome === 'ok') await cluster.until(() => cluster.failures.length > 0, 'a failed node')
    else expect(outcome).toBe('DIVERGED')
    for (const failure of cluster.failures)
      expect(failure).toMatchObject({ machine: 2, cause: { code: 'DIVERGED' } })
    await insert(1)
  },
)

describe('a disk that fails', () => {
  test.each(['EIO', 'ENOSPC'] as const)(
    'with %s stops the leader, and no acknowledged write is lost',
    async (fault) => {
      const client = await start()
      const load = await cluster.run(InsertLoad.start(client, 4))
      await cluster.until(() => load.acknowledgedCount > 20, 'some inserts')
      const leader = await cluster.awaitLeader()
      cluster.machines[leader]!.disk.failNextSync(fault)
      await cluster.until(() => cluster.failures.length > 0, 'a failed node')
      expect(cluster.failures[0]!.machine).toBe(leader)
      expect(cluster.failures[0]!.cause).toMatchObject({
        code: fault === 'EIO' ? 'NODE_FAILED' : 'DISK_FULL',
      })
      // Peers notice the failure by closed connections, and clients connect to the next leader.
      const goal = load.acknowledgedCount + 20
      await cluster.until(() => load.acknowledgedCount >= goal, 'progress without it')
      await cluster.stopNode(leader)
      cluster.crash(leader, 'any')
      await cluster.startNode(leader)
      const outcome = await cluster.run(load.stop())
      expect(outcome.rejected).toEqual([])
      expect(await cluster.run(auditInserts(client, outcome))).toEqual({
        lost: [],
        doubled: [],
        surplus: [],
      })
      await cluster.run(client.close())
    },
  )

  test('of a single node: no write is acknowledged', async () => {
    const client = await start(1)
    cluster.machines[0]!.disk.failNextSync('EIO')
    const write = client.execute('insert into t values (1)', [], { timeoutMs: 2_000 })
    const error = await cluster.run(write).catch((cause: unknown) => cause)
    expect(error).toMatchObject({ code: 'OUTCOME_UNKNOWN' })
    expect(cluster.failures).toHaveLength(1)
    await cluster.run(client.close())
  })
})

describe('an SQL worker that fails', () => {
  test('stops its node with the cause, and the other nodes continue', async () => {
    const client = await start()
    const leader = await cluster.awaitLeader()
    const { sql } = replica(leader)
    // Causes a failed assertion in the SQL worker.
    sql.send({ kind: 'publishCommit', database: 4_711, speculation: 1 })
    const checkpoint = replica(leader).checkpoint()
    await cluster.until(() => cluster.failures.length > 0, 'a failed node')
    expect(cluster.failures[0]!.cause).toMatchObject({ code: 'NODE_FAILED' })
    await cluster.run(client.execute('insert into t values (1)'))
    await cluster.run(checkpoint)
    await cluster.stopNode(leader)
    await cluster.run(client.close())
  })

  test('during the start of a node makes the start fail', async () => {
    const client = await start()
    const leader = await cluster.awaitLeader()
    const i = [0, 1, 2].find((other) => other !== leader)!
    // Creates a checkpoint whose checksum does not match its pages.
    Object.assign(replica(i).state.databases.find('main')!, { checksum: 'f'.repeat(16) })
    await cluster.run(replica(i).checkpoint())
    await cluster.run(client.close())
    await cluster.stopNode(i)
    expect(await codeOf(cluster.startNode(i))).toBe('DIVERGED')
  })
})

describe('a checkpoint whose state does not match its pages', () => {
  test('is detected at the start, also after an interrupted checkpoint', async () => {
    let completed = false
    for (let steps = 1; !completed; steps++) {
      const client = await start(1)
      await cluster.run(client.createDatabase('other'))
      Object.assign(replica(0).state.databases.find('main')!, { checksum: 'f'.repeat(16) })
      await cluster.run(replica(0).checkpoint())
      // The replayed entries do not concern the pages of the other database.
      const other = client.database('other')
      await cluster.run(other.batch(['create table t (a)', 'insert into t values (1)']))
      const { disk } = cluster.machines[0]!
      let left = steps
      disk.onStep = () => {
        if (--left === 0) cluster.crash(0, 'none')
      }
      // Never resolves if the checkpoint is interrupted.
      void replica(0)
        .checkpoint()
        .then(() => (completed = left > 0))
      await cluster.until(() => completed || left === 0, 'the end of it')
      disk.onStep = undefined
      if (completed) await cluster.stopNode(0)
      else expect(await codeOf(cluster.startNode(0)), `step ${steps}`).toBe('DIVERGED')
      await cluster.run(client.close())
    }
  })
})

describe('a stopped node', () => {
  test('leaves no timer, request, transaction or connection behind', async () => {
    const client = await start()
    await cluster.run(client.close())
    await cluster.clock.advance(5_000)
    const last = cluster.node(2).server
    await cluster.stopNode(2)
    expect(last.replica.sql.pending).toBe(0)
    expect(last.listener.transactions.count).toBe(0)
    await cluster.stopNode(1)
    await cluster.stopNode(0)
    await cluster.clock.advance(120_000)
    expect(cluster.clock.timerCount).toBe(0)
  })

  test('ends its request to be promoted and its management commands', async () => {
    // By default a crash only mutes the timers of a machine, so they would be counted below.
    const machineClock = (clock: Clock): StoppableClock => {
      const scoped = createScopedClock(clock)
      return Object.assign(scoped, { stop: () => scoped.close() })
    }
    cluster = await InlineCluster.start({ seed: 32, nodes: 1, machineClock })
    const i = cluster.addMachine()
    await cluster.startNode(i)
    cluster.crash(0)
    await cluster.clock.advance(1_000)
    await cluster.stopNode(i)
    await cluster.clock.advance(20_000)
    expect(cluster.clock.timerCount).toBe(0)
  })
})

describe('membership', () => {
  test('a removed node stops, and does not start again', async () => {
    const client = await start()
    const { nodeId } = cluster.node(2).info
    await cluster.run(clusterOf(client).removeNode(nodeId))
    await cluster.until(() => cluster.failures.length > 0, 'a node that stops')
    expect(cluster.failures[0]).toMatchObject({ machine: 2, cause: { code: 'REMOVED' } })
    await cluster.stopNode(2)
    await cluster.run(replica(0).checkpoint())
    expect(await codeOf(cluster.startNode(2))).toBe('REMOVED')
    await cluster.run(client.close())
  })

  test('a node that was removed while it was down gets the error REMOVED when it starts', async () => {
    const client = await start()
    const { nodeId } = cluster.node(2).info
    cluster.crash(2)
    await cluster.run(clusterOf(client).removeNode(nodeId))
    const leader = await cluster.awaitLeader()
    const { clusterId } = replica(leader).state
    const open = RawClient.open(cluster, leader, 'removed', { clusterId, nodeId, storageId: 'x' })
    expect(await codeOf(open)).toBe('REMOVED')
    await cluster.startNode(2)
    await cluster.until(() => cluster.failures.length > 0, 'a node that stops')
    expect(cluster.failures[0]!.cause).toMatchObject({ code: 'REMOVED' })
    await cluster.clock.advance(5_000)
    const members = replica(await cluster.awaitLeader()).state.members.all()
    expect(new Set(members.map((member) => member.nodeId))).toEqual(new Set([1, 2]))
    await cluster.run(client.close())
  })

  test('a node with an old member list accepts a leader that it does not know', async () => {
    const client = await start()
    const absent = 2
    cluster.crash(absent)
    const added = [cluster.addMachine(), cluster.addMachine()]
    for (const i of added) await cluster.startNode(i)
    const voters = (): number => replica(added[0]!).state.confState.voters.length
    await cluster.until(() => voters() === 5, 'five voters')
    const admin = clusterOf(client)
    await cluster.run(admin.transferLeadership(cluster.node(added[0]!).info.nodeId))
    for (const i of [0, 1]) {
      const { nodeId } = cluster.node(i).info
      await cluster.run(admin.removeNode(nodeId, { force: true }))
      await cluster.until(() => cluster.failures.some(({ machine }) => machine === i), 'its end')
      await cluster.stopNode(i)
    }
    await cluster.startNode(absent)
    const target = replica(await cluster.awaitLeader()).state.appliedIndex
    await cluster.until(
      () => replica(absent).state.appliedIndex >= target,
      'the returning node to catch up',
    )
    await cluster.run(client.close())
  })

  test('a join can be repeated after a crash at any step of the new node', async () => {
    for (let steps = 1; steps <= 12; steps++) {
      cluster = await InlineCluster.start({ seed: 40 + steps, nodes: 1 })
      const i = cluster.addMachine()
      const { disk } = cluster.machines[i]!
      let left = steps
      let down = false
      disk.onStep = () => {
        if (down || --left > 0) return
        down = true
        cluster.crash(i, 'any')
      }
      await cluster.launchNode(i)
      await cluster.until(
        () => down || cluster.machines[i]!.node !== undefined,
        'a crash or a node',
      )
      disk.onStep = undefined
      if (down) await cluster.startNode(i)
      await cluster.until(
        () => replica(0).state.confState.voters.length === 2,
        `two voters (${steps})`,
      )
      const { confState, members } = replica(0).state
      expect(members.all()).toHaveLength(2)
      expect(confState.learners).toEqual([])
      await cluster.close()
    }
  })
})

test('a node reports that the leader refuses its new record, and asks again', async () => {
  const client = await start()
  const leader = await cluster.awaitLeader()
  const i = [1, 2].find((other) => other !== leader)!
  const { nodeId } = cluster.node(i).info
  await cluster.stopNode(i)
  const refusal = new QuorumliteError('INVALID_ARGUMENT', 'it is not wanted')
  const join = vi.spyOn(replica(leader).membership.changes, 'join').mockRejectedValue(refusal)
  await cluster.startNode(i, { failureDomain: 'moved' })
  const problems = () => cluster.events.filter(({ event }) => event.kind === 'addressProblem')
  await cluster.until(() => problems().length > 0, 'a report')
  expect(problems()[0]!.event.message).toMatch(/address with the cluster yet: .*it is not wanted/)
  join.mockRestore()
  const record = () => replica(leader).state.members.get(nodeId)
  await cluster.until(() => record()?.failureDomain === 'moved', 'the new record')
  await cluster.run(client.close())
})

test('a change of the members that Raft keeps dropping is refused in the end', async () => {
  const client = await start(1)
  await cluster.run(client.close())
  const { raft, membership, state } = replica(0)
  const propose = vi.spyOn(raft, 'proposeConfChange').mockImplementation(() => {
    throw new ProposalDroppedError('uncommittedLimit')
  })
  const moved = { ...state.members.get(raft.id)!, failureDomain: 'moved' }
  await expect(cluster.run(membership.changes.join(moved as never))).rejects.toMatchObject({
    code: 'TOO_MANY_REQUESTS',
    cause: expect.any(ProposalDroppedError),
  })
  expect(propose.mock.calls.length).toBeGreaterThan(1)
})

test('the scrubber removes its position from the disk at the end of a cycle', async () => {
  const client = await start(1)
  await cluster.run(client.close())
  await cluster.stopNode(0)
  const scrubbed = { database: 1, pgno: 1 }
  await withStorage(cluster, 0, (storage) => storage.updateIdentity({ scrubbed }))
  await cluster.startNode(0, { limits: { scrubCycleMs: 0 } })
  await cluster.clock.advance(5_000)
  await cluster.stopNode(0)
  expect(await withStorage(cluster, 0, (storage) => storage.identity!.scrubbed)).toBeUndefined()
})

test('a recovery names the database whose commits do not fit its pages', async () => {
  const client = await start(1)
  await cluster.run(client.execute('insert into t values (1)'))
  await cluster.run(client.close())
  cluster.crash(0)
  // The replay loses the first commit, so the second one finds other pages than it expects.
  const open = vi.spyOn(StagedDatabases.prototype, 'open')
  onTestFinished(() => open.mockRestore())
  open.mockResolvedValueOnce({ apply: () => undefined } as never)
  await expect(recoverMachine(cluster, 0)).rejects.toMatchObject({
    code: 'STORAGE_DAMAGED',
    message: expect.stringContaining("'main'"),
  })
})
