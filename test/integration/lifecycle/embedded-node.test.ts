// Rare paths of a node in the process of its application.

import { temporaryDirectory } from '@quorumlite/harness/temporary-directory'
import { openNode } from '@quorumlite/node'
import { flattenMetric, QuorumliteError } from '@quorumlite/wire'
import { createTestDatabase } from 'quorumlite/testing'
import { expect, onTestFinished, test, vi } from 'vitest'
import { InlineNode } from '../../../packages/core/node/src/host/inline-node.ts'
import { startGateway } from '../http/gateway-fixture.ts'

test.each(['inline', 'workers'] as const)(
  '`await using` stops a node with threads: %s',
  async (threads) => {
    using directory = temporaryDirectory()
    const node = await openNode({ dataDir: directory.location, bootstrap: true, threads })
    {
      await using running = node
      expect(running.health().live).toBe(true)
    }
    expect(node.health().live).toBe(false)
  },
)

test('a node that cannot share its memory serves queries, and local reads say why they fail', async () => {
  const cause = new QuorumliteError('UNAVAILABLE', 'there is no shared memory')
  vi.spyOn(InlineNode.prototype, 'openLocalDatabases').mockRejectedValueOnce(cause)
  await using db = await createTestDatabase()
  expect(await db.query('select 1 as n')).toEqual([{ n: 1 }])
  expect(() => db.local.query('select 1')).toThrow(cause.message)
})

test('a read that is queued behind a long one is counted', { tags: ['nightly'] }, async () => {
  const limits = { experimental: { readerThreadsReserve: 0 } }
  const fixture = await startGateway({}, { threads: 'workers', readerThreads: 1, limits })
  onTestFinished(() => fixture.close())
  const { ql } = fixture
  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const endless =
    'with recursive n(i) as (select 1 union all select i + 1 from n) select max(i) from n'
  const delayed = async (): Promise<unknown> => {
    ql.db.query(endless, [], { signal: stop.signal }).catch(() => undefined)
    return flattenMetric('', (await ql.metrics()).metrics['quorumlite_reads_delayed_total']!)[0]!
      .value
  }
  await expect.poll(delayed, { interval: 200 }).toBeGreaterThan(0)
})
