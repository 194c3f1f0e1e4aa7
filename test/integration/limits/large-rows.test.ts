import { expect, onTestFinished, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { query, RawClient } from '../../support/raw-client.ts'
import { usageOf, wait } from './scene-steps.ts'

test('concurrent streams with rows of some megabytes are not ended while their client reads', async () => {
  const limits = { unreadBytesPerStreamMax: 2 << 20 }
  const cluster = await InlineCluster.start({ seed: 1, node: { limits } })
  onTestFinished(() => cluster.close())
  const client = await cluster.connect()
  const readAll = async (): Promise<number> => {
    const sql = 'select zeroblob(3000000) as v from (values (1), (2), (3))'
    let bytes = 0
    for await (const { v } of client.stream<{ v: Uint8Array }>(sql)) bytes += v.length
    return bytes
  }
  expect(await cluster.run(Promise.all([readAll(), readAll()]))).toEqual([9_000_000, 9_000_000])
})

test('a client that reads nothing gets one chunk of each query, not all that it has granted', async () => {
  const cluster = await InlineCluster.start({ seed: 1 })
  onTestFinished(() => cluster.close())
  const client = await cluster.connect()
  const raw = await RawClient.open(cluster, cluster.leader()!, 'careless')
  raw.channel.pause()
  const sql = 'select zeroblob(1000000) from (values (1), (2), (3), (4), (5))'
  for (let n = 0; n < 8; n++) raw.send(query(sql)).answer.catch(() => undefined)
  await wait({ cluster }, 500)
  expect(await usageOf({ cluster, client }, 'unreadBytesMax')).toBeLessThan(16_000_000)
})
