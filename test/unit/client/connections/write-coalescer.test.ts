import { afterEach, beforeEach, expect, test } from 'vitest'
import { FakeCluster } from '../support/fake-cluster.ts'
import { textsOf } from '../support/fake-node.ts'

let cluster: FakeCluster

beforeEach(async () => {
  cluster = await FakeCluster.start()
})

afterEach(async () => {
  await cluster.stop()
})

const coalescedCounts = (): number[] => cluster.leader!.coalescedCounts

test('writes of one turn are sent as one request, with a result for each', async () => {
  const client = await cluster.connect()
  const texts = Array.from({ length: 20 }, (_, i) => (i === 7 ? 'fail this' : `insert ${i}`))
  const results = await cluster.settle(
    Promise.allSettled(texts.map((text) => client.execute(text))),
  )
  expect(results.map(({ status }) => status)).toEqual(
    texts.map((text) => (text === 'fail this' ? 'rejected' : 'fulfilled')),
  )
  expect(coalescedCounts().reduce((sum, count) => sum + count, 0)).toBeGreaterThan(15)
  expect(texts.map((text) => cluster.log.count(text))).toEqual(
    texts.map((text) => (text === 'fail this' ? 0 : 1)),
  )
})

test('the writes of a single caller are sent at once', async () => {
  const client = await cluster.connect()
  for (let i = 0; i < 5; i++) await cluster.settle(client.execute('insert'))
  expect(coalescedCounts()).toEqual([])
})

test('a read, another database or a large value separates coalesced writes, in the order of the calls', async () => {
  const client = await cluster.connect()
  await cluster.settle(Promise.all([client.execute('a'), client.execute('b')]))
  cluster.leader!.coalescedCounts.length = 0
  const from = cluster.leader!.requests.length
  const other = client.database('other')
  await cluster.settle(
    Promise.all([
      client.execute('1'),
      client.execute('2'),
      client.query('select'),
      client.execute('3'),
      client.execute('4'),
      client.execute('5'),
      other.execute('6'),
      other.execute('7'),
      other.execute('8 ?', [new Uint8Array(20_000)]),
      other.execute('9'),
    ]),
  )
  expect(coalescedCounts()).toEqual([2, 3, 2])
  const order = cluster.leader!.requests.slice(from).map(({ body }) => {
    if (body.kind !== 'write' || body.value.operation.kind !== 'execute') return body.kind
    return textsOf(body.value.operation.value)[0]
  })
  expect(order).toEqual(['1', '2', 'query', '3', '4', '5', '6', '7', '8 ?', '9'])
})

test('after a lost connection each coalesced write is sent again and executed once', async () => {
  const client = await cluster.connect()
  const texts = Array.from({ length: 10 }, (_, i) => `insert ${i}`)
  let seen = 0
  cluster.node(1).script = ({ body }, stream) => {
    if (body.kind !== 'write' || body.value.operation.kind !== 'execute' || seen > 5) return false
    cluster.log.execute(body.value.request, textsOf(body.value.operation.value))
    if (++seen > 5) stream.drop()
    return true
  }
  await cluster.settle(Promise.all(texts.map((text) => client.execute(text))))
  expect(texts.map((text) => cluster.log.count(text))).toEqual(texts.map(() => 1))
})
