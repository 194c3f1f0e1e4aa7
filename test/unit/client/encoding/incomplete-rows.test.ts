// A row that is larger than a chunk: a stream can end within it.

import type { Client } from '@quorumlite/client'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FakeCluster } from '../support/fake-cluster.ts'
import { ChunkSource } from '../support/chunk-source.ts'

let cluster: FakeCluster
let client: Client

beforeEach(async () => {
  cluster = await FakeCluster.start()
  client = await cluster.connect()
  new ChunkSource(cluster, 1, (_, stream) => {
    const { value } = stream.rowsBody(['b'], [[1]], false) as { value: object }
    return { kind: 'rows', value: { ...value, rowCount: 0, unfinished: true } } as never
  })
})

afterEach(async () => {
  await cluster.stop()
})

async function firstOf(stream: AsyncIterable<unknown>): Promise<unknown> {
  for await (const row of stream) return row
  return undefined
}

describe('a stream that has received a part of a row', () => {
  it('ends after its time limit', async () => {
    const reading = firstOf(client.stream('select b', [], { timeoutMs: 300 }))
    expect(await cluster.failure(reading)).toMatchObject({ code: 'TIMEOUT', delivered: 0 })
  })

  it('is aborted by its signal', async () => {
    const abort = new AbortController()
    const reading = firstOf(client.stream('select b', [], { signal: abort.signal }))
    cluster.clock.setTimer(100, () => abort.abort())
    expect(await cluster.failure(reading)).toMatchObject({ code: 'ABORTED', delivered: 0 })
  })
})
