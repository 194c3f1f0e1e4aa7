import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { flipInMemory, storeOf } from '../../support/page-damage.ts'

// A node repairs itself from an interrupted checkpoint: its pages on disk belong to two log
// positions until the log is replayed.
test('local reads never see the pages of an unfinished repair', async () => {
  const node = { limits: { scrubBytesPerSecond: 0, checkpointPagesPerBatch: 4 } }
  const cluster = await InlineCluster.start({ seed: 4_100, nodes: 1, node })
  const client = await cluster.connect({ timeoutMs: 60_000 })
  await cluster.awaitLeader()
  const { replica } = cluster.node(0).server
  await cluster.run(client.execute('create table t (id integer primary key, v, filler)'))
  await cluster.run(
    client.execute(`with recursive n(i) as (select 0 union all select i + 1 from n where i < 199)
      insert into t select i, 50, randomblob(1000) from n`),
  )
  await cluster.run(replica.checkpoint())
  await cluster.run(client.execute('update t set v = 77'))
  const store = storeOf(cluster.machines[0]!.stores)
  flipInMemory(store, Math.floor(store.pageCount / 2))

  const { databases: local } = await cluster.node(0).openLocalDatabases()
  const seen = new Set<string>()
  const look = (): void => {
    try {
      using connection = local.connect('main')
      const [row] = [connection.cached('select min(v), max(v), count(*) from t').get()]
      seen.add(String(row))
    } catch (cause) {
      seen.add(`refused: ${(cause as { code?: string }).code}`)
    }
  }
  void replica.checkpoint()
  const repaired = (): boolean => cluster.events.some(({ event }) => event.kind === 'repaired')
  await cluster.until(() => (look(), repaired()), 'repair', 20_000)
  look()
  await cluster.run(client.close())
  await cluster.close()
  // One statement has set all rows to the same value.
  expect([...seen].filter((row) => !row.startsWith('refused'))).toEqual(['77,77,200'])
})
