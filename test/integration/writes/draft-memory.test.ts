// Adopting or dropping a draft takes time for each of its pages in memory, so those must be few.

import { PAGE_BYTES } from '@quorumlite/wire'
import { expect, onTestFinished, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { ManualDraft } from '../../support/manual-draft.ts'
import { SEED } from '../../support/seed.ts'

const PAGES = 1_500
const CHECKPOINT_PAGES = 128

test('a draft has at most the pages of two checkpoints in memory, on every node', async () => {
  const engines: { memoryUsage(): { readonly pageBytes: number } }[] = []
  const cluster = await InlineCluster.start({
    seed: SEED,
    node: { limits: { checkpointLogBytes: CHECKPOINT_PAGES * PAGE_BYTES } },
    observer: {
      onTransport: () => undefined,
      onStorage: (_machine, _storage, engine) => void engines.push(engine),
      onNode: () => undefined,
    },
  })
  onTestFinished(() => cluster.close())
  const client = await cluster.connect()
  await cluster.run(
    client.execute(`create table t (v); with recursive n(i) as (select 1 union all
      select i + 1 from n limit ${PAGES}) insert into t select randomblob(4000) from n`),
  )
  for (const i of cluster.running()) await cluster.run(cluster.node(i).server.replica.checkpoint())
  const draft = await ManualDraft.begin(cluster, client, 'main')
  for (let part = 0; part < 15; part++)
    await draft.write(`update t set v = randomblob(4000) where rowid % 15 = ${part}`)
  await cluster.clock.advance(1_000)
  const pages = (): number[] => engines.map((it) => it.memoryUsage().pageBytes / PAGE_BYTES)
  const before = pages()
  await draft.drop()
  await cluster.clock.advance(1_000)
  for (const [i, after] of pages().entries())
    expect(before[i]! - after).toBeLessThan(2 * CHECKPOINT_PAGES)
})
