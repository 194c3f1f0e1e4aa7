import { codeOf } from '@quorumlite/harness/errors'
import { QuorumliteError } from '@quorumlite/wire'
import { describe, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { SEED } from '../../support/seed.ts'

const MIB = 1024 * 1024
const LIMITS = { diskReserveBytes: 64 * MIB, diskCheckMs: 1_000 }

async function start(): Promise<InlineCluster> {
  const cluster = await InlineCluster.start({ seed: SEED, node: { limits: LIMITS } })
  await cluster.awaitLeader()
  return cluster
}

async function stop(cluster: InlineCluster): Promise<void> {
  await cluster.close()
  expect(cluster.failures).toEqual([])
}

function setFree(cluster: InlineCluster, machines: readonly number[], bytes: number): void {
  for (const i of machines) cluster.machines[i]!.disk.freeBytes = bytes
}

/** Long enough for every node to measure its free disk space again. */
async function passAWhile(cluster: InlineCluster, ms = 3_000): Promise<void> {
  const untilMs = cluster.clock.nowMs() + ms
  await cluster.until(() => cluster.clock.nowMs() >= untilMs, 'time')
}

describe('little disk space', () => {
  test('on every node: writes are refused, reads are served, and writes resume when there is space', async () => {
    const cluster = await start()
    const client = await cluster.connect({ timeoutMs: 10_000 })
    await cluster.run(client.execute('create table t (k integer primary key)'))
    await cluster.run(client.execute('insert into t values (1)'))
    const held = await cluster.run(client.begin())
    await cluster.run(held.execute('insert into t values (2)'))
    setFree(cluster, [0, 1, 2], 32 * MIB)
    await passAWhile(cluster, 200)
    // A transaction that has begun may end: it needs few pages, for which the reserve is there.
    await cluster.run(held.commit())
    await passAWhile(cluster)
    const beganMs = cluster.clock.nowMs()
    const refused = await cluster.run(
      client
        .execute('insert into t values (3)')
        .catch((error: unknown) => error as QuorumliteError),
    )
    expect(refused).toMatchObject({ code: 'DISK_LOW', retryable: true })
    expect(refused).toHaveProperty('message', expect.stringContaining('(limit diskReserveBytes)'))
    expect(cluster.clock.nowMs() - beganMs).toBeLessThan(5_000)
    expect(await cluster.run(codeOf(client.begin()))).toBe('DISK_LOW')
    expect(await cluster.run(codeOf(client.createDatabase('other')))).toBe('DISK_LOW')
    const [row] = await cluster.run(client.query('select count(*) as n from t'))
    expect(row).toEqual({ n: 2 })
    // Slightly more than the reserve is not enough, so that the state does not alternate.
    setFree(cluster, [0, 1, 2], 65 * MIB)
    await passAWhile(cluster)
    expect(await cluster.run(codeOf(client.execute('insert into t values (3)')))).toBe('DISK_LOW')
    setFree(cluster, [0, 1, 2], 80 * MIB)
    await passAWhile(cluster)
    await cluster.run(client.execute('insert into t values (3)'))
    await cluster.run(client.close())
    await stop(cluster)
  })

  test('on the leader only: another node becomes the leader', async () => {
    const cluster = await start()
    const client = await cluster.connect({ timeoutMs: 60_000 })
    await cluster.run(client.execute('create table t (k integer primary key)'))
    const first = await cluster.awaitLeader()
    setFree(cluster, [first], MIB)
    await cluster.until(() => {
      const leader = cluster.leader()
      return leader !== undefined && leader !== first
    }, 'another leader')
    await cluster.run(client.execute('insert into t values (1)'))
    await cluster.run(client.close())
    await stop(cluster)
  })

  test('on two of three nodes: the third one becomes the leader', async () => {
    const cluster = await start()
    const client = await cluster.connect({ timeoutMs: 60_000 })
    await cluster.run(client.execute('create table t (k integer primary key)'))
    const first = await cluster.awaitLeader()
    const spared = [2, 1, 0].find((i) => i !== first)!
    setFree(
      cluster,
      [0, 1, 2].filter((i) => i !== spared),
      MIB,
    )
    await cluster.until(() => cluster.leader() === spared, 'the one with space leads')
    await cluster.run(client.execute('insert into t values (1)'))
    await cluster.run(client.close())
    await stop(cluster)
  })

  test('on followers: writes continue, and the status reports it', async () => {
    const cluster = await start()
    const client = await cluster.connect({ timeoutMs: 10_000 })
    await cluster.run(client.execute('create table t (k integer primary key)'))
    const leader = await cluster.awaitLeader()
    const follower = [0, 1, 2].find((i) => i !== leader)!
    setFree(cluster, [follower], MIB)
    await passAWhile(cluster)
    await cluster.run(client.execute('insert into t values (1)'))
    const { storage } = cluster.node(follower).server.replica.status()
    expect(storage).toMatchObject({ diskFreeBytes: MIB, diskReserveBytes: 64 * MIB })
    expect(cluster.leader()).toBe(leader)
    await cluster.run(client.close())
    await stop(cluster)
  })
})
