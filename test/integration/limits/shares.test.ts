// At a limit of the node, other principals and databases still get their share.

import type { Client } from '@quorumlite/client'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient, write } from '../../support/raw-client.ts'
import { begin, chunk, tokenOf } from './scene-steps.ts'

let cluster: InlineCluster
let client: Client

beforeEach(async () => {
  const limits = {
    openReadsMax: 12,
    pendingWritesMax: 256,
    pendingBytesMax: 20_000,
    importBytesMax: 10_000,
    uploadBytesMax: 1000,
    uploadBytesPerStreamMax: 500,
  }
  cluster = await InlineCluster.start({ seed: 1, nodes: 1, node: { limits } })
  client = await cluster.connect()
  await cluster.run(client.createDatabase('second'))
})

afterEach(() => cluster.close())

test('open reads are divided between principals, and between their databases', async () => {
  let peers = 0
  const openAll = async (database: string, token?: string): Promise<number> => {
    const raw = await RawClient.open(cluster, 0, `raw-${peers++}`, undefined, token)
    let count = 0
    while ((await raw.codeOf(begin(true, database))) === 'begun') count++
    return count
  }
  const token = await tokenOf({ cluster, client }, 'other')
  expect(await openAll('main')).toBe(12)
  expect(await openAll('main')).toBe(2)
  expect(await openAll('main', token)).toBe(6)
  expect(await openAll('second')).toBe(3)
})

test('writes that wait for one database do not keep out those for another', async () => {
  const raw = await RawClient.open(cluster, 0, 'raw')
  await raw.openSession()
  await raw.begin()
  for (let i = 0; i < 256; i++) raw.send(write(raw.key(), 'select 1'))
  expect(await raw.codeOf(write(raw.key(), 'select 1'))).toBe('TOO_MANY_REQUESTS')
  expect(await raw.codeOf(write(raw.key(), 'select 1', 'second'))).toBe('writeResult')
})

test('large writes that wait for one database do not keep out those for another', async () => {
  const raw = await RawClient.open(cluster, 0, 'raw')
  await raw.openSession()
  await raw.begin()
  const sql = 'select 1'.padEnd(9000)
  for (let i = 0; i < 2; i++) raw.send(write(raw.key(), sql))
  expect(await raw.codeOf(write(raw.key(), sql))).toBe('TOO_MANY_REQUESTS')
  expect(await raw.codeOf(write(raw.key(), sql, 'second'))).toBe('writeResult')
})

test('an upload of one byte that never ends does not keep out a large one', async () => {
  const stalled = await RawClient.open(cluster, 0, 'stalled')
  await stalled.ask(chunk(1, 1))
  const other = await RawClient.open(cluster, 0, 'other')
  expect(await other.codeOf(chunk(1, 5000))).toBe('done')
})
