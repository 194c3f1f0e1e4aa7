// Size limits bound the memory of the application, and not only the bytes on the wire.

import { encodeCells, encodeParameters } from '@quorumlite/wire'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { RowAssembler } from '../../../packages/core/client/src/encoding/row-assembler.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'

const MIB = 1024 * 1024
const TOO_LARGE = { code: 'RESULT_TOO_LARGE', message: expect.stringContaining('memory') }
const BATCH_TOO_LARGE = { message: expect.stringContaining('batchBytesMax') }
const series = (count, value) =>
  `with recursive c(i) as (select 1 union all select i + 1 from c where i < ${count}) select ${value} as v from c`
/** These rows are 0.4 MB on the wire, and 25 MB as objects. */
const BLOBS = series(100_000, "x''")

let cluster
let client

beforeAll(async () => {
  cluster = await InlineCluster.start({ seed: 1, nodes: 1 })
  client = await cluster.connect({ rowsBytesMax: MIB })
  await cluster.run(client.execute('create table t(v)'))
})

afterAll(() => cluster.close())

test('narrow rows are refused in a query, a transaction and a write, which changes nothing', async () => {
  const calls = [
    () => client.query(BLOBS),
    () => client.transaction((tx) => tx.query(BLOBS)),
    () => client.transaction((tx) => tx.query(BLOBS), { readOnly: true }),
    () => client.execute(`insert into t ${BLOBS} returning v`),
  ]
  for (const call of calls) await expect(cluster.run(call())).rejects.toMatchObject(TOO_LARGE)
  expect(await cluster.run(client.query('select count(*) as n from t'))).toEqual([{ n: 0 }])
})

test('a large result within the limit is complete and in order', async () => {
  const rows = await cluster.run(client.query(series(100_000, 'i')))
  expect(rows).toHaveLength(100_000)
  expect(rows.findIndex(({ v }, i) => v !== i + 1)).toBe(-1)
})

test('most rows of a result that is too large are never decoded', () => {
  const assembler = new RowAssembler({ values: false, integers: 'number', bytesMax: 16 * MIB })
  const cells = encodeCells(Array.from({ length: 1000 }, () => null))
  const chunk = { columns: ['v'], rowCount: 1000, cells, last: false, unfinished: false, nodeId: 1 }
  expect(() => {
    for (;;) assembler.add(chunk)
  }).toThrow(expect.objectContaining(TOO_LARGE))
  expect(assembler.finish({ timelineId: new Uint8Array(0), index: 0 }).length).toBeLessThan(100_000)
})

test('parameters that repeat one large value are refused before all are copied', async () => {
  const large = new Uint8Array(50 * MIB)
  const copies = Array.from({ length: 4000 }, () => large)
  expect(() => encodeParameters(copies)).toThrow(expect.objectContaining(BATCH_TOO_LARGE))
  const batch = copies.map((value) => ({ sql: 'insert into t values (?)', params: [value] }))
  await expect(client.batch(batch)).rejects.toMatchObject(BATCH_TOO_LARGE)
})

test('the parameters of a query are refused before they are copied', async () => {
  const params = [new Uint8Array(50 * MIB)]
  using allocate = vi.spyOn(Buffer, 'allocUnsafe')
  await expect(client.query('select ?', params)).rejects.toThrow('queryParameterBytesMax')
  expect(allocate.mock.calls.filter(([bytes]) => bytes > MIB)).toEqual([])
})

test('a queued batch of short statements counts with the memory that it takes', async () => {
  const other = await cluster.connect()
  const tx = await cluster.run(client.begin())
  const batch = other.batch(Array(4000).fill({ sql: 'select ?', params: [1] }))
  const { writes } = cluster.node(cluster.leader()).server.replica
  await cluster.until(() => writes.pendingBytes > 0, 'the queued batch')
  expect(writes.pendingBytes).toBeGreaterThan(MIB)
  await cluster.run(Promise.all([tx.rollback(), batch]))
  expect(writes.pendingBytes).toBe(0)
})
