// The archive keeps up while large commits keep the nodes and the store busy.

import { expect, onTestFinished, test, vi } from 'vitest'
import { Checkpointer } from '../../../packages/core/node/src/replica/checkpoint/checkpointer.ts'
import { ArchivedCluster } from './archived-cluster.ts'
import { SMALL_LIMITS } from './workload.ts'

test('an archiver that starts during a slow checkpoint uploads commits at once', async () => {
  const world = await ArchivedCluster.start()
  await world.write('main')
  await (await world.follow()).stop()
  const endless = vi.spyOn(Checkpointer.prototype, 'idle').mockReturnValue(new Promise(() => {}))
  onTestFinished(() => endless.mockRestore())
  const archiver = await world.startArchiver({ drainMs: 0 })
  const { position: at, sha256 } = await world.write('main')
  await world.wait(3_000)
  expect(await world.restore(await world.open(), 'main', { at })).toMatchObject({ sha256 })
  await archiver.stop()
})

test('a stream of all databases may take any time for a draft, as long as it makes progress', async () => {
  const limits = { ...SMALL_LIMITS, commitHistoryMs: 5_000, commitHistoryBytes: 100_000 }
  const world = await ArchivedCluster.start({ node: { limits } })
  const { cluster, client } = world
  const { position: after } = await world.write('main')
  const events = client.commits({ after, window: 1 })[Symbol.asyncIterator]()
  await cluster.run(events.next())
  await world.write('main', 'insert into t (v) values (randomblob(2000000))')
  for (
    let kind: unknown;
    kind !== 'adopted';
    kind = (await cluster.run(events.next())).value?.kind
  ) {
    await cluster.run(client.execute(`pragma user_version = ${Math.floor(cluster.clock.nowMs())}`))
    await cluster.run(cluster.node(0).server.replica.checkpoint())
    await world.wait(50)
  }
  await world.wait(3 * limits.commitHistoryMs)
  const { log } = cluster.node(0).server.replica.history
  expect(log.lastIndex() - log.firstIndex()).toBeLessThan(10)
})
