// Needs real threads, so it is not among the cases of limits.test.ts.

import type { Client } from '@quorumlite/client'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { untilSucceeds } from '@quorumlite/harness/wait'
import { expect, test } from 'vitest'

const SORT_100_MB = `with recursive n(i) as (select 1 union all select i + 1 from n limit 25000)
  select zeroblob(4000) || i from n order by -i`

test('a query may use a quarter of the memory of its node', async () => {
  await using cluster = await ProcessCluster.start(1, () => ({ args: ['--memory-mib', '256'] }))
  const db = await cluster.connect()
  const hint: unknown = expect.stringContaining('limit experimental.readerMemoryBytesMax')
  const sorted = db.query(SORT_100_MB).then(({ length }) => length)
  await Promise.all([
    expect(sorted).rejects.toMatchObject({ code: 'SQL_ERROR', hint }),
    db.execute('create table t(v)'),
  ])
  expect(await db.query(SORT_100_MB.replace('25000', '1000'))).toHaveLength(1000)
})

test('reader threads share their memory, and an idle one gives up its part', async () => {
  await using cluster = await ProcessCluster.start(1, () => ({ args: ['--memory-mib', '256'] }))
  const [first, second] = [await cluster.connect(), await cluster.connect()]
  const allocate = (mib: number): string => `select length(randomblob(${mib} << 20))`
  // A read-only transaction always runs in a reader thread, and occupies it.
  const hold = (
    client: Client,
    mib: number,
    meanwhile?: () => Promise<unknown>,
  ): Promise<unknown> =>
    client.transaction((tx) => tx.query(allocate(mib)).then(meanwhile), { readOnly: true })

  await hold(first, 0, () => hold(second, 36))
  // The driver does not wait for the end of such a transaction, so the second thread may not be idle at once.
  await untilSucceeds(() => hold(first, 36), { timeout: 30_000 })
  await hold(first, 36, async () => {
    await expect(hold(second, 36)).rejects.toThrow('out of memory')
    await hold(second, 12)
  })
})
