import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient } from '../../support/raw-client.ts'

test('a read that waits for a distant position is removed when its client disconnects', async () => {
  const cluster = await InlineCluster.start({ seed: 6 })
  const leader = await cluster.awaitLeader()
  const { state, published } = cluster.node(leader).server.replica
  const client = await RawClient.open(cluster, leader, 'raw')
  const position = { timelineId: state.timelineId, index: 1e9 }
  const before = published.waiting
  for (let i = 0; i < 100; i++) {
    client.send({ kind: 'waitFor', value: { position } }, { timeoutMs: 1e12 })
  }
  await cluster.until(() => published.waiting >= before + 100, 'waits')
  client.channel.abort(new Error('gone'))
  await cluster.clock.advance(120_000)
  expect(published.waiting).toBeLessThan(100)
  await cluster.close()
})
