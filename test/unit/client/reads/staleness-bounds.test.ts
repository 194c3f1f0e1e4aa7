// `maxStalenessMs` can be any number from 0. Requests encode whole milliseconds, and 0 for no limit.

import type { Client } from '@quorumlite/client'
import type { ClientRequestBody } from '@quorumlite/wire'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { FakeCluster } from '../support/fake-cluster.ts'

let cluster: FakeCluster
let client: Client

beforeEach(async () => {
  cluster = await FakeCluster.start()
  client = await cluster.connect()
})

afterEach(async () => {
  await cluster.stop()
})

type Read = Extract<ClientRequestBody, { kind: 'query' | 'begin' }>

function boundsSent(kind: Read['kind']): number[] {
  const requests = [...cluster.nodes.values()].flatMap((node) => node.received(kind))
  return requests.map(({ body }) => (body as Read).value.stalenessMaxMs)
}

const BOUNDS: [given: number, sent: number][] = [
  [0, 1],
  [0.5, 1],
  [1000 / 3, 334],
  [1e300, 0],
  [Infinity, 0],
]

it.each(BOUNDS)('of %d ms applies to queries, streams and snapshots', async (given, sent) => {
  const options = { consistency: 'stale', maxStalenessMs: given, timeoutMs: 500 } as const
  expect(await cluster.settle(client.query('select 1', [], options))).toHaveLength(1)
  const reading = (async () => {
    for await (const row of client.stream('select 1', [], options)) return row
    return undefined
  })()
  expect(await cluster.settle(reading)).toBeDefined()
  await cluster.settle(client.transaction(async () => 1, { ...options, readOnly: true }))
  expect([...boundsSent('query'), ...boundsSent('begin')]).toEqual([sent, sent, sent])
})

it('can be larger than the largest exact integer', async () => {
  const timeoutMs = Number.MAX_VALUE
  expect(await cluster.settle(client.query('select 1', [], { timeoutMs }))).toHaveLength(1)
  await cluster.settle(client.execute('insert', [], { timeoutMs }))
})
