// Needs real threads, so it is not among the cases of limits.test.ts.

import { expect, test } from 'vitest'
import { ProcessCluster } from '../../support/process-cluster.ts'

const SORT_100_MB = `with recursive n(i) as (select 1 union all select i + 1 from n limit 25000)
  select zeroblob(4000) || i from n order by -i`

test('a query may use a quarter of the memory of its node', async () => {
  await using cluster = await ProcessCluster.start(1, () => ({ args: ['--memory-mib', '256'] }))
  const db = await cluster.connect()
  const hint: unknown = expect.stringContaining('limit readerMemoryBytesMax')
  const sorted = db.query(SORT_100_MB).then(({ length }) => length)
  await Promise.all([
    expect(sorted).rejects.toMatchObject({ code: 'SQL_ERROR', hint }),
    db.execute('create table t(v)'),
  ])
  expect(await db.query(SORT_100_MB.replace('25000', '1000'))).toHaveLength(1000)
})
