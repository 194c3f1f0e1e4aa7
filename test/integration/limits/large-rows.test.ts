import { expect, onTestFinished, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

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
