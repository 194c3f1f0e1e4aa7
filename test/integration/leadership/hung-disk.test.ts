import { clusterOf } from '@quorumlite/cluster'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

const HANGS_MS = 3_600_000

test('a leader whose disk hangs transfers its leadership', async () => {
  let hung: number | undefined
  const diskDelayMs = (i: number): number => (i === hung ? HANGS_MS : 0.05)
  const cluster = await InlineCluster.start({ seed: 1, diskDelayMs })
  const client = await cluster.connect({ timeoutMs: 20_000 })
  await cluster.run(client.execute('create table t (a)'))
  hung = await cluster.awaitLeader()
  await cluster.run(client.execute('insert into t values (1)'), 1_300)
  expect(cluster.leader()).not.toBe(hung)
  expect(await cluster.run(client.query('select count(*) n from t'))).toEqual([{ n: 1 }])
  await cluster.run(client.close())
  cluster.crash(hung, 'all')
  hung = undefined
  await cluster.close()
})

test('a leader whose disk becomes slower and slower keeps its leadership', async () => {
  let busy: number | undefined
  let stepMs = 0
  const diskDelayMs = (i: number): number => (i === busy ? stepMs : 0.05)
  const cluster = await InlineCluster.start({ seed: 1, diskDelayMs })
  const client = await cluster.connect({ timeoutMs: 20_000 })
  await cluster.run(client.execute('create table t (a)'))
  const leader = await cluster.awaitLeader()
  const { raft } = cluster.node(leader).server.replica
  const { term } = raft
  busy = leader
  for (stepMs of [400, 1_500]) await cluster.run(client.execute('insert into t values (1)'))
  expect([cluster.leader(), raft.term]).toEqual([leader, term])
  busy = undefined
  await cluster.run(client.close())
  await cluster.close()
})

test('a leader whose disk hangs chooses a current voter, also if a configuration change is not applied', async () => {
  let hung: number | undefined
  const diskDelayMs = (i: number): number => (i === hung ? HANGS_MS : 0.05)
  const cluster = await InlineCluster.start({ seed: 1, nodes: 4, diskDelayMs })
  const client = await cluster.connect({ timeoutMs: 20_000 })
  await cluster.run(client.execute('create table t (a)'))
  const leader = await cluster.awaitLeader()
  const [other] = [0, 1, 2, 3].filter((i) => i !== leader)
  hung = leader
  const demotion = clusterOf(client).setRole(cluster.node(other!).info.nodeId, 'standby')
  await cluster.run(client.execute('insert into t values (1)'))
  await cluster.run(demotion)
  await cluster.run(client.close())
  cluster.crash(leader, 'all')
  hung = undefined
  await cluster.close()
})

test('a leader whose disk hangs transfers its leadership also if only a configuration change waits for it', async () => {
  let hung: number | undefined
  const diskDelayMs = (i: number): number => (i === hung ? HANGS_MS : 0.05)
  const cluster = await InlineCluster.start({ seed: 1, nodes: 4, diskDelayMs })
  const client = await cluster.connect({ timeoutMs: 20_000 })
  await cluster.run(client.execute('create table t (a)'))
  const leader = await cluster.awaitLeader()
  const [other] = [0, 1, 2, 3].filter((i) => i !== leader)
  const { raft } = cluster.node(leader).server.replica
  const { commit } = raft
  const demotion = clusterOf(client).setRole(cluster.node(other!).info.nodeId, 'standby')
  await cluster.until(() => raft.commit > commit, 'a committed change')
  hung = leader
  await cluster.until(() => ![undefined, leader].includes(cluster.leader()), 'another leader')
  await cluster.run(demotion)
  await cluster.run(client.close())
  cluster.crash(leader, 'all')
  hung = undefined
  await cluster.close()
})
