// Uploads take memory that all clients of a node share.

import { expect, test } from 'vitest'
import { chunk } from '../limits/scene-steps.ts'
import { startTenants } from './tenants.ts'

const IDLE_MS = 30_000

test('a reader cannot upload, and needs no upload for large parameters', async () => {
  const { cluster, run, tokenFor, openRaw, connect } = await startTenants()
  const token = await tokenFor('reports', 'read', '*')
  const raw = await openRaw(token)
  expect(await raw.codeOf(chunk(1, 1000))).toBe('PERMISSION_DENIED')
  await raw.begin('shop', true)
  expect(await raw.codeOf(chunk(1, 1000))).toBe('PERMISSION_DENIED')
  expect(cluster.node(0).server.listener.quotas.uploads.quota.total).toBe(0)

  const reader = await connect(token)
  const params = [new Uint8Array(2 << 20)]
  const rows = reader.transaction((tx) => tx.query('select length(?) n', params), {
    readOnly: true,
  })
  expect([...(await run(rows))]).toEqual([{ n: 2 << 20 }])
})

test('only an administrator of a database can put a file for it on the disk', async () => {
  const { tokenFor, openRaw } = await startTenants({ nodes: 1 })
  const writer = await openRaw(await tokenFor('api', 'write', 'shop'))
  const owner = await openRaw(await tokenFor('owner', 'admin', 'shop'))
  expect(await writer.codeOf(chunk(1, 1000, 0, 'shop'))).toBe('PERMISSION_DENIED')
  expect(await owner.codeOf(chunk(1, 1000, 0, 'other'))).toBe('PERMISSION_DENIED')
  expect(await owner.codeOf(chunk(1, 1000, 0, 'shop'))).toBe('done')
  expect(await writer.codeOf(chunk(1, 1000))).toBe('done')
  expect(await owner.codeOf(chunk(1, 1000, 1000))).toBe('INVALID_ARGUMENT')
})

test('an upload expires unless it grows', async () => {
  const { cluster, tokenFor, openRaw } = await startTenants({ nodes: 1 })
  const { uploads } = cluster.node(0).server.listener.quotas
  const raw = await openRaw(await tokenFor('api', 'write', 'shop'))
  for (const id of [1, 2, 3]) await raw.ask(chunk(id, 1000))
  await cluster.clock.advance(IDLE_MS - 1000)
  await raw.ask(chunk(2, 0, 1000))
  await raw.ask(chunk(3, 1, 1000))
  await cluster.clock.advance(2000)
  expect(uploads.quota.total).toBe(1001)
  expect(await raw.codeOf(chunk(1, 1, 1000))).toBe('TIMEOUT')
  expect(await raw.codeOf(chunk(1, 1))).toBe('done')
})

test('the driver repeats an upload that has expired while its source paused', async () => {
  const { cluster, run, root } = await startTenants({ nodes: 1 })
  const { files } = cluster.node(0).server.listener.quotas
  const chunks: Uint8Array[] = []
  const read = async (): Promise<void> => {
    for await (const each of root.database('shop').export()) chunks.push(each)
  }
  await run(read())
  const file = Buffer.concat(chunks)
  let heldBytes: number | undefined
  async function* slowly(): AsyncIterable<Uint8Array> {
    yield file.subarray(0, 1000)
    await new Promise<void>((resolve) => cluster.clock.setTimer(IDLE_MS + 1000, resolve))
    heldBytes = files.writtenBytes
    yield file.subarray(1000)
  }
  await run(root.importDatabase('copy', slowly()))
  expect(heldBytes).toBe(0)
  expect(await run(root.database('copy').query('select * from t'))).toHaveLength(0)
})
