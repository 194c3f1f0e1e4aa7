import { RELAY_PROTOCOL } from '@quorumlite/transport'
import { expect, it, vi } from 'vitest'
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

it('a member that is away is dialled rarely, whoever asks for it, and is reached when it returns', async () => {
  const cluster = await FakeCluster.start(4)
  const members = cluster.members.map((it) => (it.nodeId === 4 ? { ...it, awaySinceMs: 1 } : it))
  for (const node of cluster.nodes.values()) node.status = { members }
  cluster.kill(4)
  const transport = cluster.network.createTransport('application', { listen: false })
  const client = await cluster.connect({ transport })
  const dials = vi.spyOn(transport, 'open')
  cluster.lead()
  const writing = client.execute('insert', [], { timeoutMs: 20_000 })
  for (let second = 0; second < 15; second++) {
    expect(await cluster.failure(client.status(4))).toMatchObject({ code: 'UNAVAILABLE' })
    await cluster.clock.advance(1000)
  }
  cluster.lead(2)
  await cluster.settle(writing)
  const isForIt = ([address, protocol]: Parameters<typeof transport.open>): boolean =>
    address.includes('peer-4') || protocol === RELAY_PROTOCOL
  expect(dials.mock.calls.filter(isForIt)).toHaveLength(2)
  await cluster.startNode(4)
  await cluster.clock.advance(10_000)
  expect(await cluster.settle(client.status(4))).toMatchObject({ nodeId: 4 })
  await cluster.stop()
})
