import type { ClientRequestBody, WriteRequest } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient } from '../../support/raw-client.ts'

/** Fits into a request, but not into the frame of a log entry. */
const LONG = 'x'.repeat((16 << 20) - 44)

const operations: readonly WriteRequest['operation'][] = [
  { kind: 'dropDatabase', value: { name: LONG, ifExists: true } },
  { kind: 'copyDatabase', value: { source: LONG, name: 'copy', ifNotExists: false } },
  { kind: 'setSizeLimit', value: { database: LONG, pagesMax: 1 } },
]

// The client library rejects such names. A leader that cannot send an entry of its log would fail,
// and so would the next one.
test('a name that is larger than a frame does not stop a leader', async () => {
  const cluster = await InlineCluster.start({ seed: 1 })
  const client = await RawClient.open(cluster, await cluster.awaitLeader(), 'raw')
  await client.openSession()
  for (const operation of operations) {
    const body: ClientRequestBody = { kind: 'write', value: { request: client.key(), operation } }
    expect(await client.codeOf(body)).toBe('INVALID_ARGUMENT')
  }
  const join = { storageId: '', addresses: [], name: LONG, staysLearner: false, entry: '' }
  expect(await client.codeOf({ kind: 'join', value: join })).toBe('INVALID_ARGUMENT')
  expect(cluster.failures).toEqual([])
  await cluster.close()
})
