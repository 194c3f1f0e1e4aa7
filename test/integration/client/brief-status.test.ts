import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Client } from '@quorumlite/client'
import type { RawNode } from '@quorumlite/raft'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient } from '../../support/raw-client.ts'

// Without a leader, every client asks every node again and again which one leads. With thousands of
// databases, responses that list them would take longer than an election.

let cluster: InlineCluster
let driver: Client

beforeAll(async () => {
  cluster = await InlineCluster.start({ seed: 3 })
  driver = await cluster.connect({ waitForMajority: true })
})

afterAll(async () => {
  await cluster.run(driver.close())
  await cluster.close()
})

test('a status without databases has all other fields', async () => {
  const client = await RawClient.open(cluster, await cluster.awaitLeader(), 'raw')
  const whole = await client.ask({ kind: 'status', value: {} })
  const brief = await client.ask({ kind: 'status', value: { withoutDatabases: true } })
  expect(whole).toMatchObject({ value: { databases: [{ name: 'main' }] } })
  expect(brief).toMatchObject({ value: { databases: [], role: 'leader' } })
})

test('a status request waits until the node knows a leader', async () => {
  const client = await RawClient.open(cluster, 0, 'waiting')
  const { core, others } = await isolateFirst()
  const value = { withoutDatabases: true, waitForLeaderMs: 10_000 }
  const { answer } = client.send({ kind: 'status', value })
  for (const i of others) await cluster.launchNode(i)
  await cluster.until(() => core.leader !== 0, 'leader')
  const ledAtMs = cluster.clock.nowMs()
  expect(await cluster.run(answer)).toMatchObject({ value: { leaderId: core.leader } })
  expect(cluster.clock.nowMs() - ledAtMs).toBeLessThan(50)
  await cluster.until(() => cluster.running().length === 3, 'three nodes that run')
})

test('a client without a leader asks each node about once a second', async () => {
  const { others } = await isolateFirst()
  let asked = 0
  const leaderWaiters = cluster.node(0).server.replica.leadership.waiters
  const ask = leaderWaiters.wait.bind(leaderWaiters)
  leaderWaiters.wait = (request, answer) => {
    // Probes of a silent connection do not wait, and are not part of the search.
    if (request.waitForLeaderMs) asked++
    ask(request, answer)
  }
  const beganMs = cluster.clock.nowMs()
  const write = cluster.run(driver.execute('create table t (a)', [], { timeoutMs: 60_000 }))
  await Promise.all([write, restartIn(10_000, others)])
  expect(asked).toBeGreaterThan(3)
  // The election after the restart may take several rounds.
  expect(asked).toBeLessThan((1.4 * (cluster.clock.nowMs() - beganMs)) / 1_000)
})

/** Stops all other nodes, and waits until the first one has noticed. */
async function isolateFirst(): Promise<{ core: RawNode; others: readonly number[] }> {
  const others = cluster.running().filter((i) => i !== 0)
  for (const i of others) cluster.crash(i)
  const { raft: core } = cluster.node(0).server.replica
  await cluster.until(() => core.leader === 0, 'node without a leader')
  return { core, others }
}

/** For tests that advance the clock themselves. */
async function restartIn(delayMs: number, machines: readonly number[]): Promise<void> {
  await new Promise<void>((resolve) => void cluster.clock.setTimer(delayMs, resolve))
  for (const i of machines) await cluster.launchNode(i)
}

test('the status that a service requests has the databases', async () => {
  const status = await cluster.run(driver.status(driver.members[0]!.nodeId))
  expect(status.databases.map(({ name }) => name)).toEqual(['main'])
})
