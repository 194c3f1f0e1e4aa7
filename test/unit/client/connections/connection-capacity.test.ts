import type { Client } from '@quorumlite/client'
import { decodeStatement } from '@quorumlite/wire'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { CONNECTION_REQUESTS_MAX } from '../../../../packages/core/client/src/limits.ts'
import { FakeCluster } from '../support/fake-cluster.ts'
import type { FakeStream } from '../support/fake-node.ts'

let cluster: FakeCluster
let client: Client

beforeEach(async () => {
  cluster = await FakeCluster.start()
  client = await cluster.connect()
})

afterEach(async () => {
  await cluster.stop()
})

it('a request that waits for capacity is sent when there is some, also after others have timed out', async () => {
  const held: (() => void)[] = []
  for (const node of cluster.nodes.values()) {
    node.script = ({ id, body }, stream: FakeStream) => {
      if (body.kind !== 'query' || decodeStatement(body.value.statement).sql !== 'slow')
        return false
      held.push(() => stream.rows(id, ['n'], [[1]], true))
      return true
    }
  }
  const many = (sql: string, timeoutMs: number): Promise<unknown>[] =>
    Array.from({ length: CONNECTION_REQUESTS_MAX }, () => client.query(sql, [], { timeoutMs }))
  const slow = many('slow', 60_000)
  const impatient = many('impatient', 100)
  const patient = client.query('patient', [], { timeoutMs: 60_000 })
  await cluster.settle(Promise.allSettled(impatient))
  for (const answer of held) answer()
  await cluster.settle(Promise.all(slow))
  expect(await cluster.settle(patient, 1_000)).toHaveLength(1)
})
