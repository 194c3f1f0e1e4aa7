import type { Channel } from '@quorumlite/transport'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { FakeCluster } from '../support/fake-cluster.ts'

let cluster: FakeCluster

beforeEach(async () => {
  cluster = await FakeCluster.start()
})

afterEach(async () => {
  await cluster.stop()
})

it('a write waits for a long election if a majority of the voters is up', async () => {
  const client = await cluster.connect()
  await cluster.settle(client.execute('first'))
  cluster.kill(1)
  cluster.lead(undefined)
  const write = client.execute('second')
  await cluster.clock.advance(8000)
  cluster.lead(2)
  await cluster.settle(write)
  expect(cluster.log.count('second')).toBe(1)
})

it.each([
  [
    'abort handshakes',
    (channel: Channel) => channel.onFrame(() => channel.abort(new Error('late'))),
  ],
  ['do not finish handshakes', () => undefined],
])('a write waits for overloaded voters that %s', async (_, intercept) => {
  const client = await cluster.connect()
  await cluster.settle(client.execute('first'))
  for (const node of cluster.nodes.values()) {
    node.intercept = intercept
    node.dropStreams()
  }
  await cluster.clock.advance(100)
  const write = client.execute('second', [], { timeoutMs: 60_000 })
  write.catch(() => undefined)
  await cluster.clock.advance(20_000)
  for (const node of cluster.nodes.values()) node.intercept = undefined
  await cluster.settle(write)
  expect(cluster.log.count('second')).toBe(1)
})

it('a write that was sent before the majority was lost has an unknown outcome', async () => {
  const client = await cluster.connect()
  await cluster.settle(client.execute('first'))
  cluster.node(1).script = ({ body }) => {
    if (body.kind !== 'write') return false
    cluster.log.execute(body.value.request, ['second'])
    cluster.lead(undefined)
    for (const nodeId of [1, 2]) cluster.kill(nodeId)
    return true
  }
  const startMs = cluster.clock.nowMs()
  expect(await cluster.failure(client.execute('second'))).toMatchObject({ code: 'OUTCOME_UNKNOWN' })
  expect(await cluster.failure(client.execute('third'))).toMatchObject({ code: 'NOT_EXECUTED' })
  expect(cluster.clock.nowMs() - startMs).toBeLessThan(7000)
  expect(cluster.log.count('second')).toBe(1)
})

it('with `waitForMajority`, calls end at their time limit', async () => {
  const client = await cluster.connect({ waitForMajority: true, outcomeGraceMs: 0 })
  await cluster.settle(client.execute('first'))
  cluster.lead(undefined)
  for (const nodeId of [1, 2]) cluster.kill(nodeId)
  // The client notices that the connections are closed, and does not send the write.
  await cluster.clock.advance(100)
  const startMs = cluster.clock.nowMs()
  const write = client.execute('second', [], { timeoutMs: 20_000 })
  expect(await cluster.failure(write)).toMatchObject({ code: 'NOT_EXECUTED' })
  expect(cluster.clock.nowMs() - startMs).toBeGreaterThanOrEqual(20_000)
})
