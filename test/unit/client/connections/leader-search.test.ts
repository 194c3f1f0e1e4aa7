import { expect, it } from 'vitest'
import { FakeCluster } from '../support/fake-cluster.ts'

it('the search for a leader requests no databases', async () => {
  const cluster = await FakeCluster.start()
  const client = await cluster.connect()
  cluster.lead()
  const writing = client.execute('insert', [], { timeoutMs: 5_000 })
  cluster.clock.setTimer(3_000, () => cluster.lead(2))
  await cluster.settle(writing)
  const asked = [...cluster.nodes.values()].flatMap((node) => node.received('status'))
  expect(asked.length).toBeGreaterThan(10)
  for (const { body } of asked) expect(body.value).toMatchObject({ withoutDatabases: true })
  await cluster.stop()
})

it('a leader is accepted although a crashed candidate had reported a higher term', async () => {
  const cluster = await FakeCluster.start()
  const client = await cluster.connect()
  const { term } = cluster
  cluster.lead()
  cluster.term = term + 5
  const writing = client.execute('insert', [], { timeoutMs: 20_000 })
  cluster.clock.setTimer(3_000, () => {
    cluster.term = term
    cluster.lead(2)
  })
  await cluster.settle(writing)
  await cluster.stop()
})
