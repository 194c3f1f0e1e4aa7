import type { InlineNode } from '@quorumlite/node'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

const LIMITS = { checkpointLogBytes: 8 << 10, trailingEntries: 4, keptEntriesMax: 12 }

test('the position of a read covers everything that it saw, also during the installation of a snapshot', async () => {
  const cluster = await InlineCluster.start({ seed: 51, node: { limits: LIMITS } })
  const client = await cluster.connect({ timeoutMs: 30_000 })
  const leader = await cluster.awaitLeader()
  const lagging = [0, 1, 2].find((i) => i !== leader)!
  const replica = (i: number): InlineNode['server']['replica'] => cluster.node(i).server.replica
  await cluster.run(client.execute('create table t (a integer primary key, b)'))
  await cluster.until(
    () => replica(lagging).state.databases.find('main')?.sequence === 1,
    'a table',
  )
  const behind = replica(leader).state.appliedIndex
  cluster.crash(lagging)
  /** Positions of the writes, by number. */
  const positions = [0]
  while (replica(leader).raft.status().firstIndex <= behind + 10) {
    const a = positions.length
    const { position } = await cluster.run(
      client.execute('insert into t values (?, randomblob(3000))', [a]),
    )
    positions.push(position.index)
  }
  await cluster.startNode(lagging)
  const { nodeId } = cluster.node(lagging).info
  // A client without a known position.
  const reader = await cluster.connect({ timeoutMs: 30_000 })
  const reads: Promise<void>[] = []
  const wrong: { saw: number; writtenAt: number; position: number }[] = []
  const read = async (): Promise<void> => {
    const options = { consistency: 'stale', readFrom: nodeId } as const
    const rows = await reader.query<{ n: number }>(
      'select coalesce(max(a), 0) as n from t',
      [],
      options,
    )
    const saw = Number(rows[0]!.n)
    const position = rows.position.index
    if (positions[saw]! > position) wrong.push({ saw, writtenAt: positions[saw]!, position })
  }
  const isThere = (): boolean => {
    if (reads.length < 1_500) reads.push(read().catch(() => undefined))
    return replica(lagging).published.index >= positions.at(-1)!
  }
  await cluster.until(isThere, 'a snapshot')
  await cluster.run(Promise.all(reads))
  await cluster.run(Promise.all([client.close(), reader.close()]))
  await cluster.close()
  expect(wrong.slice(0, 2)).toEqual([])
})
