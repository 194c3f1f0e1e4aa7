// Read leases in whole nodes, in virtual time.

import type { Client } from '@quorumlite/client'
import { afterEach, expect, test } from 'vitest'
import { InlineCluster, type InlineNodeOptions } from '../../support/inline-cluster.ts'
import { SEED } from '../../support/seed.ts'

const MACHINES = [0, 1, 2]
let cluster: InlineCluster
let client: Client
let slowMachine: number | undefined

async function start(node: InlineNodeOptions = { readLeases: true }): Promise<void> {
  slowMachine = undefined
  const diskDelayMs = (machine: number): number => (machine === slowMachine ? 10 : 0.05)
  cluster = await InlineCluster.start({ seed: SEED, node, diskDelayMs })
  client = await cluster.connect()
  await cluster.run(client.execute('create table t (n)'))
}

afterEach(async () => {
  await cluster.run(client.close())
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

const idOf = (machine: number): number => cluster.node(machine).info.nodeId
const replicaOf = (machine: number) => cluster.node(machine).server.replica

function count(machine: number): Promise<unknown> {
  const rows = client.query('select count(*) as n from t', [], { readFrom: idOf(machine) })
  return cluster.run(rows.then(([row]) => row!['n']))
}

/** Reads on all nodes, and returns the machines whose status then shows a lease. */
async function readAndListHolders(): Promise<number[]> {
  for (const machine of MACHINES) await count(machine)
  await cluster.clock.advance(400)
  return MACHINES.filter((machine) => replicaOf(machine).status().hasReadLease)
}

test('a node with a lease sees each acknowledged write, without asking the leader', async () => {
  await start()
  expect(await readAndListHolders()).toEqual(MACHINES)
  for (let n = 1; n <= 9; n++) {
    await cluster.run(client.execute('insert into t values (1)'))
    expect(await count(n % 3)).toBe(n)
  }
  await cluster.clock.advance(5)
  const [leader, follower] = [cluster.leader()!, (cluster.leader()! + 1) % 3]
  cluster.network.partition(`peer-${follower}`, `peer-${leader}`)
  const beganMs = cluster.clock.nowMs()
  expect(await count(follower)).toBe(9)
  expect(cluster.clock.nowMs() - beganMs).toBeLessThan(50)
})

test('a node with readLeases: false asks for none, and still grants them', async () => {
  await start()
  await cluster.stopNode(0)
  await cluster.startNode(0, { readLeases: false })
  await cluster.until(() => cluster.machines[0]!.health?.ready === true, 'ready node')
  await cluster.run(replicaOf(await cluster.awaitLeader()).leadership.transfers.transfer(idOf(0)))
  expect(await readAndListHolders()).toEqual([1, 2])
})

test('without leases, a read does not wait for the next batch of publications', async () => {
  await start({ readLeases: false })
  const { clock } = cluster
  const readMs = async (): Promise<number> => {
    const beganMs = clock.nowMs()
    await count(cluster.leader()!)
    return clock.nowMs() - beganMs
  }
  await clock.advance(100)
  const idleMs = await readMs()
  for (let round = 0; round < 5; round++) {
    for (let i = 0; i < 2; i++) await cluster.run(client.execute('insert into t values (1)'))
    expect(await readMs()).toBeLessThan(idleMs + 3)
  }
})

test('a node that stops returns its lease, so that no write waits for its end', async () => {
  await start()
  expect(await readAndListHolders()).toEqual(MACHINES)
  const beganMs = cluster.clock.nowMs()
  await cluster.stopNode((cluster.leader()! + 1) % 3)
  await cluster.run(client.execute('insert into t values (1)'))
  expect(cluster.clock.nowMs() - beganMs).toBeLessThan(20)
})

test('a leader that stops responds to its successor, which then waits for no lease', async () => {
  await start()
  expect(await readAndListHolders()).toEqual(MACHINES)
  slowMachine = cluster.leader()!
  await cluster.run(cluster.node(slowMachine).drain({ drainMs: 0 }))
  await cluster.stopNode(slowMachine)
  const beganMs = cluster.clock.nowMs()
  await cluster.run(client.execute('insert into t values (1)'))
  expect(cluster.clock.nowMs() - beganMs).toBeLessThan(100)
})
