import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

// Writes that arrive together share a log entry, also if it is so large that it is fragmented.

test('concurrent writes share log entries, which are fragmented if they are large', async () => {
  const cluster = await InlineCluster.start({ seed: 20_261_218, nodes: 3 })
  const client = await cluster.connect({ timeoutMs: 60_000 })
  await cluster.run(client.execute('create table t (id integer primary key, v blob)'))
  const states = cluster.running().map((i) => cluster.node(i).server.replica.state)
  const leader = states[await cluster.awaitLeader()]!
  for (const bytes of [100, 60_000]) {
    const before = leader.appliedIndex
    const insert = (): Promise<unknown> =>
      client.execute('insert into t (v) values (randomblob(?))', [bytes])
    await cluster.run(Promise.all(Array.from({ length: 100 }, insert)))
    expect(leader.appliedIndex - before, `of ${bytes} bytes each`).toBeLessThan(20)
  }
  const [row] = await cluster.run(client.query('select count(*) as rows from t'))
  expect(row).toEqual({ rows: 200 })
  const applied = leader.appliedIndex
  const everywhere = (): boolean => states.every(({ appliedIndex }) => appliedIndex >= applied)
  await cluster.until(everywhere, 'all of it on every node')
  const contents = states.map(({ databases }) => databases.find('main'))
  expect(new Set(contents.map((database) => database?.checksum)).size).toBe(1)
  await cluster.run(client.close())
  await cluster.close()
  expect(cluster.failures).toEqual([])
})
