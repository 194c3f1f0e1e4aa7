import { afterEach, beforeEach, expect, it } from 'vitest'
import { FakeCluster } from '../support/fake-cluster.ts'

let cluster: FakeCluster

beforeEach(async () => {
  cluster = await FakeCluster.start()
})

afterEach(async () => {
  await cluster.stop()
})

it('two concurrent calls of commit() share one COMMIT', async () => {
  const client = await cluster.connect()
  const tx = await cluster.settle(client.begin())
  await cluster.settle(tx.execute('one'))
  const outcomes = await cluster.settle(Promise.allSettled([tx.commit(), tx.commit()]))
  expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled'])
  expect(cluster.log.executions.map(({ what }) => what)).toEqual(['one'])
  expect(cluster.node(1).received('commit')).toHaveLength(1)
})
