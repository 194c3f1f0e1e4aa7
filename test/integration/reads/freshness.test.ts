import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { freeAddresses, generateSecret, open } from 'quorumlite'
import { expect, onTestFinished, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

const LIMIT_MS = 10_000
const PATIENT = { timeout: 60_000 }

async function areStale(cluster: InlineCluster): Promise<unknown[]> {
  const access = cluster.running().map((i) => cluster.node(i).openLocalDatabases())
  return (await Promise.all(access)).map(({ reader }) => reader.isOlderThan?.(LIMIT_MS))
}

test('a copy is stale after the limit without a leader, and not during a failover', async () => {
  const cluster = await InlineCluster.start({ seed: 4_200, nodes: 3 })
  const leader = await cluster.awaitLeader()
  await cluster.clock.advance(2 * LIMIT_MS)
  expect(await areStale(cluster)).toEqual([false, false, false])

  for (const other of cluster.running().filter((i) => i !== leader)) {
    cluster.network.partition(`peer-${leader}`, `peer-${other}`)
    cluster.network.partition(`peer-${other}`, `peer-${leader}`)
  }
  for (let ms = 500; ms < LIMIT_MS; ms += 500) {
    await cluster.clock.advance(500)
    expect(await areStale(cluster)).toEqual([false, false, false])
  }
  await cluster.clock.advance(LIMIT_MS)
  expect(await areStale(cluster)).toEqual([0, 1, 2].map((i) => i === leader))

  cluster.network.heal()
  await cluster.clock.advance(LIMIT_MS)
  expect(await areStale(cluster)).toEqual([false, false, false])
  await cluster.close()
})

test('db.local throws STALE without a leader, until there is one again', async () => {
  const directory = makeDirectory('freshness')
  onTestFinished(() => removeDirectory(directory))
  const [peers, secret] = [await freeAddresses(3), generateSecret()]
  const start = (i: number, maxStalenessMs: number) =>
    open({
      dataDir: join(directory, `${i}`),
      listen: [peers[i]!],
      peers,
      secret,
      local: { maxStalenessMs },
    })
  const [first, ...others] = await Promise.all([start(0, 2_000), start(1, Infinity), start(2, 100)])
  const read = ({ db }: typeof first): unknown => {
    try {
      return db.local.get('select 1 as n')
    } catch (error) {
      return (error as { code: string }).code
    }
  }
  await first.db.execute('create table t (a)')
  await expect.poll(async () => (await first.cluster.status()).healthy, PATIENT).toBe(true)
  await Promise.all(others.map((it) => it.close({ drainMs: 0 })))
  await expect.poll(() => read(first), PATIENT).toBe('STALE')
  await using restarted = await start(1, Infinity)
  await expect.poll(() => read(first), PATIENT).toEqual({ n: 1 })
  await first.close({ drainMs: 0 })
  expect(read(restarted)).toEqual({ n: 1 })
})
